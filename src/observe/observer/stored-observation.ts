/** The reader of a stored observation: it gives those of every release today's fields. */
import type {
  EtcdObservation,
  NodeObservation,
  Observation,
  OtherMachine,
  PlatformObservation,
} from '../facts/observation.ts';
import type { SeparateEtcd } from '../inventory/etcd.ts';
import { factsUnread } from './node-facts.ts';

export interface StoredObservation extends Observation {
  readonly nodes: readonly (NodeObservation & {
    readonly occupant?: { readonly address: string; readonly hostname: string };
  })[];
  readonly etcdElsewhere?: readonly EtcdObservation[];
  readonly runningMembers?: readonly string[];
  readonly separateEtcds?: readonly SeparateEtcd[];
}

/** A fact that was not recorded is marked as unread. The earlier keys mostly lack the addresses. */
export function upgradeObservation(stored: StoredObservation): Observation {
  const { etcdElsewhere = [], runningMembers = [], separateEtcds: clusters = [], ...observation } = stored;
  const address = 'an unknown address';
  const others = stored.others ?? [
    ...stored.nodes.flatMap(({ node, occupant }): OtherMachine[] => (occupant ? [{ ...occupant, placeOf: node }] : [])),
    ...etcdElsewhere.map((etcd) => ({ address, etcd })),
    ...runningMembers.map((memberId) => ({ address, memberId })),
  ];
  const served =
    stored.served ??
    clusters.flatMap(({ nodes: [by = ''], kubernetes, isBehindEndpoint }) =>
      kubernetes === undefined ? [] : [{ ...kubernetes, by }, ...(isBehindEndpoint ? [kubernetes] : [])],
    );

  const { platform } = stored;
  const unread = factsUnread('it is not in the observation');
  const nodes = stored.nodes.map(({ node, reached, facts }) => ({ node, reached, facts: { ...unread, ...facts } }));

  return {
    ...observation,
    nodes,
    ...(platform?.kind === 'read' && { platform: { ...platform, value: upgradePlatform(platform.value) } }),
    others: unlessEmpty(others),
    served: unlessEmpty(served),
  };
}

const UNRECORDED_READINESS = { unready: [] };

function upgradePlatform(platform: PlatformObservation): PlatformObservation {
  const { foreignAddons } = platform;

  // Ichor 0.3 saved only the sentences, which begin with the object.
  const addons = platform.addons.map((addon) => ({
    ...(addon.edits !== undefined && { editedObjects: addon.edits }),
    ...(addon.foreignSecrets !== undefined && { foreignSecretObjects: addon.foreignSecrets }),
    ...addon,
  }));

  return {
    ...platform,
    addons,
    foreignAddons: foreignAddons?.map((addon) => ({ ...UNRECORDED_READINESS, ...addon })),
  };
}

function unlessEmpty<T>(list: readonly T[]): readonly T[] | undefined {
  return list.length === 0 ? undefined : list;
}
