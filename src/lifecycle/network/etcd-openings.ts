/**
 * Finds the firewall changes that may let a cut-off etcd member back in. They close nothing, so they are safe on a member that the quorum needs,
 * and need not wait for the etcd that they repair.
 */
import { valueOf, type NodeObservation } from '../../observe/facts/observation.ts';
import type { ConfigDifference } from '../../observe/machine-config/diff.ts';
import { configOf } from '../../render/configured.ts';
import type { NodeSpec } from '../../spec/model.ts';
import type { EffectiveFirewall, FirewallRule } from '../../talos/effective/firewall.ts';
import { networkChanges } from '../config/index.ts';
import type { Draft } from '../core/step/draft.ts';
import { hasFailingEtcd } from '../core/step/repairs.ts';
import { nameOfDocument } from '../../talos/settings/setting.ts';
import { FIREWALL_RULES } from '../../talos/settings/rows/network.ts';
import { onlyAdmitsMore } from './harmless-changes.ts';

const PEER_PORT = 2380;

/** Empty unless etcd fails on a node that answers. A rule is changed whole or not at all. */
export function etcdOpenings({ input }: Draft, node: NodeSpec, seen: NodeObservation): readonly ConfigDifference[] {
  const config = valueOf(seen.facts.config);
  // A rewritten config also restarts the control plane.
  if (node.role !== 'controlplane' || config?.firewall === undefined || config.isRewritten === true) return [];

  const wanted = configOf(input.cluster, node)?.firewall;
  if (wanted === undefined || !input.observation.nodes.some(hasFailingEtcd)) return [];

  const sendable = networkChanges(seen);
  return rulesOpeningEtcd(config.firewall, wanted).flatMap((name) => {
    const own = config.differences.filter((one) => FIREWALL_RULES.has(one) && nameOfDocument(one) === name);
    return own.every((one) => sendable.includes(one)) ? own : [];
  });
}

/** Names the rules for etcd's peers whose change only admits more. */
export function rulesOpeningEtcd(running: EffectiveFirewall, wanted: EffectiveFirewall): readonly string[] {
  const names = new Set([...running.rules, ...wanted.rules].filter(coversPeerPort).map(({ name }) => name));
  return [...names].filter((name) => onlyAdmitsMore(name, running, wanted));
}

function coversPeerPort({ protocol, ports }: FirewallRule): boolean {
  return protocol === 'tcp' && ports.some(([low, high]) => low <= PEER_PORT && PEER_PORT <= high);
}
