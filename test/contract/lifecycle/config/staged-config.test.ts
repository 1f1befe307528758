/** A config that is staged for the next boot of a node: by a killed run, while the file is another one since, or by somebody else. */
import { expect, test } from 'vitest';
import { once } from '../../../../src/base/once.ts';
import { applyConfiguration } from '../../../../src/sim/machine/apply.ts';
import { readStoredMachineConfig } from '../../../../src/talos-api/resources/machine-config.ts';
import { saveWorld } from '../../../support/saved-world.ts';
import { activeText, operatorWorld, type OperatorWorld, type WorldOptions } from '../../../support/example-world.ts';
import { probed } from '../../../support/probed.ts';

function world(patches: string, options: WorldOptions = {}, worker = '10.0.4.111'): Promise<OperatorWorld> {
  const text = `
ichor: 1
name: home
endpoint: https://10.0.4.101:6443
talos: v1.13.9
kubernetes: v1.36.3
secrets: secrets.yaml
network: { subnet: 10.0.4.0/24, gateway: 10.0.4.1, nameservers: [1.1.1.1] }
nodes:
  cp-1: { role: controlplane, platform: metal, address: 10.0.4.101, mac: "00:23:24:00:00:01", install: { disk: { serial: S1 } } }
  w-1: { role: worker, platform: metal, address: ${worker}, mac: "00:23:24:00:00:11", install: { disk: { serial: S11 } } }
patches: ${patches}
`;
  return operatorWorld({ text }, options);
}

async function killed(): Promise<OperatorWorld> {
  const before = await world('[]');
  await before.apply();
  const run = await world('[{ machine: { env: { GODEBUG: x } } }]', { inside: before, confirmed: ['reboot:w-1'] });
  const stop = new AbortController();
  const off = before.simulation.onChange(() => {
    const { run } = before.simulation.view('w-1');
    if (run?.stored !== undefined && run.stored !== run.config?.text) stop.abort();
  });
  await run.apply(stop.signal);
  off();

  return before;
}

test('the next run takes it back before any reboot could bring it; what somebody else has staged is named', async () => {
  const before = await killed();
  const after = await world('[]', { inside: before });
  const { plan } = await after.plan();
  const result = await after.apply();
  const running = await activeText(after, 'w-1');
  const config = running.replace('    kubelet:\n', '    env:\n        HTTP_PROXY: http://10.0.4.9\n    kubelet:\n');
  await after.ask('w-1', (session) => session.applyConfiguration({ config, mode: 'staged' }));
  const foreign = await after.plan();

  expect(plan.steps).toMatchObject([
    { id: 'unstage-config/w-1', args: { changes: [expect.stringMatching(/GODEBUG/)] } },
    { id: 'probe-pods/after' },
  ]);
  expect(result.exit, result.message).toBe(0);
  expect(foreign.plan.steps).toEqual([]);
  expect(foreign.plan.findings).toMatchObject([
    { severity: 'warning', rule: 'stored-config', message: expect.stringContaining('machine.env') },
  ]);
});

test('the next run leaves the node out because of an error, and a reboot brings it: it is still known to come from the file', async () => {
  const before = await killed();
  const wrong = await world('[]', { inside: before }, '10.0.4.112');
  const refused = await wrong.apply();
  await wrong.ask('w-1', (session) => session.reboot({}));
  await wrong.clock.advance(5 * 60_000);
  const booted = await activeText(before, 'w-1');

  const after = await world('[]', { inside: before, confirmed: ['reboot:w-1'] });
  const result = await after.apply();

  expect(refused).toMatchObject({ exit: 4, message: expect.stringContaining('the file specifies 10.0.4.112') });
  expect(booted).toContain('GODEBUG');
  expect(result, result.message).toMatchObject({ exit: 0, plan: { steps: [], differences: [] } });
  expect(await activeText(after, 'w-1')).not.toContain('GODEBUG');
});

test.each([
  ['a live change', 'env: { GODEBUG: x }, sysctls: { vm.max_map_count: "262144" }', 'vm.max_map_count'],
  ['another change for the reboot', 'env: { GODEBUG: x, no_proxy: nas }', 'no_proxy'],
])('the file still wants it, and %s too: the next run makes both', async (_, settings, word) => {
  const after = await world(`[{ machine: { ${settings} } }]`, {
    inside: await killed(),
    confirmed: ['reboot:cp-1', 'reboot:w-1'],
  });

  const result = await after.apply();

  expect(result, result.message).toMatchObject({ exit: 0, plan: { steps: [], differences: [] } });
  expect(await activeText(after, 'w-1')).toContain('GODEBUG');
  expect(await activeText(after, 'w-1')).toContain(word);
});

test('the file is the same: the next run only reboots', async () => {
  const after = await world('[{ machine: { env: { GODEBUG: x } } }]', {
    inside: await killed(),
    confirmed: ['reboot:w-1'],
  });

  expect((await after.plan()).plan.steps.map(({ id }) => id)).toEqual(probed(['reboot-for-config/w-1']));
});

test.each([{ verb: 'shutdown', node: 'w-1', force: false }, { verb: 'shutdown-all' }] as const)(
  '$verb takes it back first: the next start would bring it',
  async (work) => {
    const after = await world('[]', { inside: await killed() });

    const result = await after.work(work);
    await after.clock.advance(120_000);
    for (const name of ['cp-1', 'w-1']) after.simulation.power(name, 'on');
    await after.clock.advance(600_000);

    expect(result.exit, result.message).toBe(0);
    expect(await activeText(after, 'w-1')).not.toContain('GODEBUG');
  },
);

const VOLUME = '{ apiVersion: v1alpha1, kind: UserVolumeConfig, name: data, volumeType: directory }';
const sysctls = (others = '') => `[{ machine: { sysctls: { net.core.somaxconn: "1024"${others} } } }]`;
const withSysctl = once(async () => {
  const first = await world(sysctls());
  await first.apply();
  return saveWorld(first);
});

/** As `talosctl patch mc --mode staged`: another value for a setting of the file. */
async function stageByHand(on: OperatorWorld, value = '4096'): Promise<void> {
  const config = (await activeText(on, 'w-1')).replace('somaxconn: "1024"', `somaxconn: "${value}"`);
  await on.ask('w-1', (session) => session.applyConfiguration({ config, mode: 'staged' }));
}

const storedText = async (on: OperatorWorld) =>
  (await on.ask('w-1', (session) => readStoredMachineConfig(session)))?.text;

test.each([
  ['nothing else', sysctls(), 0],
  ['a live change', sysctls(', vm.swappiness: "10"'), 4],
  ['a change for the next boot', sysctls(' }, env: { GODEBUG: x'), 4],
  ['a volume', sysctls().replace(/]$/, `, ${VOLUME}]`), 4],
])('a setting of the file that somebody else has staged stays, with %s to do', async (_, patches, exit) => {
  const run = await world(patches, { inside: (await withSysctl())(), confirmed: ['reboot:w-1'] });
  await stageByHand(run);

  const result = await run.apply();

  expect(await storedText(run)).toContain('somaxconn: "4096"');
  expect(result.exit, result.message).toBe(exit);
  expect(result.plan?.findings).toContainEqual(expect.objectContaining({ rule: 'stored-config' }));
  expect(result).toMatchObject({ outcomes: [], plan: { steps: [] } });
});

test('a Talos upgrade boots what somebody else has staged, so the config change after it is not stopped', async () => {
  const run = await world(
    sysctls(', vm.swappiness: "10"'),
    { inside: (await withSysctl())() },
    '10.0.4.111, talos: v1.13.10',
  );
  await stageByHand(run);

  const { steps, findings } = (await run.plan()).plan;

  expect(steps.find(({ id }) => id === 'change-config/w-1')?.waitsFor).toContain('upgrade/w-1');
  expect(findings.find(({ rule }) => rule === 'stored-config')).not.toHaveProperty('stops');
});

test("an edited copy of Ichor's own staged config is somebody else's", async () => {
  const after = await world('[]', { inside: await killed() });
  const config = (await storedText(after))?.replace('GODEBUG: x', 'GODEBUG: z') ?? '';
  await after.ask('w-1', (session) => session.applyConfiguration({ config, mode: 'staged' }));

  expect((await after.plan()).plan).toMatchObject({
    steps: [{ id: 'probe-pods/after' }],
    findings: [{ rule: 'stored-config' }],
  });
});

test('--prune discards what its plan shows', async () => {
  const run = await world(sysctls(), { inside: (await withSysctl())(), prunes: true });
  await stageByHand(run);

  expect((await run.plan()).plan.steps).toMatchObject([{ id: 'unstage-config/w-1' }]);
  expect((await run.apply()).exit).toBe(0);
  expect(await storedText(run)).toContain('somaxconn: "1024"');
});

test.each([
  [false, 0],
  [true, 4],
])('what is staged during a run with --yes stays (--prune: %s)', async (prunes, exit) => {
  const inside = (await withSysctl())();
  const run = await world(sysctls(', vm.swappiness: "10"'), {
    inside,
    prunes,
    onEvent({ kind, step }) {
      if (kind !== 'step-done' || step !== 'change-config/w-1') return;
      const { simulation } = inside;
      const text = simulation.view('w-1').run?.config?.text.replace('somaxconn: "1024"', 'somaxconn: "4096"') ?? '';
      simulation.act('w-1', (turn) =>
        applyConfiguration(turn, { text, mode: 'staged', isDryRun: false }, simulation.validator),
      );
    },
  });

  const result = await run.apply();

  expect(await storedText(run)).toContain('somaxconn: "4096"');
  expect(result.exit, result.message).toBe(exit);
});
