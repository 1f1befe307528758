/** Every key of the cluster file, for `ichor explain`, the JSON Schema and `docs/reference/cluster-file.md`. */
import { ADDON_KEYS } from './addons.ts';
import { BACKUP_KEYS } from './backup.ts';
import { CLUSTER_KEYS } from './cluster.ts';
import { DISK_KEYS } from './disks.ts';
import { IMAGE_KEYS } from './image.ts';
import type { KeyEntries } from './key-entry.ts';
import { NETWORK_KEYS } from './network.ts';
import { NODE_KEYS } from './nodes.ts';
import { NOTES_KEYS } from './notes.ts';
import { POWER_KEYS } from './power.ts';
import { PROXMOX_KEYS } from './proxmox.ts';
import { BOOTSTRAP_KEYS } from './bootstrap.ts';

export const KEYS: KeyEntries = {
  ...CLUSTER_KEYS,
  ...NETWORK_KEYS,
  ...NODE_KEYS,
  ...DISK_KEYS,
  ...IMAGE_KEYS,
  ...PROXMOX_KEYS,
  ...POWER_KEYS,
  ...NOTES_KEYS,
  ...ADDON_KEYS,
  ...BOOTSTRAP_KEYS,
  ...BACKUP_KEYS,
};
