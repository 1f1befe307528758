/** Ejects a VM's ISO after the install, so that the VM can migrate, and puts one in before its system disk is wiped. */
import { isConfigured } from '../../../observe/facts/node-state.ts';
import { nodeIn, valueOf, type NodeObservation } from '../../../observe/facts/observation.ts';
import { machinesOf, specOf } from '../../core/step/change-node.ts';
import { NO_OUTCOME } from '../../core/step/outcome.ts';
import { defineStep, done, due, pending } from '../../core/step/step-kind.ts';
import type { NodeStep } from '../../core/step/step.ts';
import { judgeVm, type VmArguments } from './vm-teardown.ts';

export const ejectIso = defineStep<NodeStep<{ vmid: number; endsInstall?: true }>>({
  kind: 'eject-iso',
  scope: 'node',
  reads: ['virtualMachine', 'stage', 'systemDisk'],
  // Allows for a Proxmox backup, which locks the VM.
  deadlineMs: 30 * 60_000,
  traits: () => ({ isRoutine: true }),
  describe: ({ node, args }) => `eject the ISO from VM ${args.vmid} of ${node}`,
  outcome: ({ args }) => (args.endsInstall === true ? NO_OUTCOME : { does: ['eject ISO'], goal: 'change VMs' }),
  judge({ node, args }, observation) {
    const seen = nodeIn(observation, node);
    const machine = seen && valueOf(seen.facts.virtualMachine);
    if (seen === undefined || machine?.kind !== 'there') return pending(`Proxmox to report VM ${args.vmid}`);
    if (machine.hasInstallIso !== true) return done('ISO ejected');

    return runsFromDisk(seen)
      ? due(`the drive of VM ${args.vmid} to be empty`)
      : pending(`${node} to run from its disk`);
  },
  action: { run: ({ node }, context) => machinesOf(context).ejectIso(specOf(context, node), context) },
});

export function runsFromDisk(seen: NodeObservation): boolean {
  return isConfigured(seen) && valueOf(seen.facts.systemDisk) != null;
}

export const insertIso = defineStep<NodeStep<VmArguments>>({
  kind: 'insert-iso',
  scope: 'node',
  reads: ['virtualMachine'],
  // Allows for the Image Factory to build the image and the host to download it.
  deadlineMs: 60 * 60_000,
  traits: () => ({ pulls: 'boot-medium' }),
  describe: ({ node, args }) => `put the ISO into VM ${args.vmid} of ${node}`,
  outcome: () => ({ does: ['insert ISO'] }),
  judge: (step, observation) =>
    judgeVm(step, observation, ({ hasEmptyDrive }) =>
      hasEmptyDrive === true ? due(step.waitingFor) : done('ISO inserted'),
    ),
  action: { run: ({ node, args }, context) => machinesOf(context).insertIso(specOf(context, node), args, context) },
});
