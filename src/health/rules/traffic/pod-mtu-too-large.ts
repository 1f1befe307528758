import { onNodes } from '../../search.ts';
import type { Rule } from '../../rule.ts';
import { conditional } from '../../remedy.ts';
import { linkSettings } from '../settings.ts';

export const podMtuTooLarge: Rule = {
  id: 'pod-mtu-too-large',
  component: 'cni',
  reads: ['connections', 'node-state'],
  title: "The pod network has a larger MTU than the node's link",
  why: "The CNI chose its MTU before the link's MTU was lowered, so large packets from pods no longer fit.",
  settings: linkSettings('mtu'),
  remedy: ["Restore the link's MTU, or run ", conditional('ichor reboot NODE'), ' so that the CNI adopts it.'],
  severity: 'warning',
  find: onNodes(({ addresses = [], links = [], facts }) => {
    const name =
      addresses.find(({ address }) => address.startsWith(`${facts.kubernetesNode?.internalIps[0]}/`))?.linkName ?? '';
    const own = links.find(({ names }) => names.includes(name))?.mtu ?? Infinity;

    // Prefer a tunnel's MTU, since a bridge without pods falls back to 1500.
    const pods = ['flannel.1', 'vxlan.calico', 'cilium_vxlan', 'cni0'].flatMap((one) =>
      links.filter(({ names }) => names.includes(one)),
    )[0];

    return (
      pods !== undefined &&
      pods.mtu > own && { evidence: [`${pods.names[0]} has MTU ${pods.mtu}, and ${name} has ${own}`] }
    );
  }),
};
