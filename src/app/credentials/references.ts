/** Resolves the secret references of a cluster file, and tells the host's redactor what is secret and what is public. */
import { dirname, resolve } from 'node:path';
import type { Redactor } from '../../secrets/redact.ts';
import { createSecretResolver, type SecretResolver } from '../../secrets/reference.ts';
import { createSystemSources } from '../../secrets/system-sources.ts';
import { gitOpsOf } from '../../spec/gitops.ts';
import { wantedIp, type Cluster, type SecretReference } from '../../spec/model.ts';
import { secretsOf } from '../../spec/node-features.ts';
import { parseSecretReference } from '../../spec/secret-reference.ts';
import { memoizeByObject } from '../../base/once.ts';
import type { Host } from '../environment/host.ts';
import type { FindChartLogin } from '../../addons/helm/login.ts';

export type SecretHost = Pick<Host, 'cwd' | 'env' | 'signal' | 'redactor'>;

export function resolverOf(host: SecretHost, cluster: Pick<Cluster, 'file'>): SecretResolver {
  const sources = createSystemSources({ ...host, folder: dirname(resolve(host.cwd, cluster.file)) });
  // Resolve against the working directory: the loader has already prefixed reference paths with the cluster file's folder.
  return createSecretResolver({ ...sources, folder: resolve(host.cwd) }, host.redactor);
}

export function chartLoginsOf({ chartLogins = [] }: Cluster, resolver: SecretResolver): FindChartLogin {
  return async (host) => {
    const login = chartLogins.find((one) => one.host === host);
    return login && { username: login.username, password: (await resolver.resolve(login.password)).trim() };
  };
}

const informedRedactors = memoizeByObject<Cluster, WeakSet<Redactor>>(() => new WeakSet());

/**
 * Lets the redactor learn the secrets that the cluster holds and may quote, even if this command sends none. It does so once for a loaded file.
 * A reference that cannot be resolved on this computer is skipped, since a repair must not depend on it.
 */
export async function learnClusterSecrets(
  host: SecretHost,
  cluster: Cluster,
  resolver: SecretResolver = resolverOf(host, cluster),
): Promise<void> {
  if (informedRedactors(cluster).has(host.redactor)) return;
  // Resolving an ephemeral reference may create a new key.
  for (const reference of sentReferences(cluster))
    if (reference.isEphemeral !== true) await resolver.resolve(reference).catch(() => undefined);
  informedRedactors(cluster).add(host.redactor);
}

/** The references whose values Ichor puts into machine configs or Secrets. */
function sentReferences(cluster: Cluster): readonly SecretReference[] {
  const { argocd, flux } = gitOpsOf(cluster);
  const hasBackupJob = cluster.features.some(({ name }) => name === 'etcd-backup');
  return [
    ...secretsOf(cluster).map(({ reference }) => reference),
    ...[argocd, flux].flatMap((tool) => [tool?.credentials?.password, tool?.credentials?.sshKey]),
    ...(argocd?.pullSecrets ?? []).map(({ password }) => password),
    flux?.ageKey,
    hasBackupJob ? parseSecretReference(cluster.backup?.s3.secretAccessKey, cluster.file) : undefined,
  ].filter((reference) => reference !== undefined);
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
