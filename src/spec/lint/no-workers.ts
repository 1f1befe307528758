/** Checks clusters without workers. By default, Talos keeps both workloads and load balancers off control planes. */
import { NO_LOAD_BALANCER_LABEL } from '../../talos/generate/policies.ts';
import type { Finding } from '../finding.ts';
import { findingAt, findingIn, type ConfigRule, type ConfiguredCluster } from './rule.ts';
import { byRule } from '../../reference/rules/rules.ts';

export const noWorkersRule: ConfigRule = { name: 'a cluster without workers can run and expose workloads', check };

const TAINT_PATHS = [
  ['cluster', 'allowSchedulingOnControlPlanes'],
  ['cluster', 'allowSchedulingOnMasters'],
  ['taints'],
];

function check(cluster: ConfiguredCluster): readonly Finding[] {
  const planes = cluster.nodes.flatMap((node) =>
    node.role === 'worker' ? [] : (cluster.configOf(node)?.kubernetes ?? []),
  );
  if (planes.length === 0 || planes.length < cluster.nodes.length) return [];
  if (planes.every(({ taintsControlPlane }) => taintsControlPlane)) {
    const problem = {
      // Usually a notice, since workers may be added later. With GitOps it is a warning, because the tool's pods need a node right away.
      severity: cluster.gitops === undefined ? 'notice' : 'warning',
      rule: 'no-node-for-workloads',
      message:
        'the cluster has no worker, and its control planes are tainted, so pods without a toleration stay Pending',
      hint: cluster.scheduleOnControlPlanes
        ? 'Remove the setting from the patch, or add a worker.'
        : 'Write `scheduling: true`, or add a worker.',
    } as const;
    const [node] = cluster.nodes;
    const spec = [['scheduling'], ['nodes']];
    if (node === undefined || !cluster.scheduleOnControlPlanes) return [findingAt(cluster, problem, ...spec)];

    return [findingIn(cluster, problem, { node, config: TAINT_PATHS, spec })];
  }

  if (!planes.every(({ nodeLabels }) => NO_LOAD_BALANCER_LABEL in nodeLabels)) return [];

  const metalLb = planes.flatMap(({ manifests }) => manifests).filter((text) => text.includes('metallb'));
  if (metalLb.length === 0 || metalLb.some((text) => text.includes('ignore-exclude-lb'))) return [];

  const problem = {
    ...byRule('no-node-for-load-balancers'),
    message:
      'the cluster has no worker, and Talos excludes control planes from load balancers, so MetalLB would announce no Service',
    hint: `Write \`labels: { ${NO_LOAD_BALANCER_LABEL}: null }\`.`,
  } as const;

  return [findingAt(cluster, problem, ['scheduling'], ['nodes'])];
}
