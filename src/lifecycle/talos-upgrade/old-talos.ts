/** Refuses the upgrades from a Talos before 1.11 that can lose data or damage etcd. */
import type { CatalogFinding } from '../../catalog/finding.ts';
import { imageVersion } from '../../catalog/kubernetes-upgrade.ts';
import { compareVersions, isAtLeastMinor } from '../../catalog/version.ts';
import { BEFORE_ETCD_36, upgradeKeepsData } from '../../catalog/versions.ts';
import { manualUpgradeText } from '../../images/manual-upgrade.ts';
import { nodeIn, valueOf, type NodeObservation } from '../../observe/facts/observation.ts';
import { byRule } from '../../reference/rules/rules.ts';
import type { Finding } from '../../spec/finding.ts';
import { controlPlanes, type NodeSpec } from '../../spec/model.ts';
import type { PlanInput } from '../core/step/draft.ts';
import { findingAboutNode } from '../core/step/node-finding.ts';

/** Errors for nodes that are too old to upgrade, and for new control planes that would bring etcd 3.6 too early. */
export function oldTalosFindings(input: PlanInput): readonly Finding[] {
  const { cluster, observation } = input;
  return cluster.nodes.flatMap((node) => {
    const seen = nodeIn(observation, node.name);
    const runs = runningTalos(seen);
    if (runs === undefined) {
      const hint = `Leave ${node.name} out of the file until the other control planes are upgraded.`;
      const obstacles = seen?.reached.kind === 'maintenance' ? etcd36Obstacles(input, node, node.talos) : [];
      return obstacles.map((obstacle) => findingAboutNode(node, { ...obstacle, hint }));
    }

    if (upgradeKeepsData(runs)) return [];

    return findingAboutNode(node, {
      ...byRule('talos-too-old'),
      message: `${node.name} runs Talos ${runs}, and Ichor upgrades only 1.8 and later: an older Talos erases EPHEMERAL unless it is upgraded with --preserve`,
      hint: manualUpgradeText(cluster, [node], runs),
    });
  });
}

/** Reports the control planes whose etcd must be updated before `node` gets this Talos version. */
export function etcd36Obstacles(
  { cluster, observation }: PlanInput,
  node: NodeSpec,
  talos: string,
): readonly CatalogFinding[] {
  const runs = runningTalos(nodeIn(observation, node.name));
  const isCrossing = isAtLeastMinor(talos, '1.11') && (runs === undefined || !isAtLeastMinor(runs, '1.11'));
  if (node.role !== 'controlplane' || !isCrossing) return [];

  const behind = controlPlanes(cluster).flatMap(({ name }) => whyBehind(nodeIn(observation, name)) ?? []);
  if (behind.length === 0) return [];

  return [
    {
      ...byRule('etcd-too-old'),
      message: `${node.name} cannot get Talos ${talos} yet: ${behind.join(', ')}, and etcd 3.6 could then demote members or bring removed members back`,
      hint: `First bring all control planes to Talos ${BEFORE_ETCD_36.talos}, and a pinned \`cluster.etcd.image\` to ${BEFORE_ETCD_36.etcd}.`,
    },
  ];
}

function whyBehind(seen: NodeObservation | undefined): string | undefined {
  const runs = runningTalos(seen);
  if (seen === undefined || runs === undefined || isAtLeastMinor(runs, '1.11')) return undefined;
  if (compareVersions(runs, BEFORE_ETCD_36.talos) < 0) return `${seen.node} runs Talos ${runs}`;
  const pinned = imageVersion(valueOf(seen.facts.configKinds)?.etcd?.image ?? '');
  if (pinned === undefined || compareVersions(pinned, BEFORE_ETCD_36.etcd) >= 0) return undefined;
  return `${seen.node} runs etcd ${pinned}`;
}

function runningTalos(seen: NodeObservation | undefined): string | undefined {
  return seen?.reached.kind === 'secure' ? valueOf(seen.facts.talos) : undefined;
}
