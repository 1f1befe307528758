/** Rules about the backups of a running cluster. */
import type { RuleEntries } from './rule-entry.ts';

export const BACKUP_RULES = {
  'no-backup': [
    'warning',
    'Ichor knows of no backup of etcd, or of none of the node-local PVCs. Only `status` and the doctor say this, and it changes no exit code.',
    'Run `ichor backup`, or set `backup.to` and run `ichor watch`. Turn on the feature `volume-backup` for the PVCs. Accept it if another tool takes the backups.',
    'advice',
  ],
} as const satisfies RuleEntries;
