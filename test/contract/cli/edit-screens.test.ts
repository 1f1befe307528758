/** The plans of untidy edits, from cluster files through the planner, against test/golden/screens/. `-u` rewrites these files; read them before you commit. */
import { describe, expect, test } from 'vitest';
import { advance, EMPTY_PROGRESS, type Progress } from '../../../src/app/views/progress.ts';
import { once } from '../../../src/base/once.ts';
import { createPlanPrinter, type ShownPlan } from '../../../src/cli/cluster/show-plan.ts';
import { RunLog } from '../../../src/cli/terminal/run-log.ts';
import { consentToken } from '../../../src/lifecycle/core/index.ts';
import type { MachineDefinition } from '../../../src/sim/definition.ts';
import { silentContext } from '../../support/cli-in-process.ts';
import { edited, NEWER, patched } from '../../support/edited-cluster.ts';
import { operatorWorld, type OperatorWorld, type WorldOptions } from '../../support/example-world.ts';
import { homeCluster } from '../../support/home-cluster.ts';
import { saveWorld } from '../../support/saved-world.ts';
import { operations } from '../../../src/lifecycle/subjects.ts';

const FILE = homeCluster().replace('v1.13.9', 'v1.14.1');
const VOLUME = 'volumes: { longhorn: { disk: { size: ">= 900GB" } } }\n';
const LONGHORN = `${FILE}features: { longhorn: { install: true } }\n${VOLUME}`;
const OIDC = `{ cluster: { apiServer: { extraArgs: {
  oidc-issuer-url: "https://id.example.org/realms/home", oidc-client-id: kubernetes,
  oidc-username-claim: email, oidc-groups-claim: groups, oidc-groups-prefix: "oidc:" } } } }`;
const AUDIT = `{ cluster: { apiServer: { auditPolicy: { apiVersion: audit.k8s.io/v1, kind: Policy, rules: [
  { level: None, users: ["system:kube-proxy"], verbs: [watch] },
  { level: Metadata, resources: [{ group: "", resources: [secrets, configmaps] }] },
  { level: RequestResponse, verbs: [create, update, patch, delete] } ] } } } }`;
const rule = (name: string, ports: string, protocol: string, subnet: string): string =>
  `{ apiVersion: v1alpha1, kind: NetworkRuleConfig, name: ${name}, portSelector: { ports: [${ports}], protocol: ${protocol} }, ingress: [{ subnet: ${subnet} }] }`;
const FIREWALL = [
  '{ apiVersion: v1alpha1, kind: NetworkDefaultActionConfig, ingress: block }',
  rule('apid', '50000', 'tcp', '0.0.0.0/0'),
  rule('kubernetes-api', '6443', 'tcp', '0.0.0.0/0, except: 10.9.0.0/16'),
  rule('cluster', '10250, 50001', 'tcp', '10.0.0.0/8'),
  rule('etcd', '2379-2380', 'tcp', '10.0.4.0/24'),
  rule('vxlan', '4789', 'udp', '10.0.4.0/24'),
].join(', ');
const withPatches = (patches: string, file = FILE): string => `${file}patches: [${patches.replaceAll('\n', '')}]\n`;

function withDataDisk(machine: MachineDefinition): MachineDefinition {
  const data = machine.disks
    .slice(0, 1)
    .map((disk) => ({ ...disk, name: 'sdb', serial: `D-${machine.name}`, wwid: machine.name, sizeBytes: 946e9 }));
  return { ...machine, disks: [...machine.disks, ...data] };
}

const three = once(async () => {
  const world = await operatorWorld({ text: FILE }, { machine: withDataDisk });
  expect(await world.apply()).toMatchObject({ exit: 0 });
  return saveWorld(world);
});

/** All that a run prints before its first question, on a terminal of 80 columns. */
async function screenOf(world: OperatorWorld, more: Partial<ShownPlan> = {}, verbose = false): Promise<string> {
  const { context, written } = silentContext('/', { NO_COLOR: '1' });
  Object.assign(context.process.stderr, { isTTY: true, columns: 80 });
  createPlanPrinter(context, { verbose })({ ...(await world.plan()), cluster: world.cluster, ...more });
  return `${written.stderr.trimEnd()}\n`;
}

const oneLine = (text: string): string => text.replaceAll(/\s+/g, ' ');

test.each([
  ['longhorn', LONGHORN],
  ['oidc', withPatches(OIDC)],
  ['firewall', withPatches(FIREWALL)],
  ['audit', withPatches(AUDIT)],
  ['features', `${FILE}features: { tailscale: { authKey: { env: KEY } }, gvisor: true, watchdog: true }\n`],
])('The plan for %s speaks of the edit', async (name, text) => {
  await expect(await screenOf(await edited(text, {}, three))).toMatchFileSnapshot(
    `../../golden/screens/edit-${name}.txt`,
  );
});

describe("a feature's line", () => {
  test('leaves its settings to --verbose, and the run does not list them either', async () => {
    const world = await edited(LONGHORN, {}, three);
    expect(await screenOf(world, {}, true)).toContain('imageGCHighThresholdPercent');

    await world.apply();
    let progress = EMPTY_PROGRESS;
    const log = world.events.flatMap(
      (event) => new RunLog().lineOf(event, (progress = advance(progress, event))) ?? [],
    );
    expect(log.filter((line) => line.includes('imageGC'))).toEqual([]);
    expect(log.filter((line) => /[0-9a-f]{64}/.test(line))).toEqual([]);
  });

  test('is found on a node that keeps the config format from before its upgrade', async () => {
    const older = homeCluster({ controlPlanes: 1 });
    const newer = older.replace('v1.13.9', 'v1.14.1');
    const inside = await operatorWorld({ text: older });
    await inside.apply();
    const upgraded = await operatorWorld({ text: newer }, { inside, confirmed: ['reboot:cp-1'] });
    expect(await upgraded.apply()).toMatchObject({ exit: 0 });

    const screen = await screenOf(await operatorWorld({ text: `${newer}features: { gvisor: true }\n` }, { inside }));

    expect(screen).toContain('set up gvisor: 2 settings');
    expect(screen).not.toContain('add the config');
  });

  test('does not stand for a value that a patch overrides', async () => {
    const patch = '{ apiVersion: v1alpha1, kind: KubeletConfig, config: { imageGCLowThresholdPercent: 40 } }';
    const screen = await screenOf(await edited(withPatches(patch, LONGHORN), {}, three));

    expect(oneLine(screen)).toContain('imageGCLowThresholdPercent: 40');
    expect(screen).not.toContain('imageGCHigh');
  });

  test('does not stand for a value that the user gave the feature', async () => {
    const screen = await screenOf(await edited(`${FILE}features: { watchdog: { timeout: 2m } }\n`, {}, three));

    expect(screen).toContain('2m');
  });
});

test("On Talos 1.14, the plan, its question and its run name the user's keys", async () => {
  const patch = `{ machine: { sysctls: { vm.max_map_count: "262144" }, env: { LEVEL: hunter2 },
    kubelet: { extraConfig: { maxPods: 150 } } } }`;
  const world = await edited(withPatches(patch, FILE.replace('[1.1.1.1]', '[9.9.9.9]')), {}, three);

  const screen = await screenOf(world);
  const { message, plan } = await world.apply();

  let progress: Progress = { ...EMPTY_PROGRESS, cluster: world.cluster };
  const log = world.events.flatMap((event) => new RunLog().lineOf(event, (progress = advance(progress, event))) ?? []);

  for (const key of [
    'machine.sysctls.vm.max_map_count',
    'machine.env.LEVEL',
    'network.nameservers: + 9.9.9.9, - 1.1.1.1',
  ])
    expect(screen).toContain(key);

  expect(plan?.consents?.[0]?.loss).toBe('cp-1 reboots for machine.env.LEVEL');
  expect([screen, message, ...log].join('\n')).not.toMatch(/(Sysctl|Environment|Resolver|Kubelet)Config|hunter2/);
});

test('Every stage of an upgrade is in the title and has a row', async () => {
  const screen = oneLine(await screenOf(await edited(NEWER.replace('v1.12.11', 'v1.13.9'))));

  expect(screen).toMatch(/Plan for home: upgrade Talos [^;]*; then Kubernetes v1\.34\.\d+, Kubernetes v1\.35\.4 /);
  expect(screen).toMatch(/\^ then Kubernetes v1\.34\.\d+: restart .* Kubernetes v1\.35\.4: restart .* stage 1 of 3/);
  expect(screen).not.toContain('version-path');

  const [, first, all] = /About (\d+) minutes for stage 1 of 3, and about (\d+) minutes in all/.exec(screen) ?? [];
  expect(Number(all)).toBeGreaterThan(Number(first));
});

test('A refused reboot shows no plan', async () => {
  const shown: unknown[] = [];
  const world = await edited(FILE, { onPlan: (plan) => void shown.push(plan) }, three);
  world.simulation.power('cp-3', 'off');
  await world.clock.advance(120_000);

  expect(await world.work({ verb: 'reboot', node: 'cp-2' })).toMatchObject({ exit: 4 });
  expect(shown).toEqual([]);
});

test('A disk that is wiped has the size that its install showed', async () => {
  const world = await edited(FILE, { confirmed: ['skip:way-back/cp-2'] }, three);
  const operation = operations.rebuild({ node: 'cp-2', wipeDisk: true });

  const { plan } = await world.using((opened) => opened.preview(operation, new AbortController().signal));

  expect(plan.consents?.map(({ loss }) => loss).join()).toContain('/dev/sda (SIMULATED SSD, 275 GB) with ');
});

test.each([
  ['is left out where the plan lists erased data', '', false],
  ['stays for a node that loses no data', ', volumes: { cache: { size: 10GB, disk: { size: ">= 900GB" } } }', true],
])('The notice that a change of a volume is final %s', async (_, ofOtherNode, isShown) => {
  const withVolumes = (size: string, other: string): string =>
    FILE.replace(/(cp-1: \{.*) \}$/m, `$1, volumes: { data: { size: ${size}, disk: { size: ">= 900GB" } } } }`).replace(
      /(cp-2: \{.*) \}$/m,
      `$1${other} }`,
    );
  const inside = await edited(withVolumes('40GB', ''), {}, three);
  expect(await inside.apply()).toMatchObject({ exit: 0 });

  const screen = oneLine(await screenOf(await operatorWorld({ text: withVolumes('20GB', ofOtherNode) }, { inside })));

  expect(screen).toContain('Data that will be erased');
  expect(screen.includes('cannot be reverted, because it changes a volume')).toBe(isShown);
});

test('A removed firewall rule shows what it allowed', async () => {
  const before = await edited(withPatches(FIREWALL), {}, three);
  await before.apply();

  expect(await screenOf(await operatorWorld({ text: FILE }, { inside: before }))).toContain(
    'remove firewall rule etcd: tcp 2379-2380 from 10.0.4.0/24',
  );
});

test('A long list cuts no flag of the API server, names its claims, and hides its secrets', async () => {
  const sysctls = Array.from({ length: 20 }, (_, index) => `net.test.n${index}: "1"`).join(', ');
  const flags = OIDC.replaceAll('\n', '').replace('oidc-client-id', 'token-auth-file: hunter2, oidc-client-id');
  const screen = await screenOf(await edited(patched(`{ machine: { sysctls: { ${sysctls} } } }, ${flags}`)));

  expect(screen).toContain('more settings');
  expect(oneLine(screen.replaceAll('needs a restart', ''))).toContain('oidc-username-claim: email');
  expect(screen).not.toContain('hunter2');
});

describe('a person who is about to be asked', () => {
  async function windowsPcs(options: WorldOptions = {}): Promise<OperatorWorld> {
    const machine = (given: MachineDefinition): MachineDefinition => ({
      ...given,
      disks: withDataDisk(given).disks.map((disk) => ({ ...disk, holds: { kind: 'windows' } })),
    });
    const world = await operatorWorld({ text: FILE }, { machine, ...options });
    await world.clock.advance(180_000);

    return world;
  }

  test('sees what three Windows PCs lose, and no flag', async () => {
    const screen = await screenOf(await windowsPcs(), { willAsk: true });

    await expect(screen).toMatchFileSnapshot('../../golden/screens/edit-windows.txt');
  });

  test('is asked once for all install disks, and once for each used data disk', async () => {
    const asked: string[] = [];
    const askConsent: WorldOptions['askConsent'] = async (consents) =>
      asked.push(consents.map(consentToken).join(' ')) > 0;
    const world = await windowsPcs({ askConsent });

    expect(await world.apply()).toMatchObject({ exit: 0 });
    expect(asked.splice(0)).toEqual(['erase:cp-1/sda erase:cp-2/sda erase:cp-3/sda']);

    const withVolume = await operatorWorld({ text: `${FILE}${VOLUME}` }, { inside: world, askConsent });
    expect(await withVolume.apply()).toMatchObject({ exit: 0 });
    expect(asked.toSorted()).toEqual(['erase:cp-1/sdb', 'erase:cp-2/sdb', 'erase:cp-3/sdb']);
  });

  test('still sees the flag of a consent that is never asked for', async () => {
    const world = await edited(patched('{ cluster: { proxy: { mode: ipvs } } }'));

    expect(await screenOf(world, { willAsk: true })).toContain('--confirm sync:manifests');
  });

  test.each([
    ['a reboot', patched('{ machine: { env: { A: b } } }')],
    ['a move', patched('').replace('10.0.4.21', '10.0.4.31')],
  ])('sees no flag for %s', async (_, text) => {
    const world = await edited(text);

    expect(await screenOf(world)).toContain('--confirm');
    expect(await screenOf(world, { willAsk: true })).not.toContain('--confirm');
  });
});
