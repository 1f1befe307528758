/** Builds an add-on's Secrets from the current values of the secret references in the cluster file. */
import { IchorError } from '../base/errors.ts';
import { isRecord } from '../base/record.ts';
import { SECRETS } from '../kubernetes/kinds/config.ts';
import type { LiveObject, Manifest } from '../kubernetes/port.ts';
import type { SecretReference } from '../spec/model.ts';
import { parseSecretReference } from '../spec/secret-reference.ts';
import type { SecretRecipe } from './recipe.ts';
import type { AddonSources } from './sources.ts';
import { barePassword } from '../base/credential.ts';

type Resolve = (reference: SecretReference) => Promise<string>;

interface SecretContent {
  /** Base64-encoded values. */
  readonly data: Readonly<Record<string, string>>;
  /** The keys whose values could not be read. */
  readonly unread: ReadonlyMap<string, IchorError>;
}

export function secretManifest(
  { name, namespace, labels, registry }: SecretRecipe,
  data: SecretContent['data'] = {},
): Manifest {
  const type = registry === undefined ? {} : { type: 'kubernetes.io/dockerconfigjson' };
  return { apiVersion: 'v1', kind: 'Secret', metadata: { name, namespace, labels }, ...type, data };
}

/** Resolves the Secret's values for a comparison. Skips ephemeral references, so that no single-use value is consumed. */
export function comparableContent(secret: SecretRecipe, sources: Pick<AddonSources, 'secret'>): Promise<SecretContent> {
  return contentOf(secret, async (reference) => {
    if (reference.isEphemeral === true) throw new IchorError('secret-unavailable', 'its reference is ephemeral');
    return sources.secret(reference);
  });
}

/**
 * Builds the Secret to apply. A key keeps its live value if its reference cannot be resolved on this computer. Generated passwords
 * are kept too, because running programs already use them.
 */
export async function secretToApply(
  secret: SecretRecipe,
  live: LiveObject | undefined,
  sources: AddonSources,
): Promise<Manifest> {
  const present = live === undefined ? {} : SECRETS.parse(live).data;
  const text = { ...secret.text, ...secret.fromEnvironment?.(sources.env ?? {}) };
  const content = await contentOf({ ...secret, text }, (reference) => sources.secret(reference));
  const data = { ...content.data, ...keptValues(secret, present, sources) };

  for (const [key, error] of content.unread) {
    if (present[key] === undefined) throw error;
    data[key] = present[key];
  }

  for (const key of secret.passwords) data[key] = present[key] ?? toBase64(sources.password());
  return secretManifest(secret, data);
}

/** The keys that the add-on needs, and for which the cluster file names no value. */
export function unnamedKeys({ data = {} }: SecretRecipe): readonly string[] {
  return Object.keys(data).filter((key) => data[key] === undefined);
}

/** Unnamed keys keep their live values, and so does the store that they belong to. A simulation gets samples. */
function keptValues(
  secret: SecretRecipe,
  present: SecretContent['data'],
  sources: AddonSources,
): SecretContent['data'] {
  const unnamed = unnamedKeys(secret);
  if (unnamed.length === 0) return {};

  const lacking = unnamed.filter((key) => present[key] === undefined);
  if (lacking.length > 0 && sources.isSimulated !== true)
    throw new IchorError(
      'secret-unavailable',
      `Secret ${secret.namespace}/${secret.name} lacks ${lacking.join(' and ')}, and the cluster file specifies no value`,
      { hint: 'Set `backup.s3.accessKeyId` and `backup.s3.secretAccessKey`.' },
    );

  const kept = Object.entries(present).filter(([key]) => secret.data?.[key] === undefined);

  return Object.fromEntries([...lacking.map((key) => [key, toBase64('sample')]), ...kept]);
}

/** True if the two base64 values of a Secret's key differ only in what was saved along with a password, such as a line break. */
export function isSameLogin({ references }: SecretRecipe, key: string, live = '', wanted = ''): boolean {
  if (references['password'] === undefined) return false;

  const text = Buffer.from(live, 'base64').toString();
  if (key !== '.dockerconfigjson') return key === 'password' && toBase64(barePassword(text)) === wanted;

  try {
    const bare: unknown = JSON.parse(text, (name, value: unknown) =>
      name === 'password' ? barePassword(String(value)) : value,
    );
    return toBase64(JSON.stringify(bare)) === wanted;
  } catch {
    // A value that is not JSON differs from the wanted one.
    return false;
  }
}

async function contentOf(secret: SecretRecipe, resolve: Resolve): Promise<SecretContent> {
  const { references, data = {}, file = '', registry } = secret;
  const values = { ...secret.text };
  const unread = new Map<string, IchorError>();

  for (const key of Object.keys({ ...references, ...data })) {
    if (unnamedKeys(secret).includes(key)) continue;

    try {
      const value = await (references[key] ? resolve(references[key]) : withSecrets(data[key], file, resolve));
      values[key] = typeof value === 'string' ? value : JSON.stringify(value);
    } catch (reason) {
      if (!(reason instanceof IchorError)) throw reason;
      unread.set(registry === undefined ? key : '.dockerconfigjson', reason);
    }
  }

  const whole =
    registry === undefined ? values : { '.dockerconfigjson': JSON.stringify({ auths: { [registry]: values } }) };
  const read = Object.entries(whole).filter(([key]) => !unread.has(key));
  return { data: Object.fromEntries(read.map(([key, value]) => [key, toBase64(value)])), unread };
}

async function withSecrets(value: unknown, file: string, resolve: Resolve): Promise<unknown> {
  const reference = parseSecretReference(value, file);
  if (reference !== undefined) return resolve(reference);
  if (Array.isArray(value)) return Promise.all(value.map((item) => withSecrets(item, file, resolve)));
  if (!isRecord(value)) return value;

  const entries = Object.entries(value).map(
    async ([key, item]) => [key, await withSecrets(item, file, resolve)] as const,
  );
  return Object.fromEntries(await Promise.all(entries));
}

function toBase64(text: string): string {
  return Buffer.from(text).toString('base64');
}
