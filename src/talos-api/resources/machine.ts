/** The identity of the machine and how it was booted: hardware identity, kernel command line, boot id and start time. */
import * as z from 'zod';
import { isTalosError } from '../errors.ts';
import type { CallOptions, ResourceCalls } from '../port.ts';
import type { NodeCalls } from '../port-node.ts';
import { defineKind, readOne, text, type ResourceKind } from './kind.ts';

/** From SMBIOS; empty strings in VMs and containers that have none. */
export interface SystemInformation {
  readonly manufacturer: string;
  readonly productName: string;
  readonly serialNumber: string;
  readonly uuid: string;
}

export const systemInformationKind: ResourceKind<SystemInformation> = defineKind({
  namespace: 'hardware',
  type: 'SystemInformations.hardware.talos.dev',
  id: 'systeminformation',
  schema: z.object({ manufacturer: text, productName: text, serialnumber: text, uuid: text }),
  map: ({ manufacturer, productName, serialnumber, uuid }) => ({
    manufacturer,
    productName,
    serialNumber: serialnumber,
    uuid: uuid.toLowerCase(),
  }),
});

/** `controlplane`, `init` or `worker`, and `unknown` until the node has loaded its config. */
export const machineTypeKind: ResourceKind<string> = defineKind({
  namespace: 'config',
  type: 'MachineTypes.config.talos.dev',
  id: 'machine-type',
  schema: text,
  map: (type) => type,
});

export interface KernelCmdline {
  readonly cmdline: string;
}

export const kernelCmdlineKind: ResourceKind<KernelCmdline> = defineKind({
  namespace: 'runtime',
  type: 'KernelCmdlines.runtime.talos.dev',
  id: 'cmdline',
  schema: z.object({ cmdline: text }),
  map: (spec) => spec,
});

const bootIdKind: ResourceKind<{ readonly bootID: string }> = defineKind({
  namespace: 'runtime',
  type: 'BootIDs.runtime.talos.dev',
  id: 'boot-id',
  schema: z.object({ bootID: text }),
  map: (spec) => spec,
});

/** The boot id changes at every boot, so it proves a reboot. Before 1.14 it comes from /proc, so it is undefined in maintenance mode. */
export async function readBootId(
  session: ResourceCalls & Pick<NodeCalls, 'readFile'>,
  { isSecure = true, ...options }: CallOptions & { readonly isSecure?: boolean } = {},
): Promise<string | undefined> {
  try {
    const found = await readOne(session, bootIdKind, undefined, options);
    if (found !== undefined && found.bootID !== '') return found.bootID;
  } catch (reason) {
    if (!isTalosError(reason, 'unimplemented')) throw reason;
  }

  if (!isSecure) return undefined;

  const text = new TextDecoder().decode(await session.readFile('/proc/sys/kernel/random/boot_id', options)).trim();
  return text === '' ? undefined : text;
}

const startKind: ResourceKind<number> = defineKind({
  namespace: 'runtime',
  type: 'Versions.runtime.talos.dev',
  id: 'version',
  schema: z.unknown(),
  map: (_, { createdMs }) => createdMs,
});

/** The start time of machined by the node's clock, taken from the first in-memory resource that it creates. */
export function readStartTime(session: ResourceCalls, options?: CallOptions): Promise<number | undefined> {
  return readOne(session, startKind, undefined, options);
}
