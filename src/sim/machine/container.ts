/** Nodes that run in containers. They share the host's kernel, and only the container runtime can start, replace or wipe them. */
import { IchorError } from '../../base/errors.ts';
import type { Machine, Run } from './state.ts';
import { machineOf, updateMachine, type Turn } from './turn.ts';
import { withoutData } from './wipe.ts';

const HOST_BOOT_ID = '7d2f6c1e-40b8-4a53-9c77-0e5b1a8d3f64';

export function isContainer({ definition }: Pick<Machine, 'definition'>): boolean {
  return definition.platform === 'container';
}

/** The boot id in /proc. A container always shows its host's boot id, so restarting the container does not change it. */
export function kernelBootId(machine: Machine, run: Run): string {
  return isContainer(machine) ? HOST_BOOT_ID : run.bootId;
}

/** Recreates a stopped container with a different Talos image, with some volumes wiped, or both. */
export function recreateContainer(turn: Turn, { talos, wipe = [] }: ContainerChange): void {
  const machine = machineOf(turn);
  let { installation } = machine;
  if (!isContainer(machine) || installation === undefined)
    throw new IchorError('invalid-input', `${turn.name} is not a container`);

  for (const label of wipe) installation = withoutData(installation, label);
  const current = talos === undefined ? installation.current : { talos };
  updateMachine(turn, {
    definition: { ...machine.definition, media: current },
    installation: { ...installation, current },
  });
}

export interface ContainerChange {
  readonly talos?: string;
  readonly wipe?: readonly ('STATE' | 'EPHEMERAL')[];
}
