/** How a step's action reaches Proxmox. */
import { IchorError } from '../../base/errors.ts';
import type { NodeMachines } from '../../providers/proxmox/machines.ts';
import type { StepTools } from './step-context.ts';

export function machinesOf({ machines }: Pick<StepTools, 'machines'>): NodeMachines {
  if (machines === undefined) throw new IchorError('internal', 'this run has no connection to Proxmox');
  return machines;
}
