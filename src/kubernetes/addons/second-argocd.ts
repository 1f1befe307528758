/** Finds two installations of Argo CD in one namespace. They share its Applications and ConfigMaps, and both act on them. */
import { isBeingDeleted, titleOf } from '../kinds/fields.ts';
import { containersOf, parseWorkload, variableOf } from '../kinds/workloads.ts';
import type { LiveObject } from '../port.ts';
import { productOf, releaseNameOf } from './observe.ts';
import { ownerOf, ownerText } from './owner.ts';
import { stateOf } from './state.ts';

export interface SecondArgoCd {
  readonly namespace: string;
  /** The application controllers, each with its owner. */
  readonly controllers: readonly { readonly object: string; readonly owner: string }[];
  /** The installation to remove. Present only if Git manages just the other one, which is ready and does not depend on it. */
  readonly leftover?: {
    /** As kubectl takes them: `deployment/argocd-server`. */
    readonly workloads: readonly string[];
    /** Its Helm release, unless the other installation has the same name. */
    readonly release?: string;
    /** Selects its Services and Ingresses, and none of the other installation. */
    readonly selector?: string;
    /** The name of the release that stays. */
    readonly releaseInGit?: string;
  };
}

const INSTANCE = 'app.kubernetes.io/instance';
const PART_OF = 'app.kubernetes.io/part-of';

export function findSecondArgoCds(workloads: readonly LiveObject[]): readonly SecondArgoCd[] {
  const running = workloads.filter((one) => productOf(one) === 'argocd' && isRunning(one));
  const rivals = running.filter((one) => running.some((other) => areRivals(one, other)));

  return [...new Set(rivals.map(({ metadata }) => metadata.namespace ?? 'default'))].map((namespace) => {
    const isHere = ({ metadata }: LiveObject): boolean => metadata.namespace === namespace;
    const controllers = rivals.filter(isHere);

    return {
      namespace,
      controllers: controllers.map((one) => ({ object: titleOf(one), owner: ownerName(one) })),
      leftover: leftoverOf(controllers, workloads.filter(isHere)),
    };
  });
}

function isRunning(live: LiveObject): boolean {
  const workload = parseWorkload(live);
  return workload.spec.replicas !== 0 && !isBeingDeleted(workload);
}

/** Shards are replicas of one workload, differ only in a suffix, or are each given a number. */
function areRivals(one: LiveObject, other: LiveObject): boolean {
  const isSameNamespace = one.metadata.namespace === other.metadata.namespace;
  return isSameNamespace && prefixOf(one) !== prefixOf(other) && shardOf(one) === shardOf(other);
}

function prefixOf({ metadata }: LiveObject): string {
  return metadata.name.replace(/application-controller.*$/, '');
}

function shardOf(controller: LiveObject): string {
  const shards = containersOf(parseWorkload(controller)).flatMap(
    (one) => variableOf(one, 'ARGOCD_CONTROLLER_SHARD') ?? [],
  );
  return shards[0] ?? '0';
}

function leftoverOf(controllers: readonly LiveObject[], neighbours: readonly LiveObject[]): SecondArgoCd['leftover'] {
  const kept = controllers.find(isInGit);
  const old = controllers.find((one) => !isInGit(one));
  if (controllers.length !== 2 || kept === undefined || old === undefined) return undefined;
  if (workloadsOf(kept, neighbours).some((one) => stateOf(one).kind !== 'current')) return undefined;

  const name = releaseNameOf(old);
  const releaseInGit = releaseNameOf(kept);

  // The chart writes its Redis and repo server into argocd-cmd-params-cm. The plain manifests read those keys, and do not overwrite them.
  if (name !== undefined && releaseInGit === undefined) return undefined;

  const release = name === releaseInGit ? undefined : name;
  // With tracking by label, the objects from Git have their Application's name as the instance.
  const isSelectable = release !== undefined && release !== kept.metadata.labels?.[INSTANCE];

  return {
    workloads: workloadsOf(old, neighbours)
      .filter((one) => !isInGit(one))
      .map(({ kind, metadata }) => `${kind.toLowerCase()}/${metadata.name}`),
    release,
    selector: isSelectable ? `${PART_OF}=argocd,${INSTANCE}=${release}` : undefined,
    releaseInGit,
  };
}

/** The workloads of the controller's installation. Those of the subchart redis-ha lack Argo CD's labels. */
function workloadsOf(controller: LiveObject, neighbours: readonly LiveObject[]): readonly LiveObject[] {
  const release = releaseNameOf(controller);
  return neighbours.filter((one) => {
    const { name, labels = {} } = one.metadata;
    const isPart = labels[PART_OF] === 'argocd' && releaseNameOf(one) === release;
    return ownerName(one) === ownerName(controller) && (isPart || name.startsWith(`${release}-redis-ha-`));
  });
}

function isInGit(workload: LiveObject): boolean {
  return ['argocd', 'flux'].includes(ownerOf(workload, { isMarkEnough: true }).kind);
}

function ownerName(workload: LiveObject): string {
  return ownerText(ownerOf(workload));
}
