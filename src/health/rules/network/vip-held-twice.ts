import type { Rule } from '../../rule.ts';
import { vipHolders } from '../../facts.ts';
import { combineFinders, inFindings, onCluster } from '../../search.ts';
import { VIP } from '../settings.ts';

export const vipHeldTwice: Rule = {
  id: 'vip-held-twice',
  component: 'endpoint',
  follows: ['peers', 'etcd'],
  reads: ['node-state'],
  normalDuring: ['run'],
  title: 'Several machines have the VIP',
  why: 'Clients alternate between the machines. Either Talos and kube-vip both manage the VIP, or another machine has the address.',
  settings: VIP,
  remedy: 'Let either Talos or kube-vip manage the VIP, or choose a free address for `network.vip`.',
  find: combineFinders(
    onCluster(
      (evidence) =>
        vipHolders(evidence).length > 1 && {
          mayPass: true,
          involves: vipHolders(evidence),
          evidence: vipHolders(evidence).map((name) => `${name} has ${evidence.vip}`),
        },
    ),
    inFindings('vip-taken'),
  ),
};
