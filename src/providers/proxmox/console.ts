/** The link to a VM's console in Proxmox' web interface. It needs a login: the API has no call for a screenshot. */
import { socketKey } from '../../base/world.ts';
import type { VirtualMachine } from '../../spec/virtual-machine.ts';

/** `host` is the VM's current host, if it has moved. */
export function consoleUrl(vm: VirtualMachine | undefined, host = vm?.host): string | undefined {
  if (vm?.api === undefined || vm.vmid === undefined || host === undefined) return undefined;
  return `https://${socketKey(vm.api.host, vm.api.port)}/?console=kvm&novnc=1&vmid=${vm.vmid}&node=${encodeURIComponent(host)}`;
}
