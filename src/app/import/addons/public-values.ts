/** Removes chart values that are secret or that a cluster file cannot express, and reports their names. */
import { isRecord, type Fields } from '../../../base/record.ts';
import { assignedCredentials } from '../../../secrets/credential-lines.ts';
import { holdsSecret } from '../../../spec/import/hidden-values.ts';
import type { AddonReading } from './reading.ts';
import { isSecretVariable, isSecretWord, isSecretChartValue } from '../../../base/secret-guesses.ts';

export interface KnownSecrets {
  /** Dotted names of values that came from a Secret. */
  readonly names: readonly string[];
  /** Secret contents that may be embedded in any value. */
  readonly texts: readonly string[];
}

/** Argo CD and Cilium chart values that become Secrets, and whose key names the user chooses. */
const SECRET_PARTS =
  /^(configs\.(credentialTemplates|clusterCredentials|secret\.extra)|notifications\.secret\.items)$|^configs\.secret\.\w+(Secret|UUID)$/;
/** Minimum length for a substring match. Shorter secrets would match by chance. */
const MIN_SUBSTRING_LENGTH = 8;

/** Returns undefined if nothing is left. */
export function publicValues(
  { note }: Pick<AddonReading, 'note'>,
  values: Fields,
  known: KnownSecrets = { names: [], texts: [] },
): Fields | undefined {
  const [open, secret] = withoutValues(values, (name, value, siblings) =>
    // Drop a certificate along with its key. Alone it is useless, and would stop the chart from generating a new pair.
    /\.(cert|crt)$/.test(name) ? Boolean(siblings['key']) : isSecret(name, value, known),
  );
  const [kept, nulls] = withoutValues(open, (_, value) => value === null);

  if (secret.length > 0)
    note(
      'lost',
      secret.join(', '),
      'these values are or may be secret. Put them into a Secret that the values refer to, and list it under `keep.secrets`',
    );

  if (nulls.length > 0)
    note('lost', nulls.join(', '), 'these values are null, and null can be passed to Helm only in a values file');
  return Object.keys(kept).length === 0 ? undefined : kept;
}

type IsDropped = (name: string, value: unknown, siblings: Fields) => boolean;

/** Returns the remaining values, and the dotted names of those that were dropped. A list is one value. */
export function withoutValues(values: Fields, isDropped: IsDropped): readonly [Fields, readonly string[]] {
  const dropped: string[] = [];
  const walk = (fields: Fields, prefix: string): Fields =>
    Object.fromEntries(
      Object.entries(fields).flatMap(([key, value]) => {
        if (isDropped(`${prefix}${key}`, value, fields)) {
          dropped.push(`${prefix}${key}`);
          return [];
        }

        if (!isRecord(value) || Object.keys(value).length === 0) return [[key, value]];

        const inner = walk(value, `${prefix}${key}.`);
        return Object.keys(inner).length === 0 ? [] : [[key, inner]];
      }),
    );

  return [walk(values, ''), dropped];
}

function isSecret(name: string, value: unknown, known: KnownSecrets): boolean {
  if (typeof value === 'boolean' || value === null || ['""', '{}', '[]'].includes(JSON.stringify(value))) return false;
  if (SECRET_PARTS.test(name) || known.names.some((one) => `.${one}`.endsWith(`.${name}`))) return true;
  if (Array.isArray(value))
    return (
      value.some((item) => /^--[\w-]+$/.test(String(item)) && isSecretWord(String(item))) ||
      value.some((item) => withoutValues({ [name]: item }, (inner, part) => isSecret(inner, part, known))[1].length > 0)
    );

  if (isRecord(value))
    return value['kind'] === 'Secret' || ('value' in value && isSecretVariable(String(value['name'])));

  // Argo CD's `$name` refers to a key of a Secret.
  const text = String(value).replaceAll(/(?<=: +)\$[a-z][\w.:-]*$/gim, '');
  const key = name.split('.').at(-1) ?? '';

  return (
    text !== '' &&
    (isSecretWord(key) ||
      isSecretChartValue(name, text) ||
      holdsSecret(text.replace(/^--/, '')) ||
      assignedCredentials(text).length > 0 ||
      known.texts.some((part) => text === part || (part.length >= MIN_SUBSTRING_LENGTH && text.includes(part))))
  );
}
