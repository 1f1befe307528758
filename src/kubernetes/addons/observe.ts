/** The objects of an add-on in the cluster, and the network plugin that runs in it, installed by Ichor or not. */
import { map, number } from '../objects.ts';
import type { KubernetesCallOptions, LiveObject, ObjectServer } from '../port.ts';
import { readInventory } from './inventory.ts';
import { Kinds } from './kinds.ts';
import { objectText, stageOf, STAGES, type ObjectReference } from './manifests.ts';
import { ownerOf, ownerText } from './owner.ts';
import { stateOf } from './state.ts';

export interface AddonObservation {
  readonly name: string;
  /** `cilium 1.20.0` */
  readonly title: string;
  /** Absent while it is not applied as a whole. */
  readonly digest?: string;
  /** Nodes on which it was seen to work by use, since it was last applied. */
  readonly proved: readonly string[];
  /** As the inventory has them. */
  readonly settings?: string;
  /** How many objects it has. */
  readonly size: number;
  readonly missing: readonly string[];
  /** Objects that are not ready yet, each with the reason. Those that others depend on come first. */
  readonly unready: readonly string[];
  /** Objects that others have taken over since, each with its owner. */
  readonly handedOver: readonly string[];
}

/** Undefined where Ichor has not installed it. */
export async function observeAddon(
  server: ObjectServer,
  name: string,
  options?: KubernetesCallOptions,
): Promise<AddonObservation | undefined> {
  const inventory = await readInventory(server, name, options);
  if (inventory === undefined) return undefined;
  const kinds = new Kinds(server);
  const found = await Promise.all(
    inventory.objects
      .toSorted((one, other) => rankOf(one) - rankOf(other))
      .map(async (object) => {
        const address = await kinds.addressOf(object, options);
        const live = address === undefined ? undefined : await server.get(address, options);
        const text = objectText(object);
        if (live === undefined) return { missing: [text], unready: [], handedOver: [] };
        const [state, owner] = [stateOf(live), ownerOf(live)];
        return {
          missing: [],
          unready: state.kind === 'current' ? [] : [`${text}: ${state.why}`],
          handedOver: owner.kind === 'ichor' ? [] : [`${text} belongs to ${ownerText(owner)}`],
        };
      }),
  );
  return {
    name,
    title: inventory.title,
    ...(inventory.digest === undefined ? {} : { digest: inventory.digest }),
    proved: inventory.proved ?? [],
    ...(inventory.settings === undefined ? {} : { settings: inventory.settings }),
    size: inventory.objects.length,
    missing: found.flatMap(({ missing }) => missing),
    unready: found.flatMap(({ unready }) => unready),
    handedOver: found.flatMap(({ handedOver }) => handedOver),
  };
}

/** In the order of their installation; Flux' sources before what is made of them, which only says that its source is missing. */
function rankOf(object: ObjectReference): number {
  return STAGES.indexOf(stageOf(object)) - (object.apiVersion.startsWith('source.toolkit.fluxcd.io/') ? 0.5 : 0);
}

/** A network plugin or GitOps tool, installed by Ichor or not. */
export interface RunningProduct {
  /** `cilium` */
  readonly product: string;
  /** `DaemonSet kube-system/cilium` */
  readonly object: string;
  /** `Flux (HelmRelease kube-system/cilium)` */
  readonly owner: string;
  readonly isIchors: boolean;
  readonly isReady: boolean;
  /** Why it is not ready. */
  readonly why?: string;
}

/** By the names that their own manifests and charts give them. */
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

/** Those that give nodes their network. */
export async function networkAgents(
  server: ObjectServer,
  options?: KubernetesCallOptions,
): Promise<readonly RunningProduct[]> {
  const found = await server.list({ apiVersion: 'apps/v1', plural: 'daemonsets' }, options);
  return found.flatMap((live) => {
    const product = AGENTS[live.metadata.name];
    return product === undefined ? [] : [runningProduct(product, live)];
  });
}

/** The controllers that sync, by the labels that their manifests and charts give them under any name. */
const SYNCING: Readonly<Record<string, string>> = {
  'argocd application-controller': 'argocd',
  'flux kustomize-controller': 'flux',
};

export async function gitOpsTools(
  server: ObjectServer,
  options?: KubernetesCallOptions,
): Promise<readonly RunningProduct[]> {
  const plurals = ['statefulsets', 'deployments'];
  const found = await Promise.all(plurals.map((plural) => server.list({ apiVersion: 'apps/v1', plural }, options)));
  return found.flat().flatMap((live) => {
    const { labels = {} } = live.metadata;
    const product = SYNCING[`${labels['app.kubernetes.io/part-of']} ${labels['app.kubernetes.io/component']}`];
    return product === undefined ? [] : [runningProduct(product, live)];
  });
}

function runningProduct(product: string, live: LiveObject): RunningProduct {
  const isNowhere = number(map(live, 'status'), 'desiredNumberScheduled') === 0;
  const state = isNowhere ? ({ kind: 'progressing', why: 'no node is fit for its pods' } as const) : stateOf(live);
  const owner = ownerOf(live);
  const { name, namespace } = live.metadata;
  return {
    product,
    object: objectText({ ...live, name, ...(namespace === undefined ? {} : { namespace }) }),
    owner: ownerText(owner),
    isIchors: owner.kind === 'ichor',
    isReady: state.kind === 'current',
    ...(state.kind === 'current' ? {} : { why: state.why }),
  };
}
