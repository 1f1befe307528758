/** Finds the user volumes whose type will change at the next boot. Talos accepts such a config, and leaves a ready volume as it is until then. */
import type { DeclaredVolume } from '../../images/disks/volume-documents.ts';
import { valueOf, type NodeObservation } from './observation.ts';
import { storedType } from './volumes.ts';
import { isWholeDocument } from '../../talos/settings/setting.ts';
import { VOLUME_TYPE } from '../../talos/settings/rows/storage.ts';

export interface PendingType {
  readonly from: DeclaredVolume['type'];
  readonly to: string;
}

/** Compares Talos' status with the node's own config, which may differ from the file's `declared` volume. */
export function pendingType({ facts }: NodeObservation, declared: DeclaredVolume): PendingType | undefined {
  const present = valueOf(facts.volumes)?.find(({ id }) => id === declared.id);
  const from = present?.phase === 'ready' ? storedType(present) : undefined;
  const differences = valueOf(facts.config)?.differences.filter(({ document }) => document === declared.document);
  if (from === undefined || differences === undefined || differences.some(isWholeDocument)) return undefined;

  const edit = differences.find(VOLUME_TYPE.is);
  const to = edit === undefined ? declared.type : (edit.from ?? 'partition');
  return from === to ? undefined : { from, to };
}
