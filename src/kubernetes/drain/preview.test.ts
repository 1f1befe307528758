import { describe, expect, test } from 'vitest';
import type { LiveObject } from '../port.ts';
import { budgetOf, type Budget } from './budgets.ts';
import { placedPod, type PlacedPod } from './pods.ts';
import { previewDrain, type ClusterLoad } from './preview.ts';
import { quantity } from './requests.ts';
import { PODS } from '../kinds/pods.ts';
import { DISRUPTION_BUDGETS } from '../kinds/workloads.ts';

interface PodWish {
  readonly node?: string;
  readonly ready?: boolean;
  readonly phase?: string;
  readonly memory?: string;
  readonly spec?: Readonly<Record<string, unknown>>;
  readonly finalizers?: readonly string[];
  readonly owner?: string | undefined;
}

function pod(
  name: string,
  { node = 'a', ready = true, phase = 'Running', memory = '1Gi', spec, finalizers, owner = 'web' }: PodWish = {},
): PlacedPod {
  const ownerReferences = [{ kind: 'ReplicaSet', name: `${owner}-h1`, uid: owner, controller: true }];
  return placedPod(
    PODS.parse({
      apiVersion: 'v1',
      kind: 'Pod',
      metadata: {
        name,
        namespace: 'n',
        uid: name,
        resourceVersion: '1',
        labels: { app: owner, 'pod-template-hash': 'h1' },
        ...(owner === '' ? {} : { ownerReferences }),
        ...(finalizers === undefined ? {} : { finalizers }),
      },
      spec: { nodeName: node, containers: [{ resources: { requests: { memory } } }], ...spec },
      status: { phase, conditions: [{ type: 'Ready', status: ready ? 'True' : 'False' }] },
    }),
  );
}

function budget(
  status: Readonly<Record<string, number>>,
  spec: Readonly<Record<string, unknown>> = {},
  name = 'pdb',
): Budget {
  const object: LiveObject = {
    apiVersion: 'policy/v1',
    kind: 'PodDisruptionBudget',
    metadata: { name, namespace: 'n', uid: name, resourceVersion: '1', generation: 1 },
    spec: { selector: { matchLabels: { app: 'web' } }, ...spec },
    status: { observedGeneration: 1, ...status },
  };
  return budgetOf(DISRUPTION_BUDGETS.parse(object));
}

const node = (name: string, gib = 8) => ({
  name,
  labels: {},
  isOpen: true,
  taints: [],
  room: { cpu: 8, memory: gib * 2 ** 30 },
});

function load(parts: Partial<ClusterLoad>): ClusterLoad {
  return { pods: [], budgets: [], nodes: [node('a'), node('b'), node('c')], localClaims: new Map(), ...parts };
}

const blocks = (parts: Partial<ClusterLoad>): readonly string[] =>
  previewDrain('a', load(parts)).flatMap(({ blocks: isBlock, message }) => (isBlock ? message : []));

const here = pod('1');
const there = pod('2', { node: 'b' });
const third = pod('3', { node: 'c' });
const full = { expectedPods: 3, desiredHealthy: 2, currentHealthy: 3, disruptionsAllowed: 1 };

describe('the effect of a budget on a drain', () => {
  test.each<readonly [string, Partial<ClusterLoad>, readonly string[]]>([
    ['3 of 3, minAvailable 2', { pods: [here, there, third], budgets: [budget(full)] }, []],
    [
      '2 of 2, minAvailable 2',
      {
        pods: [here, there],
        budgets: [budget({ expectedPods: 2, desiredHealthy: 2, currentHealthy: 2, disruptionsAllowed: 0 })],
      },
      ['the PodDisruptionBudget n/pdb never allows evicting n/1: it requires both of its pods to stay available'],
    ],
    [
      '1 of 1, maxUnavailable 1',
      {
        pods: [here],
        budgets: [budget({ expectedPods: 1, desiredHealthy: 0, currentHealthy: 1, disruptionsAllowed: 1 })],
      },
      [],
    ],
    [
      '2 pods here, one eviction allowed, and room for a replacement',
      { pods: [here, pod('4'), there, third], budgets: [budget({ ...full, expectedPods: 4, desiredHealthy: 3 })] },
      [],
    ],
    [
      '2 pods here, but no room for a replacement',
      {
        pods: [here, pod('4'), there, third],
        budgets: [budget({ ...full, expectedPods: 4, desiredHealthy: 3 })],
        nodes: [node('a'), node('b', 1), node('c', 1)],
      },
      ['the PodDisruptionBudget n/pdb allows evicting only 1 of n/1, n/4, and no other node can run a replacement'],
    ],
    [
      'another pod is unready',
      {
        pods: [here, there, pod('3', { node: 'c', ready: false })],
        budgets: [budget({ ...full, currentHealthy: 2, disruptionsAllowed: 0 })],
      },
      ['the PodDisruptionBudget n/pdb allows no eviction now: 2 of 3 are healthy, and it needs 2; not ready: n/3'],
    ],
    [
      'the pod here is unready, and the others satisfy the budget',
      {
        pods: [pod('1', { ready: false }), there, third],
        budgets: [budget({ ...full, currentHealthy: 2, disruptionsAllowed: 0 })],
      },
      [],
    ],
    [
      'too many pods are unready, but the budget allows evicting unready pods',
      {
        pods: [pod('1', { ready: false }), there],
        budgets: [
          budget({ ...full, currentHealthy: 1, disruptionsAllowed: 0 }, { unhealthyPodEvictionPolicy: 'AlwaysAllow' }),
        ],
      },
      [],
    ],
    [
      'two budgets',
      { pods: [here, there, third], budgets: [budget(full), budget(full, { selector: {} }, 'all')] },
      ['n/1 has 2 PodDisruptionBudgets (pdb, all), and Kubernetes does not evict a pod with more than one'],
    ],
    [
      'a Pending pod',
      {
        pods: [pod('1', { phase: 'Pending', ready: false })],
        budgets: [budget({ expectedPods: 1, desiredHealthy: 1 })],
      },
      [],
    ],
    ['a budget that matches no pod', { pods: [here], budgets: [budget(full, { selector: undefined })] }, []],
    [
      'a budget not evaluated yet',
      { pods: [here], budgets: [budget({ observedGeneration: 0 })] },
      ['the PodDisruptionBudget n/pdb allows no eviction: its controller has not processed it yet'],
    ],
  ])('%s', (_, parts, expected) => {
    expect(blocks(parts)).toEqual(expected);
  });

  test('a budget that is suspended during the drain is ignored', () => {
    const stuck = budget({ expectedPods: 2, desiredHealthy: 2, currentHealthy: 2, disruptionsAllowed: 0 });

    expect(previewDrain('a', load({ pods: [here, there], budgets: [stuck] }), { without: new Set(['n/pdb']) })).toEqual(
      [],
    );
  });
});

test('the preview lists pods that have no other replica, fit nowhere else, or have a finalizer or local data', () => {
  const ofHost = ['/var/mnt/data', '/var/log/pods', '/dev/dri'].map((path) => ({ hostPath: { path } }));
  const scratch = { volumes: [{ emptyDir: {} }, { emptyDir: { medium: 'Memory' } }, ...ofHost] };
  const claimed = { volumes: [{ persistentVolumeClaim: { claimName: 'data' } }] };
  const pods = [
    pod('alone', { owner: 'one', spec: scratch }),
    pod('db-0', { owner: 'db', spec: claimed }),
    pod('big', { owner: 'big', memory: '20Gi' }),
    pod('held', { owner: 'two', finalizers: ['example.org/wait', 'batch.kubernetes.io/job-tracking'] }),
    pod('bare', { owner: '' }),
  ];

  const messages = previewDrain('a', load({ pods, localClaims: new Map([['n/data', 'a']]) })).map(
    ({ message }) => message,
  );

  expect(messages).toEqual([
    'n/held cannot be deleted until somebody removes its finalizer example.org/wait',
    'n/db-0 has a volume on this node, and waits until the node is back',
    'no other node can take n/big (requests, taints, node selector), so there is an outage until this node is back',
    'n/one, n/db, n/big, n/two have no other ready replica, so there is an outage until a new pod has started',
    'n/bare is lost with the node: without a controller nothing starts a copy elsewhere',
    'the emptyDir data of n/alone is deleted',
    'n/alone has /var/mnt/data of this node (hostPath): on another node that data is missing',
  ]);
});

test.each([
  ['250m', 0.25],
  ['1.5', 1.5],
  ['512Mi', 2 ** 29],
  ['1G', 1e9],
  ['2e3', 2000],
  [undefined, 0],
  ['x', 0],
])('the quantity %s is parsed as %s', (written, value) => {
  expect(quantity(written)).toBe(value);
});

describe('operator-managed budgets', () => {
  const NEVER = { expectedPods: 1, desiredHealthy: 1, currentHealthy: 1, disruptionsAllowed: 0 };
  const LONGHORN = { 'longhorn.io/component': 'instance-manager' };
  const postgres = (role: string, cluster = 'db') => ({ 'cnpg.io/cluster': cluster, 'cnpg.io/instanceRole': role });
  const standby = { ...there, labels: postgres('replica') };
  const volume = (...nodes: readonly string[]) => ({
    name: 'pvc-1',
    replicas: nodes.map((at) => ({ node: at, path: '/d' })),
  });
  const loadOf = (
    labels: Readonly<Record<string, string>>,
    { pods = [], ...parts }: Partial<ClusterLoad>,
  ): ClusterLoad =>
    load({
      ...parts,
      pods: [{ ...here, labels }, ...pods],
      budgets: [budget(NEVER, { selector: { matchLabels: labels } })],
    });

  test.each([
    ['Longhorn with a replica elsewhere', LONGHORN, { replicated: [volume('a', 'b')] }, false],
    ['Longhorn with the last replica', LONGHORN, { replicated: [volume('a')] }, true],
    ['a primary with a standby', postgres('primary'), { pods: [standby] }, false],
    ['a primary whose standby is not ready', postgres('primary'), { pods: [{ ...standby, isReady: false }] }, true],
    [
      'a primary whose standby is on a cordoned node',
      postgres('primary'),
      { pods: [standby], nodes: [node('a'), node('c')] },
      true,
    ],
    [
      'a primary beside another database',
      postgres('primary'),
      { pods: [{ ...there, labels: postgres('replica', 'x') }] },
      true,
    ],
    ['the OSDs of Rook', { app: 'rook-ceph-osd' }, {}, false],
  ])('%s', (_, labels, parts, isHeld) => {
    const remarks = previewDrain('a', loadOf(labels, parts)).filter(({ kind }) => kind === 'budget');

    expect(remarks).toMatchObject([{ blocks: isHeld }]);
    expect(JSON.stringify(remarks)).not.toContain('--confirm');
  });

  test("consenting to suspend an operator's budget produces a warning", () => {
    expect(previewDrain('a', loadOf(LONGHORN, {}), { without: new Set(['n/pdb']) })).toContainEqual(
      expect.objectContaining({
        blocks: true,
        message: '--confirm suspends the PodDisruptionBudget n/pdb, which Longhorn uses to protect data',
      }),
    );
  });
});

describe('a rename', () => {
  const pinned = (name: string) => ({ nodeSelector: { 'kubernetes.io/hostname': name } });
  const messagesFor = (pods: readonly PlacedPod[]): string =>
    previewDrain('a', load({ pods, localClaims: new Map([['n/data', 'a']]) }), { renamedTo: 'attic' })
      .map(({ message }) => message)
      .join('\n');

  test.each([
    ['a pin', pinned('a')],
    ['a local volume', { volumes: [{ persistentVolumeClaim: { claimName: 'data' } }] }],
  ])('promises no return to a pod with %s', (_, spec) => {
    expect(messagesFor([pod('db', { spec })])).toBe('n/db is bound to the name a, and stays down after the rename');
  });

  test('strands no workload that is already pinned to the new name', () => {
    const next = pod('next', { node: '', phase: 'Pending', ready: false, spec: pinned('attic') });

    expect(messagesFor([pod('db', { spec: pinned('a') }), next])).toContain('outage until this node is back');
  });
});

const tight = budget({ expectedPods: 2, desiredHealthy: 2, currentHealthy: 2, disruptionsAllowed: 0 });

test.each<readonly [string, PlacedPod, readonly Budget[], boolean]>([
  ['a budget that needs all pods', here, [tight], true],
  ['two budgets', here, [budget(full), budget(full, {}, 'second')], true],
  ['a replica that is not ready yet', here, [budget({ ...full, currentHealthy: 2, disruptionsAllowed: 0 })], false],
  ["an operator's budget", here, [{ ...tight, isOwned: true }], false],
  ['the budget of a Job', { ...here, controller: { kind: 'Job', name: 'web', uid: 'web' } }, [tight], false],
])('whether a drain can never succeed with %s', (_, leaving, budgets, expected) => {
  const remarks = previewDrain('a', load({ pods: [leaving, there], budgets }));

  expect(remarks.some(({ isFinal }) => isFinal)).toBe(expected);
});

describe('the only worker, beside a tainted control plane', () => {
  const HOSTNAME = 'kubernetes.io/hostname';
  const REQUIRED = 'requiredDuringSchedulingIgnoredDuringExecution';
  const controlPlane = { ...node('b'), labels: { [HOSTNAME]: 'b' }, taints: [{ key: 'cp', effect: 'NoSchedule' }] };
  const tolerations = [{ key: 'cp', operator: 'Exists' }];
  const onSsd = { nodeSelectorTerms: [{ matchExpressions: [{ key: 'ssd', operator: 'Exists' }] }] };
  const apart = [{ topologyKey: HOSTNAME, labelSelector: { matchLabels: { app: 'web' } } }];
  const tolerant = (spec = {}, memory = '1Gi'): PlacedPod => pod('1', { memory, spec: { tolerations, ...spec } });

  test.each([
    ['a toleration', 'budget', tolerant()],
    ['no toleration', 'outage', here],
    ['a node affinity', 'outage', tolerant({ affinity: { nodeAffinity: { [REQUIRED]: onSsd } } })],
    ['an anti-affinity to its twin', 'outage', tolerant({ affinity: { podAntiAffinity: { [REQUIRED]: apart } } })],
    ['a local volume', 'outage', tolerant({ volumes: [{ persistentVolumeClaim: { claimName: 'data' } }] })],
    ['too large a request', 'outage', tolerant({}, '8Gi')],
    ['a task on its node', 'outage', { ...tolerant(), controller: { kind: 'InstanceManager', name: 'm', uid: 'm' } }],
  ])('a pod with %s, whose budget allows no eviction, gets a remark of the kind %s', (_, kind, own) => {
    const remarks = previewDrain('a', {
      pods: [own, there],
      nodes: [node('a'), controlPlane],
      budgets: [budget({ expectedPods: 2, desiredHealthy: 2, currentHealthy: 2, disruptionsAllowed: 0 })],
      localClaims: new Map([['n/data', 'a']]),
    });

    expect(remarks).toMatchObject(
      kind === 'budget' ? [{ kind, blocks: true }] : [{ kind, blocks: false }, { kind: 'override' }],
    );
  });
});

test("the pods of Ichor's own probe are no loss", () => {
  const probe = { ...pod('probe', { owner: '' }), labels: { 'ichor.dev/probe': 'one' } };
  const bare = pod('bare', { owner: '' });

  expect(previewDrain('a', load({ pods: [bare, probe] }))).toEqual(previewDrain('a', load({ pods: [bare] })));
});
