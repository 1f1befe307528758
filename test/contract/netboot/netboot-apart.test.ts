/** A boot server that shares only the cluster file with the runs. test/real/netboot-apart.test.ts has the built program and real packets. */
import { expect, test } from 'vitest';
import { standaloneMode } from '../../../src/app/netboot/standalone.ts';
import { once } from '../../../src/base/once.ts';
import { operations } from '../../../src/lifecycle/subjects.ts';
import { runIpxe } from '../../../src/sim/firmware/ipxe.ts';
import { loadSound } from '../../support/cluster-file.ts';
import { broughtUp, edited, FILE } from '../../support/edited-cluster.ts';
import { bootFrom, serverApart } from '../../support/netboot-in-process.ts';

const PXE = `${FILE}boot: { primary: pxe }\n`;
const FILES = { disk: PXE, network: PXE.replaceAll('platform: metal,', 'platform: metal, power: { netboot: true },') };
const ORDERS = { disk: ['disk', 'network'], network: ['network', 'disk'] } as const;
const INSTALLED = 'v1.12.11';
const SERVED = 'v1.12.10';
const WORKER = { mac: '00:23:24:00:00:21' };
const saved = once(() => broughtUp(PXE));

const REBUILDS = {
  'one node': {
    operation: operations.rebuild({ node: 'w-1', wipeDisk: true }),
    confirmed: ['erase:w-1', 'erase:w-1/sda'],
    wiped: ['w-1'],
  },
  'all nodes': {
    operation: operations.rebuildAll({ wipeDisk: true }),
    confirmed: ['destroy:home', 'erase:cp-1', 'erase:cp-1/sda', 'erase:w-1', 'erase:w-1/sda'],
    wiped: ['cp-1', 'w-1'],
  },
};

test.each([
  ['one node', 'disk', 'UEFI of 2019'],
  ['one node', 'network', 'BIOS'],
  ['all nodes', 'disk', 'UEFI'],
] as const)('a rebuild of %s finishes, with the %s first on %s', async (what, first, ipxe) => {
  const { operation, confirmed, wiped } = REBUILDS[what];
  const world = await edited(PXE, { confirmed }, saved);
  const netbooted = bootFrom(await serverApart(PXE), world.simulation, { bootOrder: ORDERS[first], ipxe });

  const result = await world.using((run) => run.run(operation, { approve: async () => true }, AbortSignal.any([])));

  expect(result.exit, result.message).toBe(0);
  expect(netbooted.toSorted()).toEqual(wiped);
  expect(world.simulation.inspect()).toMatchObject([{ nodeReady: true }, { nodeReady: true }]);
});

test.each([
  ['keyless', 'disk', 'disk', 'UEFI of 2019', INSTALLED],
  ['keyless', 'network', 'network', 'UEFI of 2019', INSTALLED],
  ['keyless', 'network', 'disk', 'UEFI of 2019', INSTALLED],
  ['keyless', 'disk', 'network', 'BIOS', INSTALLED],
  ['keyless', 'disk', 'network', 'UEFI', INSTALLED],
  // The documented limit: neither the firmware nor iPXE tries the disk.
  ['keyless', 'disk', 'network', 'UEFI of 2019', SERVED],
  ['armed', 'network', 'network', 'UEFI of 2019', INSTALLED],
  [undefined, 'disk', 'network', 'UEFI of 2019', INSTALLED],
] as const)(
  'all nodes return from a power cut: standalone %s, %s declared first, %s set first, on %s, with %s',
  async (...[standalone, declared, first, ipxe, talos]) => {
    const { simulation, clock } = await edited(FILES[declared], {}, saved);
    const server = await serverApart(FILES[declared].replace(INSTALLED, SERVED), { standalone });
    bootFrom(server, simulation, { bootOrder: ORDERS[first], ipxe });
    const stages = new Set<string>();
    simulation.onChange(() => {
      for (const { stage } of simulation.inspect()) stages.add(stage);
    });

    for (const state of ['off', 'on'] as const) for (const name of simulation.names) simulation.power(name, state);
    await clock.advance(10 * 60_000);

    const back = { stage: 'running', nodeReady: true, talos };
    expect(simulation.inspect()).toMatchObject([back, back]);
    expect([...stages].filter((stage) => /maintenance|installing/.test(stage))).toEqual([]);
  },
);

test.each([
  ['keyless', 'disk', 'talos'],
  ['keyless', 'network', 'disk'],
  ['armed', 'disk', 'talos'],
  ['armed', 'network', 'disk'],
  [undefined, 'disk', 'disk'],
  [undefined, 'network', 'disk'],
] as const)(
  'repeated requests for an installed node get no wipe and no config: standalone %s, %s first',
  async (standalone, declared, gives) => {
    const configArguments = () => ['talos.config=https://boot.test/config'];
    const server = await serverApart(FILES[declared], { standalone, configArguments });

    for (let count = 0; count < 10; count += 1)
      expect(server.scriptFor(WORKER)).toMatchObject({ gives, text: expect.not.stringMatching(/wipe|talos\.config/) });
  },
);

test('a UEFI machine with Windows gets Talos when its owner picks the network', async () => {
  const { text } = (await serverApart(PXE)).scriptFor(WORKER);

  const outcome = await runIpxe('script', {
    settings: { platform: 'efi' },
    disk: { holds: 'windows', isReadOnUefi: true },
    fetch: async () => new Response(text),
  });

  expect(outcome.kind).toBe('boot');
});

test.each([
  ['talos.platform=metal talos.experimental.wipe=system', 'kernel /own talos.platform=metal ||'],
  ['talos.platform=metal talos.halt_if_installed=1', 'kernel /own talos.platform=metal ||'],
  ['auto=true priority=critical', 'kernel http://boot.test/assets/talos/'],
])('a matchbox profile cannot harm a node that may be installed: %s', async (args, line) => {
  const profileFor = () => ({ group: 'default', kernel: '/own', initrd: [], args: args.split(' ') });

  for (const standalone of ['keyless', 'armed'] as const)
    expect((await serverApart(PXE, { standalone, profileFor })).scriptFor(WORKER).text).toContain(line);
});

test('iPXE on a USB drive gets Talos, although a BIOS makes that drive the first disk', async () => {
  const { text } = (await serverApart(PXE)).scriptFor(WORKER);

  const outcome = await runIpxe('script', {
    settings: { platform: 'pcbios', 'netX/chip': 'rtl8168' },
    fetch: async () => new Response(text),
  });

  expect(outcome.kind).toBe('boot');
});

test('a keyless server says why it does not serve a node that has become persistent', async () => {
  const server = await serverApart(PXE.replace('primary: pxe', 'primary: pxe, persistent: true'));

  expect(server.scriptFor(WORKER).why).toContain('needs a server with the age key');
});

test('a node that always netboots needs a server with the secrets', async () => {
  const cluster = await loadSound(PXE.replace('primary: pxe', 'primary: pxe, persistent: true'));

  expect(() => standaloneMode(cluster, { standalone: true })).toThrow('cp-1 has `boot.persistent`');
  expect(standaloneMode(cluster, { standalone: true, arm: ['w-1'] })).toBe('armed');
});

test.each([
  ['disk', 'it needs --standalone'],
  ['network', 'start `ichor serve netboot` on this computer'],
] as const)('with the %s first, each plan that wipes the disk says: %s', async (declared, advice) => {
  const world = await edited(FILES[declared], {}, saved);
  const reset = operations.reset({ node: 'w-1', what: ['system-disk'] });

  for (const operation of [reset, ...Object.values(REBUILDS).map((one) => one.operation)]) {
    const { plan } = await world.using((run) => run.preview(operation, AbortSignal.any([])));

    expect(plan.findings.find(({ rule }) => rule === 'way-back-unseen')?.hint).toContain(advice);
  }
});

test.each([
  ['without `boot`', false, /^refused: .*is not running for this cluster/],
  ['without `boot`', true, /^$/],
  ['with `boot`', false, /^warning: .*is not running for this cluster/],
  ['with `boot`', true, /^$/],
])('the wipe of a network-first node %s, when a server shares the state: %s', async (keys, runs, said) => {
  const file = keys === 'with `boot`' ? FILES.network : FILES.network.replace('boot: { primary: pxe }\n', '');
  const bootServers = {
    announceWipe: async () => undefined,
    follow: () => () => undefined,
    isRunning: async () => runs,
  };
  const world = await edited(file, { bootServers }, saved);
  const destroys = [operations.destroy({ node: 'w-1', wipeDisk: true }), operations.destroyAll({ wipeDisk: true })];

  for (const operation of [...destroys, ...Object.values(REBUILDS).map((one) => one.operation)]) {
    const lines = await world
      .using((run) => run.preview(operation, AbortSignal.any([])))
      .then(({ plan }) => plan.findings.filter(({ rule }) => rule.includes('way-back')))
      .then((findings) => findings.map(({ severity, message }) => `${severity}: ${message}`))
      .catch((reason: unknown) => [`refused: ${String(reason)}`]);

    expect(lines.join('\n')).toMatch(said);
  }
});
