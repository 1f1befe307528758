/** Talos 1.14 tries a pull once, so every upgrade must outlast a registry's passing error by itself. */
import { expect, test } from 'vitest';
import { once } from '../../../../src/base/once.ts';
import { fileOf } from '../../../support/cluster-shape.ts';
import { broughtUp } from '../../../support/edited-cluster.ts';
import { callsInTurn, operatorWorld, type OperatorWorld } from '../../../support/example-world.ts';

const RUNNING = { talos: 'v1.14.0', kubernetes: 'v1.36.2', cilium: '1.19.6' };
const RESET = 'read tcp 10.0.4.111:41234->192.0.2.1:443: read: connection reset by peer';

const file = ({ talos, kubernetes, cilium }: typeof RUNNING): string =>
  fileOf({ controlPlanes: 1, workers: 1, talos, network: { kubeProxy: false } })
    .replace(/^kubernetes: .*/m, `kubernetes: ${kubernetes}`)
    .replace('network:\n', `$&  cni: { cilium: { version: "${cilium}" } }\n`);
const running = once(() => broughtUp(file(RUNNING)));
const raised = async (versions: Partial<typeof RUNNING>): Promise<OperatorWorld> =>
  operatorWorld(file({ ...RUNNING, ...versions }), { inside: (await running())(), confirmed: ['reboot:cp-1'] });
const refusal = (message: string) =>
  ({ machine: 'w-1', method: 'Pull', fault: { kind: 'refused', code: 'Unknown', message } }) as const;
const pulls = ({ simulation }: OperatorWorld): number => simulation.faults.calls.get('w-1 Pull') ?? 0;

test.each<[Partial<typeof RUNNING>, string]>([
  [{ talos: 'v1.14.1' }, RESET],
  [{ kubernetes: 'v1.36.3' }, 'short read: expected 2048 bytes but got 512: unexpected EOF'],
  [{ cilium: '1.19.7' }, 'unexpected status from HEAD request: 502 Bad Gateway'],
])('the upgrade to %j outlasts one "%s"', async (versions, message) => {
  const world = await raised(versions);
  world.simulation.faults.add({ ...refusal(message), nth: 1 });

  const result = await world.apply();

  expect(result.exit, result.message).toBe(0);
  expect(pulls(world)).toBeGreaterThan(1);
  expect((await world.plan()).plan.steps).toEqual([]);
});

test.each([
  [RESET, 3, 'the registry is up'],
  [`2 error(s) occurred:\n\t${RESET}\n\ttimeout`, 1, 'the registry is up'],
  ['unexpected status from GET request: 500 Internal Server Error', 3, 'the registry is up'],
  ['failed to copy: stream error: stream ID 5; INTERNAL_ERROR; received from peer', 3, 'the registry is up'],
  ['failed to resolve reference: not found', 1, 'the image exists'],
])('a lasting %j ends the run after %i pulls', async (message, count, check) => {
  const world = await raised({ cilium: '1.19.7' });
  world.simulation.faults.add(refusal(message));
  const before = pulls(world);

  expect(await world.apply()).toMatchObject({ exit: 3, hint: expect.stringContaining(check) });
  expect(pulls(world) - before).toBe(count);
});

test('a pull that fails on the last node does not deny the upgrades before it', async () => {
  const world = await raised({ talos: 'v1.14.1' });
  world.simulation.faults.add(refusal(RESET));

  const { hint } = await world.apply();

  expect(callsInTurn(world, 'Upgrade')).toEqual(['cp-1 Upgrade 1']);
  expect(hint).toContain('w-1 was not changed');
  expect(hint).not.toContain('Nothing was changed');
});
