/** Finds the disk that a machine config tells Talos to install on. The config decides, not the cluster file: a patch may name another disk. */
import { configValues } from '../../talos/config-values.ts';
import { documentsOf } from '../../talos/effective/documents.ts';
import { installTarget, type InstallTarget } from '../../talos/effective/storage.ts';

export function installTargetOf(config: string): InstallTarget {
  return installTarget(documentsOf(configValues(config) ?? []));
}
