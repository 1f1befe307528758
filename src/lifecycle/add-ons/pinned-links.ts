/** Checks that nodes have the network interfaces named in the CNI's values. A CNI agent that cannot find its interface breaks the network. */
import { createNodeReader } from '../../observe/probes/node-reader.ts';
import { fieldsOf, type Fields } from '../../base/record.ts';
import { isContainer } from '../../catalog/platforms.ts';
import type { CniWants } from '../../spec/model.ts';
import type { StepContext } from '../core/step/step-context.ts';
import type { RunDeps } from '../core/runner/operation.ts';
import type { Finding } from '../../spec/finding.ts';
import { recipesOf } from '../../addons/recipes.ts';
import { byRule } from '../../reference/rules/rules.ts';

const CARD_NAME = /^\W*(?:e|wl|ib|usb|[lw]an)/;

export interface PinnedLinks {
  /** The path in the chart's values, such as `devices`. */
  readonly setting: string;
  readonly names: readonly string[];
  matches(link: string): boolean;
}

/**
 * Reports a node that has none of the links that a CNI setting names; undefined if there is no such node. Skips unconfigured nodes, whose bonds
 * and VLANs do not exist yet.
 */
export async function missingLinks({
  cluster,
  reach,
  signal,
  values,
  ofChain,
  addons,
}: Pick<StepContext, 'cluster' | 'reach' | 'signal' | 'addons'> & {
  /** Replaces the values from the cluster file. */
  readonly values?: Fields;
  /** The CNI, if the bootstrap chain defines it. */
  readonly ofChain?: CniWants;
}): Promise<string | undefined> {
  const { cni } = cluster.network;
  const wants = ofChain ?? (cni.kind === 'none' ? cni.install : undefined);
  const all = wants === undefined ? [] : pinnedLinks(values === undefined ? wants : { ...wants, values });

  // The simulator makes up the names of its network cards. Those of bonds and other virtual links come from the config.
  const isSimulated = addons?.sources.isSimulated === true;
  const pinned = all.filter(({ names }) => !isSimulated || !names.some((name) => CARD_NAME.test(name)));
  if (pinned.length === 0) return undefined;

  for (const node of cluster.nodes) {
    const { name } = node;
    const connection = await reach.reach(name, 'quick', signal);
    if (connection.kind === 'closed' || connection.reached.kind !== 'secure') continue;

    const found = await createNodeReader(connection.session, signal).links();
    // The veth links of pods are short-lived. A container's own links are veth links too.
    const links = found
      .filter((link) => link.type !== 'loopback')
      .filter((link) => link.kind !== 'veth' || (isContainer(node) && /^eth\d+$/.test(link.name)))
      .map((link) => link.name);
    const missing = pinned.find((setting) => !links.some((link) => setting.matches(link)));
    if (missing !== undefined)
      return `\`${missing.setting}\` lists ${missing.names.join(', ')}, and ${name} has ${links.join(', ') || 'no link'}`;
  }

  return undefined;
}

/** Warns before a rebuild if the chain's Cilium names a link that a node lacks now. That is not certain: the file may add the link. */
export async function readChainLinkFindings(
  { cluster, tools }: RunDeps,
  signal: AbortSignal,
): Promise<readonly Finding[]> {
  const written = recipesOf(cluster).find(({ item, product }) => item?.role === 'cni' && product === 'cilium');
  // The check of the chain reports an item that cannot be read.
  const recipe = written && (await tools.addons?.gitItems.complete(written, cluster, signal).catch(() => undefined));
  if (recipe?.source.kind !== 'chart') return [];

  const ofChain = { product: 'cilium', values: recipe.source.values } as const;
  // A broken node must stay rebuildable.
  const missing = await missingLinks({ ...tools, cluster, signal, ofChain }).catch(() => undefined);
  if (missing === undefined) return [];

  const message = `${recipe.title} may find no network interface to use: in its values, ${missing}`;
  const hint = 'Unless the rebuild creates that link, specify one that every node has.';
  return [{ ...byRule('bootstrap-fails'), addon: 'cni', message, hint }];
}

export function pinnedLinks({ product, values = {} }: CniWants): readonly PinnedLinks[] {
  if (product === 'cilium') {
    const { devices } = values;
    const names = Array.isArray(devices)
      ? devices.map(String)
      : typeof devices === 'string'
        ? devices.split(/[\s,]+/)
        : [];

    // With an exclusion, such as `!eth1`, Cilium's choice depends on its version.
    if (names.some((name) => name.startsWith('!'))) return [];

    // `eth+` matches all names that begin with `eth`.
    const matches = (link: string): boolean =>
      names.some((name) => (name.endsWith('+') ? link.startsWith(name.slice(0, -1)) : link === name));
    return omitIfEmpty({ setting: 'devices', names: names.filter((name) => name !== ''), matches });
  }

  if (product !== 'calico') return [];

  const found = fieldsOf(fieldsOf(values['calicoNetwork'])['nodeAddressAutodetectionV4'])['interface'];
  const names = typeof found === 'string' ? found.split(',') : [];
  const matches = (link: string): boolean => names.some((name) => matchesInGo(name.trim(), link));
  return omitIfEmpty({ setting: 'calicoNetwork.nodeAddressAutodetectionV4.interface', names, matches });
}

/** Calico uses Go regular expressions. A pattern that JavaScript cannot parse, such as `(?i)eth`, counts as a match. */
function matchesInGo(expression: string, link: string): boolean {
  try {
    return new RegExp(expression).test(link);
  } catch {
    return true;
  }
}

function omitIfEmpty(pinned: PinnedLinks): readonly PinnedLinks[] {
  return pinned.names.length === 0 ? [] : [pinned];
}
