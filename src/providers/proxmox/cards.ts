/** Matches a VM's network cards to the cluster file, and checks their MTUs against the bridges. */
import { IchorError } from '../../base/errors.ts';
import type { CardSettings, VirtualMachine } from '../../spec/virtual-machine.ts';
import type { ProxmoxSession, VmOptions } from './port.ts';
import { macsOf } from './property-string.ts';
import { DEFAULTS } from './vm-options.ts';

/** Cards are identified by their Proxmox option, such as `net1`. */
export interface MatchedCards {
  readonly first: string;
  /** The VM's additional NICs, one for each entry of `nics` in the cluster file. An entry is undefined if the VM lacks that NIC. */
  readonly further: readonly (string | undefined)[];
  /** The VM's additional NICs that `nics` does not list. Always empty if the cluster file has no `nics` key. */
  readonly unlisted: string[];
}

export function cardsOf(vm: VirtualMachine): readonly CardSettings[] {
  return [vm, ...(vm.nics ?? [])];
}

/** Matches by MAC address. Entries without one take the remaining cards in order, so an adopted VM keeps its cards. */
export function matchCards({ nics }: VirtualMachine, nodeMacs: readonly string[], config: VmOptions): MatchedCards {
  const options = Object.keys(config)
    .filter((key) => /^net\d+$/.test(key))
    .toSorted((left, right) => Number(left.slice(3)) - Number(right.slice(3)));
  const withMac = (mac: string): string | undefined =>
    options.find((key) => macsOf({ [key]: config[key] ?? '' }).includes(mac));
  const byMac = (nics ?? []).map(({ mac }) => withMac(mac));
  const first =
    [...nodeMacs.map(withMac), ...options].find((key) => key !== undefined && !byMac.includes(key)) ?? 'net0';
  const unlisted = nics === undefined ? [] : options.filter((key) => key !== first && !byMac.includes(key));
  const further = (nics ?? []).map(
    ({ isMacDerived }, index) => byMac[index] ?? (isMacDerived ? unlisted.shift() : undefined),
  );

  return { first, further, unlisted };
}

/** Proxmox accepts any MTU in a config, and fails only when the VM starts. A bridge whose MTU is unknown passes. */
export async function checkBridges(
  session: ProxmoxSession,
  { host, vm }: { readonly host: string; readonly vm: VirtualMachine },
  signal: AbortSignal,
): Promise<void> {
  if (cardsOf(vm).every(({ mtu = 1 }) => mtu === 1)) return;

  const limits = await session.interfaceMtus(host, { signal });
  for (const { bridge = DEFAULTS.bridge, mtu = 1 } of cardsOf(vm)) {
    const limit = limits.get(bridge) ?? Infinity;
    if (mtu > limit)
      throw new IchorError(
        'failed',
        `Proxmox: the bridge ${bridge} on ${host} has the MTU ${limit}, so a NIC cannot use ${mtu}`,
        {
          hint: 'Raise the MTU of the bridge, its ports and the switch first, or lower `mtu` in the cluster file.',
        },
      );
  }
}
