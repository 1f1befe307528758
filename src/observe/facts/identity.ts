/** Reads a machine's identity (MAC addresses, SMBIOS UUID and serial number), and compares it with the spec. */
import { isContainer } from '../../catalog/platforms.ts';
import { whyMacIsShared, whySerialIsShared, whyUuidIsShared } from '../../catalog/shared-identity.ts';
import type { CallOptions, TalosNodeSession } from '../../talos-api/port.ts';
import type { MachineIdentity, ObservedLink } from './observation.ts';
import { readAll, readOne } from '../../talos-api/resources/kind.ts';
import { linkKind } from '../../talos-api/resources/links.ts';
import { systemInformationKind } from '../../talos-api/resources/machine.ts';
import { hostnameKind, nodeAddressKind } from '../../talos-api/resources/network.ts';
import { nonEmptyField } from './filled.ts';
import type { MachineSpec } from './machine-spec.ts';

export async function readLinks(session: TalosNodeSession, options: CallOptions): Promise<readonly ObservedLink[]> {
  const links = await readAll(session, linkKind, options);
  return links
    .filter((link) => link.type === 'ether' && link.hardwareAddress !== '')
    .map((link) => ({
      name: link.name,
      mac: link.hardwareAddress,
      // Kind is empty for hardware; bonds, bridges, VLANs and veths have one.
      physical: link.kind === '',
      up: link.operationalState === 'up',
      altNames: link.altNames.length > 0 ? link.altNames : undefined,
      ...nonEmptyField('permanentMac', link.permanentAddress === link.hardwareAddress ? '' : link.permanentAddress),
      lacksPermanentMac: link.kind === '' && link.permanentAddress === '' ? (true as const) : undefined,
    }));
}

export type SystemIdentity = Omit<MachineIdentity, 'macs'>;

export async function readSystem(session: TalosNodeSession, options: CallOptions): Promise<SystemIdentity> {
  const [system, hostname] = await Promise.all([
    readOne(session, systemInformationKind, undefined, options),
    readOne(session, hostnameKind, undefined, options),
  ]);
  return {
    ...nonEmptyField('hostname', hostname?.hostname),
    ...nonEmptyField('uuid', system?.uuid),
    ...nonEmptyField('serial', system?.serialNumber),
  };
}

export async function readIdentity(session: TalosNodeSession, options: CallOptions): Promise<MachineIdentity> {
  const [links, system] = await Promise.all([readLinks(session, options), readSystem(session, options)]);
  return identityOf(links, system);
}

export function identityOf(links: readonly ObservedLink[], system: SystemIdentity): MachineIdentity {
  const physical = links.filter((link) => link.physical);
  return {
    macs: [
      ...new Set(
        physical.flatMap((link) => (link.permanentMac === undefined ? [link.mac] : [link.mac, link.permanentMac])),
      ),
    ],
    ...system,
  };
}

/** Returns the node's current addresses with prefix lengths. Talos omits loopback and Kubernetes addresses. */
export async function readAddresses(session: TalosNodeSession, options: CallOptions): Promise<readonly string[]> {
  return (await readOne(session, nodeAddressKind, 'current-no-k8s', options))?.addresses ?? [];
}

export type IdentityVerdict =
  | { readonly kind: 'same' }
  | { readonly kind: 'other'; readonly why: string }
  /** The spec has no identifier that distinguishes this machine from others. */
  | { readonly kind: 'unknown' };

/**
 * Every identifier in the spec must match; one of several MACs is enough, since a port may be missing or unplugged. A non-unique value, such
 * as the serial number "Default string", can rule a machine out but never confirm it.
 */
export function compareIdentity(node: MachineSpec, machine: MachineIdentity): IdentityVerdict {
  // A container has no hardware identity, whatever the file says.
  if (isContainer(node) && machine.macs.length === 0) return { kind: 'unknown' };

  const { macs, uuid, serial } = node.identity;
  if (uuid !== undefined && machine.uuid !== uuid.toLowerCase())
    return { kind: 'other', why: `its UUID is ${machine.uuid ?? 'unknown'}, while the file says ${uuid}` };
  if (serial !== undefined && machine.serial !== serial)
    return { kind: 'other', why: `its serial number is ${machine.serial ?? 'unknown'}, while the file says ${serial}` };

  const wanted = macs.map((mac) => mac.toLowerCase());
  if (wanted.length > 0 && !wanted.some((mac) => machine.macs.includes(mac))) {
    const has =
      machine.macs.length === 0
        ? 'it has no network card (a container needs `platform: container`)'
        : `its MAC ${machine.macs.length === 1 ? 'address is' : 'addresses are'} ${machine.macs.join(', ')}`;
    return { kind: 'other', why: `${has}, while the file says ${wanted.join(', ')}` };
  }

  const isProven =
    wanted.some((mac) => machine.macs.includes(mac) && whyMacIsShared(mac) === undefined) ||
    (uuid !== undefined && whyUuidIsShared(uuid) === undefined) ||
    (serial !== undefined && whySerialIsShared(serial) === undefined);

  return { kind: isProven ? 'same' : 'unknown' };
}
