/** The facts that a rule must declare before it can see them, and whether each was read. Pure. */
import type { Kind } from '../kubernetes/kinds/kind.ts';
import type { ClusterFacts, Evidence, KubernetesFacts } from './evidence.ts';
import type { Source } from './sources.ts';

export interface Facts extends ClusterFacts, Omit<KubernetesFacts, 'nodes'> {
  readonly nodeObjects: KubernetesFacts['nodes'];
}

export type FactName = keyof Facts;

/** A fact, or all objects of a kind. */
export type Need = FactName | Kind;

/** The part of the evidence that every rule sees. */
export interface RuleEvidence extends Omit<Evidence, keyof ClusterFacts | 'kubernetes' | 'unreadFacts'> {
  readonly isApiUp: boolean;
}

/** What a rule with these needs sees. */
export type With<N extends Need> = RuleEvidence &
  Pick<Facts, Extract<N, FactName>> & {
    readonly [K in Extract<N, Kind> as K['name']]: readonly ReturnType<K['parse']>[];
  };

interface FactEntry<T> {
  /** Completes "could not read …". */
  readonly title: string;
  readonly source: Source;
  /** The value if there is nothing to report. The evidence may omit it. */
  readonly empty: T;
}

function from<T>(source: Source, title: string, empty: T): FactEntry<T> {
  return { source, title, empty };
}

type FactTable<Of> = { readonly [Name in keyof Of]-?: FactEntry<Of[Name]> };

const CLUSTER_FACTS: FactTable<ClusterFacts> = {
  missingObjects: from('observation', "the objects of Talos's manifests", []),
  networkAgents: from('observation', 'the add-ons', []),
  secondArgoCds: from('observation', 'the add-ons', []),
  nodesOnFlannel: from('observation', 'the state of a CNI migration', undefined),
  versionOwners: from('observation', 'the upgrade controllers', []),
  leftovers: from('observation', 'the records of unfinished runs', []),
  stoppedWorkloads: from('observation', 'the workloads that a restore has stopped', []),
  clusterFindings: from('observation', 'all inputs of the plan', []),
  localClaims: from('upkeep', 'PersistentVolumes', []),
  volumeBackups: from('upkeep', 'the backups of PVCs', { claims: [], jobs: [], isOff: true }),
  backups: from('upkeep', 'the backups of etcd', undefined),
};

const KUBERNETES_FACTS: FactTable<Omit<Facts, keyof ClusterFacts>> = {
  nodeObjects: from('system-workloads', 'Nodes', []),
  workloads: from('system-workloads', 'workloads', []),
  unreadyWorkloads: from('system-workloads', 'workloads', []),
  ownDns: from('system-workloads', "the cluster's DNS", undefined),
  whyNoDns: from('system-workloads', "the cluster's DNS", undefined),
  dnsPlacement: from('system-workloads', 'the DNS pods', undefined),
  ciliumReplacesKubeProxy: from('system-workloads', "Cilium's config", false),
  ciliumBypassesHost: from('system-workloads', "Cilium's config", false),
  pendingCertificates: from('system-workloads', 'certificate requests', []),
  unavailableApis: from('system-workloads', 'APIServices', []),
  storage: from('system-workloads', 'replicated storage', { troubles: [] }),
  failedTests: from('system-workloads', 'the last pod test', []),
  olderFailedTests: from('system-workloads', 'the last pod test', []),
  heldPods: from('system-workloads', 'the pods of dead nodes', []),
  outOfService: from('system-workloads', 'Nodes', []),
  leaderless: from('system-workloads', 'Leases', []),
  claimedVolumes: from('vitals', 'PersistentVolumes', {}),
  affectedPods: from('vitals', 'pods', []),
  downWorkloads: from('vitals', 'workloads and their pods', []),
  loadBalancers: from('vitals', 'Services', []),
  silentServices: from('vitals', 'Services', []),
  pods: from('pods', 'pods', []),
  events: from('pods', 'events', []),
  services: from('objects', 'Services', []),
  webhooks: from('objects', 'webhooks', []),
  refusals: from('objects', 'admission', []),
  endedRefusals: from('objects', 'admission', []),
  denials: from('objects', 'permissions', []),
  settledMs: from('objects', 'Leases', 0),
  leases: from('objects', 'Leases', []),
  backlog: from('objects', 'the work of the controllers', []),
  disabledControllers: from('objects', 'the work of the controllers', []),
  deletions: from('objects', 'deletions', []),
  placements: from('objects', 'the pods of each Node', []),
  kubeletErrors: from('objects', 'the health of the kubelets', []),
  dnsPolicies: from('objects', 'NetworkPolicies', []),
  ignoredPolicies: from('objects', 'NetworkPolicies', []),
  dnsZones: from('objects', 'the Corefile', undefined),
  corefileEdit: from('objects', 'the Corefile', undefined),
  podLogs: from('objects', 'the logs of system pods', []),
  podErrors: from('objects', 'the logs of system pods', []),
  apiErrors: from('objects', 'the logs of system pods', []),
  issuerErrors: from('objects', 'the logs of system pods', []),
};

const FACTS: FactTable<Facts> = { ...CLUSTER_FACTS, ...KUBERNETES_FACTS };

/** The need's key in `unreadFacts`, and a kind's key in `kubernetes.objects`. */
export function keyOf(need: Need): string {
  return typeof need === 'string' ? need : `${need.apiVersion}/${need.plural}`;
}

export function titleOfNeed(need: Need): string {
  return typeof need === 'string' ? FACTS[need].title : need.plural;
}

export const API_DOWN = 'the Kubernetes API does not answer';

/** Undefined if the need was read, or if the view did not try to read it. */
export function whyUnread(need: Need, evidence: Evidence): string | undefined {
  if (typeof need === 'string' && !isExamined(need, evidence)) return undefined;

  const isInKubernetes = typeof need !== 'string' || need in KUBERNETES_FACTS;

  return isInKubernetes && evidence.kubernetes === undefined ? API_DOWN : evidence.unreadFacts?.[keyOf(need)];
}

/** False if the view leaves the fact's source out, or if a report was written before any rule needed the kind. */
export function isExamined(need: Need, evidence: Evidence): boolean {
  if (typeof need === 'string') return evidence.sources.includes(FACTS[need].source);

  return evidence.kubernetes?.objects?.[keyOf(need)] !== undefined || whyUnread(need, evidence) !== undefined;
}

/** The values of these needs, under the names by which a rule knows them. */
export function valuesOf(needs: readonly Need[], evidence: Evidence): Readonly<Record<string, unknown>> {
  const { kubernetes = {} } = evidence;
  const entries = needs.map((need) => {
    if (typeof need !== 'string') return [need.name, kubernetes.objects?.[keyOf(need)] ?? []];

    const holder = need in CLUSTER_FACTS ? evidence : kubernetes;
    return [need, Reflect.get(holder, need === 'nodeObjects' ? 'nodes' : need) ?? FACTS[need].empty];
  });

  return Object.fromEntries(entries);
}

/** Removes the facts that a rule must declare. */
export function commonEvidence(evidence: Evidence): RuleEvidence {
  const common = { ...evidence, isApiUp: evidence.kubernetes !== undefined };
  for (const name of ['kubernetes', 'unreadFacts', ...Object.keys(CLUSTER_FACTS)]) Reflect.deleteProperty(common, name);

  return common;
}
