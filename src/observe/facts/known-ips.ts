/** Collects the addresses that nodes have, or will have once they are installed. */
import type { KnownIps } from '../../spec/etcd-starter.ts';
import { wantedIp } from '../../spec/model.ts';
import { addressesOf } from './node-moves.ts';
import { nodeIn, type Observation } from './observation.ts';

/** A blank machine keeps its present address only if the file gives it no other. */
export function knownIpsIn(observation: Observation): KnownIps {
  return (node) => {
    const seen = nodeIn(observation, node.name);
    if (seen === undefined) return undefined;

    return seen.reached.kind === 'secure' || wantedIp(node) === undefined ? addressesOf(seen) : undefined;
  };
}
