/**
 * Checks that a cluster can run on a backup's data. Talos and Kubernetes do not check this, so etcd or the API server would fail after the wipe,
 * or Secrets would be unreadable.
 */
import type { SnapshotContents } from '../../backup/contents.ts';
import { tryDecryptionKeys } from '../../backup/stored-secret.ts';
import { IchorError } from '../../base/errors.ts';
import { etcdVersion } from '../../catalog/etcd-arguments.ts';
import { imageVersion } from '../../catalog/kubernetes-upgrade.ts';
import { minorOf, tryParseVersion } from '../../catalog/version.ts';
import { kubernetesImages } from '../../observe/machine-config/kubernetes-images.ts';
import { byRule } from '../../reference/rules/rules.ts';
import type { Finding } from '../../spec/finding.ts';
import { configValues } from '../../talos/config-values.ts';
import { effectiveConfig } from '../../talos/effective/effective-config.ts';
import { secretsKeysIn } from '../../talos/secrets-keys.ts';
import { textsIn } from './old-cas.ts';
import { NOTHING_CHANGED } from '../../base/no-change.ts';

/** A control plane as it will be when etcd starts: with the config that it runs, or that it is about to get. */
export interface ControlPlaneSetup {
  readonly node: string;
  readonly talos: string;
  readonly config: string;
}

export interface BackupFacts {
  readonly path: string;
  readonly contents: SnapshotContents;
}

/** Throws if the backup is incompatible; otherwise returns any warnings. */
export function checkBackupFits(backup: BackupFacts, planes: readonly ControlPlaneSetup[]): readonly Finding[] {
  if (backup.contents.alarms.includes('CORRUPT'))
    throw refusal(
      `${backup.path} was taken while etcd had the alarm CORRUPT`,
      'Restore a backup from before the alarm.',
    );

  for (const plane of planes) {
    const values = configValues(plane.config) ?? [];
    checkOwner(backup, plane, values);
    checkEtcd(backup, plane, values);
  }

  return planes.flatMap((plane) => checkKubernetes(backup, plane)).slice(0, 1);
}

/** A match of either the Kubernetes CA or a Secrets key proves ownership, since the other may have been rotated. */
function checkOwner({ path, contents }: BackupFacts, { node }: ControlPlaneSetup, values: readonly unknown[]): void {
  const { kubernetesCa, secretKeys } = contents;
  if (kubernetesCa === undefined && secretKeys.length === 0)
    throw refusal(`${path} is an etcd database, but not of a Kubernetes cluster`, 'Specify another backup.');

  const keys = secretsKeysIn(values);
  const fits = secretKeys.map((used) => ({ ...used, fit: tryDecryptionKeys(used, keys) }));
  const hasCa = kubernetesCa !== undefined && certificatesIn(values).includes(kubernetesCa.replaceAll(/\s/g, ''));
  const ownBundle =
    'If your secrets bundle is older than the backup, pull the current one. If `ichor backup verify` passes, you can also reset the machines, and run `ichor restore` in an empty directory: it unpacks the bundle of the backup.';
  if (!hasCa && !fits.some(({ fit }) => fit === 'decrypts'))
    throw refusal(
      `${path} is not a backup of this cluster: ${node} has neither the backup's Kubernetes CA nor the key that encrypts its Secrets`,
      `The backup is from another cluster, or both secrets were replaced since. ${ownBundle}`,
    );

  const lost = fits.find(({ fit }) => fit === 'missing' || fit === 'differs');
  if (lost === undefined) return;

  throw refusal(
    `the Secrets in ${path} are encrypted with the ${lost.provider} key ${lost.name}, and ${node} has ${lost.fit === 'missing' ? 'no key of that name' : 'another key under that name'}`,
    `No Secret could be read after the restore. Put the key back into the config of the control planes. ${ownBundle}`,
  );
}

/** Collects all PEM or base64-encoded PEM certificates, with whitespace removed. */
function certificatesIn(value: unknown): readonly string[] {
  return textsIn(value).flatMap((text) => {
    const pem = text.startsWith('LS0t') ? Buffer.from(text, 'base64').toString() : text;
    return pem.startsWith('-----BEGIN CERTIFICATE') ? [pem.replaceAll(/\s/g, '')] : [];
  });
}

/** Checks the backup's etcd version. etcd can start only on data from its own minor version or the previous one. */
function checkEtcd({ path, contents }: BackupFacts, plane: ControlPlaneSetup, values: readonly unknown[]): void {
  const runs = etcdVersion(plane.talos, effectiveConfig(values).etcd.image);
  const ahead = minorsAhead(runs, contents.etcd);
  if (runs === undefined || contents.etcd === undefined || ahead === 0 || ahead === 1) return;

  throw refusal(
    `${path} holds data of etcd ${minorOf(contents.etcd)}, and etcd ${minorOf(runs)} on ${plane.node} (Talos ${plane.talos}) cannot start on it`,
    'Restore the backup on the Talos version that it was taken with, which `ichor backup verify` shows.',
  );
}

function checkKubernetes({ path, contents }: BackupFacts, { node, config }: ControlPlaneSetup): readonly Finding[] {
  const runs = imageVersion(kubernetesImages(config).get('kube-apiserver') ?? '');
  const ahead = minorsAhead(runs, contents.kubernetes);

  // Accept either version for a backup taken during a Kubernetes upgrade, since both versions have served its data.
  if (ahead === 0 || minorsAhead(runs, contents.olderKubernetes ?? contents.kubernetes) === 0) return [];

  const message = `${path} holds data of Kubernetes ${contents.kubernetes}, and ${node} has ${runs}`;
  if (ahead === 1) return [{ ...byRule('restore-upgrades'), message: `${message}: the restore upgrades the data` }];

  throw refusal(
    `${message}, which ${ahead < 0 ? 'may be unable to read it' : 'skips a minor version'}`,
    `Restore the backup on ${contents.kubernetes}: set that version as \`kubernetes:\`, and ${ahead < 0 ? 'upgrade with `ichor apply` or ' : ''}reset the machines first.`,
  );
}

/** Returns 0 if either version is unknown. */
function minorsAhead(runs: string | undefined, stored: string | undefined): number {
  const [own, other] = [runs, stored].map((version) => tryParseVersion(version ?? ''));
  return own === undefined || other === undefined ? 0 : own.minor - other.minor;
}

function refusal(message: string, hint: string): IchorError {
  return new IchorError('refused', message, { hint: `${NOTHING_CHANGED} ${hint}` });
}
