/** No edit makes a healthy cluster unhealthy before it is applied. All files are compared with one cluster. */
import { beforeAll, expect, test } from 'vitest';
import { parse, stringify } from 'yaml';
import { healthOf } from '../../../src/app/views/health.ts';
import { problemsOf } from '../../../src/app/watch/problems.ts';
import { canResolveProblem } from '../../../src/app/watch/resolution.ts';
import { findPendingEdits } from '../../../src/lifecycle/core/plan/find-pending-edits.ts';
import { operatorWorld, type OperatorWorld } from '../../support/example-world.ts';
import { merged } from '../../support/key-files.ts';

const WORKER =
  '  w-1: { role: worker, address: 10.0.4.121, mac: "00:23:24:00:01:21", install: { disk: { serial: S2 } } }\n';
const FILE = `ichor: 1
name: home
endpoint: https://10.0.4.101:6443
talos: v1.13.8
kubernetes: v1.36.3
network: { subnet: 10.0.4.0/24, gateway: 10.0.4.1, nameservers: [10.0.4.1] }
image: { extensions: [btrfs] }
volumes: { EPHEMERAL: { maxSize: 20GB } }
nodes:
  cp-1: { role: controlplane, address: 10.0.4.101, mac: "00:23:24:00:01:01", install: { disk: { serial: S1 } } }
${WORKER}`;
const NEW_NODE = 'address: 10.0.4.122, mac: "00:23:24:00:01:22", install: { disk: { serial: S3 } }';
const EXTENSION = 'nodes: { w-1: { image: { extensions: [btrfs, nfs-utils] } } }';

let home: OperatorWorld;

beforeAll(async () => {
  home = await operatorWorld(FILE);
  const { exit, message } = await home.apply();
  if (exit !== 0) throw new Error(message);
});

const fileWith = (edit: string): string => stringify(merged(parse(FILE), parse(edit)));

async function statusOf(file: string) {
  const world = await operatorWorld(file, { inside: home });
  const status = await world.status();

  return {
    ...status,
    spec: world.cluster,
    ...healthOf({ ...status, cluster: world.cluster }),
    rules: status.causes.map(({ rule }) => rule),
  };
}

const EDITS: readonly (readonly [edit: string, rule?: string])[] = [
  [EXTENSION],
  ['nodes: { w-1: { image: { extensions: [] } } }'],
  ['image: { kernelArgs: [mitigations=off] }'],
  ['volumes: { data: { disk: system, size: 1GB } }'],
  ['volumes: { data: { disk: system, size: 90TB } }', 'volume-without-room'],
  [
    'nodes: { w-1: { volumes: { EPHEMERAL: { maxSize: 20GB, encryption: { provider: luks2, keys: [{ slot: 0, nodeID: {} }] } } } } }',
  ],
  [
    'nodes: { cp-1: { volumes: { EPHEMERAL: { maxSize: 20GB, encryption: { provider: luks2, keys: [{ slot: 0, nodeID: {} }] } } } } }',
  ],
  ['features: { gvisor: {} }'],
  ['features: { watchdog: {} }'],
  ['features: { metrics-server: { install: true } }'],
  ['nodes: { w-1: { hardware: [intel] } }'],
  ['network: { cni: cilium }'],
  ['talos: v1.13.9', 'talos-version-differs'],
  ['kubernetes: v1.36.4', 'kubernetes-version-differs'],
  ['network: { nameservers: [1.1.1.1], timeservers: [10.0.4.1] }'],
  ['network: { gateway: 10.0.4.2 }'],
  ['nodes: { w-1: { address: 10.0.4.131 } }'],
  ['network: { vip: 10.0.4.100 }'],
  ['{ network: { vip: 10.0.4.100 }, endpoint: "https://10.0.4.100:6443" }'],
  ['endpoint: { url: "https://lb.test:6443", outside: a balancer }'],
  ['labels: { rack: one }'],
  ['scheduling: true'],
  ['patches: [{ machine: { sysctls: { vm.swappiness: "11" } } }]'],
  [`nodes: { w-2: { role: worker, ${NEW_NODE} } }`],
  [`nodes: { cp-2: { role: controlplane, ${NEW_NODE} } }`],
];

test.each([
  ...EDITS.map(([edit, rule = 'change-pending']) => ({ edit, rule, file: fileWith(edit) })),
  { edit: 'a removed node', rule: 'node-left-over', file: FILE.replace(WORKER, '') },
])('the cluster stays healthy with $edit', async ({ file, rule }) => {
  const { conditions, causes, rules, word } = await statusOf(file);

  expect(conditions.filter(({ state }) => state === 'failed')).toEqual([]);
  expect(causes.filter(({ severity }) => severity === 'error')).toEqual([]);
  expect(word).toBe('healthy');
  expect(rules.filter((one) => one === rule)).toEqual([rule]);
});

test('a new extension is said once, and an unchanged file has nothing pending', async () => {
  expect((await statusOf(fileWith(EXTENSION))).rules).toEqual(['change-pending']);
  expect((await statusOf(FILE)).rules).toEqual([]);
});

test('the diagnosis of a run expects the whole file', async () => {
  const world = await operatorWorld(fileWith(EXTENSION), { inside: home });

  const { causes } = await world.using((one) => one.status(new AbortController().signal, { isDuringRun: true }));

  expect(causes[0]).toMatchObject({ rule: 'extension-missing', severity: 'error' });
});

test('what was applied and then removed by hand is a fault', async () => {
  const world = await operatorWorld(
    fileWith('{ volumes: { data: { disk: system, size: 1GB } }, patches: [{ machine: { certSANs: [a.test] } }] }'),
  );
  expect(await world.apply()).toMatchObject({ exit: 0 });

  const config = (await operatorWorld(FILE, { inside: world })).rendered.get('w-1')?.config ?? '';
  await world.ask('w-1', (session) => session.applyConfiguration({ config, mode: 'no-reboot' }));
  await world.clock.advance(6 * 60_000);

  const { evidence, conditions } = await world.status();

  expect(evidence.pending).toMatchObject({ nodes: [], changes: [] });
  expect(conditions.find(({ name }) => name === 'volumes-ready')?.state).toBe('failed');
});

const VOLUME = 'nodes: { w-1: { volumes: { data: { disk: system, size: 1GB } } } }';

function closedWindow(now: number): string {
  const hours = [5, 8].map((later) => new Date(now + later * 3_600_000).toISOString().slice(11, 16));
  return `limits: { windows: [{ hours: "${hours.join('-')}", timezone: UTC }] }\n`;
}

test.each([
  { why: 'lacks a consent', exit: 2, edit: 'nodes: { w-1: { patches: [{ machine: { env: { A: b } } }] } }' },
  {
    why: 'meets a closed window',
    exit: 2,
    edit: 'nodes: { w-1: { patches: [{ machine: { kubelet: { extraArgs: { v: "3" } } } }] } }',
    isClosed: true,
  },
  { why: 'leaves its node out', exit: 0, edit: VOLUME, nodes: new Set(['cp-1']) },
  { why: 'is stopped before it sends', exit: 130, edit: VOLUME },
])('a new setting stays pending after a run that $why', async ({ exit, edit, isClosed, nodes }) => {
  const file = fileWith(edit) + (isClosed === true ? closedWindow(home.clock.now()) : '');
  const stop = new AbortController();
  const world = await operatorWorld(file, {
    inside: home,
    onEvent({ kind }) {
      if (exit === 130 && kind === 'step-started') stop.abort();
    },
  });

  expect(await world.using((one) => one.apply({ ...(nodes && { nodes }) }, stop.signal))).toMatchObject({ exit });

  const { evidence, word, rules } = await statusOf(file);
  expect(evidence.pending?.nodes.map(({ name }) => name)).toEqual(['w-1']);
  expect(rules).toContain('change-pending');
  expect(word).toBe('healthy');
});

test.for(EDITS.filter(([, rule]) => rule?.startsWith('volume-')))(
  'the refused %s is said once',
  async ([edit, rule]) => {
    expect((await statusOf(fileWith(edit))).rules).toEqual([rule]);
  },
);

test.each(['worker', 'controlplane'])('a watch raises no alert but Drift for a new %s', async (role) => {
  const status = await statusOf(fileWith(`nodes: { extra: { role: ${role}, ${NEW_NODE} } }`));
  const state = { file: 'cluster.yaml', reports: {}, poll: { ...status, certificates: [] } } as never;

  const problems = problemsOf(state);

  expect(status.evidence.pending?.newNodes).toEqual(['extra']);
  expect(problems.filter(({ name }) => name !== 'Drift')).toEqual([]);
  expect(canResolveProblem(state, { name: 'NodeDown', node: 'extra', severity: 'critical', summary: '' })).toBe(true);
});

test('a removed control plane is said once', async () => {
  const inside = await operatorWorld(fileWith(`nodes: { cp-2: { role: controlplane, ${NEW_NODE} } }`));
  expect(await inside.apply()).toMatchObject({ exit: 0 });

  const { causes } = await (await operatorWorld(FILE, { inside })).status();

  expect(causes.map(({ severity, rule }) => `${severity} ${rule}`)).toEqual([
    'warning etcd-two-members',
    'warning etcd-unlisted-member',
  ]);
});

test('an add-on that could not be read is not pending', async () => {
  const { spec, observation, plan, evidence } = await statusOf(
    fileWith('features: { metrics-server: { install: true } }'),
  );
  const steps = plan.steps.map((step) => ({ ...step, args: { ...step.args, isUnseen: true } }));
  const input = { cluster: spec, observation, plan: { ...plan, steps }, images: new Map(), rendered: new Map() };

  const unread = await findPendingEdits({ ...input, readRecord: async () => undefined } as never);

  expect(evidence.pending?.newAddons).toContain('metrics-server');
  expect(unread.newAddons).toEqual([]);
});
