/** The end of a run says what its steps have changed, and never calls a cluster with a fault "up". */
import { expect, test } from 'vitest';
import { once } from '../../../../src/base/once.ts';
import { fileOf } from '../../../support/cluster-shape.ts';
import { operatorWorld, type OperatorWorld } from '../../../support/example-world.ts';
import { saveWorld } from '../../../support/saved-world.ts';

const FILE = fileOf({ controlPlanes: 1, workers: 1, talos: 'v1.14.1' });

const base = once(async () => {
  const world = await operatorWorld(FILE);
  expect((await world.apply()).exit).toBe(0);
  await world.clock.advance(6 * 60_000);
  return saveWorld(world);
});

const patched = (patch: string): string => `${FILE}patches: [${patch}]\n`;
const withModule = (name: string): string => patched(`{ machine: { kernel: { modules: [{ name: ${name} }] } } }`);

/** The simulated kernel has every module, so the test writes what Talos logs about one that it lacks. */
function failToLoad(world: Pick<OperatorWorld, 'simulation' | 'clock'>, module: string, times = 200): void {
  const log = world.simulation.view('w-1').machine.run?.log as { at: number; text: string }[];
  const at = world.clock.now();
  const fields = '{"controller": "runtime.KernelModuleSpecController"';

  log.push(
    { at, text: `controller starting ${fields}}` },
    { at, text: `controller failed ${fields}, "error": "error loading module \\"${module}\\": module not found"}` },
  );
  if (times > 1) world.clock.setTimer(2_000, () => failToLoad(world, module, times - 1));
}

test.each([
  ['that it has sent', withModule('nvme_tpc'), 3, /^w-1: .*nvme_tpc/],
  [
    'that it has sent as a document',
    patched('{ apiVersion: v1alpha1, kind: KernelModuleConfig, name: nvme_tpc }'),
    3,
    /^w-1: .*nvme_tpc/,
  ],
  ['beside the one that it has sent', withModule('nvme_tcp'), 0, /^changed .*w-1; home is degraded: .*nvme_tpc/],
  ['beside another setting', `${FILE}labels: { a: b }\n`, 0, /^changed .*w-1; home is degraded: .*nvme_tpc/],
])('a run that ends on a misspelt module %s', async (_, text, exit, message) => {
  const inside = (await base())();
  const world = await operatorWorld(text, {
    inside,
    onEvent: ({ kind, step }) =>
      void (kind === 'step-done' && step === 'change-config/w-1' && failToLoad(inside, 'nvme_tpc')),
  });

  expect(await world.apply()).toMatchObject({ exit, message: expect.stringMatching(message) });
  expect(await world.apply()).toMatchObject({ exit: 0, message: expect.stringMatching(/^home is degraded: /) });
});

const DEAD_TIME_SERVER = patched('{ machine: { time: { servers: [10.0.4.5] } } }');

test.each([
  [['cp-1', 'w-1'], /^Nothing was changed\. Correct/],
  [['w-1'], /^This run has already changed cp-1\. Correct/],
])('a time server that is silent for %j is refused with the hint %s', async (nodes, hint) => {
  const world = await operatorWorld(DEAD_TIME_SERVER, { inside: (await base())() });
  for (const node of nodes) world.simulation.fault(node, { kind: 'time-server-silent', server: '10.0.4.5' });

  expect(await world.apply()).toMatchObject({ exit: 3, hint: expect.stringMatching(hint) });
});
