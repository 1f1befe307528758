/** The doctor's evidence of a healthy cluster, and short ways to break it. */
import { keyOf } from '../../src/health/needs.ts';
import { SOURCE_TITLES } from '../../src/health/sources.ts';
import type { Kind } from '../../src/kubernetes/kinds/kind.ts';

// oxlint-disable typescript/no-explicit-any
export type Draft = any;
export type Change = (evidence: Draft) => unknown;

export const NOW = Date.parse('2026-06-01T12:00:00Z');
export const GIB = 2 ** 30;
const ADDRESSES = { 'cp-1': '10.0.4.11', 'cp-2': '10.0.4.12', 'cp-3': '10.0.4.13', 'w-1': '10.0.4.21' };
const MEMBERS = Object.entries(ADDRESSES)
  .slice(0, 3)
  .map(([hostname, ip]) => ({ id: hostname, hostname, learner: false, peerUrls: [`https://${ip}:2380`] }));

function healthyNode(name: string, ip: string): Draft {
  const self = MEMBERS.find(({ hostname }) => hostname === name);
  const held = name === 'cp-1' ? ['10.0.4.100/32'] : [];

  return {
    name,
    isControlPlane: self !== undefined,
    isContainer: false,
    wanted: { talos: 'v1.13.9', kubernetes: 'v1.36.3', platform: 'metal', address: ip, extensions: [], kernelArgs: [] },
    reached: { kind: 'secure', address: ip },
    facts: {
      identity: { macs: [], hostname: name, uuid: `uuid-${name}` },
      talos: 'v1.13.9',
      stage: { stage: 'running', ready: true, unmet: [] },
      extensions: [],
      kernelArgs: { commandLine: ['talos.platform=metal'] },
      volumes: [{ id: 'EPHEMERAL', phase: 'ready' }],
      services: [{ id: 'kubelet', state: 'Running', health: 'healthy' }],
      kubernetesNode: {
        name,
        internalIps: [ip],
        kubelet: 'v1.36.3',
        ready: true,
        waitsForCni: false,
        schedulable: true,
      },
      ...(self && { etcd: { kind: 'member', healthy: true, self, members: MEMBERS }, apiServer: { isReady: true } }),
    },
    problems: [],
    now: NOW,
    logs: {},
    links: [{ names: ['eno1'], mtu: 1500 }],
    addresses: [`${ip}/24`, ...held].map((address) => ({ address, linkName: 'eno1' })),
    routes: [{ destination: '', gateway: '10.0.4.1' }],
    resolvers: { servers: ['10.0.4.1'], layer: 'configuration' },
    dnsError: '',
    silentNeighbours: [],
    stuckConnections: [],
    mounts: [{ mountedOn: '/var', sizeBytes: 100 * GIB, availableBytes: 80 * GIB }],
    memory: { totalBytes: 8 * GIB, availableBytes: 4 * GIB },
    config: {
      vips: [],
      nameServers: [],
      links: [{ dhcp: false, addresses: [`${ip}/24`] }],
      cni: 'flannel',
      mirrors: [],
      etcdQuotaBytes: 2 * GIB,
    },
    ...(self && { etcd: { sizeBytes: GIB / 10, usedBytes: GIB / 20 } }),
  };
}

export function evidenceWith(...changes: readonly Change[]): Draft {
  const evidence = structuredClone({
    v: 1,
    cluster: 'home',
    at: NOW,
    sources: Object.keys(SOURCE_TITLES),
    endpoint: { host: '10.0.4.100', port: 6443 },
    vip: '10.0.4.100',
    nodes: Object.entries(ADDRESSES).map(([name, ip]) => healthyNode(name, ip)),
    kubernetes: {
      nodes: Object.keys(ADDRESSES).map((name) => ({
        name,
        allocatable: {},
        conditions: [],
        kubeletVersion: 'v1.36.3',
      })),
      pods: [],
      events: [],
      pendingCertificates: [],

      workloads: ['coredns', 'kube-flannel', 'kube-proxy'].map((name) => ({ name, desired: 4, ready: 4 })),
      ciliumReplacesKubeProxy: false,
    },
    findings: [],
    conditions: [],
    unread: [],
  });
  for (const change of changes) change(evidence);

  return evidence;
}

const nodeOf = (evidence: Draft, name: string): Draft => evidence.nodes.find((node: Draft) => node.name === name);

export const all =
  (...changes: readonly Change[]): Change =>
  (evidence) =>
    changes.forEach((change) => change(evidence));
export const cluster =
  (part: object): Change =>
  (evidence) =>
    Object.assign(evidence, part);
export const kube =
  (part: object): Change =>
  (evidence) =>
    Object.assign(evidence.kubernetes, part);
/** Gives the cluster these objects of a kind that a rule needs. Each is `default/one` unless it has metadata. */
export const objectsOf =
  (kind: Kind, ...bodies: readonly object[]): Change =>
  (evidence) => {
    const identity = { apiVersion: kind.apiVersion, kind: 'Object', metadata: { namespace: 'default', name: 'one' } };
    (evidence.kubernetes.objects ??= {})[keyOf(kind)] = bodies.map((body) => kind.parse({ ...identity, ...body }));
  };
export const node =
  (part: object, name = 'w-1'): Change =>
  (evidence) =>
    Object.assign(nodeOf(evidence, name), part);
export const planes = (change: (name: string) => Change): Change =>
  all(...MEMBERS.map(({ hostname }) => change(hostname)));

/** Changes some keys of one part of a node: `inside('facts.kubernetesNode', { ready: false })`. */
export const inside =
  (path: string, part: object, name = 'w-1'): Change =>
  (evidence) =>
    Object.assign(
      path.split('.').reduce((value, key) => value[key], nodeOf(evidence, name)),
      part,
    );
export const facts = (part: object, name = 'w-1'): Change => inside('facts', part, name);

export const log =
  (source: string, text: string, ageMs = 0, name = 'w-1'): Change =>
  (evidence) =>
    (nodeOf(evidence, name).logs[source] ??= []).push({ at: NOW - ageMs, text });
export const problem =
  (kind: string, message: string, service = '', name = 'w-1'): Change =>
  (evidence) =>
    nodeOf(evidence, name).problems.push({ kind, message, service });
export const pod =
  (name: string, reason: string, ...messages: readonly string[]): Change =>
  (evidence) =>
    evidence.kubernetes.pods.push({ name, node: 'w-1', reason, messages });
/** One DNS pod on each of `nodes`. */
export const dnsPods = (nodes: readonly string[], isReady: boolean, freeNodes = ['cp-2']): Change =>
  kube({
    dnsPlacement: {
      namespace: 'kube-system',
      pods: nodes.map((name, index) => ({ name: `coredns-${index}`, uid: `uid-${index}`, node: name, isReady })),
      freeNodes,
    },
  });
export const finding =
  (rule: string): Change =>
  (evidence) =>
    evidence.findings.push({ rule, node: 'w-1', message: `of ${rule}` });
export const service = (id: string, state: string, message: string): Change =>
  facts({ services: [{ id, state, message }] });
export const volume = (phase: string, error: string): Change => facts({ volumes: [{ id: 'u-data', phase, error }] });

/** A node that does not answer has no readings. */
export const unreached =
  (reached: object, name = 'w-1'): Change =>
  (evidence) => {
    const { isControlPlane, wanted, facts: known } = nodeOf(evidence, name);
    const kept = { name, isControlPlane, wanted, reached, facts: { kubernetesNode: known.kubernetesNode } };
    evidence.nodes = evidence.nodes.map((one: Draft) => (one.name === name ? kept : one));
  };
export const port = (state: string, name = 'w-1'): Change =>
  unreached({ kind: 'unreachable', why: 'no answer', ports: [{ address: '10.0.4.21', port: 50_000, state }] }, name);

const NODE_KEYS = {
  symptoms: ['problems'],
  'node-state': [
    'links',
    'addresses',
    'memory',
    'etcd',
    'config',
    'kubeSpanPeers',
    'resolvers',
    'dnsError',
    'refusedPods',
    'controllers',
  ],
  logs: ['logs', 'now'],
  connections: [
    'routes',
    'silentNeighbours',
    'stuckConnections',
    'checksumErrors',
    'mounts',
    'blackholes',
    'neighbours',
    'losses',
    'sysctls',
    'podDns',
  ],
};
const KUBERNETES_KEYS = {
  'system-workloads': ['nodes', 'pendingCertificates', 'workloads', 'unavailableApis'],
  objects: ['services', 'webhooks', 'refusals', 'denials', 'leases', 'deletions', 'placements', 'podLogs'],
  pods: ['pods', 'events'],
};

/** Removes what other sources than these, and than the observation, have read. */
export const onlyFrom =
  (sources: readonly string[]): Change =>
  (evidence) => {
    const others = (keys: Record<string, string[]>) =>
      Object.entries(keys).flatMap(([source, own]) => (sources.includes(source) ? [] : own));
    for (const one of evidence.nodes) for (const key of others(NODE_KEYS)) delete one[key];
    if (evidence.kubernetes) for (const key of others(KUBERNETES_KEYS)) evidence.kubernetes[key] = [];
    for (const key of others({ upkeep: ['backups', 'certificates'], probe: ['probe'] })) delete evidence[key];
  };

/** A controller of Talos that has just failed again. */
export const failing = (name: string, error: string, forMs = 60_000): Change =>
  node({ controllers: [{ name, error, failures: 9, firstAt: NOW - forMs, lastAt: NOW, attemptMs: 0 }] });
/** A change has replaced the API server of cp-1. */
export const apiRestart = (agoMs: number): Change =>
  all(
    facts({ starts: { etcd: NOW - 3_600_000, 'kube-apiserver': NOW - agoMs } }, 'cp-1'),
    inside('config', { changedAt: NOW - agoMs - 30_000 }, 'cp-1'),
  );

/** Adds a word to each text that comes from a log. */
export function markLogs({ nodes, kubernetes = {} }: Draft): void {
  const { pods = [], podLogs = [], podErrors = [], apiErrors = [], issuerErrors = [] } = kubernetes;
  const mark = (holders: readonly Draft[], key: string): void =>
    holders.forEach((one) => one?.[key] && (one[key] += ' CANARY'));

  for (const { logs = {}, problems = [], controllers = [], refusedPods = [], facts: read } of nodes) {
    mark([...Object.values(logs), ...refusedPods.map(({ lines }: Draft) => lines)].flat(), 'text');
    mark(
      problems.filter(({ kind }: Draft) => kind === 'crash' || kind === 'time'),
      'message',
    );
    mark(controllers, 'error');
    mark([read.install], 'failure');
  }

  mark([...[...podLogs, ...podErrors].flatMap(({ lines }) => lines), ...apiErrors, ...issuerErrors], 'text');
  for (const one of pods) one.messages = one.messages.map((text: string) => `${text} CANARY`);
}
