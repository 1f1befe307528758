import { lossyPairs } from '../../facts.ts';
import { blameNodes } from '../paths.ts';
import type { Rule } from '../../rule.ts';

export const packetLoss: Rule = {
  id: 'packet-loss',
  component: 'peers',
  follows: ['link'],
  reads: ['connections', 'node-state'],
  normalDuring: ['boot', 'run'],
  title: 'Packets get lost between nodes',
  why: 'Connections repeatedly lose packets and recover. With a wrong MTU or a firewall, they would not recover.',
  remedy: "Check the node's cable, switch port and NIC driver, and whether its link is saturated.",
  find: (evidence) =>
    blameNodes(
      lossyPairs(evidence),
      ({ from, to, setbacks }) =>
        `connections from ${from} to ${to} lost packets ${setbacks} times within a few seconds`,
    ),
};
