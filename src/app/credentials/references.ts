/** Resolves the secret references of a cluster file, and tells the host's redactor what is secret and what is public. */
import { dirname, resolve } from 'node:path';
import { isDeepStrictEqual } from 'node:util';
import type { Redactor } from '../../secrets/redact.ts';
import {
  createSecretResolver,
  resolveCredential,
  type SecretResolver,
  type SecretResolverOptions,
} from '../../secrets/reference.ts';
import { createSystemSources } from '../../secrets/system-sources.ts';
import { precautionsOf } from '../../spec/import/precautions.ts';
import { wantedIp, type Cluster, type SecretReference } from '../../spec/model.ts';
import { secretSourcesOf, type SecretSource } from '../../spec/secret-sources.ts';
import { volumePasswordOf } from '../../spec/volume-backup.ts';
import { readManifestFile } from './secret-files.ts';
import { memoizeByObject } from '../../base/once.ts';
import type { Host } from '../environment/host.ts';
import type { FindChartLogin } from '../../addons/helm/login.ts';
import { gitOpsCredentials } from '../../spec/gitops.ts';

export type SecretHost = Pick<Host, 'cwd' | 'env' | 'signal' | 'redactor' | 'confinement'>;

function systemSourcesOf(host: SecretHost, { file }: Pick<Cluster, 'file'>): SecretResolverOptions {
  return createSystemSources({ ...host, folder: dirname(resolve(host.cwd, file)) });
}

const precautionsByCluster = memoizeByObject(precautionsOf);

export function resolverOf(
  host: SecretHost & Pick<Host, 'keptSecrets'>,
  cluster: Cluster | Pick<Cluster, 'file'>,
): SecretResolver {
  if (host.keptSecrets !== undefined) return host.keptSecrets;

  const sources = systemSourcesOf(host, cluster);
  const isPrecaution = (reference: SecretReference): boolean =>
    'nodes' in cluster && precautionsByCluster(cluster).some((one) => isDeepStrictEqual(one, reference));

  // Resolve against the working directory: the loader has already prefixed reference paths with the cluster file's folder.
  return createSecretResolver({ ...sources, folder: resolve(host.cwd) }, host.redactor, isPrecaution);
}

/** True if resolving the reference runs no command and uses nothing up, so that a check may do it unasked. */
export function isPassive({ kind, isEphemeral }: SecretReference): boolean {
  return kind !== 'exec' && isEphemeral !== true;
}

export function chartLoginsOf({ chartLogins = [] }: Cluster, resolver: SecretResolver): FindChartLogin {
  return async (host) => {
    const login = chartLogins.find((one) => one.host === host);
    return login && { username: login.username, password: await resolveCredential(resolver, 'token', login.password) };
  };
}

/** Resolves the references of add-ons. A credential of the GitOps tool comes back as that tool needs it, and any other value unchanged. */
export function addonSecretsOf(
  host: SecretHost,
  cluster: Cluster,
  resolver: SecretResolver,
): (reference: SecretReference) => Promise<string> {
  return async (reference) => {
    // A run may create restic's password after the shared resolver has found it missing.
    if (isDeepStrictEqual(reference, volumePasswordOf(cluster)))
      return resolver.resolve(reference).catch(() => resolverOf(host, cluster).resolve(reference));

    const kind = gitOpsCredentials(cluster).find((one) => isDeepStrictEqual(one.reference, reference))?.kind;
    if (kind === undefined) return resolver.resolve(reference);

    const value = await resolveCredential(resolver, kind, reference);
    host.redactor.add([value]);
    return value;
  };
}

const informedRedactors = memoizeByObject<Cluster, WeakSet<Redactor>>(() => new WeakSet());

/**
 * Lets the redactor learn the secrets that the cluster holds and may quote, even if this command sends none. It does so once for a loaded file.
 * A source that cannot be read on this computer is skipped, since a repair must not depend on it.
 */
export async function learnClusterSecrets(
  host: SecretHost,
  cluster: Cluster,
  resolver: SecretResolver = resolverOf(host, cluster),
): Promise<void> {
  if (informedRedactors(cluster).has(host.redactor)) return;

  const sources = systemSourcesOf(host, cluster);
  const learn = async (source: SecretSource): Promise<void> => {
    if (source.kind !== 'reference') await readManifestFile(host, source, sources);
    // Resolving an ephemeral reference may create a new key.
    else if (source.isSent && source.reference.isEphemeral !== true) await resolver.resolve(source.reference);
  };
  for (const source of secretSourcesOf(cluster)) await learn(source).catch(() => undefined);
  informedRedactors(cluster).add(host.redactor);
}

/** What the file says in the clear, and what commands, ids and paths are made of. */
export function publicNamesOf(
  { cwd, homeDir }: Host,
  { name, file, secrets, endpoint, network, nodes }: Cluster,
): readonly string[] {
  const ofNodes = nodes.flatMap((node) => [node.name, node.talos, node.kubernetes, wantedIp(node)]);
  const ofNetwork = [endpoint.host, network.vip, network.subnet, network.gateway];
  return [cwd, homeDir, name, file, secrets, ...ofNetwork, ...ofNodes].filter((text) => text !== undefined);
}
