/** Records a custom installer in a Node annotation, since Talos does not report which installer wrote its system. */
import * as z from 'zod';
import type { KubernetesCallOptions, ObjectServer } from './port.ts';
import { RECORDS } from './records.ts';

export interface InstallerRecord {
  /** The installer image. Absent after a rollback. */
  readonly image?: string;
  /** The Talos version. The record is invalid if the node runs another version or was reinstalled. */
  readonly talos: string;
  readonly machineId?: string;
  /** The id of the boot during which the installer ran. Removed once a run has seen the node boot the new image. */
  readonly writtenIn?: string;
}

const text = z.string().optional();
const record = z.object({ image: text, talos: z.string(), machineId: text, writtenIn: text });

/** Undefined if the annotation is missing or malformed. */
export function installerRecordOf(annotations: Readonly<Record<string, string>>): InstallerRecord | undefined {
  const written = annotations[RECORDS.installer.name];
  try {
    return written === undefined ? undefined : record.parse(JSON.parse(written));
  } catch {
    return undefined;
  }
}

/** Writes the record to the Node, or removes the annotation if `value` is undefined. */
export async function writeInstallerRecord(
  objects: ObjectServer,
  name: string,
  value: InstallerRecord | undefined,
  options: KubernetesCallOptions,
): Promise<void> {
  const annotations = { [RECORDS.installer.name]: value === undefined ? null : JSON.stringify(value) };
  await objects.merge({ apiVersion: 'v1', plural: 'nodes', name }, { metadata: { annotations } }, options);
}
