/** Defines the observation of add-ons, and detects the running network plugin and GitOps tool. */
import { titleOf } from '../kinds/fields.ts';
import {
  containersOf,
  DAEMON_SETS,
  DEPLOYMENTS,
  parseWorkload,
  STATEFUL_SETS,
  type WorkloadObject,
} from '../kinds/workloads.ts';
import type { KubernetesCallOptions, LiveObject, ObjectServer, Manifest } from '../port.ts';
import type { ObjectReference } from './manifests.ts';
import { ownerOf, ownerText, type Owner } from './owner.ts';
import { stateOf } from './state.ts';

export interface RunningAddon {
  readonly name: string;
  readonly version?: string;
  readonly release?: {
    readonly name: string;
    readonly namespace: string;
    readonly chart: string;
    readonly revision: number;
  };
  /** The versions of Kubernetes that the running chart accepts, if it limits them. */
  readonly kubeVersion?: string;
  /** Pending changes to the Helm release, apart from its version. */
  readonly changes?: readonly string[];
  /** Present while a change is pending. */
  readonly preview?: AddonPreview;
}

/** An add-on that Ichor has installed. Its optional lists are absent when they are empty. */
export interface AddonObservation extends RunningAddon {
  /** `cilium 1.20.0` */
  readonly title: string;
  /** Absent until the add-on is fully applied. */
  readonly digest?: string;
  /** The nodes on which the add-on has passed its test since the last apply. For the CNI, any earlier pass counts. */
  readonly proved: readonly string[];
  /** A `name=digest` line for the running version and each Helm value, for callers that compare observations. The digests are keyed. */
  readonly settings?: string;
  /** The number of objects. */
  readonly size: number;
  readonly missing: readonly string[];
  /** Objects that are not ready yet, each with the reason. Dependencies come first. A GitOps root counts only while its sync is awaited. */
  readonly unready: readonly string[];
  /** The GitOps root and its source, each with the reason, if they are not in sync and healthy. */
  readonly unsynced?: readonly string[];
  /** The GitOps tool is a stand-in, whose status says nothing about the repository. */
  readonly isSyncSimulated?: true;
  /** The root's source or login has changed, and no run has seen a sync since. */
  readonly isSyncDue?: true;
  /** Objects that others have taken over since, each with its owner. */
  readonly handedOver: readonly string[];
  /** Pending changes to credentials and sync objects. */
  readonly extraChanges?: readonly string[];
  /** The credentials among `extraChanges`. `from` and `to` are keyed digests of the live and the wanted value. */
  readonly secretChanges?: readonly { readonly key: string; readonly from: string; readonly to: string }[];
  /** Objects with fields that somebody else has changed. */
  readonly edits?: readonly string[];
  /** The objects of `edits`. */
  readonly editedObjects?: readonly string[];
  /** Keys of Secrets whose values are unavailable or ephemeral, each with the reason. */
  readonly notCompared?: readonly string[];
  /** Secrets that differ from the cluster file and have another owner. */
  readonly foreignSecrets?: readonly string[];
  /** The objects of `foreignSecrets`. */
  readonly foreignSecretObjects?: readonly string[];
  /** Workloads that read a ConfigMap or Secret of the add-on. */
  readonly readers?: readonly string[];
  /** Workloads whose pods run an outdated config. */
  readonly stale?: readonly string[];
  /** Workloads with an outdated config whose pods must be deleted by hand. */
  readonly staleUntilDeleted?: readonly string[];
}

/** An add-on of the cluster file that has another owner. */
export interface ForeignAddon extends RunningAddon {
  /** The owner for display, such as `Flux (HelmRelease kube-system/cilium)`. */
  readonly owner: string;
  /** The cluster file's settings that are known to differ from the running add-on. */
  readonly ignored: readonly string[];
  /** Objects that are not ready, each with the reason. */
  readonly unready: readonly string[];
}

export interface AddonPreview {
  readonly immutable: readonly ImmutableChange[];
  /** The changed values of Cilium that running pods do not follow. */
  readonly fixedValues?: readonly { readonly value: string; readonly needs: 'restart' | 'rebuild' }[];
  /** The resolved chart version, if the cluster file names a folder or a range. */
  readonly version?: string;
  /** Present for a Cilium with Gateway API on. */
  readonly gatewayApi?: {
    /** The kinds that the update newly needs and the cluster does not serve, as `version/Kind`. */
    readonly missingKinds: readonly string[];
    /** The GatewayClasses that Cilium has accepted. */
    readonly gatewayClasses: readonly string[];
  };
  /** Why the change could not be checked. */
  readonly failure?: string;
}

export interface ImmutableChange {
  readonly object: ObjectReference;
  readonly field: string;
}

/** A network plugin or GitOps tool, installed by Ichor or not. */
export interface RunningProduct {
  /** The product's name, such as `cilium`. */
  readonly product: string;
  /** The product's workload, such as `DaemonSet kube-system/cilium`. */
  readonly object: string;
  /** The owner for display, such as `Flux (HelmRelease kube-system/cilium)`. */
  readonly owner: string;
  /** The tag of the workload's image, if that is a version. */
  readonly version?: string;
  /** For Argo CD from its chart: the name of the release, also if Argo CD has rendered it without Helm. */
  readonly release?: string;
  readonly isIchors: boolean;
  readonly isReady: boolean;
  /** Why it is not ready. */
  readonly why?: string;
  /** How many nodes lack a ready pod of its DaemonSet, if any do. */
  readonly unreadyPods?: number;
  /** Its DaemonSet selects no node. */
  readonly runsNowhere?: true;
}

/** Maps upstream DaemonSet names to network plugins. */
const AGENTS: Readonly<Record<string, string>> = {
  cilium: 'cilium',
  'calico-node': 'calico',
  canal: 'canal',
  'kube-flannel': 'flannel',
  'kube-flannel-ds': 'flannel',
  'antrea-agent': 'antrea',
  'kube-ovn-cni': 'kube-ovn',
  'kube-router': 'kube-router',
  'weave-net': 'weave-net',
};

/** Maps `part-of` and `component` labels to GitOps tools. The labels stay the same under any workload name. */
const GITOPS_TOOL_BY_LABELS: Readonly<Record<string, string>> = {
  'argocd application-controller': 'argocd',
  'flux kustomize-controller': 'flux',
};

/** The workloads stay raw, since they are also judged and compared among an add-on's objects of other kinds. */
export async function listWorkloads(
  server: ObjectServer,
  options?: KubernetesCallOptions,
): Promise<readonly LiveObject[]> {
  const lists = [DAEMON_SETS, STATEFUL_SETS, DEPLOYMENTS].map(({ apiVersion, plural }) =>
    server.list({ apiVersion, plural }, options),
  );

  return (await Promise.all(lists)).flat();
}

/** The network plugin or GitOps tool that this workload belongs to. */
export function productOf({ kind, metadata: { name, labels = {} } }: LiveObject): string | undefined {
  if (kind === 'DaemonSet') return AGENTS[name];
  return GITOPS_TOOL_BY_LABELS[`${labels['app.kubernetes.io/part-of']} ${labels['app.kubernetes.io/component']}`];
}

/** The release for which a chart has rendered the workload. Argo CD may overwrite the workload's own label, but not its selector. */
export function releaseNameOf(workload: LiveObject): string | undefined {
  return parseWorkload(workload).spec.selector.matchLabels['app.kubernetes.io/instance'];
}

/** True if the workload looks like a DNS server for pods. */
export function isDnsServer({ metadata: { name, labels = {} } }: Manifest): boolean {
  return labels['k8s-app'] === 'kube-dns' || /core-?dns|(kube|cluster|local)-dns/.test(name);
}

/** The workload's chart version, or else its application version. */
export function workloadVersion(live: LiveObject): string | undefined {
  const workload = parseWorkload(live);
  const { labels } = workload.metadata;

  return [labels['helm.sh/chart'], labels['app.kubernetes.io/version'], mainImageOf(workload).split('/').at(-1)]
    .map((mark = '') => /(?:^|[-:])v?(\d+\.\d+\.\d+(?:-[\w.]+)?)/.exec(mark)?.[1])
    .find(Boolean);
}

/** The image of the workload's first container. */
export function mainImageOf(workload: WorkloadObject): string {
  return containersOf(workload)[0]?.image ?? '';
}

export async function networkAgents(
  server: ObjectServer,
  options?: KubernetesCallOptions,
): Promise<readonly RunningProduct[]> {
  return runningProducts(await server.list({ apiVersion: 'apps/v1', plural: 'daemonsets' }, options)).networkAgents;
}

export function runningProducts(
  workloads: readonly LiveObject[],
  findOwner: (live: LiveObject) => Owner = ownerOf,
): Readonly<Record<'networkAgents' | 'gitOpsTools', readonly RunningProduct[]>> {
  const among = (isAgent: boolean): readonly RunningProduct[] =>
    workloads.flatMap((live) => {
      const product = (live.kind === 'DaemonSet') === isAgent ? productOf(live) : undefined;
      return product === undefined ? [] : runningProduct(product, live, findOwner(live));
    });
  return { networkAgents: among(true), gitOpsTools: among(false) };
}

function runningProduct(product: string, live: LiveObject, owner: Owner): RunningProduct {
  const workload = parseWorkload(live);
  const isNowhere = workload.status.desiredNumberScheduled === 0;
  const state = isNowhere ? ({ kind: 'progressing', why: 'no node can run its pods' } as const) : stateOf(live);

  return {
    product,
    object: titleOf(workload),
    owner: ownerText(owner),
    version: /:v?(\d+\.\d+\.\d+)[^/]*$/.exec(mainImageOf(workload))?.[1],
    release: product === 'argocd' ? releaseNameOf(live) : undefined,
    isIchors: owner.kind === 'ichor',
    isReady: state.kind === 'current',
    why: state.kind === 'current' ? undefined : state.why,
    unreadyPods: 'unreadyPods' in state ? state.unreadyPods : undefined,
    runsNowhere: isNowhere || undefined,
  };
}
