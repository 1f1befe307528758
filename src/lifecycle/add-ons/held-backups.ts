/** Delays a change to `volume-backup` while the file lacks a node of the cluster. The change would delete that node's backup job. */
import { byRule } from '../../reference/rules/rules.ts';
import type { Finding } from '../../spec/finding.ts';
import type { Draft } from '../core/step/draft.ts';

/** Undefined if the file lists every Node. */
export function backupDelayFinding({ inventory }: Draft): Finding | undefined {
  const names = inventory.unlisted.flatMap(({ name, registered }) => (registered === undefined ? [] : name));
  if (names.length === 0) return undefined;

  return {
    ...byRule('volume-backup-held'),
    message: `Ichor leaves volume-backup unchanged, so that the PVCs on ${names.join(', ')} are still backed up`,
  };
}
