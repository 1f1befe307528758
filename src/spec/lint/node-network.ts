/** Helpers for rules on a node's effective network: which link has its address, and where that link is configured. */
import type { SourcePosition } from '../../base/errors.ts';
import { deviceEntries, documentEntry } from '../../talos/effective/entries.ts';
import { ipOf, isSameLink, type EffectiveLink } from '../../talos/effective/links.ts';
import { isRecord, listAt } from '../../talos/effective/accessors.ts';
import type { NodeSpec } from '../model.ts';
import { wantedIp } from '../model.ts';
import { linkForm } from '../network/link-forms.ts';
import type { PatchDocument } from '../patch-facts.ts';
import type { LintedCluster } from './rule.ts';
import { firstSourcePosition } from './rule.ts';
import type { Path } from '../tree.ts';

/**
 * True if the node may get addresses and routes from outside its machine config: from the platform, or with `unmanaged` links from META or a
 * kernel argument.
 */
export function hasPlatformNetwork({ platform, hasUnmanagedLinks }: NodeSpec): boolean {
  return platform !== 'metal' || hasUnmanagedLinks === true;
}

/** The link that carries the node's own address. */
export function primaryLink(node: NodeSpec, links: readonly EffectiveLink[]): EffectiveLink | undefined {
  const ip = wantedIp(node);
  const mac = node.identity.macs[0]?.toLowerCase();

  return (
    links.find(({ addresses }) => ip !== undefined && addresses.some((address) => ipOf(address) === ip)) ??
    links.find(({ selector }) => selector.kind === 'mac' && selector.mac === mac) ??
    links.find(({ dhcp }) => dhcp)
  );
}

/** The source position of a link: the last patch that configures it, else its `links` entry, else the node's address. */
export function linkSourcePosition(
  cluster: LintedCluster,
  node: NodeSpec,
  link: EffectiveLink,
): SourcePosition | undefined {
  const patched = cluster
    .patchesOf(node)
    .documents.flatMap((document) => entriesOf(document, link).map(({ path }) => document.place(path)));
  const listed = linkEntryPositions(node, link).map((index) => ['nodes', node.name, 'links', index]);

  return (
    patched.at(-1) ?? firstSourcePosition(cluster, ...listed, ['nodes', node.name, 'address'], ['nodes', node.name])
  );
}

/** The source position of a static address: in the last patch that has it, else under `links`, else the node's `address`. */
export function addressPosition(cluster: LintedCluster, node: NodeSpec, cidr: string): SourcePosition | undefined {
  const patched = cluster
    .patchesOf(node)
    .documents.flatMap((document) => pathsOf(document.value, cidr).map((path) => document.place(path)));
  const own = ['nodes', node.name];
  const listed = pathsOf(node.links, cidr).flatMap((path) =>
    [path, path.slice(0, 1)].map((one) => [...own, 'links', ...one]),
  );

  return patched.at(-1) ?? firstSourcePosition(cluster, ...listed, [...own, 'address'], own);
}

function pathsOf(value: unknown, text: string): readonly Path[] {
  if (typeof value !== 'object' || value === null) return value === text ? [[]] : [];
  return Object.entries(value).flatMap(([key, inner]) =>
    pathsOf(inner, text).map((path) => [Array.isArray(value) ? Number(key) : key, ...path]),
  );
}

/** The positions of the link's entries under `links`. */
function linkEntryPositions(node: NodeSpec, link: EffectiveLink): readonly number[] {
  return node.links.flatMap((one, index) => {
    const form = linkForm(one);
    const isByAddress = [form, ...form.vlans].some(({ addresses }) =>
      addresses.some((address) => link.addresses.includes(address)),
    );
    const isNamed = one.name !== undefined && link.names.includes(one.name);
    const isByMac = link.selector.kind === 'mac' && link.selector.mac === one.mac?.toLowerCase();

    return isByAddress || isNamed || isByMac ? index : [];
  });
}

interface PatchedEntry {
  readonly path: readonly (string | number)[];
  readonly entry: Parameters<typeof isSameLink>[1];
}

function entriesOf({ kind, name = '', value }: PatchDocument, link: EffectiveLink): readonly PatchedEntry[] {
  const aliases = new Map(link.names.map((one) => [one, link.selector]));
  const found =
    kind === 'v1alpha1'
      ? listAt(value, 'machine', 'network', 'interfaces').flatMap((device, index) =>
          deviceEntries({ machine: { network: { interfaces: [device] } } }, aliases).map((entry) => ({
            path: ['machine', 'network', 'interfaces', index],
            entry,
          })),
        )
      : [documentEntry({ kind, name, value: isRecord(value) ? value : {} }, aliases)].flatMap((entry) =>
          entry === undefined ? [] : [{ path: [], entry }],
        );

  return found.filter(({ entry }) => isSameLink(link, entry));
}
