/** Reports cluster file settings that Talos does not support, at their position in the cluster file. */
import { IchorError, type SourcePosition } from '../base/errors.ts';
import type { Cluster, NodeSpec } from '../spec/model.ts';
import { decodeDocuments } from '../talos/documents/decode.ts';
import { renderFragments } from './fragments.ts';
import type { Setting } from './setting.ts';

type Path = readonly (string | number)[];

/** The sections of a `links` entry that hold raw Talos keys, which only Talos' tables can validate. */
const RAW_LINK_SECTIONS = [[], ['bond'], ['bridge'], ['wireguard']];

/** Maps keys used by other network tools to their cluster file equivalents. */
const KEY_SUGGESTIONS: Readonly<Record<string, string>> = {
  id: 'vlanId',
  vlan: 'vlanId',
  tag: 'vlanId',
  ip: 'addresses',
  address: 'addresses',
  dhcp4: 'dhcp',
  members: 'links',
  slaves: 'links',
  ports: 'links',
  to: 'network',
  via: 'gateway',
  gateway: 'routes: [{ gateway: … }]',
  gateway4: 'routes: [{ gateway: … }]',
};

export function withSettingErrors<Result>(
  cluster: Cluster,
  node: NodeSpec,
  setting: Setting,
  step: () => Result,
): Result {
  try {
    return step();
  } catch (reason) {
    throw reason instanceof IchorError && reason.code === 'invalid-input'
      ? (unknownKey(cluster, node, setting) ?? reason)
      : reason;
  }
}

function unknownKey(cluster: Cluster, node: NodeSpec, { from, fragments }: Setting): IchorError | undefined {
  const { problems } = decodeDocuments(renderFragments(fragments), node.talos);
  const problem = problems.find(({ path }) => typeof path.at(-1) === 'string');
  if (problem === undefined) return undefined;

  const where = positionInLinks(cluster, node, problem.path) ?? cluster.originOf(from)?.where;
  const key = String(problem.path.at(-1));
  const hint = Object.hasOwn(KEY_SUGGESTIONS, key) ? `Write \`${KEY_SUGGESTIONS[key]}\`.` : problem.hint;

  return new IchorError(
    'invalid-input',
    `\`${key}\` of \`${node.name}\`: Talos ${node.talos} has no such key in this section`,
    {
      hint,
      where,
    },
  );
}

/** Finds the position of the longest suffix of `path` that exists under one of the node's links or VLANs. */
function positionInLinks(cluster: Cluster, node: NodeSpec, path: Path): SourcePosition | undefined {
  for (const start of path.keys())
    for (const [index, { vlans }] of node.links.entries())
      for (const section of [...RAW_LINK_SECTIONS, ...vlans.map((_, vlan) => ['vlans', vlan])]) {
        const origin = cluster.originOf(['nodes', node.name, 'links', index, ...section, ...path.slice(start)]);
        if (origin?.where !== undefined) return origin.where;
      }
  return undefined;
}
