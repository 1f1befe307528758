/** Recognises the network changes that cannot cut a node off. */
import { valueOf, type NodeObservation } from '../../observe/facts/observation.ts';
import { configOf } from '../../render/configured.ts';
import type { Cluster, NodeSpec } from '../../spec/model.ts';
import type { EffectiveFirewall, FirewallRule } from '../../talos/effective/firewall.ts';
import { FIREWALL_RULES, NAME_SERVERS } from '../../talos/settings/rows/network.ts';
import { nameOfDocument } from '../../talos/settings/setting.ts';
import type { ConfigDifference } from '../../observe/machine-config/diff.ts';
import { contains, parseCidr } from '../../spec/ip.ts';

/** True if the changes only concern the node's name servers, or open its firewall. Ichor and the other nodes reach it by its address. */
export function cannotCutOff(
  cluster: Cluster,
  node: NodeSpec,
  seen: NodeObservation,
  changes: readonly ConfigDifference[],
): boolean {
  const running = valueOf(seen.facts.config)?.firewall;
  const wanted = configOf(cluster, node)?.firewall;
  const opens = (name = ''): boolean =>
    running !== undefined && wanted !== undefined && onlyAdmitsMore(name, running, wanted);

  return changes.every(
    (difference) =>
      NAME_SERVERS.has(difference) || (FIREWALL_RULES.has(difference) && opens(nameOfDocument(difference))),
  );
}

/** A rule admits its sources if the default is to block, and otherwise drops all others. */
export function onlyAdmitsMore(name: string, running: EffectiveFirewall, wanted: EffectiveFirewall): boolean {
  const [from, to] = [running, wanted].map(({ rules }) => rules.find((rule) => rule.name === name));
  if (from === undefined) return running.blocks;
  if (to === undefined) return !running.blocks;

  return from.protocol === to.protocol && keepsPorts(from, to, running.blocks) && keepsSources(from, to);
}

/** Unless the default is to block, a further port is one more that the rule closes to others. */
function keepsPorts(from: FirewallRule, to: FirewallRule, blocks: boolean): boolean {
  if (!blocks) return from.ports.join() === to.ports.join();

  return from.ports.every(([low, high]) => to.ports.some(([first, last]) => first <= low && high <= last));
}

function keepsSources(from: FirewallRule, to: FirewallRule): boolean {
  return (
    to.sources.every(({ except }) => except === undefined) &&
    from.sources.every(({ subnet }) => to.sources.some((source) => covers(source.subnet, subnet)))
  );
}

function covers(wider: string, subnet: string): boolean {
  const [outer, inner] = [wider, subnet].map(parseCidr);
  if (outer === undefined || inner === undefined) return wider === subnet;

  return outer.prefix <= inner.prefix && contains(outer, inner.ip);
}
