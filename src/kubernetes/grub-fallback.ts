/** Records on a Node which image was GRUB's default before an installer ran. Talos does not report the default. */
import * as z from 'zod';
import type { KubernetesCallOptions, ObjectServer } from './port.ts';
import { RECORDS } from './records.ts';

export interface GrubFallback {
  /** The record is invalid once the node has been reinstalled. */
  readonly machineId?: string;
  /** The boot during which the installer ran. */
  readonly bootId: string;
  /** The installer, as Talos was asked for it. */
  readonly installer: string;
  /** The version and content of the image that ran. Absent if nothing will tell it from the new one. */
  readonly image?: string;
  /** Its slot. Unknown after a kexec. */
  readonly slot?: string;
  /** Kernel arguments that it lacks, if only they tell it from the new one. */
  readonly lacks?: readonly string[];
  /** The boot during which Ichor asked for a rollback. */
  readonly rolledBackIn?: string;
}

const text = z.string().optional();
const record = z.object({
  machineId: text,
  bootId: z.string(),
  installer: z.string(),
  image: text,
  slot: text,
  lacks: z.array(z.string()).optional(),
  rolledBackIn: text,
});

/** Undefined if the annotation is missing or malformed. */
export function parseGrubFallback(annotations: Readonly<Record<string, string>>): GrubFallback | undefined {
  const written = annotations[RECORDS.grubFallback.name];
  try {
    return written === undefined ? undefined : record.parse(JSON.parse(written));
  } catch {
    return undefined;
  }
}

export async function writeGrubFallback(
  objects: ObjectServer,
  name: string,
  value: GrubFallback,
  options: KubernetesCallOptions,
): Promise<void> {
  const annotations = { [RECORDS.grubFallback.name]: JSON.stringify(value) };
  await objects.merge({ apiVersion: 'v1', plural: 'nodes', name }, { metadata: { annotations } }, options);
}
