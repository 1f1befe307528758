/**
 * Checks the META values of boot media. One invalid value makes Talos drop the whole network document, leaving the machine unreachable with no
 * error to read.
 */
import { messageOf } from '../../base/errors.ts';
import { byRule } from '../../reference/rules/rules.ts';
import { lintPlatformNetwork } from '../../talos/meta/lint.ts';
import { parsePlatformNetwork, readPlatformNetwork } from '../../talos/meta/platform-network.ts';
import { checkedValue } from '../../talos/meta/transport.ts';
import { metaAddresses, metaNetworkText } from '../first-boot-network.ts';
import type { NodeSpec } from '../model.ts';
import { findingAt, type LintRule, type Problem } from './rule.ts';

export const metaRule: LintRule = {
  name: 'Talos reads the META values of the boot media as intended',
  check: (cluster) =>
    cluster.nodes.flatMap((node) => {
      const path = ['nodes', node.name, 'image'];
      const places = [[...path, 'meta'], [...path, 'staticAddress'], path];
      return problemsOf(node).map((problem) =>
        findingAt(cluster, { ...problem, message: `\`${node.name}\`: ${problem.message}`, node: node.name }, ...places),
      );
    }),
};

function problemsOf(node: NodeSpec): readonly Problem[] {
  const { meta = [], image, boot } = node;
  if (meta.length === 0) return [];

  const twice = meta.find(({ key }, index) => meta.findIndex((other) => other.key === key) < index);
  if (twice !== undefined)
    return [
      invalidMetaProblem(
        `META key ${twice.key} is set twice`,
        'Set each META key only once. `image.staticAddress` sets key 10.',
      ),
    ];

  if ((boot.media?.schematic ?? image.schematic) !== undefined)
    return [
      invalidMetaProblem(
        'META values cannot be added to a schematic that is named by its id',
        'List the schematic’s extensions instead of the id.',
      ),
    ];

  try {
    for (const { key, value } of meta) checkedValue(key, value);
    const text = metaNetworkText(node);
    return text === undefined ? [] : networkProblems(node, text);
  } catch (reason) {
    return [invalidMetaProblem(messageOf(reason), 'Correct the META value, or Talos will ignore all of it.')];
  }
}

function invalidMetaProblem(message: string, hint: string): Problem {
  return { ...byRule('meta-invalid'), message, hint };
}

function networkProblems({ platform, image, address }: NodeSpec, text: string): readonly Problem[] {
  if (platform !== 'metal')
    return [
      {
        ...byRule('meta-platform'),
        message: `Talos reads META key 10 only on the platform metal, not on ${platform}`,
        hint: 'Remove META key 10. A `nocloud` VM on Proxmox gets its address from the cloud-init drive.',
      },
    ];

  const network = parsePlatformNetwork(text);
  const addresses = metaAddresses(network);
  const found: Problem[] = readPlatformNetwork(text).unknown.map((path) => ({
    ...byRule('meta-unknown-key'),
    message: `Talos ignores \`${path}\` in META key 10`,
  }));

  if (address.kind !== 'dhcp' && addresses.length > 0 && !addresses.includes(address.ip))
    found.push({
      ...byRule('meta-other-address'),
      message: `META key 10 has the address ${addresses.join(', ')}, but the cluster file sets ${address.ip}, so the node will have both`,
      hint: 'Write the same address, or use `image: { staticAddress: true }`.',
    });

  // Skip the public-factory warning: `apply` and `image` ask before they publish an address.
  return [...found, ...lintPlatformNetwork(network, { kernelArgs: image.kernelArgs, isPublicFactory: false })];
}
