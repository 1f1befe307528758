import type { Rule } from '../../rule.ts';
import { vipHolders } from '../../facts.ts';
import { isUp, namesOf, onCluster, controlPlaneEvidence } from '../../search.ts';
import { conditional } from '../../remedy.ts';
import { VIP } from '../settings.ts';
import type { RuleEvidence } from '../../needs.ts';

const NOT_APPLIED = [
  'No running config has the VIP. ',
  conditional('ichor apply'),
  ' sets it up. If you use kube-vip, check its pods.',
];

export const vipNotHeld: Rule = {
  id: 'vip-not-held',
  component: 'endpoint',
  follows: ['machine', 'link', 'peers', 'etcd-member', 'etcd', 'api'],
  reads: ['node-state'],
  normalDuring: ['boot', 'run'],
  title: 'No control plane has the VIP',
  why: 'Talos elects the holder through etcd, so there is no VIP before the bootstrap or without quorum. If the holder loses power, the VIP moves within a minute.',
  settings: VIP,
  remedy: 'If etcd is healthy, check that the VIP is set on a link that the control planes have.',
  texts: { talos: ['campaign failure'] },
  find: onCluster(
    (evidence) =>
      evidence.vip !== undefined &&
      controlPlaneEvidence(evidence).every((node) => !isUp(node) || node.addresses !== undefined) &&
      vipHolders(evidence).length === 0 && {
        ...(isConfigured(evidence) ? { mayPass: true, fails: 'run' } : { remedy: NOT_APPLIED }),
        involves: namesOf(controlPlaneEvidence(evidence)),
        evidence: [`no reachable node has the address ${evidence.vip}`],
      },
  ),
};

/** False if the VIP is not applied yet, or belongs to kube-vip, which the user may install later. */
function isConfigured({ nodes, vip = '' }: RuleEvidence): boolean {
  return nodes.some(({ config }) => config?.vips.includes(vip));
}
