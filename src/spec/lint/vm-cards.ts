/** The network cards of a VM that Ichor creates: their MAC addresses, and the links that the node expects on them. */
import { byRule } from '../../reference/rules/rules.ts';
import { describeLink, type EffectiveLink } from '../../talos/effective/links.ts';
import type { Finding } from '../finding.ts';
import type { NodeSpec } from '../model.ts';
import type { CardSettings, VirtualMachine } from '../virtual-machine.ts';
import { linkSourcePosition } from './node-network.ts';
import type { ConfigRule, ConfiguredCluster, LintedCluster, Problem } from './rule.ts';

export const cardMtuRule: ConfigRule = {
  name: 'the network cards of the virtual machines carry the MTU of their links',
  check: (cluster) => cluster.nodes.flatMap((node) => checkMtus(cluster, node)),
};

type Card = CardSettings & { readonly mac: string | undefined };

export function checkCards(node: NodeSpec, vm: VirtualMachine, cluster: LintedCluster): readonly Problem[] {
  if (vm.api === undefined) return [];
  return [...checkUnusedMacs(node), ...checkMacs(node, cluster)];
}

function cardsOf({ proxmox, identity }: NodeSpec): readonly Card[] {
  return [{ ...proxmox, mac: identity.macs[0] }, ...(proxmox?.nics ?? [])];
}

function checkUnusedMacs(node: NodeSpec): readonly Problem[] {
  const unused = node.identity.macs.filter((mac) => !cardsOf(node).some((card) => card.mac === mac));
  if (unused.length === 0) return [];
  const message = `\`${node.name}\` has ${node.identity.macs.length} MAC addresses, and its virtual machine gets no network card for ${unused.join(', ')}`;
  return [{ ...byRule('not-acted-on'), message, hint: 'List the additional cards under `proxmox.nics`.' }];
}

function checkMacs({ name, proxmox }: NodeSpec, { nodes }: LintedCluster): readonly Problem[] {
  return (proxmox?.nics ?? []).flatMap((nic): readonly Problem[] => {
    if (nic.isMacDerived) return [];

    const duplicateOwner = nodes.find((other) => cardsOf(other).some((card) => card !== nic && card.mac === nic.mac));
    const isMulticast = Number.parseInt(nic.mac, 16) % 2 === 1;
    if (duplicateOwner === undefined && !isMulticast) return [];

    const why =
      duplicateOwner === undefined ? 'is a multicast address' : `another card of \`${duplicateOwner.name}\` has too`;
    const message = `a network card of \`${name}\` has the MAC address ${nic.mac}, which ${why}`;

    return [
      {
        ...byRule('vm-nic-mac'),
        message,
        hint: 'Leave `mac` out, or give each card a unique MAC that starts with 02.',
      },
    ];
  });
}

/** A VirtIO card cannot exceed the MTU that its host sets. */
function checkMtus(cluster: ConfiguredCluster, node: NodeSpec): readonly Finding[] {
  if (node.proxmox?.api === undefined) return [];
  return (cluster.configOf(node)?.links ?? []).flatMap((link): readonly Finding[] => {
    const limit = cardOf(link, cardsOf(node))?.mtu ?? 1;
    if (limit === 1 || (link.mtu ?? 0) <= limit) return [];
    const message = `\`${node.name}\` sets the MTU ${link.mtu} on ${describeLink(link.selector)}, but that network card supports at most ${limit}`;
    const hint = 'Set `mtu` only under `proxmox`: the link inherits that MTU.';
    const where = linkSourcePosition(cluster, node, link);
    return [{ ...byRule('vm-mtu'), message, hint, node: node.name, where }];
  });
}

/** Linux calls the cards eth0, eth1 …, or ens18, ens19 … by their PCI slots. */
function cardOf({ selector: choice }: EffectiveLink, cards: readonly Card[]): Card | undefined {
  if (choice.kind === 'mac') return cards.find(({ mac }) => mac === choice.mac);
  if (choice.kind !== 'name') return undefined;
  return cards.find((_, index) => [`eth${index}`, `ens${18 + index}`].includes(choice.name));
}
