/**
 * A faulty setting is made once by the file and once by hand. The doctor must name the file's line or the hand edit, and the printed command
 * must cure in that state. The simulator has no packets, so a row may add the symptom to the evidence.
 */
import { expect, test } from 'vitest';
import { parseArgs } from 'node:util';
import { withPlannedCures, type PlanApply } from '../../../src/app/diagnosis/cure-plans.ts';
import { withOrigins } from '../../../src/app/diagnosis/origins.ts';
import { diagnose, type Cause } from '../../../src/health/diagnose.ts';
import type { Evidence } from '../../../src/health/evidence.ts';
import { gatherEvidence } from '../../../src/health/gather/gather.ts';
import { fileOf, type Shape } from '../../support/cluster-shape.ts';
import { all, facts, inside, kube, node, type Change, problem } from '../../support/doctor-evidence.ts';
import { activeText, callsInTurn, operatorWorld, type OperatorWorld } from '../../support/example-world.ts';

interface Fault {
  /** A patch, whose last line is the faulty one. */
  readonly patch: string;
  readonly on: string;
  readonly symptom?: Change;
  readonly needsReboot?: true;
}

const MANIFEST_LINE = 'k8s.ExtraManifestController error downloading "https://a.test/b.yaml": bad response code: 401';

const FAULTS = {
  'kubelet-bad-setting': {
    on: 'w-1',
    patch: 'machine:\n  kubelet:\n    extraArgs:\n      v: "2"\n      max-pods: many',
  },
  'control-plane-bad-argument': {
    on: 'cp-1',
    patch: 'cluster:\n  apiServer:\n    extraArgs:\n      event-ttl: soon',
  },
  'etcd-bad-argument': {
    on: 'cp-1',
    patch: 'cluster:\n  etcd:\n    extraArgs:\n      snapshot-count: "5000"',
    symptom: problem('crash', 'invalid value "5000" for flag -snapshot-count', 'etcd', 'cp-1'),
    needsReboot: true,
  },
  'forwarding-off': {
    on: 'w-1',
    patch: 'machine:\n  sysctls:\n    net.ipv4.ip_forward: "0"',
    symptom: node({ sysctls: { 'net.ipv4.ip_forward': 0 } }),
  },
  'setting-not-in-effect': {
    on: 'w-1',
    patch: 'machine:\n  sysctls:\n    net.core.rmem_maxx: "4096"',
    symptom: facts({
      notInEffect: [
        {
          part: 'sysctl net.core.rmem_maxx',
          why: 'the kernel has not applied it',
          paths: ['machine.sysctls.net.core.rmem_maxx', 'SysctlConfig.params.net.core.rmem_maxx'],
        },
      ],
    }),
  },
  'pod-dns-mismatch': {
    on: 'w-1',
    patch: 'machine:\n  kubelet:\n    clusterDNS:\n      - 10.96.0.53',
    symptom: all(
      node({ podDns: { servers: ['10.96.0.53'], domain: '' } }),
      kube({
        services: [
          {
            name: 'kube-system/kube-dns',
            clusterIps: ['10.96.0.10'],
            ready: ['10.244.0.2'],
            podNodes: [],
            ports: [{ port: '53/UDP' }],
          },
        ],
      }),
    ),
  },
  'manifest-fails': {
    on: 'cp-1',
    patch: 'cluster:\n  extraManifests:\n    - https://a.test/b.yaml',
    symptom: inside('logs', { 'controller-runtime': [{ at: 0, text: MANIFEST_LINE }] }, 'cp-1'),
  },
  'dns-fails': {
    on: 'cp-1',
    patch: 'apiVersion: v1alpha1\nkind: ResolverConfig\nnameservers:\n  - address: 10.0.4.1',
    symptom: node({ dnsError: 'i/o timeout', resolvers: { servers: ['10.0.4.1'], layer: 'configuration' } }, 'cp-1'),
  },
  'system-pod-errors': {
    on: 'cp-1',
    patch:
      'cluster:\n  apiServer:\n    extraArgs:\n      oidc-client-id: kubernetes\n      oidc-issuer-url: https://id.test/realms/a',
    symptom: (evidence) => {
      const text =
        'oidc authenticator: initializing plugin: Get "https://id.test/realms/a/.well-known/openid-configuration": connection refused';
      evidence.kubernetes.issuerErrors = [{ node: 'cp-1', at: evidence.at + 10_000, text }];
    },
  },
} as const satisfies Record<string, Fault>;

type Name = keyof typeof FAULTS;

const SMALL = { controlPlanes: 1, workers: 1 };
const NEWEST = { ...SMALL, talos: 'v1.14.1' };
const CLOSED = 'limits: { windows: [{ days: [sun], hours: "03:00-04:00", timezone: UTC }] }\n';

const clusters = new Map<string, OperatorWorld>();

/** A test that passes leaves its cluster sound, so the next one can use it. */
async function withCluster(shape: Shape, task: (world: OperatorWorld, sound: string) => Promise<void>): Promise<void> {
  const sound = fileOf(shape);
  const world = clusters.get(sound) ?? (await operatorWorld(sound));
  if (!clusters.delete(sound)) await world.apply();
  await task(world, sound);
  const { plan } = await world.plan();
  expect([plan.steps, plan.differences]).toEqual([[], []]);

  await world.clock.advance(6 * 60_000);
  const causes = await askDoctor(world, sound);

  // Pods that started under a wrong `clusterDNS` keep it.
  expect(causes.filter(({ rule, summary }) => rule !== 'setting-stays' || !summary.includes('clusterDNS'))).toEqual([]);
  if (causes.length === 0) clusters.set(sound, world);
}

/** `file` is the text from which `world` was made. */
async function askDoctor(world: OperatorWorld, file: string, ...names: readonly Name[]): Promise<readonly Cause[]> {
  const { signal } = new AbortController();
  const plan: PlanApply = async ({ prunes, nodes, confirm }) => {
    const { using } = await operatorWorld(file, { inside: world, prunes, confirmed: [...confirm] });
    return using((opened) => opened.plan(nodes === undefined ? {} : { nodes: new Set(nodes) }, signal));
  };
  const causes = diagnose(await withPlannedCures(await examine(world, ...names), plan, signal));

  // With two nodes, a drain or a dead kubelet moves both DNS pods to one.
  return causes.filter(({ rule }) => rule !== 'dns-on-one-node');
}

function examine(world: OperatorWorld, ...names: readonly Name[]): Promise<Evidence> {
  return world.using(async (opened) => {
    const { signal } = new AbortController();
    const { sessions } = opened;
    const { evidence: basics } = await opened.status(signal);
    const evidence = await gatherEvidence(
      basics,
      { sessions, clock: world.clock, findings: [], onSecrets() {} },
      signal,
    );
    for (const name of names) (FAULTS[name] as Fault).symptom?.(evidence);

    return withOrigins(evidence, { ...world, sessions }, signal);
  });
}

const withPatches = (sound: string, ...patches: readonly string[]): string =>
  `${sound}patches:\n${patches.map((patch) => `  - ${patch.replaceAll('\n', '\n    ')}\n`).join('')}`;

async function send(world: OperatorWorld, text: string, to: string, mode: 'no-reboot' | 'staged'): Promise<void> {
  const config = (await operatorWorld(text, { inside: world })).rendered.get(to)?.config ?? '';
  await world.ask(to, (session) => session.applyConfiguration({ config, mode }));
}

async function makeByHand(world: OperatorWorld, sound: string, ...names: readonly Name[]): Promise<void> {
  for (const on of new Set(names.map((name) => FAULTS[name].on))) {
    const own = names.map((name): Fault => FAULTS[name]).filter((fault) => fault.on === on);
    const needsReboot = own.some((fault) => fault.needsReboot);
    await send(world, withPatches(sound, ...own.map(({ patch }) => patch)), on, needsReboot ? 'staged' : 'no-reboot');
    if (needsReboot) world.simulation.fault(on, { kind: 'restart' });
  }
  await world.clock.advance(6 * 60_000);
}

/** Runs the `ichor apply` of the printed text, and returns it. `asked` has the consents that the user gives when the run asks. */
async function follow(world: OperatorWorld, file: string, cause: Cause | undefined, asked = ''): Promise<string> {
  const [, line = ''] = /`(ichor apply[^`]*)`/.exec(cause?.remedy ?? '') ?? [];
  const options = { prune: { type: 'boolean' }, node: { type: 'string' }, confirm: { type: 'string' } } as const;
  const { values } = parseArgs({ args: (line + asked).split(' ').slice(2), options });
  const flags = { prunes: values.prune === true, confirmed: values.confirm?.split(',') ?? [] };
  const request = { command: 'ichor apply', ...(values.node && { nodes: new Set(values.node.split(',')) }) };
  const { using } = await operatorWorld(file, { inside: world, ...flags });
  const { exit, message } = await using((opened) => opened.apply(request, new AbortController().signal));
  expect(exit, `${cause?.remedy}: ${message}`).toBe(0);

  return line;
}

const ROWS: readonly (readonly [Name, string])[] = [
  ['kubelet-bad-setting', ''],
  ['control-plane-bad-argument', ''],
  ['etcd-bad-argument', ' --confirm reboot:cp-1'],
  ['forwarding-off', ''],
  ['setting-not-in-effect', ''],
  ['pod-dns-mismatch', ''],
  ['system-pod-errors', ''],
  ['manifest-fails', ' --confirm sync:manifests'],
  ['dns-fails', ''],
];

const onBoth = [
  ...ROWS.map(([name, consent]) => ({ shape: NEWEST as Shape, talos: NEWEST.talos, name, consent })),
  // Their settings have other paths before Talos 1.14.
  ...ROWS.filter(([name]) => /^(kubelet|manifest|system)-/.test(name)).map(([name, consent]) => ({
    shape: SMALL as Shape,
    talos: 'v1.13.9',
    name,
    consent,
  })),
];

test.each(onBoth)('Talos $talos: the printed command undoes $name by hand', ({ shape, name, consent }) =>
  withCluster(shape, async (world, sound) => {
    await makeByHand(world, sound, name);

    const [cause] = await askDoctor(world, sound, name);

    expect(cause).toMatchObject({ rule: name, remedy: expect.not.stringContaining('cluster.yaml') });
    // These hand edits have a second setting, which the same command removes.
    const removesMore = name === 'kubelet-bad-setting' || (name === 'system-pod-errors' && shape !== NEWEST);
    expect(cause?.commands?.[0]?.role, cause?.remedy).toBe(removesMore ? 'conditional' : 'cure');
    expect(cause?.remedy.includes('would also remove')).toBe(removesMore);

    // Talos 1.14 has an empty list of issuers by default, which the hand edit changes.
    const isDefault = name === 'system-pod-errors' && shape === NEWEST;
    expect(await follow(world, sound, cause)).toBe(`ichor apply${isDefault ? '' : ' --prune'}${consent}`);
  }),
);

test.each(onBoth)('Talos $talos: the line and the printed command cure $name by the file', ({ shape, name, consent }) =>
  withCluster(shape, async (world, sound) => {
    const text = withPatches(`${sound}limits: { onFailure: stop }\n`, FAULTS[name].patch);
    const faulty = await operatorWorld(text, { inside: world, confirmed: consent.split(' ').slice(2) });
    await faulty.apply();

    // The run's trial reverts a name server that does not answer. One that dies later is kept, and recorded as the file's.
    // A wrong `clusterDNS` gets no further than the first node.
    if (name === 'dns-fails' || name === 'pod-dns-mismatch') {
      await send(world, text, name === 'dns-fails' ? 'cp-1' : 'w-1', 'no-reboot');
      await faulty.apply();
    }

    await world.clock.advance(6 * 60_000);

    const cause = (await askDoctor(faulty, text, name)).find(({ rule }) => rule === name);

    expect(cause?.remedy).toMatch(
      new RegExp(`^The cluster file sets \\S+ \\(cluster.yaml:${text.split('\n').length - 1}\\)\\. `),
    );
    expect(await follow(world, sound, cause, consent)).not.toContain('--confirm');
  }),
);

test.each<[Shape, Name, Name]>([
  [SMALL, 'control-plane-bad-argument', 'kubelet-bad-setting'],
  [NEWEST, 'manifest-fails', 'kubelet-bad-setting'],
  [{ controlPlanes: 3, workers: 1 }, 'etcd-bad-argument', 'dns-fails'],
])('%j: the first printed command undoes both %s and %s', (shape, ...names) =>
  withCluster(shape, async (world, sound) => {
    await makeByHand(world, sound, ...names);

    const [cause] = await askDoctor(world, sound, ...names);

    await follow(world, sound, cause);
  }),
);

test('a hand edit of a key that the file sets needs no --prune, unless a staged config is in the way', () =>
  withCluster(SMALL, async (world, sound) => {
    const withPods = (count: string) =>
      withPatches(sound, `machine: { kubelet: { extraArgs: { max-pods: "${count}" } } }`);
    const own = await operatorWorld(withPods('120'), { inside: world });
    await own.apply();
    const breakIt = () => send(world, withPods('many'), 'w-1', 'no-reboot').then(() => world.clock.advance(120_000));

    await breakIt();
    expect(await follow(world, withPods('120'), (await askDoctor(own, withPods('120')))[0])).toBe('ichor apply');

    await breakIt();
    await send(world, withPods('130'), 'w-1', 'staged');
    const [cause, staged] = await askDoctor(own, withPods('120'));
    expect(staged).toMatchObject({ rule: 'config-staged', evidence: [expect.stringContaining('max-pods to 130')] });
    expect(cause?.remedy).toMatch(/would also discard the staged config .* on w-1/);
    expect(await follow(world, withPods('120'), cause)).toBe('ichor apply --prune');
    await world.apply();
  }));

test("the printed command spares another node's hand edit, and does not wait for a window", () =>
  withCluster(SMALL, async (world, sound) => {
    await send(world, withPatches(sound, 'machine: { sysctls: { vm.swappiness: "7" } }'), 'cp-1', 'no-reboot');
    await makeByHand(world, sound, 'kubelet-bad-setting');

    const [cause] = await askDoctor(await operatorWorld(sound + CLOSED, { inside: world }), sound + CLOSED);

    expect(await follow(world, sound + CLOSED, cause)).toBe('ichor apply --prune --node w-1 --confirm skip:window');
    expect(await activeText(world, 'cp-1')).toContain('vm.swappiness');
    await send(world, sound, 'cp-1', 'no-reboot');
  }));

test('beside an upgrade that waits for its window, the fix names that upgrade and spares the control planes', async () => {
  const shape = { controlPlanes: 3, workers: 1 };
  const sound = fileOf({ ...shape, talos: 'v1.13.8' });
  const raised = fileOf(shape) + CLOSED;
  const world = await operatorWorld(sound);
  await world.apply();
  await makeByHand(world, sound, 'kubelet-bad-setting');

  const [cause] = await askDoctor(await operatorWorld(raised, { inside: world }), raised);

  expect(cause?.commands?.[0]?.role).toBe('conditional');
  expect(cause?.remedy).toMatch(/also [^;]*talos[^;]* on w-1/i);
  expect(await follow(world, raised, cause)).toBe('ichor apply --prune --node w-1 --confirm skip:window');
  expect(callsInTurn(world, 'Upgrade').filter((call) => call.startsWith('cp-'))).toEqual([]);
  expect(await activeText(world, 'w-1')).not.toContain('max-pods');
});

test('a fix names a pending change that its run sends too, and promises nothing if its plan fails', () =>
  withCluster(SMALL, async (world, sound) => {
    const pending = withPatches(sound, 'machine: { sysctls: { vm.swappiness: "7" } }');
    await makeByHand(world, sound, 'kubelet-bad-setting');
    const failing: PlanApply = () => Promise.reject(new Error('no key'));

    const [beside] = await askDoctor(await operatorWorld(pending, { inside: world }), pending);
    const unplanned = await withPlannedCures(await examine(world), failing, new AbortController().signal);
    const [alone] = await askDoctor(world, sound);

    expect(beside?.remedy).toMatch(/--node w-1`.* would also .*change `machine\.sysctls[^`]*` on w-1/);
    expect(unplanned.unread).toContain('the plan of a fix: no key');
    expect([beside, diagnose(unplanned)[0]].map((one) => one?.commands?.[0]?.role)).toEqual([
      'conditional',
      'conditional',
    ]);
    expect(alone?.remedy).not.toContain('sysctls');
    await follow(world, sound, alone);
  }));

test('status tests the DNS of a node whose name servers no spot-checked node has', async () => {
  const sound = fileOf({ controlPlanes: 1, workers: 4 });
  const world = await operatorWorld(sound);
  await world.apply();
  await send(world, withPatches(sound, 'machine: { network: { nameservers: [10.0.4.53] } }'), 'w-4', 'no-reboot');
  await world.clock.advance(60_000);

  const { evidence } = await world.using((opened) => opened.status(new AbortController().signal));

  const tested = evidence.nodes.filter(({ dnsError }) => dnsError !== undefined).map(({ name }) => name);
  expect(tested).toContain('w-4');
  expect(tested).not.toContain('w-3');
});

test("the printed commands undo an edit of one of Talos' objects", () =>
  withCluster(SMALL, async (world, sound) => {
    const place = { apiVersion: 'v1', plural: 'configmaps', namespace: 'kube-system', name: 'coredns' };
    const read = () => world.withKubernetes(({ objects }) => objects.get(place));
    const before = await read();
    const edited = {
      apiVersion: 'v1',
      kind: 'ConfigMap',
      metadata: { name: 'coredns' },
      data: { Corefile: '.:53 { kubernetes a.test }' },
    };
    await world.withKubernetes(({ objects }) => objects.apply(place, edited, { manager: 'kubectl', force: true }));

    const [cause] = await askDoctor(world, sound);

    expect(cause?.remedy).toMatch(
      /^ConfigMap kube-system\/coredns was edited by kubectl\. .* -n kube-system delete configmap\/coredns`, then/,
    );

    await world.withKubernetes(({ objects }) => objects.remove(place, before?.metadata.uid ?? ''));
    await follow(world, sound, cause);
    expect((await read())?.['data']).toEqual(before?.['data']);
  }));

test.each([
  [SMALL, /^( +)proxy:\n/m, '$&$1$1disabled: true\n'],
  [NEWEST, /^kind: KubeProxyConfig\n/m, '$&enabled: false\n'],
])('the printed command brings back a kube-proxy that was turned off and deleted: %j', (shape, at, edit) =>
  withCluster(shape, async (world, sound) => {
    const place = { apiVersion: 'apps/v1', plural: 'daemonsets', namespace: 'kube-system', name: 'kube-proxy' };
    const read = () => world.withKubernetes(({ objects }) => objects.get(place));
    const config = (await activeText(world, 'cp-1')).replace(at, edit);
    const uid = (await read())?.metadata.uid ?? '';
    await world.ask('cp-1', (session) => session.applyConfiguration({ config, mode: 'no-reboot' }));
    await world.withKubernetes(({ objects }) => objects.remove(place, uid));
    await world.clock.advance(6 * 60_000);

    const [cause] = await askDoctor(world, sound);

    expect(cause?.rule).toBe('no-service-proxy');
    await follow(world, sound, cause);
    expect(await read()).toBeDefined();
  }),
);
