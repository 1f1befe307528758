import ipaddr from 'ipaddr.js';
import type { NodeEvidence } from '../../evidence.ts';
import { serviceNamed } from '../../object-facts.ts';
import { nodeObjectOf, ipsOf, namesOf, nodeAt, onCluster, controlPlaneEvidence } from '../../search.ts';
import { POD_COMPONENTS, defineRule } from '../../rule.ts';
import { conditional, thenApply, type Remedy } from '../../remedy.ts';
import { apiServerArgs } from '../settings.ts';

export const apiAdvertisedWrongly = defineRule({
  id: 'api-advertised-wrongly',
  component: 'endpoint',
  follows: ['machine', 'link'],
  produces: ['cni', ...POD_COMPONENTS],
  reads: ['objects', 'node-state'],
  needs: ['services'],
  normalDuring: ['boot'],
  title: 'An API server advertises an address that no node has',
  why: 'Pods reach the API through the Service `kubernetes`, which sends a share of their connections to that address.',
  settings: apiServerArgs('advertise-address'),
  remedy: ["Remove `advertise-address` from the API server's `extraArgs`", thenApply(), '.'],
  find: onCluster((evidence) => {
    const ready = serviceNamed(evidence, 'default/kubernetes')?.ready ?? [];
    const unlisted = controlPlaneEvidence(evidence).filter((node) => !ipsOf(node).some((ip) => ready.includes(ip)));

    // Ignore public addresses, which may reach a node through NAT.
    const foreign = ready.filter(
      (ip) =>
        ip !== evidence.endpoint.host && nodeAt(evidence, ip) === undefined && ipaddr.parse(ip).range() !== 'unicast',
    );

    return (
      unlisted.length > 0 &&
      unlisted.every(({ addresses }) => addresses !== undefined) && {
        involves: namesOf(unlisted),
        withoutSetting: restartOf(unlisted),
        evidence: foreign.map(
          (ip) => `the Service default/kubernetes lists ${ip}, and no address of ${namesOf(unlisted).join(', ')}`,
        ),
      }
    );
  }),
});

/**
 * Talos passes `--advertise-address=$(POD_IP)` (k8s/control_plane.go), which the kubelet fills in when the container starts. A node that returns to
 * an earlier address gets no new certificate, so nothing restarts its API server. A pod's name selects its running sandbox (containers/cri/cri.go).
 * talosctl 1.14 prefers `--namespace cri`, and still accepts `-k`.
 */
function restartOf(nodes: readonly NodeEvidence[]): Remedy {
  return [
    'No config sets that address. An API server keeps the address that its node had at startup. To restart it, run ',
    ...nodes.flatMap(({ name, facts }, index) => [
      ...(index === 0 ? [] : [', and once it is back, ']),
      conditional(
        'ichor talosctl',
        name,
        '--',
        'restart',
        '-k',
        `kube-system/kube-apiserver-${nodeObjectOf({ name, facts })}`,
      ),
    ]),
    '.',
  ];
}
