/** One running cluster, and what its operators do with it from the second day on, each by the command that they type. The tests build on each other. */
import { readdirSync, readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { afterAll, beforeAll, expect, test } from 'vitest';
import type { KubernetesSession, Manifest } from '../../src/kubernetes/port.ts';
import { readActiveMachineConfig } from '../../src/talos-api/resources/machine-config.ts';
import { Sandbox, startSimulator, type Simulator } from '../support/cli.ts';
import { homeCluster } from '../support/home-cluster.ts';
import { withKubernetes, withTalos } from '../support/simulator-apis.ts';

const BUDGET = { apiVersion: 'policy/v1', plural: 'poddisruptionbudgets', namespace: 'default', name: 'db' };
const sandbox = new Sandbox();
let simulator: Simulator;

beforeAll(async () => {
  const text = homeCluster({ workers: 2 }).replace('scheduling: true', 'scheduling: false');
  writeFileSync(sandbox.path('cluster.yaml'), text.replace('v1.36.3', 'v1.35.4'));
  await sandbox.writeSecrets();
  simulator = await startSimulator(sandbox, 'cluster.yaml', { speed: 240 });
  await ichor(0, 'apply --yes --plaintext');
});

afterAll(async () => {
  await simulator.stop();
  sandbox.remove();
});

/** All that the command has said, with its lines joined. */
async function ichor(code: number, words: string): Promise<string> {
  const result = await sandbox.run(words.split(' '), { ICHOR_WORLD: simulator.world });
  const said = `${result.stderr}\n${result.stdout}`;
  expect(result.code, `ichor ${words}\n${said}`).toBe(code);
  return said.replaceAll(/\s+/g, ' ');
}

function edit(from: string, to: string): void {
  const text = readFileSync(sandbox.path('cluster.yaml'), 'utf8');
  expect(text).toContain(from);
  writeFileSync(sandbox.path('cluster.yaml'), text.replace(from, to));
}

const kubernetes = <T>(ask: (session: KubernetesSession) => Promise<T>): Promise<T> =>
  withKubernetes({ sandbox, simulator, host: '10.0.4.102' }, ask);
const nodes = () => kubernetes((session) => session.nodes());
const machine = async (name: string) => (await simulator.inspect()).machines.find((one) => one.name === name);
const calls = async (method: string) =>
  Object.entries((await simulator.inspect()).calls).flatMap(([call, count]) =>
    call.endsWith(` ${method}`) ? `${call} ${count}` : [],
  );

test('status is a check for scripts; services and logs of a node take one command each', async () => {
  await ichor(0, 'status');
  expect(await ichor(0, 'services w-1')).toContain('kubelet Running healthy');
  expect(await ichor(0, 'logs w-1 kubelet')).toContain('kubelet');
  expect(await ichor(0, 'dmesg w-1')).toContain('Linux version');
});

test('status of several clusters ends although two of them have no machines', async () => {
  const text = readFileSync(sandbox.path('cluster.yaml'), 'utf8');
  const others = ['5', '6'].map((net) => {
    writeFileSync(
      sandbox.path(`${net}.yaml`),
      text.replace('name: home', `name: away-${net}`).replaceAll('10.0.4.', `10.0.${net}.`),
    );
    return `${net}.yaml`;
  });

  expect(await ichor(5, `status cluster.yaml ${others.join(' ')}`)).toMatch(/home .*away-5 no node answers/);
});

test('a change is planned without secrets and network, and a reviewed plan runs once', async () => {
  await ichor(0, 'status --out seen.json');
  edit('nodes:', 'patches:\n  - machine: { sysctls: { vm.swappiness: "1" } }\nnodes:');
  edit('secrets: secrets.yaml', 'secrets: absent.yaml');
  await ichor(0, 'check');
  const offline = await ichor(2, 'plan --offline --observation seen.json --output markdown');
  edit('secrets: absent.yaml', 'secrets: secrets.yaml');

  const plan = await ichor(2, 'plan --out plan.json');
  await ichor(0, 'apply --plan plan.json');

  expect(offline).toContain('vm.swappiness');
  expect(plan).toMatch(
    /~ all 5 nodes add machine.sysctls.vm.swappiness: 1 no restart ~ cluster test Services and DNS About \d/,
  );
  expect(await ichor(4, 'apply --plan plan.json')).toContain('out of date');
});

test('settings that restart a service go node by node without an upgrade, the owner of the VIP last', async () => {
  const apiServer = '{ extraArgs: { default-unreachable-toleration-seconds: "60" } }';
  edit('patches:', `patches:\n  - cluster: { apiServer: ${apiServer} }`);
  const owner = (await simulator.inspect()).machines.find(({ addresses }) => addresses.includes('10.0.4.100'))?.name;

  const said = await ichor(0, 'apply --yes');

  const done = [...said.matchAll(/✓ (cp-\d) +1 setting changed, kube-apiserver restarted/g)];
  expect(done.map(([, name]) => name)).toHaveLength(3);
  expect(done.at(-1)?.[1]).toBe(owner);
  expect([await calls('Upgrade'), await calls('Reboot')]).toEqual([[], []]);
});

test('a taint is written to the Node; a setting that needs a reboot waits until the node is named', async () => {
  await ichor(0, 'status --out seen.json');
  edit('S6Z22 } }', 'S6Z22 } }, taints: { slow: PreferNoSchedule }, patches: [{ machine: { env: { A: b } } }]');

  expect(await ichor(2, 'plan --offline --observation seen.json')).toContain('taint slow=PreferNoSchedule');
  const said = await ichor(2, 'apply --yes');
  const rebootsBefore = await calls('Reboot');
  await ichor(0, 'apply --yes --confirm reboot:w-2');

  expect(said).toContain('the change requires a reboot');
  expect((await nodes()).find(({ name }) => name === 'w-2')?.taints).toMatchObject([{ key: 'slow' }]);
  expect([rebootsBefore, await calls('Reboot')]).toEqual([[], ['w-2 Reboot 1']]);
});

test('one node gets an extension past a budget, which is named before and put back afterwards', async () => {
  const matchLabels = { app: 'db' };
  const metadata = { name: 'db', namespace: 'default' };
  const containers = [{ name: 'db', image: 'example.org/db:1', resources: { requests: { cpu: '3' } } }];
  const template = { metadata: { labels: matchLabels }, spec: { containers } };
  const budget = { minAvailable: 2, selector: { matchLabels } };
  await kubernetes(async ({ objects }) => {
    const by = { manager: 'test', force: true };
    const spec = { replicas: 2, selector: { matchLabels }, template };
    const place = { apiVersion: 'apps/v1', plural: 'deployments', ...metadata };
    await objects.apply(place, { apiVersion: 'apps/v1', kind: 'Deployment', metadata, spec }, by);
    await objects.apply(BUDGET, { apiVersion: 'policy/v1', kind: 'PodDisruptionBudget', metadata, spec: budget }, by);
  });
  edit('S6Z21 } }', 'S6Z21 } }, image: { extensions: [iscsi-tools] }');

  const plan = await ichor(2, 'plan');
  await ichor(4, 'apply --yes');
  const said = await ichor(0, 'apply --yes --confirm suspend:budget/default/db');

  expect(plan).toContain('--confirm suspend:budget/default/db');
  expect(plan).toMatch(/default\/db\S* .*no other node/);
  expect(said).toContain('suspended until w-1 is back');
  expect(await calls('Upgrade')).toEqual(['w-1 Upgrade 1']);
  expect((await kubernetes(({ objects }) => objects.get(BUDGET)))?.['spec']).toEqual(budget);
  expect((await nodes()).filter(({ unschedulable }) => unschedulable)).toEqual([]);
});

test('a drill reboots a node past the budget, and measures the recovery', async () => {
  const said = await ichor(0, 'drill node w-1 --yes');

  expect(said).toContain('no answer at the endpoint not seen');
  expect(said).toMatch(/until full recovery \d+ (s|min)/);
  expect(said).not.toContain('drained');

  const journal = readdirSync(`${simulator.world}.state`, { recursive: true, encoding: 'utf8' })
    .filter((name) => name.endsWith('.ndjson'))
    .map((name) => readFileSync(join(`${simulator.world}.state`, name), 'utf8'));
  expect(journal.join('')).toContain('"healthyMs"');
  await kubernetes(async ({ objects }) => objects.remove(BUDGET, (await objects.get(BUDGET))?.metadata.uid ?? ''));
});

test('Kubernetes is upgraded without a reboot, and the plan names the manifests that change', async () => {
  const reboots = await calls('Reboot');
  edit('v1.35.4', 'v1.36.3');

  const said = await ichor(0, 'apply --yes');

  expect(said).toMatch(/will update these objects from the Talos manifests: .*kube-proxy/);
  expect(new Set((await nodes()).map(({ kubeletVersion }) => kubeletVersion))).toEqual(new Set(['v1.36.3']));
  expect(await calls('Reboot')).toEqual(reboots);
});

test('a node gets another address and name only when asked, and has one Node afterwards', async () => {
  edit('10.0.4.122', '10.0.4.132');
  expect(await ichor(4, 'apply --yes')).toContain('--confirm move:w-2');
  await ichor(0, 'apply --yes --confirm move:w-2');
  edit('w-2:', 'w-9:');
  expect(await ichor(4, 'remove w-2 --confirm erase:w-2 --yes')).toContain('the file calls w-9');

  await ichor(0, 'apply --yes --confirm rename:w-9');

  const moved = (await nodes()).filter(({ internalIps }) => internalIps.includes('10.0.4.132'));
  expect(moved.map(({ name }) => name)).toEqual(['w-9']);
});

test('a reset needs the name, ends in maintenance, and apply installs the node again', async () => {
  const refused = await ichor(4, 'reset w-1 --no-graceful --yes');
  const resetsBefore = await calls('Reset');

  await ichor(0, 'reset w-1 --confirm erase:w-1 --yes');
  const status = await ichor(3, 'status');
  await ichor(0, 'apply --yes');

  expect(refused).toContain('--confirm erase:w-1');
  expect(status).toMatch(/w-1 .*maintenance/);
  expect([resetsBefore, await calls('Reset')]).toEqual([[], ['w-1 Reset 1']]);
  expect(await machine('w-1')).toMatchObject({ stage: 'running', nodeReady: true });
});

test('what somebody has changed on a node is drift, until `import live` takes it into the file', async () => {
  await withTalos({ sandbox, simulator, host: '10.0.4.121' }, async (session) => {
    const { text = '' } = (await readActiveMachineConfig(session)) ?? {};
    const config = text.replace('port: 7445', 'port: 7446').replace(/^( +)vm\.swappiness/m, '$1fs.aio-max-nr: "9"\n$&');
    await session.applyConfiguration({ config, mode: 'no-reboot' });
  });

  expect(await ichor(2, 'plan')).toContain('it was set on the node');
  expect(await ichor(0, 'import live w-1')).toMatch(/^(?=.*fs\.aio-max-nr)(?=.*7446)/);
  await ichor(0, 'plan');
});

test('a control plane is removed from etcd, Kubernetes and the file', async () => {
  await ichor(0, 'remove cp-3 --confirm erase:cp-3 --edit --yes');

  expect((await nodes()).map(({ name }) => name)).not.toContain('cp-3');
  expect(await machine('cp-3')).toMatchObject({ stage: 'off', isVoter: false });
  expect(readFileSync(sandbox.path('cluster.yaml'), 'utf8')).not.toContain('cp-3');
  await ichor(0, 'plan');
});

test('no node reboots while a Longhorn volume lacks copies', async () => {
  const put = (plural: string, manifest: Manifest) =>
    kubernetes(({ objects }) => {
      const place = { apiVersion: manifest.apiVersion, plural, ...manifest.metadata };
      return objects.apply(place, manifest, { manager: 'test', force: true });
    });
  const metadata = { name: 'data', namespace: 'default' };
  const volume = (robustness: string) =>
    put('volumes', { apiVersion: 'longhorn.io/v1beta2', kind: 'Volume', metadata, status: { robustness } });
  await put('customresourcedefinitions', {
    apiVersion: 'apiextensions.k8s.io/v1',
    kind: 'CustomResourceDefinition',
    metadata: { name: 'volumes.longhorn.io' },
    spec: {
      group: 'longhorn.io',
      scope: 'Namespaced',
      names: { kind: 'Volume', plural: 'volumes' },
      versions: [{ name: 'v1beta2', served: true, storage: true }],
    },
  });
  await volume('degraded');
  const reboots = await calls('Reboot');

  const run = sandbox.start(['reboot', 'w-1', '--yes'], { ICHOR_WORLD: simulator.world });
  await run.waitFor('degraded');
  const meanwhile = await calls('Reboot');
  await volume('healthy');

  expect((await run.ended).code).toBe(0);
  expect(meanwhile).toEqual(reboots);
  expect(await calls('Reboot')).not.toEqual(reboots);
});

test('a node that does not come back is named before the deadline, with the boot entries to take and to avoid', async () => {
  await simulator.rule({ machine: 'w-1', method: 'Reboot', fault: { kind: 'reply-held' } });
  const run = sandbox.start(['reboot', 'w-1', '--yes'], { ICHOR_WORLD: simulator.world });
  await simulator.hits(1, run);

  await simulator.command({ machine: 'w-1', fault: { kind: 'dead' } });
  await simulator.command({ do: 'release' });

  await run.waitFor('wipes the node');
  run.process.kill('SIGINT');

  const { code, stderr } = await run.ended;
  expect(code).toBe(130);
  expect(stderr).toMatch(/longer than expected.*only a Talos version.*Never choose one that says "Reset"/);
});

test('a dead node is removed although another one has its address now', async () => {
  const text = readFileSync(sandbox.path('cluster.yaml'), 'utf8');
  writeFileSync(sandbox.path('cluster.yaml'), text.replace(/^ {2}w-1:.*\n(?: {4}.*\n)*/m, ''));
  edit('10.0.4.132', '10.0.4.121');

  // Its last check would wait for the dead one.
  const run = sandbox.start(['apply', '--yes', '--confirm', 'move:w-9'], { ICHOR_WORLD: simulator.world });
  await run.waitFor('✓ w-9');
  run.process.kill('SIGINT');
  await run.ended;

  expect(await ichor(4, 'plan')).toContain('ichor remove w-1');
  await ichor(0, 'remove w-1 --confirm forget:w-1 --yes');

  expect((await nodes()).map(({ name }) => name)).toEqual(['cp-1', 'cp-2', 'w-9']);
  expect(await machine('w-2')).toMatchObject({ stage: 'running', nodeReady: true });
});
