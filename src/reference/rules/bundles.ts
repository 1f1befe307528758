/** Rules about the secrets bundle that a run uses or rotates. */
import type { RuleEntries } from './rule-entry.ts';

export const RUN_BUNDLE_RULES = {
  'bundle-outdated': [
    'error',
    'The secrets on the nodes differ from those in the bundle, so no config is sent.',
    'Pull the current bundle, or read it back with `ichor secrets import --from-node`.',
  ],
  'bundle-shared': [
    'error',
    'Two clusters have the same secrets bundle, so the nodes of one would join the other.',
    'A cluster that has run keeps the bundle. Give the new one its own.',
  ],
  'etcd-not-of-file': [
    'error',
    'A control plane would join an etcd that has a running member which the cluster file lacks, or a worker would join a cluster whose control planes are all missing from the file.',
    'List every running control plane in the file.',
  ],
  'bundle-outdated-unused': [
    'warning',
    'The bundle is outdated, but this operation needs none of the outdated secrets.',
    'Pull the current bundle.',
    'in-plan',
  ],
  'stray-ca': [
    'warning',
    'Nodes accept a CA or a service account key that is in neither the bundle nor the cluster file.',
    'Finish the rotation that added it, drop it with `ichor rotate`, or declare it in a patch.',
    'in-plan',
  ],
  'no-backup-key': [
    'warning',
    'The bundle is encrypted only for keys that cannot encrypt a backup, such as PGP, KMS or a YubiKey. A run that takes a backup is refused.',
    'Set `backup.recipients` to a plain age key.',
    'in-plan',
  ],
  'no-bundle-copy': [
    'warning',
    'A rotation has no age recipient, so it keeps no copy of the new bundle.',
    'Encrypt the bundle, or set `backup.recipients`.',
    'in-plan',
  ],
  'not-rotated': [
    'warning',
    '`ichor rotate all` skips a secret that this cluster cannot rotate.',
    'Follow the hint of the finding, then rotate that secret.',
    'in-plan',
  ],
} as const satisfies RuleEntries;
