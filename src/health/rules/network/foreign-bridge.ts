import type { Rule } from '../../rule.ts';
import { onNodes } from '../../search.ts';
import { conditional } from '../../remedy.ts';

export const foreignBridge: Rule = {
  id: 'foreign-bridge',
  component: 'link',
  severity: 'warning',
  reads: ['node-state'],
  title: 'The node has a Docker network bridge',
  why: "A privileged pod on the host's network has started Docker. The kubelet or etcd may choose the bridge's address, and the kubelet can hang when it stops.",
  remedy: ['Remove `hostNetwork` from that pod first, then run ', conditional('ichor reboot NODE'), '.'],
  find: onNodes(({ addresses = [] }) => ({
    evidence: addresses.flatMap(({ linkName, address }) =>
      /^(docker\d|br-[\da-f]{12})$/.test(linkName) ? `${linkName} has ${address}` : [],
    ),
  })),
};
