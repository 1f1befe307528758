import type { Rule } from '../../rule.ts';
import { onAnyNode } from '../../search.ts';
import { isDisruptedByRun, powerOf, quorumNote } from '../../facts.ts';
import { cure } from '../../remedy.ts';

export const poweredOff: Rule = {
  id: 'powered-off',
  component: 'machine',
  reads: ['observation'],
  title: 'The node is powered off',
  why: 'Its BMC, smart plug or hypervisor reports the machine as off. `ichor apply` does not power on an installed bare-metal node, because it may be off on purpose.',
  remedy: ['Run ', cure('ichor power on NODE'), '.'],
  find: onAnyNode((node, evidence) => {
    const power = powerOf(node);
    const vm = node.facts.virtualMachine;
    const isStopped = vm?.kind === 'there' && vm.isOurs && !vm.isRunning;
    const device = isStopped ? `Proxmox VM ${vm.vmid}` : power?.state === 'off' && power.device;

    return (
      node.reached.kind === 'unreachable' &&
      device !== false && {
        subject: node.name,
        summary: (name) => `${name} is powered off (${device}).${quorumNote(node, evidence)}`,
        normalDuring: isDisruptedByRun(node, evidence) ? ['run'] : [],
        evidence: [isStopped ? `VM ${vm.vmid} is stopped` : `${device} reports it as off`],
      }
    );
  }),
};
