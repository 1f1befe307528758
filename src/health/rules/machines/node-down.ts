import { describePort } from '../../../observe/facts/port-state.ts';
import type { Rule } from '../../rule.ts';
import { onAnyNode } from '../../search.ts';
import { asUnreachable } from '../unreachable.ts';

export const nodeDown: Rule = {
  id: 'node-down',
  component: 'machine',
  follows: ['machine'],
  reads: ['observation'],
  restates: ['talos-api'],
  title: 'The node does not answer',
  why: 'Nothing answers at its address: the machine is off, has no link, hangs before Talos starts, or has another address.',
  remedy:
    "Check power, cable and that no firewall blocks TCP port 50000, then its console: `ichor runbook NODE` has the steps. To replace a dead machine, write the new one's identity into the file and run `ichor apply`.",
  find: onAnyNode((node, evidence) => {
    const { reached } = node;
    return (
      reached.kind === 'unreachable' &&
      reached.ports?.some(({ state }) => state === 'refused' || state === 'open') !== true && {
        ...asUnreachable(node, evidence),
        evidence: [reached.ports?.map(describePort) ?? reached.why, reached.hint ?? []].flat(),
      }
    );
  }),
};
