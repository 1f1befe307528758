/** A machine that enforces Secure Boot never gets an unsigned installer, since it would not start again. */
import { expect, test } from 'vitest';
import { once } from '../../../../src/base/once.ts';
import { operations } from '../../../../src/lifecycle/subjects.ts';
import type { MachineDefinition } from '../../../../src/sim/definition.ts';
import { broughtUp, edited, FILE } from '../../../support/edited-cluster.ts';
import { operatorWorld, type OperatorWorld, type WorldOptions } from '../../../support/example-world.ts';
import { secureBootFindings } from '../../../../src/lifecycle/bring-up/index.ts';
import { secureBootFact } from '../../../../src/observe/facts/secure-boot.ts';
import { securityKind } from '../../../../src/talos-api/resources/security.ts';

const withWorker = (keys: string): string => FILE.replace('serial: S21 } }', `serial: S21 } }, ${keys}`);
const SIGNED = withWorker('image: { secureboot: true }');
const OWN = 'image: { installer: "registry.example/own:v1.12.11" }';
const UPGRADE = 'talos: v1.13.9';
const ERASE = ['erase:w-1', 'erase:w-1/sda'];
const REFUSAL = 'w-1 enforces Secure Boot, but its installer is not signed';
const USB = 'boot: { primary: usb }';

const signedCluster = once(() => broughtUp(SIGNED));
const enforcing = (text: string, options: WorldOptions = {}) => edited(text, options, signedCluster);
const machine = (one: MachineDefinition) => (one.name === 'w-1' ? { ...one, hasSecureBoot: true } : one);
const worker = ({ simulation }: OperatorWorld) => simulation.view('w-1').machine;
const findings = async (world: OperatorWorld) => (await world.plan()).plan.findings;

test('the simulated firmware does not start an unsigned image', async () => {
  const world = await enforcing(SIGNED);
  await world.ask('w-1', (session) => session.upgrade({ image: 'ghcr.io/siderolabs/installer:v1.12.11' }));
  await world.clock.advance(30 * 60_000);

  expect(worker(world)).toMatchObject({ power: true, installation: { current: { isSigned: false } } });
  expect(worker(world).run).toBeUndefined();
});

test.each([
  ['the file lacks the key', FILE, 'image: { secureboot: true }'],
  [
    'the file pins a plain installer',
    withWorker('image: { installer: "ghcr.io/siderolabs/installer:v1.12.11" }'),
    'signed',
  ],
])('a first install is refused if %s', async (_, text, cure) => {
  const world = await operatorWorld({ text }, { machine });
  await world.clock.advance(5 * 60_000);

  expect(await findings(world)).toContainEqual(
    expect.objectContaining({ severity: 'error', rule: 'installer-unsigned', hint: expect.stringContaining(cure) }),
  );
  expect((await world.apply()).exit).not.toBe(0);
  expect(worker(world).installation).toBeUndefined();
  expect(await (await operatorWorld({ text: SIGNED }, { inside: world })).apply()).toMatchObject({ exit: 0 });
});

test('a machine that first answers during the run gets no config', async () => {
  const world: OperatorWorld = await operatorWorld(
    { text: FILE },
    { machine, onEvent: ({ kind }) => void (kind === 'step-waiting' && world.simulation.power('w-1', 'on')) },
  );
  world.simulation.power('w-1', 'off');

  expect(await world.apply()).toMatchObject({ message: expect.stringContaining(REFUSAL) });
  expect(worker(world).installation).toBeUndefined();
});

test('an upgrade is refused, and runs once the file asks for Secure Boot', async () => {
  const world = await enforcing(withWorker(UPGRADE));

  expect(await world.apply()).toMatchObject({ exit: 4, message: expect.stringContaining(REFUSAL) });
  expect(worker(world).installation?.current.talos).toBe('v1.12.11');

  const cured = await operatorWorld({ text: withWorker(`${UPGRADE}, image: { secureboot: true }`) }, { inside: world });
  expect(await cured.apply()).toMatchObject({ exit: 0 });
  expect(worker(world).run?.image.talos).toBe('v1.13.9');
});

test.each([
  ['a rebuild of the node', USB, operations.rebuild({ node: 'w-1', wipeDisk: true })],
  ['a rebuild of the cluster', USB, operations.rebuildAll({ wipeDisk: true })],
  ['a rebuild that ends with an upgrade', UPGRADE, operations.rebuild({ node: 'w-1' })],
  ['a reset of the system disk', USB, operations.reset({ node: 'w-1', what: ['system-disk'] })],
])('%s stops before the wipe', async (_, keys, operation) => {
  const world = await enforcing(withWorker(keys).replace('serial: S11 } }', `serial: S11 } }, ${USB}`));

  await expect(world.using((opened) => opened.preview(operation, AbortSignal.any([])))).rejects.toMatchObject({
    code: 'refused',
    message: expect.stringContaining(REFUSAL),
    hint: expect.stringContaining('image: { secureboot: true }'),
  });
});

test('a reset that keeps Talos is not refused, and neither is one with the consent', async () => {
  const world = await enforcing(FILE, { confirmed: [...ERASE, 'skip:way-back/w-1'] });
  const reset = { verb: 'reset', node: 'w-1' } as const;

  expect(await (await enforcing(FILE, { confirmed: ERASE })).work(reset)).toMatchObject({ exit: 0 });
  expect(await world.work({ ...reset, what: ['system-disk'] })).toMatchObject({ exit: 0 });
});

test('a file that has lost the line is told to restore it, and not to wipe the node', async () => {
  const { plan } = await (await enforcing(FILE)).plan();

  expect(plan.differences).toMatchObject([
    { node: 'w-1', why: expect.stringContaining('image: { secureboot: true }') },
  ]);
});

test('a running cluster with nothing to install is not blocked', async () => {
  const world = await enforcing(`${FILE}patches: [{ machine: { sysctls: { vm.swappiness: "1" } } }]\n`);

  expect((await findings(world)).filter(({ severity }) => severity === 'error')).toEqual([]);
  expect(await world.apply()).toMatchObject({ exit: 2, plan: { steps: [] } });
});

test('an own installer gets a notice before an install and before an upgrade', async () => {
  const fresh = await operatorWorld({ text: withWorker(OWN) }, { machine });
  await fresh.clock.advance(5 * 60_000);
  const running = await enforcing(withWorker(`${UPGRADE}, ${OWN.replace('v1.12.11', 'v1.13.9')}`));

  for (const world of [fresh, running]) {
    const { plan } = await world.plan();
    expect(plan.findings).toContainEqual(expect.objectContaining({ severity: 'notice', rule: 'installer-signature' }));
    expect(plan.steps.map(({ id }) => id)).toContain(world === fresh ? 'apply-config/w-1' : 'upgrade/w-1');
  }
});

test.each([
  ['Secure Boot', 'image: { secureboot: true }', 'the signed installer'],
  ['the platform', 'platform: nocloud', 'platform nocloud'],
])('an upgrade says that it changes the installer for %s', async (_, keys, text) => {
  const rule = 'installer-kind-changes';
  const changed = withWorker(`${UPGRADE}, ${keys}`).replace(/platform: metal, (.*platform: nocloud)/, '$1');

  expect(await findings(await edited(changed))).toContainEqual(
    expect.objectContaining({ rule, message: expect.stringContaining(text) }),
  );
  expect(await findings(await edited(withWorker(UPGRADE)))).not.toContainEqual(expect.objectContaining({ rule }));
});

test('a state that cannot be read stops nothing', async () => {
  const world = await enforcing(FILE);
  const fact = await world.ask('w-1', (real) => {
    const session = new Proxy(real, {
      get:
        (target, name: keyof typeof real) =>
        (request: { readonly type?: string }, ...rest: readonly unknown[]) =>
          request.type === securityKind.type
            ? Promise.reject(new Error('not authorized'))
            : Reflect.apply(target[name] as () => unknown, target, [request, ...rest]),
    });
    return secureBootFact.secureBoot({ session, mode: 'secure', options: {} });
  });
  const { observation } = await world.plan();
  const verdicts = world.cluster.nodes.flatMap((node) =>
    observation.nodes
      .filter((seen) => seen.node === 'w-1' && node.name === 'w-1')
      .flatMap((seen) => [seen, { ...seen, facts: { ...seen.facts, secureBoot: fact } }])
      .map((seen) => secureBootFindings(node, seen, 'ghcr.io/siderolabs/installer:v1.12.11').length),
  );

  expect(fact).toMatchObject({ kind: 'unread' });
  expect(verdicts).toEqual([1, 0]);
});
