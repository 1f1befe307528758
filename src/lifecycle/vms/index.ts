/** Creates, changes and deletes Proxmox VMs. Other folders import only this entry. */
import type { StepDefinition } from '../core/step/step-kind.ts';
import { ejectIso, insertIso } from './steps/change-iso.ts';
import { adoptVm, changeVm, changeVmNetwork, resizeVm } from './steps/change-vm.ts';
import { createVm, startVm } from './steps/make-machine.ts';
import { deleteVm, prepareVm, replaceSystemDisk, stopVm } from './steps/vm-teardown.ts';

export { planIsoEjection, planIsoInsertion } from './plan-iso.ts';
export { planMachine } from './plan-virtual-machines.ts';
export { afterVmChanges, planVmChanges } from './plan-vm-changes.ts';
export {
  planSystemDiskReplacement,
  planVmDeletion,
  planVmPreparation,
  planVmStop,
  type VmWork,
} from './plan-vm-teardown.ts';
export { changeVm } from './steps/change-vm.ts';
export { replaceSystemDisk } from './steps/vm-teardown.ts';
export { restartWithChanges } from './virtual-machine.ts';
export { isOff, machineFindings, unseenMachines } from './vm-checks.ts';
export { hostFindings } from './vm-hosts.ts';

export const VMS_STEPS: readonly StepDefinition[] = [
  adoptVm,
  changeVm,
  changeVmNetwork,
  resizeVm,
  createVm,
  startVm,
  ejectIso,
  insertIso,
  prepareVm,
  stopVm,
  deleteVm,
  replaceSystemDisk,
];
