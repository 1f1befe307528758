/** Checks kernel arguments, which a node gets from its image, and under GRUB also from `machine.install`. */
import { lintKernelArgs } from '../../catalog/kernel-args/kernel-args.ts';
import { byRule } from '../../reference/rules/rules.ts';
import type { Finding } from '../finding.ts';
import type { NodeSpec } from '../model.ts';
import { textsAt } from '../patch-facts.ts';
import { findingIn, type ConfigOrigin, type ConfigRule, type ConfiguredCluster } from './rule.ts';

export const kernelArgumentRules: readonly ConfigRule[] = [
  {
    name: 'Talos accepts the kernel arguments in `machine.install`',
    check: (cluster) => cluster.nodes.flatMap((node) => checkInstallArguments(cluster, node)),
  },
  {
    name: 'no machine config crosses the network unencrypted',
    check: (cluster) => cluster.nodes.flatMap((node) => checkUnencryptedConfigUrl(cluster, node)),
  },
];

const IN_CONFIG = ['machine', 'install', 'extraKernelArgs'];

/** The arguments that the user gives the node. Those that hardware and features bring are left out. */
export function kernelArgumentsOf(cluster: ConfiguredCluster, node: NodeSpec): readonly string[] {
  const { kernelArgs } = node.image;
  const { installArguments = [], usesImageArguments } = cluster.configOf(node)?.host ?? {};
  if (usesImageArguments === true || installArguments.length === 0) return kernelArgs;
  const patched = cluster.patchesOf(node).documents.flatMap(({ value }) => textsAt(value, ...IN_CONFIG));
  return [...kernelArgs, ...installArguments.filter((one) => patched.includes(one) && !kernelArgs.includes(one))];
}

export function kernelArgumentOrigin(node: NodeSpec, argument: string): ConfigOrigin {
  const index = node.image.kernelArgs.indexOf(argument);
  const key = ['nodes', node.name, 'image', 'kernelArgs'];
  return { node, config: index < 0 ? [IN_CONFIG] : [], spec: [[...key, index], key] };
}

/**
 * Reports what the image's own arguments do not give; those are checked without a config, because boot media have none. Never an error: a
 * machine that boots by UEFI ignores `machine.install`, and so may run with any argument there.
 */
function checkInstallArguments(cluster: ConfiguredCluster, node: NodeSpec): readonly Finding[] {
  const all = kernelArgumentsOf(cluster, node);
  if (all.length === node.image.kernelArgs.length) return [];

  const ofImage = new Set(lintKernelArgs(node.image.kernelArgs, node.talos).map(({ message }) => message));
  return lintKernelArgs(all, node.talos)
    .filter(({ message }) => !ofImage.has(message))
    .map(({ severity, rule, message, hint }) =>
      findingIn(
        cluster,
        {
          severity: severity === 'error' ? 'warning' : severity,
          rule,
          message,
          node: node.name,
          hint,
        },
        { node, config: [IN_CONFIG], spec: [['nodes', node.name]] },
      ),
    );
}

/** Warns if the machine config is fetched over plain HTTP, which exposes the cluster's keys on the network. */
function checkUnencryptedConfigUrl(cluster: ConfiguredCluster, node: NodeSpec): readonly Finding[] {
  return kernelArgumentsOf(cluster, node).flatMap((argument) => {
    const url = /^talos\.config=(http:\/\/[^\s?]+)/i.exec(argument)?.[1]?.replace(/\/\/[^/@]*@/, '//');
    if (url === undefined) return [];
    const message = `\`${node.name}\` fetches its machine config from ${url}. The cluster's keys cross the network unencrypted, and anybody can request them`;
    const hint = '`ichor serve config` sends the config over TLS, once, and only to that machine.';
    const problem = { ...byRule('config-over-http'), message, hint, node: node.name } as const;
    return [findingIn(cluster, problem, kernelArgumentOrigin(node, argument))];
  });
}
