import type { Rule } from '../../rule.ts';
import { onAnyNode } from '../../search.ts';
import { powerOf } from '../../facts.ts';
import { inspect } from '../../remedy.ts';

export const powerUnknown: Rule = {
  id: 'power-unknown',
  component: 'machine',
  reads: ['observation'],
  title: 'Ichor cannot tell whether the node is powered on',
  why: 'Its BMC or smart plug is unreachable, or controls another machine.',
  remedy: ['Run ', inspect('ichor power status NODE'), '.'],
  severity: 'warning',
  find: onAnyNode((node) => {
    const failure = node.facts.power?.methods.find(
      (one) => one.method !== 'proxmox' && one.failure !== undefined,
    )?.failure;
    const why = node.miswired ?? failure?.message;

    return (
      why !== undefined &&
      powerOf(node) === undefined && {
        subject: node.name,
        summary: (name) => `Ichor cannot tell whether ${name} is powered on: ${why}`,
        evidence: [why],
      }
    );
  }),
};
