/** Spells out the upgrade with talosctl for nodes whose Talos is too old for Ichor. */
import { groupBy } from '../base/node-names.ts';
import { retagImage } from '../catalog/kubernetes-upgrade.ts';
import { kubernetesRange, OLDEST, recommendedRelease, upgradeKeepsData, upgradePath } from '../catalog/versions.ts';
import type { Finding } from '../spec/finding.ts';
import type { Cluster, NodeSpec } from '../spec/model.ts';
import { imageOf } from './node-image.ts';
import { parseInstallerImage } from './urls.ts';

/** Lists each release from `from` to the oldest supported one. It names each installer, because talosctl's default has no extensions. */
export function manualUpgradeText(cluster: Cluster, nodes: readonly NodeSpec[], from: string): string {
  const last = recommendedRelease(OLDEST.minor);
  const hops = upgradePath(from, last);
  const lines = [
    `Take an etcd snapshot. Upgrade all nodes to ${hops.join(', then ')}, with these installers: one node at a time, control planes first.`,
  ];
  let running = from;

  for (const hop of hops) {
    const { oldest, newest } = kubernetesRange(hop);
    const command = `talosctl upgrade --nodes ADDRESS${upgradeKeepsData(running) ? '' : ' --preserve'}`;
    lines.push(`${hop}, which supports Kubernetes ${oldest} to ${newest}`);
    for (const [installer, group] of groupBy(nodes, (node) => installerAt(cluster, node, hop)))
      lines.push(`  ${group.map(({ name }) => name).join(', ')}: ${command} --image ${installer}`);
    running = hop;
  }

  return [
    ...lines,
    'Use the talosctl of the release that the node runs. If Kubernetes is too old for the next release, run `talosctl upgrade-k8s` first.',
    `Set \`talos\` to ${last} or later. \`ichor image submit\` then registers a schematic that the Image Factory does not know.`,
  ].join('\n    ');
}

/** Adds the upgrade commands to a finding about a file's old Talos version. The lint rule itself knows no installers. */
export function withManualUpgrade(cluster: Cluster, finding: Finding): Finding {
  if (finding.rule !== 'talos-too-old') return finding;
  const { talos } = cluster.nodes.find(({ name }) => name === finding.node) ?? cluster;
  const nodes = cluster.nodes.filter((node) => node.talos === talos);
  return { ...finding, hint: manualUpgradeText(cluster, nodes, talos) };
}

function installerAt(cluster: Cluster, node: NodeSpec, talos: string): string {
  const { installer } = imageOf(cluster, { ...node, talos }).urls;
  return parseInstallerImage(installer).kind === 'custom' ? `YOUR-INSTALLER:${talos}` : retagImage(installer, talos);
}
