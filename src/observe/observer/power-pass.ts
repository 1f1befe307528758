/**
 * Reads power states from BMCs and plugs. A full observation does so only for unreachable nodes, so a healthy cluster needs no access to these
 * devices or their passwords.
 */
import { messageOf } from '../../base/errors.ts';
import type { PowerLookup } from '../../providers/power/machines.ts';
import type { Cluster } from '../../spec/model.ts';
import { read, unread, type NodeObservation } from '../facts/observation.ts';
import type { ObservationPass } from './passes.ts';
import { ALL_FACTS } from './node-facts.ts';

export function powerObservationPass({
  cluster,
  powerOf,
}: {
  readonly cluster: Cluster;
  readonly powerOf?: PowerLookup;
}): ObservationPass {
  return async (observation, { request: { facts, others }, signal }) => {
    if (powerOf === undefined || !facts.includes('power')) return observation;

    const withPower = async (seen: NodeObservation): Promise<NodeObservation> => {
      const spec = cluster.nodes.find(({ name }) => name === seen.node);
      const isAsked =
        facts.length === ALL_FACTS.length
          ? seen.reached.kind === 'unreachable' && spec?.power !== undefined
          : (others?.than ?? seen.node) === seen.node;
      if (spec === undefined || !isAsked) return seen;

      const power = await powerOf(spec)
        .read(signal)
        .then(
          (report) => read(report, 'power control'),
          (reason: unknown) => unread<never>(messageOf(reason)),
        );
      signal.throwIfAborted();

      return { ...seen, facts: { ...seen.facts, power } };
    };

    return { ...observation, nodes: await Promise.all(observation.nodes.map(withPower)) };
  };
}
