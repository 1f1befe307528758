/** Collects the secrets that this computer can read, for a search of the history. It runs no command of a cluster file. */
import { existsSync } from 'node:fs';
import { relative, resolve } from 'node:path';
import { isDeepStrictEqual } from 'node:util';
import { loadRequiredBundle } from '../../secrets/bundle-file.ts';
import { renderBundle } from '../../secrets/bundle.ts';
import type { Identities } from '../../secrets/identities.ts';
import { credentialsIn, knownSecretsIn, type KnownSecret } from '../../secrets/known-secrets.ts';
import { readOptionalFile } from '../../secrets/private-file.ts';
import { createSecretResolver, describeReference, type SecretResolverOptions } from '../../secrets/reference.ts';
import { decryptSops, isSopsText } from '../../secrets/sops/file.ts';
import { keysOfFile } from '../../secrets/sops/key-names.ts';
import type { Cluster, SecretReference } from '../../spec/model.ts';
import { secretsOf } from '../../spec/node-features.ts';
import { encryptableFilesOf, manifestSource, secretSourcesOf } from '../../spec/secret-sources.ts';
import type { Host } from '../environment/host.ts';
import { isPassive } from './references.ts';
import { smallText } from './surroundings.ts';
import { recipientOf } from '../../secrets/age.ts';

export interface SecretHolders {
  readonly clusters: readonly Cluster[];
  /** SOPS files. One that no cluster names is opened only with a plain age key. */
  readonly files: readonly string[];
  /** The secrets of a file that is open already. */
  readonly known: readonly KnownSecret[];
}

export interface GatheredSecrets {
  readonly secrets: readonly KnownSecret[];
  /** The files and references that could not be read. */
  readonly unread: readonly string[];
}

export async function gatherSecrets(
  host: Host,
  sources: SecretResolverOptions,
  { clusters, files, known }: SecretHolders,
): Promise<GatheredSecrets> {
  const local = (file: string): string => relative(host.cwd, resolve(host.cwd, file));
  const secrets = [...known];
  const unread = new Set<string>();
  const bundles = new Set(clusters.map((cluster) => local(cluster.secrets)));
  const ofClusters = new Set(clusters.flatMap((cluster) => secretFilesOf(host, cluster)).map(local));

  for (const file of new Set([...ofClusters, ...files.map(local)])) {
    if (known.some((one) => local(one.file) === file)) continue;

    const identities = ofClusters.has(file) ? sources.identities : () => plainAgeKeys(sources);
    const plain = await readPlain(host, file, bundles.has(file), identities).catch(() => undefined);
    if (plain === undefined) unread.add(file);
    else secrets.push(...knownSecretsIn(file, plain));
  }

  const resolver = createSecretResolver(sources, host.redactor);
  for (const { file, reference, name } of clusters.flatMap(referencesOf)) {
    const key = describeReference(reference);
    const value = isPassive(reference) ? await resolver.resolve(reference).catch(() => undefined) : undefined;
    if (value === undefined && !(reference.kind === 'sops' && unread.has(local(reference.path)))) unread.add(key);
    const credentials = credentialsIn(name, value?.trim() ?? '').filter(
      (text) => !secrets.some((one) => one.credentials.includes(text)),
    );
    if (credentials.length > 0) secrets.push({ file, key, credentials });
  }

  return { secrets: [...secrets, ...(await ownKeys(sources))], unread: [...unread] };
}

/** Without the sops program. A file's keys choose the plugin that it starts, and the server that gets the user's Vault token. */
async function plainAgeKeys({ identities }: SecretResolverOptions): Promise<Identities> {
  const { keys, looked } = await identities();

  return { keys, looked };
}

async function ownKeys({ identities }: SecretResolverOptions): Promise<readonly KnownSecret[]> {
  const keys = (await identities().catch(() => undefined))?.keys ?? [];
  return Promise.all(
    keys.map(async (key) => ({
      file: 'this computer',
      key: `the age key of ${await recipientOf(key)}`,
      credentials: [key],
    })),
  );
}

/** Ordinary manifests are secret only if they are encrypted. */
function secretFilesOf({ cwd }: Host, cluster: Cluster): readonly string[] {
  return encryptableFilesOf(cluster)
    .filter((file) => existsSync(resolve(cwd, file)))
    .filter(
      (file) =>
        file === cluster.secrets ||
        manifestSource(cluster, file).kind === 'secrets' ||
        isSopsText(smallText(resolve(cwd, file))),
    );
}

async function readPlain(
  { cwd, env }: Host,
  file: string,
  isBundle: boolean,
  identities: () => Promise<Identities>,
): Promise<string | undefined> {
  const path = resolve(cwd, file);
  if (isBundle) return renderBundle((await loadRequiredBundle({ path, env, identities })).bundle);
  const text = await readOptionalFile(path);
  if (text === undefined || (!isSopsText(text) && keysOfFile(text) === undefined)) return text;
  const plain = await decryptSops(text, file, await identities());
  return /\.(?:ya?ml|json)$/.test(file) ? plain : JSON.stringify({ content: plain });
}

/** A variable or a feature's option may be a mere name. Any other reference is a login. An ephemeral one has no lasting value. */
function referencesOf(
  cluster: Cluster,
): readonly { readonly file: string; readonly reference: SecretReference; readonly name: string }[] {
  const named = secretsOf(cluster);
  return secretSourcesOf(cluster).flatMap((source) => {
    if (source.kind !== 'reference' || source.reference.isEphemeral === true) return [];
    const { reference } = source;
    const name = named.find((one) => isDeepStrictEqual(one.reference, reference))?.path.at(-1) ?? 'password';
    return { file: cluster.file, reference, name };
  });
}
