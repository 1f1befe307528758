/** Passes a host's PCI and USB devices through to a VM, using resource mappings. An API token may not pass a device through by its address. */
import { IchorError } from '../../base/errors.ts';
import type { VirtualMachine, VmPciDevice } from '../../spec/virtual-machine.ts';
import type { ProxmoxSession } from './port.ts';
import { renderProperties } from './property-string.ts';

export function mappingsOf({ hostpci = [], usb = [] }: VirtualMachine): readonly { kind: 'pci' | 'usb'; id: string }[] {
  return [
    ...hostpci.map(({ mapping }) => ({ kind: 'pci' as const, id: mapping })),
    ...usb.map((id) => ({ kind: 'usb' as const, id })),
  ];
}

export function pciOption({ mapping, options }: VmPciDevice): string {
  return renderProperties(`mapping=${mapping}`, options);
}

/** Checks the VM's resource mappings up front. Proxmox accepts any mapping in a config, and fails only when the VM starts. */
export async function checkMappings(
  session: ProxmoxSession,
  { host, vm }: { readonly host: string; readonly vm: VirtualMachine },
  signal: AbortSignal,
): Promise<void> {
  for (const { kind, id } of mappingsOf(vm)) {
    const known = await session.mappings(kind, host, { signal });
    const faults = known.find((mapping) => mapping.id === id)?.faults ?? [
      'it does not exist, or the token lacks Mapping.Use',
    ];
    if (faults.length === 0) continue;

    const names = known.length === 0 ? '' : ` The token can see ${known.map((mapping) => mapping.id).join(', ')}.`;
    throw new IchorError(
      'failed',
      `Proxmox: the ${kind.toUpperCase()} mapping ${id} cannot be used on ${host}: ${faults.join('; ')}`,
      {
        hint: `Create or fix the mapping under Datacenter > Resource Mappings.${names}`,
      },
    );
  }
}
