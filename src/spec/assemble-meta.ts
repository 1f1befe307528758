/** Builds the META values of a node's boot media: the values listed in the file, plus the network config for `image.staticAddress`. */
import { stringify } from 'yaml';
import type { Finding } from './finding.ts';
import { NETWORK_KEY, staticAddressText } from './first-boot-network.ts';
import type { ClusterNetwork, NodeSpec } from './model.ts';
import type { NodeInput } from './schema/node.ts';

export function withMeta(
  node: NodeSpec,
  { meta: listed = [], staticAddress = false }: NonNullable<NodeInput['image']>,
  network: ClusterNetwork,
  report: (problem: Pick<Finding, 'rule' | 'message' | 'hint'>) => void,
): NodeSpec {
  const meta = listed.map(({ key, value }) => ({ key, value: typeof value === 'string' ? value : stringify(value) }));
  const text = staticAddress ? staticAddressText(node, network) : undefined;

  if (typeof text === 'string') meta.push({ key: NETWORK_KEY, value: text });
  else if (text !== undefined)
    report({
      rule: 'meta-no-address',
      message: `\`image.staticAddress\` cannot put an address into the image: \`${node.name}\` ${text.why}`,
      hint: 'Write `address` and `mac`. For a bond or a bridge, write the network as key 10 under `image.meta`.',
    });

  return meta.length === 0 ? node : { ...node, meta };
}
