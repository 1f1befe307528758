import ipaddr from 'ipaddr.js';
import { placementOf, hasActiveWorkload } from '../../object-facts.ts';
import type { Rule } from '../../rule.ts';
import { onNodes } from '../../search.ts';
import { cure } from '../../remedy.ts';

export const podRangeChanged: Rule = {
  id: 'pod-range-changed',
  component: 'cni',
  reads: ['node-state', 'objects', 'system-workloads'],
  normalDuring: ['run'],
  title: "The node's pod bridge is not in its pod range",
  why: "A Node that is deleted and registers again gets a new range. flannel's bridge keeps the old one until a reboot, and new pods get no network.",
  remedy: ['Run ', cure('ichor reboot NODE'), '.'],
  texts: { other: ['already has an IP address different from'] },
  find: onNodes((node, evidence) => {
    const range = placementOf(node, evidence)?.podRanges.find((one) => one.includes('.'));
    const bridge = node.addresses?.find(({ linkName, address }) => linkName === 'cni0' && address.includes('.'));
    if (range === undefined || bridge === undefined || !hasActiveWorkload(evidence, 'kube-flannel')) return false;
    const [ip] = ipaddr.IPv4.parseCIDR(bridge.address);
    return (
      !ip.match(ipaddr.IPv4.parseCIDR(range)) && { evidence: [`cni0 has ${bridge.address}, and the Node has ${range}`] }
    );
  }),
};
