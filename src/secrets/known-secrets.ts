/**
 * Says which values of a decrypted file are worth a search, and what counts as finding one. An encrypted file also has host names and ports,
 * which other files repeat without harm.
 */
import { findSecretsByPattern } from '../base/secret-guesses.ts';
import type { SecretName } from '../talos/secrets-bundle.ts';
import { MIN_NEEDLE_BYTES } from './byte-search.ts';
import {
  assignedCredentials,
  isPlaceholder,
  looksRandom,
  namesCredential,
  namesIdentifier,
  VARIABLE,
} from './credential-lines.ts';
import { bundleSecretAt, isMeantReadable, PUBLIC_KEYS, readableSecrets } from './readable.ts';
import { isOrdinary } from './secret-matcher.ts';
import { decodedText, writtenObjects } from './written-values.ts';

export interface KnownSecret {
  /** The file that has it, or that refers to it. */
  readonly file: string;
  readonly key: string;
  /** Set for a secret of a bundle. */
  readonly name?: SecretName;
  /** The private keys, tokens and passwords in the value. They count in whatever file. */
  readonly credentials: readonly string[];
  /** Any value counts where a version of its own file has it readable, under whatever name. */
  readonly original?: OriginalValue;
}

export interface OriginalValue {
  readonly text: string;
  /** The name of its Kubernetes Secret. In other files, its key. */
  readonly owner: string;
  readonly isOfSecret: boolean;
}

export function knownSecretsIn(file: string, plain: string): readonly KnownSecret[] {
  return writtenObjects(plain).flatMap((object) =>
    object.values.flatMap((value): readonly KnownSecret[] => {
      const { path } = value;
      const key = path.join('.');
      const last = path.at(-1) ?? '';
      if (object.kind === 'bundle') {
        // A retired key has been rotated already.
        const name = path.includes('retired') ? undefined : bundleSecretAt(key);
        return name === undefined || isUnfilled(value.text) ? [] : [{ file, key, name, credentials: [value.text] }];
      }

      const isOfSecret = object.kind === 'secret';
      const text = (isOfSecret ? decodedText(value) : value.text).trim();
      if (isMeantReadable(path) || PUBLIC_KEYS.has(last) || isUnfilled(text) || text.length < MIN_NEEDLE_BYTES)
        return [];

      // In an object, these keys name a Secret.
      if (object.kind === 'object' && /^(?:secret|credentials)$/.test(last)) return [];

      const original = { text, owner: isOfSecret ? object.name : last, isOfSecret };
      return [{ file, key, credentials: credentialsIn(value.variable ?? last, text), original }];
    }),
  );
}

/** How a Secret or one of its keys is called, as in `secretKey: admin-password`. */
const NAME = /^(?:[a-z]+(?:[-_.][a-z]+)+|[A-Z]+(?:_[A-Z]+)+)$/;

/** Leaves out what could be an ordinary word, which would be found everywhere. */
export function credentialsIn(key: string, text: string): readonly string[] {
  const shaped = findSecretsByPattern(text).map((found) => found.text);
  const isToken = /^(?!LS0t)[\w+/=-]+$/.test(text) && looksRandom(text) && !namesIdentifier(key);
  const isPublic = /^(?:ssh-\w+ |age1)/.test(text) || (/(?:secret|key)$/i.test(key) && NAME.test(text));
  const isWhole = shaped.length === 0 && !isPublic && (namesCredential(key) || isToken);
  const found = [...shaped, ...assignedCredentials(text).filter((one) => !NAME.test(one)), ...(isWhole ? [text] : [])];
  return [...new Set(found)].filter((one) => !isOrdinary(one) && !isUnfilled(one));
}

/** The readable secrets of a version of a file. */
export function originalValuesIn(text: string): readonly OriginalValue[] {
  const offsets = readableSecrets(text, { judgesKeys: true }).map(({ offset }) => offset);
  if (offsets.length === 0) return [];

  return writtenObjects(text).flatMap(({ kind, name, values }) =>
    values
      .filter(({ start, end }) => offsets.some((offset) => start <= offset && offset < end))
      .map((value) =>
        kind === 'secret'
          ? { text: decodedText(value).trim(), owner: name, isOfSecret: true }
          : { text: value.text.trim(), owner: value.path.at(-1) ?? '', isOfSecret: false },
      ),
  );
}

function isUnfilled(text: string): boolean {
  return isPlaceholder(text.replace(VARIABLE, ''));
}
