/** A node's COSI resource store. It assigns versions and timestamps to the resource drafts as they change. */
import { textOfPlain } from '../../../talos/yaml/plain.ts';
import { CLUSTER_PROJECTIONS } from './cluster.ts';
import { definitionDrafts, resourceTypes, type ResourceType } from './definitions.ts';
import { DISK_PROJECTIONS } from './disks.ts';
import { KUBESPAN_PROJECTIONS } from './kubespan.ts';
import { NETWORK_PROJECTIONS } from './net.ts';
import { NODE_PROJECTIONS } from './node.ts';
import type { Projection, ResourceDraft, RunningView } from './resource.ts';
import { SECRET_PROJECTIONS } from './secrets.ts';
import { SETTING_PROJECTIONS } from './settings.ts';
import { createMemo } from '../../../base/once.ts';
import { differInLeasesOnly } from '../concerned.ts';
import { MEMBERSHIP_PROJECTIONS } from './etcd-membership.ts';

export interface StoredResource {
  readonly namespace: string;
  readonly type: string;
  readonly id: string;
  readonly version: number;
  readonly owner: string;
  readonly createdMs: number;
  readonly updatedMs: number;
  readonly labels: Readonly<Record<string, string>>;
  readonly annotations: Readonly<Record<string, string>>;
  readonly finalizers: readonly string[];
  readonly yaml: string;
  readonly proto: Uint8Array;
  readonly fingerprint: string;
}

const PROJECTIONS: Readonly<Record<string, Projection>> = {
  ...NODE_PROJECTIONS,
  ...NETWORK_PROJECTIONS,
  'ResourceDefinitions.meta.cosi.dev': ({ run }) => definitionDrafts(run.version),
  ...DISK_PROJECTIONS,
  ...CLUSTER_PROJECTIONS,
  ...MEMBERSHIP_PROJECTIONS,
  ...SECRET_PROJECTIONS,
  ...SETTING_PROJECTIONS,
  ...KUBESPAN_PROJECTIONS,
};

/** Types that depend on other machines or on the time. All others depend only on their machine, its cluster and the known images. */
const UNCACHEABLE_TYPES: ReadonlySet<string> = new Set([
  ...Object.keys(SECRET_PROJECTIONS),
  ...Object.keys(KUBESPAN_PROJECTIONS),
  'Members.cluster.talos.dev',
  'Affiliates.cluster.talos.dev',
  'Endpoints.kubernetes.talos.dev',
  'NodeStatuses.kubernetes.talos.dev',
  'DiscoveredVolumes.block.talos.dev',
]);

/** Whether resources of this type can change even though the machine and its cluster state are unchanged. */
export function dependsOnOthers(type: string): boolean {
  return UNCACHEABLE_TYPES.has(type);
}

/** The COSI resources of one machine during one boot. */
export class ResourceStore {
  readonly namespaces: ReadonlySet<string>;
  readonly #types: ReadonlyMap<string, ResourceType>;
  readonly #storedResources = new Map<string, Map<string, StoredResource>>();
  readonly #listCache = new Map<string, CachedList>();

  constructor(view: RunningView) {
    this.#types = resourceTypes(view.run.version);
    const ofTypes = [...this.#types.values()].map(({ namespace }) => namespace);
    this.namespaces = new Set([...ofTypes, 'network-config', 'cluster-raw']);
  }

  typeOf(type: string): ResourceType | undefined {
    return this.#types.get(type);
  }

  /** Lists the type's current resources, sorted by id. The list is empty if the type belongs to a different namespace. */
  list(view: RunningView, namespace: string, type: string): readonly StoredResource[] {
    const definition = this.#types.get(type);
    const projection = PROJECTIONS[type];
    if (definition === undefined || projection === undefined || definition.namespace !== namespace) return [];

    const last = this.#listCache.get(type);
    if (last !== undefined && isSameState(last.view, view)) return last.resources;

    const resources = this.#read(view, definition, projection);
    if (!UNCACHEABLE_TYPES.has(type)) this.#listCache.set(type, { view, resources });
    return resources;
  }

  #read(view: RunningView, definition: ResourceType, projection: Projection): readonly StoredResource[] {
    const { type } = definition;
    const before = this.#storedResources.get(type) ?? new Map<string, StoredResource>();
    const after = new Map<string, StoredResource>();

    for (const draft of projection(view)) {
      const fingerprint = JSON.stringify([draft.spec, draft.labels, draft.version, draft.finalizers]);
      const known = before.get(draft.id);
      after.set(
        draft.id,
        known?.fingerprint === fingerprint ? known : store(view, definition, draft, { known, fingerprint }),
      );
    }

    this.#storedResources.set(type, after);
    return [...after.values()].sort((a, b) => (a.id < b.id ? -1 : 1));
  }
}

/** A cached resource list, and the state that it was computed from. */
interface CachedList {
  readonly view: RunningView;
  readonly resources: readonly StoredResource[];
}

/** State is immutable, so comparing by identity is enough. */
function isSameState(one: RunningView, other: RunningView): boolean {
  if (one.machine !== other.machine || one.world.images !== other.world.images) return false;
  return (
    one.cluster === other.cluster || (other.cluster !== undefined && differInLeasesOnly(one.cluster, other.cluster))
  );
}

/** Most resources are the same on every machine and after every boot. */
const specTexts = createMemo<string>(4_096);

interface PreviousVersion {
  readonly known: StoredResource | undefined;
  readonly fingerprint: string;
}

function store(
  view: RunningView,
  definition: ResourceType,
  draft: ResourceDraft,
  { known, fingerprint }: PreviousVersion,
): StoredResource {
  return {
    namespace: definition.namespace,
    type: definition.type,
    id: draft.id,
    version: draft.version ?? (known?.version ?? 0) + 1,
    owner: draft.owner ?? '',
    createdMs: known?.createdMs ?? view.now,
    updatedMs: draft.updatedMs ?? view.now,
    labels: draft.labels ?? {},
    annotations: draft.annotations ?? {},
    finalizers: draft.finalizers ?? [],
    yaml: draft.yaml ?? specTexts(fingerprint, () => textOfPlain(draft.spec)),
    proto: draft.proto ?? new Uint8Array(),
    fingerprint,
  };
}
