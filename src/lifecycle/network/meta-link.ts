/**
 * Stops a change that takes an address of META key 10 to a new bond, bridge or VLAN. Talos keeps META's settings for the card, so the address
 * would be on two links, and it takes that card into a bond and out again several times a second.
 */
import { shellWord } from '../../base/shell-word.ts';
import { summaryOf } from '../../observe/facts/meta-network.ts';
import { valueOf, type NodeObservation } from '../../observe/facts/observation.ts';
import { byRule } from '../../reference/rules/rules.ts';
import { configOf } from '../../render/configured.ts';
import { metaNetworkText } from '../../spec/first-boot-network.ts';
import type { Cluster, NodeSpec } from '../../spec/model.ts';
import { ipOf } from '../../talos/effective/links.ts';
import type { LinkFinding } from './link-checks.ts';

export function metaLinkFindings(cluster: Cluster, node: NodeSpec, { facts }: NodeObservation): readonly LinkFinding[] {
  const held = valueOf(facts.metaNetwork);
  const present = valueOf(facts.links);
  const wanted = metaNetworkText(node);
  if (held == null || present === undefined || (wanted !== undefined && summaryOf(wanted).hash === held.hash))
    return [];

  return (configOf(cluster, node)?.links ?? [])
    .filter(({ isVirtual, names }) => isVirtual && !present.some(({ name }) => names.includes(name)))
    .flatMap(({ addresses, names }) => addresses.map(ipOf).map((ip) => ({ ip, link: names[0] })))
    .filter(({ ip }) => held.addresses.includes(ip))
    .map(({ ip, link }) => ({
      ...byRule('meta-other-link'),
      message: `${node.name}: ${ip} moves to ${link}, but META key 10 would keep it on its old link too`,
      hint: `If the running config has that address, as one from Ichor does, delete the key first: \`ichor talosctl ${shellWord(node.name)} -- meta delete 10\`.`,
    }));
}
