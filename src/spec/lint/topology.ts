/** Checks the number of control planes, the rollout limits, and that each machine is identifiable. */
import { majorityOf } from '../../base/majority.ts';
import { isContainer } from '../../catalog/platforms.ts';
import { byRule } from '../../reference/rules/rules.ts';
import type { Finding } from '../finding.ts';
import { controlPlanes, type NodeSpec } from '../model.ts';
import { findingAt, type LintedCluster, type LintRule } from './rule.ts';

export const topologyRules: readonly LintRule[] = [
  { name: 'there is an odd number of control planes', check: checkCount },
  { name: 'the canary node exists', check: checkCanary },
  { name: 'waves list nodes that exist', check: checkWaves },
  { name: 'an unattended upgrade has a window', check: checkUnattendedWindow },
  {
    name: 'every machine has an identity',
    check: (cluster) => cluster.nodes.flatMap((node) => checkIdentity(cluster, node)),
  },
];

function checkCanary(cluster: LintedCluster): readonly Finding[] {
  const { canary } = cluster.limits;
  if (canary === undefined || cluster.nodes.some(({ name }) => name === canary)) return [];
  const message = `\`limits.canary\`: there is no node ${canary}`;
  return [findingAt(cluster, { ...byRule('canary-unknown'), message }, ['limits', 'canary'])];
}

function checkUnattendedWindow(cluster: LintedCluster): readonly Finding[] {
  const { upgradeOnlyControlPlane, windows, waves } = cluster.limits;
  const [only, second] = controlPlanes(cluster);
  if (upgradeOnlyControlPlane === undefined || only === undefined || second !== undefined) return [];
  if ((waves?.find(({ nodes }) => nodes.includes(only.name))?.windows ?? windows) !== undefined) return [];

  const message = `${only.name} is never upgraded unattended, because it has no maintenance window`;
  const finding = { ...byRule('unattended-without-window'), message, hint: 'Add `limits.windows`.' };
  return [findingAt(cluster, finding, ['limits', 'upgradeOnlyControlPlane'])];
}

function checkWaves(cluster: LintedCluster): readonly Finding[] {
  const { waves = [] } = cluster.limits;
  return waves.flatMap(({ nodes }, index) => {
    const path = ['limits', 'waves', index] as const;
    const report = (message: string): Finding =>
      findingAt(cluster, { severity: 'error', rule: 'wave-nodes', message }, path);
    if (nodes.length === 0)
      return [{ ...report(`\`limits.waves\`: no node is in wave ${index + 1}`), severity: 'warning' as const }];

    return nodes.flatMap((name) => {
      if (!cluster.nodes.some((node) => node.name === name))
        return [report(`\`limits.waves\`: there is no node ${name}`)];
      const first = waves.findIndex((wave) => wave.nodes.includes(name));
      return first === index
        ? []
        : [report(`\`limits.waves\`: ${name} is in wave ${first + 1} and in wave ${index + 1}`)];
    });
  });
}

function checkCount(cluster: LintedCluster): readonly Finding[] {
  const count = controlPlanes(cluster).length;
  if (count === 0) {
    return [
      findingAt(
        cluster,
        {
          ...byRule('no-control-plane'),
          message: 'no node has `role: controlplane`, so nothing would run etcd and the Kubernetes API',
        },
        ['nodes'],
      ),
    ];
  }

  if (count % 2 === 1) return [];

  const message = `with ${count} control planes, etcd can lose ${count - majorityOf(count)} of them, the same as with ${count - 1}`;
  return [
    findingAt(cluster, { ...byRule('even-control-planes'), message, hint: `Use ${count - 1} or ${count + 1}.` }, [
      'nodes',
    ]),
  ];
}

function checkIdentity(cluster: LintedCluster, node: NodeSpec): readonly Finding[] {
  const { macs, uuid, serial, vmid } = node.identity;
  if (macs.length > 0 || uuid !== undefined || serial !== undefined || vmid !== undefined) return [];

  // A container is identified only by the address that its runtime assigns.
  if (isContainer(node) && node.address.kind !== 'dhcp') return [];

  // A node that cannot be found hinders every run. Any other needs its identity only for an install.
  const isUnfindable = node.address.kind === 'dhcp' && node.dnsName === undefined;
  const message = isUnfindable
    ? `node \`${node.name}\` cannot be found automatically. Its address comes from DHCP, and it has no mac, uuid, serial or VM id. Reach a running node with \`--at ${node.name}=ADDRESS\`. A new machine gets no config until one of these identifiers is set`
    : `\`${node.name}\` has no mac, uuid or serial, so Ichor accepts any machine at its address`;

  return [
    findingAt(
      cluster,
      {
        severity: isUnfindable ? 'warning' : 'notice',
        rule: 'no-identity',
        message,
        hint: 'Give the node a `mac`, `uuid` or `serial`. `ichor discover` lists these values.',
        node: node.name,
      },
      ['nodes', node.name],
    ),
  ];
}
