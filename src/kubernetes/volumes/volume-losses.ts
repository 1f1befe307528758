/** The cluster's record of PVCs that have lost their files: the restores that are pending, and the losses that somebody has accepted. */
import * as z from 'zod';
import { count, flag, list, text } from '../kinds/fields.ts';
import type { KubernetesCallOptions, ObjectServer } from '../port.ts';
import { getRecord, putRecord, RECORDS, removeRecord } from '../records.ts';

export interface LostFiles {
  /** NAMESPACE/NAME */
  readonly claim: string;
  readonly history: string;
  /** The time of the PVC's newest backup when the entry was made, or 0. */
  readonly after: number;
}

/** `history` is empty if the lost files had no backup when the run was planned. */
export interface DueRestore extends LostFiles {
  /** The PersistentVolume ended with its cluster, so the files go into a directory of another name. */
  readonly isMoved: boolean;
}

export interface VolumeLosses {
  readonly due: readonly DueRestore[];
  readonly accepted: readonly LostFiles[];
}

export const NO_LOSSES: VolumeLosses = { due: [], accepted: [] };

const LOST_FILES = { claim: text, history: text, after: count };
const LOSSES = z.object({ due: list({ ...LOST_FILES, isMoved: flag }), accepted: list(LOST_FILES) });

/** Undefined if the cluster has no such record. Rejects if it is damaged, since a pending restore must not be forgotten. */
export async function readVolumeLosses(
  server: ObjectServer,
  options: KubernetesCallOptions,
): Promise<VolumeLosses | undefined> {
  const record = await getRecord(server, RECORDS.volumeLosses, options);

  return record && LOSSES.parse(JSON.parse(record.data['losses'] ?? '{}'));
}

export async function writeVolumeLosses(
  server: ObjectServer,
  { due, accepted }: VolumeLosses,
  options: KubernetesCallOptions,
): Promise<void> {
  if (due.length + accepted.length === 0) return removeRecord(server, RECORDS.volumeLosses, options);

  await putRecord(server, RECORDS.volumeLosses, { data: { losses: JSON.stringify({ due, accepted }) } }, options);
}
