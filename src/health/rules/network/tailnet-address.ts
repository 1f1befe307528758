import type { Rule } from '../../rule.ts';
import { onNodes } from '../../search.ts';
import { thenApply } from '../../remedy.ts';
import { NODE_IP, ETCD_SUBNETS } from '../settings.ts';
import { THE_FILE } from '../../file-terms.ts';

export const tailnetAddress: Rule = {
  id: 'tailnet-address',
  component: 'link',
  severity: 'warning',
  reads: ['node-state'],
  title: "Kubernetes or etcd uses the node's tailnet address",
  why: 'Talos chose the tailnet address because no subnet is pinned. The cluster then fails whenever the tailnet does.',
  settings: [...NODE_IP, ...ETCD_SUBNETS],
  remedy: [`Set \`network.subnet\` in ${THE_FILE}`, thenApply(), '.'],
  find: onNodes(({ addresses = [], facts, wanted }) => ({
    evidence: addresses.flatMap(({ linkName, address }) => {
      const ip = address.replace(/\/.*/, '');
      if (linkName !== 'tailscale0' || ip === wanted.address) return [];

      const peers = facts.etcd?.kind === 'member' ? facts.etcd.self.peerUrls : [];
      return [
        ...(facts.kubernetesNode?.internalIps.includes(ip) === true ? [`the Node's address is ${ip}`] : []),
        ...peers.filter((url) => url.includes(`//${ip}:`)).map((url) => `etcd advertises ${url}`),
      ];
    }),
  })),
};
