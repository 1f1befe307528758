/** The cluster's record of PVCs that have lost their files: the restores that are pending, and the losses that somebody has accepted. */
import { fieldsOf } from '../../base/record.ts';
import { map, objects, text } from '../objects.ts';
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

/** Undefined if the cluster has no such record. */
export async function readVolumeLosses(
  server: ObjectServer,
  options: KubernetesCallOptions,
): Promise<VolumeLosses | undefined> {
  const record = await getRecord(server, RECORDS.volumeLosses, options);
  if (record === undefined) return undefined;

  const stored = fieldsOf(JSON.parse(text(map(record, 'data'), 'losses') ?? '{}'));
  const due = objects(stored['due']).map((entry) => ({ ...lostFilesOf(entry), isMoved: entry['isMoved'] === true }));

  return { due, accepted: objects(stored['accepted']).map(lostFilesOf) };
}

function lostFilesOf(entry: Readonly<Record<string, unknown>>): LostFiles {
  return {
    claim: text(entry, 'claim') ?? '',
    history: text(entry, 'history') ?? '',
    after: Number(entry['after'] ?? 0),
  };
}

export async function writeVolumeLosses(
  server: ObjectServer,
  { due, accepted }: VolumeLosses,
  options: KubernetesCallOptions,
): Promise<void> {
  if (due.length + accepted.length === 0) return removeRecord(server, RECORDS.volumeLosses, options);

  await putRecord(server, RECORDS.volumeLosses, { data: { losses: JSON.stringify({ due, accepted }) } }, options);
}
