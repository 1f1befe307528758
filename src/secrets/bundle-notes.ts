/**
 * The `ichor` key of a bundle file, which holds rotation state and which talosctl ignores. Secrets in it use the same key names as the main
 * bundle, so the same SOPS rule encrypts both.
 */
import { Document } from 'yaml';
import { IchorError } from '../base/errors.ts';
import { fieldsOf, withoutUndefined } from '../base/record.ts';
import { textAt, valueAt } from '../talos/effective/accessors.ts';
import {
  SECRET_NAMES,
  type BundleNotes,
  type RetiredKey,
  type SecretName,
  type SecretValue,
} from '../talos/secrets-bundle.ts';

const VERSION = 1;

/** The path of each secret in a bundle. A CA also has `crt` next to its `key`. */
export const SECRET_PATHS: Readonly<Record<SecretName, readonly string[]>> = {
  'talos-ca': ['certs', 'os', 'key'],
  'trustd-token': ['trustdinfo', 'token'],
  'etcd-ca': ['certs', 'etcd', 'key'],
  'bootstrap-token': ['secrets', 'bootstraptoken'],
  'aggregator-ca': ['certs', 'k8saggregator', 'key'],
  'service-account-key': ['certs', 'k8sserviceaccount', 'key'],
  'secrets-key': ['secrets', 'secretboxencryptionsecret'],
  'kubernetes-ca': ['certs', 'k8s', 'key'],
  'cluster-secret': ['cluster', 'secret'],
};

function certificatePath(name: SecretName): readonly string[] {
  return [...SECRET_PATHS[name].slice(0, -1), 'crt'];
}

/** Returns the named secret from `tree`, an object with the same structure as a secrets bundle. */
export function secretIn(tree: unknown, name: SecretName): SecretValue | undefined {
  const key = textAt(tree, ...SECRET_PATHS[name]);
  return key === undefined ? undefined : { key, ...withoutUndefined({ crt: textAt(tree, ...certificatePath(name)) }) };
}

export function parseNotes(value: unknown, file: string): BundleNotes | undefined {
  if (value === undefined || value === null) return undefined;

  const version = valueAt(value, 'v');
  if (Number(version) !== VERSION)
    throw new IchorError(
      'unsupported',
      `${file}: the "ichor" section has format ${String(version)}, but this version of Ichor reads only format ${VERSION}`,
      {
        hint: 'A newer Ichor wrote this file: upgrade Ichor.',
      },
    );

  const request = textAt(value, 'rotation', 'of');
  const next = SECRET_NAMES.flatMap((name) => {
    const found = secretIn(valueAt(value, 'rotation', 'next'), name);
    return found === undefined ? [] : [[name, found] as const];
  });
  const left = (textAt(value, 'rotation', 'skipped') ?? '').split(',');
  const skipped = SECRET_NAMES.filter((name) => left.includes(name));
  const retired = Object.entries(fieldsOf(valueAt(value, 'retired'))).map(([name, entry]) =>
    retiredKey(name, entry, file),
  );

  return withoutUndefined({
    rotation:
      request !== undefined && next.length > 0 ? { request, next: Object.fromEntries(next), skipped } : undefined,
    secretsKeyName: textAt(value, 'secretboxname'),
    retired: retired.length > 0 ? retired : undefined,
    digestKey: textAt(value, 'digests', 'cluster', 'secret'),
  });
}

function retiredKey(name: string, entry: unknown, file: string): RetiredKey {
  for (const provider of ['secretbox', 'aescbc'] as const) {
    const secret = textAt(entry, 'secrets', `${provider}encryptionsecret`);
    const until = textAt(entry, 'until');
    if (secret !== undefined) return { provider, name, secret, ...(until !== undefined && { until }) };
  }
  throw new IchorError('invalid-input', `${file}: ichor.retired.${name} holds no key`, {
    hint: 'Restore the last good version of the file from Git.',
  });
}

/** Empty if there is no rotation state, so that the file is identical to talosctl's output. */
export function renderNotes({ rotation, secretsKeyName, retired = [], digestKey }: BundleNotes = {}): string {
  const document = new Document({ ichor: { v: VERSION } });
  let isEmpty = true;
  const put = (path: readonly string[], value: string | undefined): void => {
    if (value === undefined) return;
    document.setIn(['ichor', ...path], value);
    isEmpty = false;
  };
  put(['rotation', 'of'], rotation?.request);
  put(['rotation', 'skipped'], rotation?.skipped?.join() || undefined);

  for (const name of SECRET_NAMES) {
    put(['rotation', 'next', ...certificatePath(name)], rotation?.next[name]?.crt);
    put(['rotation', 'next', ...SECRET_PATHS[name]], rotation?.next[name]?.key);
  }

  put(['secretboxname'], secretsKeyName);
  for (const { name, provider, secret, until } of retired) {
    put(['retired', name, 'until'], until);
    put(['retired', name, 'secrets', `${provider}encryptionsecret`], secret);
  }

  put(['digests', 'cluster', 'secret'], digestKey);
  return isEmpty
    ? ''
    : document.toString({ indent: 4, lineWidth: 0, defaultStringType: 'QUOTE_DOUBLE', defaultKeyType: 'PLAIN' });
}
