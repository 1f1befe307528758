/**
 * Generates a kubeconfig from the bundle, without contacting a node. Writes it in talosctl's format, or merges it into the user's
 * kubeconfig.
 */
import { delimiter, join } from 'node:path';
import { isMap, isSeq, type YAMLMap, parseDocument } from 'yaml';
import { IchorError } from '../base/errors.ts';
import { kubernetesIdentity } from './client-identity.ts';
import type { Random } from '../base/system.ts';
import type { SecretsBundle } from '../talos/secrets-bundle.ts';
import { decodePem, encodePem } from './bundle.ts';
import { goScalar } from './go-scalar.ts';
import { openForMerge, renderMerged } from './merged-yaml.ts';
import {
  isSameAuthority,
  chooseContextName,
  requireHome,
  type AuthorityState,
  type ClientCredential,
  type Merged,
  type MergeOptions,
} from './talosconfig.ts';

export interface KubeconfigEntry {
  readonly clusterName: string;
  /** The name before the `@` of the context and its user. Defaults to `admin`. */
  readonly user?: string;
  readonly server: string;
  /** All CAs that may have signed the API server's certificate, as base64-encoded PEM. */
  readonly ca: string;
  readonly crt: string;
  readonly key: string;
}

export interface KubeconfigOptions {
  readonly clusterName: string;
  /** `https://…:6443`, the cluster's endpoint. */
  readonly endpoint: string;
  readonly now: Date;
  readonly random: Random;
  /** The client certificate's lifetime. Defaults to one year. */
  readonly ttlMs?: number;
  /** CAs to trust in addition to the bundle's, as PEM, for example during a CA rotation. */
  readonly acceptedAuthorities?: readonly string[];
  /** Whom the certificate is for. Defaults to the admin. */
  readonly subject?: { readonly user: string; readonly groups: readonly string[] };
}

export async function createKubeconfig(bundle: SecretsBundle, options: KubeconfigOptions): Promise<KubeconfigEntry> {
  const { subject } = options;
  const client = await kubernetesIdentity(bundle, {
    ...options,
    ...(subject && { commonName: subject.user, organization: subject.groups }),
  });
  const authorities = [...(options.acceptedAuthorities ?? []), client.caPem];

  return {
    clusterName: options.clusterName,
    user: subject?.user,
    server: options.endpoint,
    ca: encodePem(authorities.join('')),
    crt: encodePem(client.certPem),
    key: encodePem(client.keyPem),
  };
}

type EntryName = Pick<KubeconfigEntry, 'clusterName' | 'user'>;

/** The name of the entry's context, and of its user. */
export function contextNameOf({ clusterName, user = 'admin' }: EntryName): string {
  return `${user}@${clusterName}`;
}

/** Another user gets a cluster entry of its own, so that it never changes the admin's server or CA. */
function clusterEntryOf(entry: EntryName): string {
  return entry.user === undefined ? entry.clusterName : contextNameOf(entry);
}

/** Matches the bytes that `talosctl kubeconfig` writes to a new file (client-go sorts the keys). */
export function renderKubeconfig(entry: KubeconfigEntry): string {
  const { server, ca, crt, key } = entry;
  const user = goScalar(contextNameOf(entry));
  const cluster = goScalar(clusterEntryOf(entry));
  const lines = [
    'apiVersion: v1',
    'clusters:',
    '- cluster:',
    `    certificate-authority-data: ${goScalar(ca)}`,
    `    server: ${goScalar(server)}`,
    `  name: ${cluster}`,
    'contexts:',
    '- context:',
    `    cluster: ${cluster}`,
    '    namespace: default',
    `    user: ${user}`,
    `  name: ${user}`,
    `current-context: ${user}`,
    'kind: Config',
    'users:',
    `- name: ${user}`,
    '  user:',
    `    client-certificate-data: ${goScalar(crt)}`,
    `    client-key-data: ${goScalar(key)}`,
  ];

  return `${lines.join('\n')}\n`;
}

/**
 * Merges the entry into a kubeconfig. Existing entries for this cluster are updated in place and keep their extra fields. Other entries are
 * unchanged.
 */
export function mergeKubeconfig(
  existing: string | undefined,
  entry: KubeconfigEntry,
  options: Omit<MergeOptions, 'name'>,
): Merged {
  if (existing === undefined || existing.trim() === '') {
    return { text: renderKubeconfig(entry), name: contextNameOf(entry), change: 'added' };
  }

  const document = openForMerge(existing, options.file);
  if (isMap(document.get('contexts', true)))
    throw new IchorError('invalid-input', `${options.file} is not a kubeconfig: it looks like a talosconfig`, {
      hint: 'Choose another file with --to. To update this file, run `ichor talosconfig`.',
    });

  const lists = {
    clusters: listOf(document, 'clusters'),
    contexts: listOf(document, 'contexts'),
    users: listOf(document, 'users'),
  };
  const userOf = (name: string): string => (entry.user === undefined ? `admin@${name}` : name);
  const stateOf = (name: string): AuthorityState => {
    const present = named(lists.clusters, name)?.getIn(['cluster', 'certificate-authority-data']);
    if (
      named(lists.clusters, name) === undefined &&
      named(lists.users, userOf(name)) === undefined &&
      named(lists.contexts, userOf(name)) === undefined
    )
      return 'absent';

    return typeof present === 'string' && isSameAuthority(decodePem(present), decodePem(entry.ca)) ? 'same' : 'other';
  };
  const { name, change } = chooseContextName({ ...options, name: clusterEntryOf(entry) }, stateOf);
  const user = userOf(name);
  const put = (list: Items, key: string, title: string, fields: Readonly<Record<string, string>>): void => {
    const present = change === 'renewed' ? named(list, title) : undefined;
    if (present === undefined) {
      list.items = list.items.filter((item) => item !== named(list, title));
      list.items.push(
        document.createNode(key === 'user' ? { name: title, [key]: fields } : { [key]: fields, name: title }),
      );
      return;
    }

    for (const [field, value] of Object.entries(fields)) {
      if (field !== 'namespace' || !present.hasIn([key, field])) present.setIn([key, field], value);
    }
  };
  put(lists.clusters, 'cluster', name, { 'certificate-authority-data': entry.ca, server: entry.server });
  put(lists.contexts, 'context', user, { cluster: name, namespace: 'default', user });
  put(lists.users, 'user', user, { 'client-certificate-data': entry.crt, 'client-key-data': entry.key });
  if (!document.has('apiVersion')) document.set('apiVersion', 'v1');
  if (!document.has('kind')) document.set('kind', 'Config');
  const current = document.get('current-context');
  if (options.activate || typeof current !== 'string' || current === '') document.set('current-context', user);

  return { text: renderMerged(document, existing, 2), name: user, change };
}

/** The kubeconfig files that kubectl would use: the flag, else KUBECONFIG, else `~/.kube/config`. Never empty. */
export function kubeconfigPaths(env: Readonly<Record<string, string | undefined>>, flag?: string): readonly string[] {
  if (flag !== undefined) return [flag];
  const named = (env['KUBECONFIG'] ?? '').split(delimiter).filter((path) => path !== '');
  return named.length > 0 ? [...new Set(named)] : [join(requireHome(env), '.kube', 'config')];
}

/** True if the file has an entry for this cluster. False if the file cannot be parsed. */
export function hasKubeconfigEntry(text: string | undefined, entry: EntryName): boolean {
  try {
    const document = openForMerge(text, '');
    const has = (list: string, name: string): boolean => named(listOf(document, list), name) !== undefined;
    return has('clusters', clusterEntryOf(entry)) || has('contexts', contextNameOf(entry));
  } catch {
    return false;
  }
}

/** The credential that the file has for this entry. Undefined unless the file embeds CA, certificate and key. */
export function kubeconfigCredential(text: string, entry: EntryName): ClientCredential | undefined {
  const document = openForMerge(text, '');
  const cluster = named(listOf(document, 'clusters'), clusterEntryOf(entry));
  const user = named(listOf(document, 'users'), contextNameOf(entry));
  const [server, ca, crt, key] = [
    cluster?.getIn(['cluster', 'server']),
    cluster?.getIn(['cluster', 'certificate-authority-data']),
    user?.getIn(['user', 'client-certificate-data']),
    user?.getIn(['user', 'client-key-data']),
  ].map((value) => (typeof value === 'string' ? value : undefined));

  return server && ca && crt && key ? { endpoints: [server], ca, crt, key } : undefined;
}

export function currentContextOf(text: string | undefined): string | undefined {
  const current: unknown = parseDocument(text ?? '').get('current-context');
  return typeof current === 'string' && current !== '' ? current : undefined;
}

/** The same file with another current context. */
export function withCurrentContext(text: string | undefined, context: string, file: string): string {
  const document = openForMerge(text, file);
  document.set('current-context', context);
  return renderMerged(document, text, 2);
}

interface Items {
  items: unknown[];
}

function listOf(document: ReturnType<typeof openForMerge>, key: string): Items {
  const present: unknown = document.get(key, true);
  if (isSeq(present)) return present;
  const list = document.createNode([]);
  document.set(key, list);
  return list;
}

function named(list: Items, name: string): YAMLMap | undefined {
  return list.items.filter((item) => isMap(item)).find((item) => item.get('name') === name);
}
