import type { Rule } from '../../rule.ts';
import { inPods } from '../../search.ts';
import { conditional } from '../../remedy.ts';

export const corednsHostDns: Rule = {
  id: 'coredns-host-dns',
  component: 'cni',
  follows: ['dns'],
  reads: ['pods'],
  title: "CoreDNS cannot reach the node's resolver",
  why: "Talos forwards cluster DNS to 169.254.116.108, which Cilium's BPF masquerading does not route.",
  remedy: [
    'Set `machine.features.hostDNS.forwardKubeDNSToHost: false` in a patch, and run ',
    conditional('ichor apply'),
    '.',
  ],
  texts: { other: ['169.254.116.108:53: i/o timeout'] },
  find: inPods,
};
