/** What the cluster file says about the backups of volumes. */
import { addonInstallOptions } from '../catalog/features/addon.ts';
import type { FeatureOptions } from '../catalog/features/feature.ts';
import { localPathFolder } from '../catalog/features/local-path.ts';
import { isExcludedClaim } from '../catalog/features/volume-backup-options.ts';
import { VOLUME_BACKUP, VOLUME_BACKUP_PLACES } from '../catalog/features/volume-backup.ts';
import type { Cluster, SecretReference } from './model.ts';
import { featureOptionsOn } from './node-features.ts';
import { resolveRelativeToFile } from './secret-reference.ts';

export function hasVolumeBackup({ features }: Pick<Cluster, 'features'>): boolean {
  return features.some(
    ({ name, options }) => name === VOLUME_BACKUP.name && addonInstallOptions(options) !== undefined,
  );
}

/** The reference to restic's password. Undefined without the feature. */
export function volumePasswordOf(cluster: Cluster): Extract<SecretReference, { kind: 'sops' }> | undefined {
  if (!hasVolumeBackup(cluster)) return undefined;
  const { passwordFile, passwordKey } = VOLUME_BACKUP_PLACES;

  return { kind: 'sops', path: resolveRelativeToFile(cluster.file, passwordFile), key: passwordKey };
}

export interface BackedUpNode {
  /** The folder of local-path. */
  readonly folder: string;
  readonly options: FeatureOptions;
}

/** Undefined for a node whose PVCs the feature does not save. */
export function backedUpNode(cluster: Cluster, node: string): BackedUpNode | undefined {
  const options = featureOptionsOn(cluster, VOLUME_BACKUP.name, node);
  const localPath = featureOptionsOn(cluster, 'local-path', node);

  return hasVolumeBackup(cluster) && options && localPath ? { folder: localPathFolder(localPath), options } : undefined;
}

/** `excluded` is the user's choice. A PVC is `elsewhere` if its node lacks the feature, or its folder is not where the job looks. */
export type Coverage = 'covered' | 'excluded' | 'elsewhere';

/** The job knows no PVCs. It finds their folders by local-path's default names, VOLUME_NAMESPACE_NAME. */
export function coverageOf(
  cluster: Cluster,
  node: string,
  { claim, path }: { readonly claim: string; readonly path: string },
): Coverage {
  const own = backedUpNode(cluster, node);
  const options = own?.options ?? cluster.features.find(({ name }) => name === VOLUME_BACKUP.name)?.options ?? {};
  if (isExcludedClaim(options, claim)) return 'excluded';

  const [, folder, namespace, name] = /^(.*)\/pvc-[a-z0-9-]+_([a-z0-9-]+)_([a-z0-9.-]+)$/.exec(path) ?? [];

  return own !== undefined && folder === own.folder && `${namespace}/${name}` === claim ? 'covered' : 'elsewhere';
}
