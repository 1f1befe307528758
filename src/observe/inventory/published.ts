/** The observation format for files and JSON output. For machines outside the cluster file, it still has the keys of format version 1. */
import { optional } from '../../base/record.ts';
import type { EtcdObservation, NodeObservation, Observation, OtherMachine } from '../facts/observation.ts';
import { separateEtcds, type SeparateEtcd } from './etcd.ts';

export interface PublishedObservation extends Observation {
  readonly nodes: readonly (NodeObservation & {
    readonly occupant?: { readonly address: string; readonly hostname: string };
  })[];
  readonly etcdElsewhere?: readonly EtcdObservation[];
  readonly runningMembers?: readonly string[];
  readonly separateEtcds?: readonly SeparateEtcd[];
}

export function toPublished(observation: Observation): PublishedObservation {
  const { nodes, others = [] } = observation;
  const elsewhere = others.flatMap(({ etcd, memberId, placeOf }) =>
    etcd === undefined || etcd.kind === 'none' || (memberId ?? placeOf) !== undefined ? [] : etcd,
  );

  return {
    ...observation,
    nodes: nodes.map((seen) => {
      const other = others.find(({ placeOf }) => placeOf === seen.node);
      return other ? { ...seen, occupant: { address: other.address, hostname: other.hostname ?? seen.node } } : seen;
    }),
    ...optional('etcdElsewhere', unlessEmpty(elsewhere)),
    ...optional('runningMembers', unlessEmpty(others.flatMap(({ memberId }) => memberId ?? []))),
    ...optional('separateEtcds', unlessEmpty(separateEtcds(observation))),
  };
}

/** Reads a saved observation. Earlier Ichor releases described other machines only with the keys of format version 1, mostly without addresses. */
export function fromPublished(stored: PublishedObservation): Observation {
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

  return { ...observation, ...optional('others', unlessEmpty(others)), ...optional('served', unlessEmpty(served)) };
}

function unlessEmpty<T>(list: readonly T[]): readonly T[] | undefined {
  return list.length === 0 ? undefined : list;
}
