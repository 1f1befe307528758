/** A Kubernetes upgrade over the simulated Talos and Kubernetes APIs: its order, what stops it, and that any run continues the one before. */
import { expect, test } from 'vitest';
import {
  activeText,
  operatorWorld,
  valueAt,
  type OperatorWorld,
  type WorldOptions,
} from '../../../support/example-world.ts';

interface Wish {
  readonly talos?: string;
  readonly kubernetes: string;
  readonly planes?: number;
  readonly workers?: number;
  readonly patch?: string;
  readonly limits?: string;
}

function world(wish: Wish, options: WorldOptions = {}): Promise<OperatorWorld> {
  const { talos = 'v1.13.9', kubernetes, planes = 1, workers = 0, patch = '', limits = '{}' } = wish;
  const node = (name: string, role: string, number: number): string =>
    `  ${name}: { role: ${role}, platform: metal, address: 10.0.4.1${number}, mac: "00:23:24:00:00:${number}", install: { disk: { serial: S${number} } } }`;
  const nodes = [
    ...Array.from({ length: planes }, (_, index) => node(`cp-${index + 1}`, 'controlplane', index + 11)),
    ...Array.from({ length: workers }, (_, index) => node(`w-${index + 1}`, 'worker', index + 21)),
  ];
  const text = `
ichor: 1
name: home
endpoint: https://10.0.4.100:6443
talos: ${talos}
kubernetes: ${kubernetes}
secrets: secrets.yaml
network: { subnet: 10.0.4.0/24, gateway: 10.0.4.1, nameservers: [1.1.1.1], vip: 10.0.4.100 }
patches: [${patch}]
limits: ${limits}
nodes:
${nodes.join('\n')}
`;

  return operatorWorld({ text, path: 'cluster.yaml' }, options);
}

test('the parts go in order, each on one node after another, and nothing reboots', async () => {
  const before = await world({ kubernetes: 'v1.35.4', planes: 3, workers: 1 });
  expect(await before.apply()).toMatchObject({ exit: 0 });
  const boots = before.simulation.inspect().map(({ boots: count }) => count);
  const after = await world({ kubernetes: 'v1.36.3', planes: 3, workers: 1 }, { inside: before });

  const { plan } = await after.plan();
  const result = await after.apply();

  expect(plan.steps.map(({ id }) => id)).toMatchInlineSnapshot(`
    [
      "probe-pods/before",
      "pull-kubernetes/cp-2",
      "pull-kubernetes/cp-3",
      "pull-kubernetes/cp-1",
      "pull-kubernetes/w-1",
      "upgrade-kubernetes/cp-2/kube-apiserver",
      "upgrade-kubernetes/cp-3/kube-apiserver",
      "upgrade-kubernetes/cp-1/kube-apiserver",
      "upgrade-kubernetes/cp-2/components",
      "upgrade-kubernetes/cp-3/components",
      "upgrade-kubernetes/cp-1/components",
      "upgrade-kubernetes/w-1/kubelet",
      "sync-manifests",
      "probe-pods/after",
    ]
  `);
  expect(plan.findings.map(({ message }) => message)).toEqual([
    expect.stringMatching(/will update .*kube-proxy \(\S+:v1.35.4 → \S+:v1.36.3\)/),
    'Kubernetes v1.36.3 has a later patch release',
    expect.stringContaining('cannot be reverted, because a new Kubernetes minor version'),
  ]);
  expect(result, result.message).toMatchObject({ exit: 0, plan: { steps: [], differences: [] } });
  expect((await after.kubernetesNodes()).map(({ kubeletVersion }) => kubeletVersion)).toEqual(
    Array.from({ length: 4 }, () => 'v1.36.3'),
  );
  expect(await imageOf(after, 'kube-proxy')).toBe('registry.k8s.io/kube-proxy:v1.36.3');
  expect(before.simulation.inspect().map(({ boots: count }) => count)).toEqual(boots);

  const back = await world({ kubernetes: 'v1.35.4', planes: 3, workers: 1 }, { inside: before });
  expect((await back.plan()).plan).toMatchObject({
    steps: [],
    findings: [
      {
        severity: 'error',
        message: 'Kubernetes cannot be downgraded from v1.36.3 to v1.35.4',
        hint: expect.stringMatching(/^Set a version that the cluster can be upgraded to[^`]*$/),
      },
    ],
  });
});

/** Of the DaemonSet, as the cluster has it. */
async function imageOf(on: OperatorWorld, name: string): Promise<unknown> {
  const place = { apiVersion: 'apps/v1', plural: 'daemonsets', namespace: 'kube-system', name };
  const live = await on.withKubernetes(({ objects }) => objects.get(place));
  return valueAt(live, 'spec', 'template', 'spec', 'containers', 0, 'image');
}

function stepsOf(on: OperatorWorld, kind = 'step-done'): readonly string[] {
  return on.events.flatMap((event) => (event.kind === kind ? [event.step ?? ''] : []));
}

test('several minors go one by one, and a run that was stopped is continued by the next', async () => {
  const before = await world({ talos: 'v1.12.11', kubernetes: 'v1.33.6' });
  await before.apply();
  const stop = new AbortController();
  const stopped = await world(
    { talos: 'v1.12.11', kubernetes: 'v1.35.4' },
    {
      inside: before,
      onEvent: (event) => {
        if (event.kind === 'step-progress' && event.step?.endsWith('/components') === true) stop.abort();
      },
    },
  );
  const after = await world({ talos: 'v1.12.11', kubernetes: 'v1.35.4' }, { inside: before });

  const { plan } = await stopped.plan();
  const interrupted = await stopped.apply(stop.signal);
  const result = await after.apply();

  expect(plan.path).toEqual([
    { part: 'kubernetes', version: 'v1.34.13' },
    { part: 'kubernetes', version: 'v1.35.4' },
  ]);
  expect(interrupted).toMatchObject({ exit: 130 });
  expect(stepsOf(stopped).filter((id) => id !== 'probe-pods/before')).toEqual([
    'pull-kubernetes/cp-1',
    'upgrade-kubernetes/cp-1/kube-apiserver',
  ]);
  expect(result, result.message).toMatchObject({ exit: 0, plan: { steps: [], differences: [] } });
  expect(await after.kubernetesNodes()).toMatchObject([{ kubeletVersion: 'v1.35.4' }]);
});

test('the next minor waits for a kubelet whose window is closed, and begins when that has followed', async () => {
  const before = await world({ kubernetes: 'v1.34.1', workers: 1 });
  await before.apply();
  const hour = (hours: number): string => new Date(before.clock.now() + hours * 3_600_000).toISOString().slice(11, 16);
  const limits = `{ waves: [{ nodes: [cp-1] }, { nodes: [w-1], windows: [{ hours: "${hour(5)}-${hour(8)}", timezone: UTC }] }] }`;
  const closed = await world({ kubernetes: 'v1.36.3', workers: 1, limits }, { inside: before });
  const kubelets = async () => (await closed.kubernetesNodes()).map(({ kubeletVersion }) => kubeletVersion);

  await closed.apply();
  const waiting = await kubelets();
  const open = await world({ kubernetes: 'v1.36.3', workers: 1 }, { inside: before });
  const { plan } = await open.plan();
  const result = await open.apply();

  expect(waiting).toEqual(['v1.35.12', 'v1.34.1']);
  expect(plan.steps.slice(1, -1).map(({ id, args }) => `${id} ${String(args['version'])}`)).toEqual([
    'pull-kubernetes/w-1 v1.35.12',
    'upgrade-kubernetes/w-1/kubelet v1.35.12',
    expect.stringMatching(/^sync-manifests.* v1.35.12/),
  ]);
  expect(result, result.message).toMatchObject({ exit: 0 });
  expect(await kubelets()).toEqual(['v1.36.3', 'v1.36.3']);
});

test('what stands against a later stage is said before Talos is upgraded', async () => {
  const before = await world({ kubernetes: 'v1.35.4' });
  await before.apply();
  const gate = '$&$1    extraArgs: { feature-gates: "CSIMigrationPortworx=true" }\n';
  const config = (await activeText(before, 'cp-1')).replace(/^( +)kubelet:\n/m, gate);
  await before.ask('cp-1', (session) => session.applyConfiguration({ config, mode: 'no-reboot' }));
  await before.clock.advance(60_000);
  const planOf = async (kubernetes: string) =>
    (await (await world({ talos: 'v1.14.1', kubernetes }, { inside: before })).plan()).plan;

  const ahead = await planOf('v1.36.3');
  const back = await planOf('v1.34.1');

  expect(ahead.steps.map(({ kind }) => kind)).toContain('upgrade');
  expect(JSON.stringify(ahead.findings)).toContain('a later stage will be refused: kubelet on cp-1 uses');
  expect(back.steps).toEqual([]);
  expect(back.findings).toContainEqual(expect.objectContaining({ severity: 'error', rule: 'kubernetes-upgrade' }));
});

test('the only control plane does not go back to an etcd that cannot read its data by the word for its reboot', async () => {
  const before = await world({ kubernetes: 'v1.36.3' });
  await before.apply();
  const newer = (...confirmed: string[]) =>
    world({ talos: 'v1.14.1', kubernetes: 'v1.37.0' }, { inside: before, confirmed: ['reboot:cp-1', ...confirmed] });
  expect(await (await newer()).apply()).toMatchObject({ exit: 0 });

  const work = { verb: 'rollback', node: 'cp-1' } as const;

  const refused = await (await newer()).work(work);
  const sure = await newer('downgrade:cp-1/etcd');
  const { findings } = await sure.preview(work);
  const done = await sure.work(work);

  expect(refused).toMatchObject({ exit: 4, hint: expect.stringContaining('--confirm downgrade:cp-1/etcd') });
  expect(findings.map(({ rule }) => rule)).toEqual(
    expect.arrayContaining(['etcd-no-way-back', 'kubernetes-outside-range']),
  );
  expect(done.exit).toBe(3);

  await before.clock.advance(300_000);
  expect(before.simulation.inspect()).toMatchObject([{ talos: 'v1.13.9', etcd: 'failed' }]);
});

test('what the new version does not know is named with its node, and nothing is begun', async () => {
  const before = await world({ kubernetes: 'v1.35.4' });
  await before.apply();

  // `ichor check` refuses a file that says so; a node may have it by somebody's hand.
  const gate = (name: string): string => `$&$1    extraArgs: { feature-gates: "${name}=true" }\n`;
  const live = (await activeText(before, 'cp-1'))
    .replace(/^( +)apiServer:\n/m, gate('HonorPVReclaimPolicy'))
    .replace(/^( +)kubelet:\n/m, gate('CSIMigrationPortworx'));
  await before.ask('cp-1', (session) => session.applyConfiguration({ config: live, mode: 'no-reboot' }));
  const after = await world({ kubernetes: 'v1.36.3' }, { inside: before });

  const result = await after.apply();

  expect(result.exit).toBe(4);
  expect(result.plan?.findings.map(({ message }) => message)).toEqual([
    expect.stringContaining('kube-apiserver on cp-1 uses the feature gate HonorPVReclaimPolicy'),
    expect.stringContaining('kubelet on cp-1 uses the feature gate CSIMigrationPortworx'),
  ]);
  expect(stepsOf(after, 'step-started')).toEqual([]);
});

test('an API that the new version has not is named: with objects that are lost, and with their writer where they stay', async () => {
  const patch = '{ cluster: { apiServer: { extraArgs: { runtime-config: storagemigration.k8s.io/v1alpha1=true } } } }';
  const before = await world({ kubernetes: 'v1.34.1', patch });
  await before.apply();
  await addAlphaObject(before, 'storagemigration.k8s.io', 'StorageVersionMigration', 'storageversionmigrations');
  await addAlphaObject(before, 'storage.k8s.io', 'VolumeAttributesClass', 'volumeattributesclasses');
  const after = await world({ kubernetes: 'v1.35.4' }, { inside: before });

  const first = await after.plan();
  const refused = await after.apply();
  await after.withKubernetes(async ({ objects }) => {
    const place = { apiVersion: 'storagemigration.k8s.io/v1alpha1', plural: 'storageversionmigrations', name: 'mine' };
    await objects.remove(place, (await objects.get(place))?.metadata.uid ?? '');
  });
  const { plan } = await after.plan();

  // The argument has left the file, so it goes with the upgrade.
  expect(JSON.stringify(first.plan.findings)).not.toContain('in runtime-config');
  expect(refused.exit).toBe(4);
  expect(refused.message).toContain('storageversionmigrations.storagemigration.k8s.io/v1alpha1 any more');
  expect(plan.steps).not.toEqual([]);
  expect(plan.findings).toContainEqual(
    expect.objectContaining({ rule: 'api-version-removed', message: expect.stringContaining('mine (by helm)') }),
  );
});

/** The simulated API server has no alpha APIs of its own. */
async function addAlphaObject(home: OperatorWorld, group: string, kind: string, plural: string): Promise<void> {
  const write = (apiVersion: string, [of, all]: string[], name: string, spec: object) =>
    home.withKubernetes(({ objects }) =>
      objects.apply(
        { apiVersion, plural: all ?? '', name },
        { apiVersion, kind: of ?? '', metadata: { name }, spec },
        { manager: 'helm', force: true },
      ),
    );
  const spec = { group, scope: 'Cluster', names: { kind, plural }, versions: [{ name: 'v1alpha1', served: true }] };
  await write(
    'apiextensions.k8s.io/v1',
    ['CustomResourceDefinition', 'customresourcedefinitions'],
    `${plural}.${group}`,
    spec,
  );
  await home.clock.advance(2_000);
  await write(`${group}/v1alpha1`, [kind, plural], 'mine', {});
}

test('an object that GitOps owns, or whose field somebody has changed, stays as it is and is named', async () => {
  const before = await world({ kubernetes: 'v1.35.4' });
  await before.apply();
  await before.withKubernetes(async ({ objects }) => {
    const place = { namespace: 'kube-system', apiVersion: 'apps/v1', plural: 'daemonsets', name: 'kube-proxy' };
    const live = await objects.get(place);
    if (live === undefined) throw new Error('there is no kube-proxy');

    const annotations = { 'argocd.argoproj.io/tracking-id': 'net:apps/DaemonSet:kube-system/kube-proxy' };
    const { apiVersion, kind } = live;
    const metadata = { name: 'kube-proxy', namespace: 'kube-system', annotations };
    await objects.apply(place, { apiVersion, kind, metadata }, { manager: 'argocd-controller', force: true });
    const config = { namespace: 'kube-system', apiVersion: 'v1', plural: 'configmaps', name: 'kube-flannel-cfg' };
    const edited = { apiVersion: 'v1', kind: 'ConfigMap', metadata: { name: config.name, namespace: 'kube-system' } };
    const data = { 'net-conf.json': '{"MTU":1400}' };
    await objects.apply(config, { ...edited, data }, { manager: 'kubectl-edit', force: true });
  });
  const after = await world({ kubernetes: 'v1.36.3' }, { inside: before });

  const { plan } = await after.plan();
  const result = await after.apply();

  expect(plan.findings.filter(({ rule }) => rule !== 'endpoint-gap').map(({ message }) => message)).toEqual([
    expect.stringContaining('ConfigMap kube-system/kube-flannel-cfg as it is: kubectl-edit has changed .data'),
    expect.stringContaining('DaemonSet kube-system/kube-proxy as it is: it belongs to Argo CD (Application net)'),
    'Kubernetes v1.36.3 has a later patch release',
    expect.stringContaining('cannot be reverted, because a new Kubernetes minor version'),
  ]);
  expect(result, result.message).toMatchObject({ exit: 0 });
  expect(await imageOf(after, 'kube-proxy')).toBe('registry.k8s.io/kube-proxy:v1.35.4');
});

test('an argument that would block the upgrade goes with it', async () => {
  const patch = '{ machine: { kubelet: { extraArgs: { pod-infra-container-image: example.org/pause } } } }';
  const before = await world({ kubernetes: 'v1.34.3', patch });
  await before.apply();
  const after = await world({ kubernetes: 'v1.35.4' }, { inside: before });

  const { plan } = await after.plan();
  const step = plan.steps.find(({ id }) => id === 'upgrade-kubernetes/cp-1/components');

  expect(plan.steps.map(({ kind }) => kind)).not.toContain('change-config');
  expect(String(step?.args['changes'])).toContain('pod-infra-container-image');
});

test('a way over several minors warns of etcd at once, shows each later stage, and saves etcd before each Talos', async () => {
  const before = await world({ talos: 'v1.12.11', kubernetes: 'v1.34.3' });
  await before.apply();
  const stages: string[] = [];
  let saved = 0;
  const after = await world(
    { talos: 'v1.14.1', kubernetes: 'v1.35.4' },
    {
      inside: before,
      confirmed: ['reboot:cp-1'],
      onPlan: ({ steps }) => stages.push(`${steps[0]?.kind}`),
      snapshots: {
        async save(chunks) {
          for await (const chunk of chunks) expect(chunk).not.toHaveLength(0);
          return `copy ${(saved += 1)}`;
        },
      },
    },
  );

  const { plan } = await after.plan();
  const result = await after.apply();

  expect(plan.steps).toMatchObject([
    { kind: 'probe-pods' },
    { kind: 'save-etcd' },
    { kind: 'upgrade', args: { talos: expect.stringContaining('v1.13.') } },
    { kind: 'probe-pods' },
  ]);
  expect(plan.findings.map(({ rule }) => rule)).toContain('etcd-no-way-back');
  expect(result, result.message).toMatchObject({ exit: 0 });
  expect(stages).toEqual(['probe-pods', 'save-etcd', 'pull-kubernetes']);
  expect(saved).toBe(2);
});

test('a kube-proxy that is left to its owner stops the way before it is too old', async () => {
  const before = await world({ kubernetes: 'v1.32.3' });
  await before.apply();
  const place = { namespace: 'kube-system', apiVersion: 'apps/v1', plural: 'daemonsets', name: 'kube-proxy' };
  const metadata = { name: 'kube-proxy', namespace: 'kube-system', labels: { 'argocd.argoproj.io/instance': 'net' } };
  await before.withKubernetes(({ objects }) =>
    objects.apply(
      place,
      { apiVersion: 'apps/v1', kind: 'DaemonSet', metadata },
      { manager: 'argocd-controller', force: true },
    ),
  );
  const after = await world({ kubernetes: 'v1.36.3' }, { inside: before });

  expect(await after.apply()).toMatchObject({
    exit: 4,
    message: expect.stringMatching(/runs v1.32.3, too old for Kubernetes v1.36.3.*Application net/),
  });
});

test('a reviewed plan is not run with other limits', async () => {
  const before = await world({ kubernetes: 'v1.36.3', workers: 2 });
  const { plan } = await before.plan();
  const after = await world({ kubernetes: 'v1.36.3', workers: 2, limits: '{ maxUnavailable: 2 }' }, { inside: before });
  const run = (expected: typeof plan) =>
    after.using((opened) => opened.apply({ command: 'ichor apply', expected }, new AbortController().signal));

  expect(await run(plan)).toMatchObject({
    exit: 4,
    message: expect.stringContaining('`limits` or `gates` have changed'),
  });
});
