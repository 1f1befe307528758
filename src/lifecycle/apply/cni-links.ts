/** Finds, before a new cluster's disks are written, a machine that will have none of the links in Cilium's `devices`. */
import type { Draft } from '../core/step/draft.ts';
import { traitsOf } from '../core/step/step-kind.ts';
import { nodeIn, valueOf } from '../../observe/facts/observation.ts';
import { configOf } from '../../render/configured.ts';
import { mayGetName } from '../network/index.ts';
import { pinnedLinks } from '../add-ons/index.ts';
import { recipesOf } from '../../addons/recipes.ts';
import { byRule } from '../../reference/rules/rules.ts';
import type { Finding } from '../../spec/finding.ts';

export function cniLinkFindings({ input: { cluster, observation }, steps }: Draft): readonly Finding[] {
  const source = recipesOf(cluster).find(({ product }) => product === 'cilium')?.source;
  const isNewCluster = steps.some((step) => traitsOf(step).startsEtcd === 'empty');
  if (source?.kind !== 'chart' || !isNewCluster) return [];

  // Values from Git replace the file's, and are checked when Cilium is installed.
  if (observation.cniInGit && valueOf(observation.cniInGit)) return [];

  const { values } = source;
  const [pinned] = pinnedLinks({ product: 'cilium', values });
  if (pinned === undefined) return [];

  const installs = steps.filter((step) => traitsOf(step).enrollsMachine === true);
  if (installs.length === 0) return [];

  return cluster.nodes.flatMap((node) => {
    const facts = nodeIn(observation, node.name)?.facts;
    const links = (facts && valueOf(facts.links)) ?? [];
    const physical = links.filter((link) => link.physical);
    const configured = configOf(cluster, node)?.links ?? [];
    const names = [...links.map(({ name }) => name), ...configured.flatMap(({ names }) => names)];
    if (physical.length === 0 || names.some((name) => pinned.matches(name))) return [];

    const hasFinalNames = facts && valueOf(facts.kernelArgs)?.commandLine.includes('net.ifnames=0') === false;
    const mayAppear = (pattern: string): boolean => {
      if (/^(?:bond|br)|\./.test(pattern)) return configured.some(({ isVirtual }) => isVirtual);
      if (pattern.startsWith('eth')) return mayGetName(node, 'eth0', physical);
      return !pattern.startsWith('en') || (!hasFinalNames && mayGetName(node, pattern, physical));
    };
    if (pinned.names.some(mayAppear)) return [];

    return {
      ...byRule('cni-link-missing'),
      node: node.name,
      stops: installs.map(({ id }) => id),
      message: `Cilium would find no network interface to use: \`devices\` lists ${pinned.names.join(', ')}, and ${node.name} has ${physical.map(({ name }) => name).join(', ')}`,
      hint: 'Specify a link that every node has, or a pattern such as `en+`.',
    };
  });
}
