/** Every place from which a cluster file takes secrets, apart from its bundle. */
import { volumePasswordOf } from './volume-backup.ts';
import { localManifests } from './addon-files.ts';
import { gitOpsOf } from './gitops.ts';
import type { Cluster, NodeSpec, SecretReference } from './model.ts';
import { secretsOf } from './node-features.ts';
import { DEVICE_KINDS } from './power.ts';
import { parseSecretReference } from './secret-reference.ts';

export type SecretSource =
  /** `isSent` if Ichor puts the value into a machine config or a Secret. Otherwise only this computer uses it. */
  { readonly kind: 'reference'; readonly reference: SecretReference; readonly isSent: boolean } | ManifestSource;

/** A file whose Kubernetes Secrets Ichor installs. Those of ordinary `manifests` are secret only if the file is encrypted. */
export interface ManifestSource {
  readonly kind: 'secrets' | 'manifests';
  readonly file: string;
}

export function secretSourcesOf(cluster: Cluster): readonly SecretSource[] {
  const { argocd, flux } = gitOpsOf(cluster);
  const { backup, chartLogins = [] } = cluster;
  const bucketKeys = [backup?.s3.accessKeyId, backup?.s3.secretAccessKey].map((key) =>
    parseSecretReference(key, cluster.file),
  );
  const sent = [
    ...secretsOf(cluster).map(({ reference }) => reference),
    ...[argocd, flux].flatMap((tool) => [tool?.credentials?.password, tool?.credentials?.sshKey]),
    ...(argocd?.pullSecrets ?? []).map(({ password }) => password),
    flux?.ageKey,
    ...(cluster.bootstrap?.referencedSecrets ?? []).flatMap(({ references }) => Object.values(references)),
    volumePasswordOf(cluster),
    // The pod that runs Helm reads them from a Secret.
    ...chartLogins.map(({ password }) => password),
  ];
  const hasBackupJob = cluster.features.some(({ name }) => name === 'etcd-backup' || name === 'volume-backup');
  const files = new Set([...secretFilesOf(cluster), ...localManifests(cluster).map(({ place }) => place)]);

  return [
    ...referenceSources(sent, true),
    ...referenceSources(bucketKeys, hasBackupJob),
    ...referenceSources(cluster.nodes.flatMap(machineLoginsOf), false),
    ...[...files].map((file) => manifestSource(cluster, file)),
  ];
}

/** The files that Ichor itself decrypts for this cluster, if they are encrypted. The bundle is the first. */
export function encryptableFilesOf(cluster: Cluster): readonly string[] {
  const others = secretSourcesOf(cluster).flatMap((source) => {
    if (source.kind !== 'reference') return source.file;
    return source.reference.kind === 'sops' ? source.reference.path : [];
  });
  return [...new Set([cluster.secrets, ...others])];
}

export function manifestSource(cluster: Cluster, file: string): ManifestSource {
  return { kind: secretFilesOf(cluster).includes(file) ? 'secrets' : 'manifests', file };
}

function secretFilesOf({ bootstrap, keep }: Cluster): readonly string[] {
  return [...(bootstrap?.secrets ?? []), ...(keep === undefined ? [] : [keep])].map(({ file }) => file);
}

type References = readonly (SecretReference | undefined)[];

function referenceSources(references: References, isSent: boolean): readonly SecretSource[] {
  return references.flatMap((reference) => (reference === undefined ? [] : { kind: 'reference', reference, isSent }));
}

function machineLoginsOf({ power, proxmox }: NodeSpec): References {
  return [
    proxmox?.api?.token,
    ...DEVICE_KINDS.map((kind) => power?.[kind]?.login?.secret),
    ...Object.values(power?.command?.env ?? {}),
  ];
}
