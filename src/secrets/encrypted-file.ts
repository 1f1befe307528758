/**
 * Implements `ichor secrets encrypt`, `decrypt`, `rotate` and `recipients` for any secrets file. YAML uses SOPS, JSON and dotenv files
 * are left to sops, and everything else uses whole-file age. Each change replaces the file atomically.
 */
import { existsSync } from 'node:fs';
import { extname } from 'node:path';
import { stringify } from 'yaml';
import { decodeStoredText } from './stored-text.ts';
import { IchorError } from '../base/errors.ts';
import { describeFileError } from '../base/file-trouble.ts';
import { readFileBytes } from '../base/text-file.ts';
import type { Random } from '../base/system.ts';
import { decryptAge, encryptAge, isAgeFile } from './age.ts';
import { withFileEditLock } from './change-alone.ts';
import { missingKeyHint, type Identities } from './identities.ts';
import { createPrivateFile, readOptionalFile, replacePrivateFile } from './private-file.ts';
import { findCreationRule } from './sops/creation-rules.ts';
import {
  dataKeyOf,
  decryptSops,
  encryptSops,
  isSopsText,
  openSops,
  plainText,
  readBack,
  type OpenedSops,
  type SopsContext,
  type SopsEncryption,
} from './sops/file.ts';
import { setSopsValue } from './sops/edit.ts';
import { SECRET_VALUES_RULE } from './sops/rules.ts';
import { isMeantReadable, readableSecrets, refuseFalselyEncrypted, requireSealed } from './readable.ts';
import { repairSops } from './repair.ts';
import { isEncryptedText } from './sops/cipher.ts';
import { writtenObjects } from './written-values.ts';
import { shellWord } from '../base/shell-word.ts';
import { namesOf, recipientsOf } from './sops/data-key.ts';
import { isFlatSopsText, refuseFlatSops, refuseNameOfOtherFormat, sopsEncryptCommand } from './sops/formats.ts';
import { keysOfFile } from './sops/key-names.ts';
import { alsoFor, onlyFor } from './sops/key-rule.ts';
import { changeRecipients, refuseOtherKeys, rotateSops, withNewDataKey } from './sops/rekey.ts';
import { NOTHING_CHANGED } from '../base/no-change.ts';

export interface EncryptFileOptions {
  readonly path: string;
  /** Defaults to the recipients in the nearest `.sops.yaml`. */
  readonly recipients?: readonly string[];
  /** Asked only if `.sops.yaml` has no rule for the file. It takes the place of `recipients`. */
  readonly fallback?: () => Promise<SopsEncryption>;
  /** The advice if no recipient is found, for a command without `--age`. */
  readonly recipientHint?: string;
  readonly now: Date;
  readonly random: Random;
  readonly identities: () => Promise<Identities>;
}

export interface EncryptedFile extends FileChange {
  readonly path: string;
  readonly form: 'sops' | 'age';
  readonly recipients: readonly string[];
  /** The content of a SOPS file. */
  readonly plain?: string;
  /** The keys that the rule has left readable, in a file of which Ichor cannot know every secret. */
  readonly leftReadable?: readonly string[];
}

export interface FileChange {
  /** Why the file has kept its data key. */
  readonly whyKeyStays?: string;
}

export type RecipientChange = FileChange & Readonly<Record<'recipients' | 'removed', readonly string[]>>;

/** Encrypts a file in place, or repairs a SOPS file that has readable secrets. Plaintext copies in Git or in backups remain. */
export async function encryptFile(options: EncryptFileOptions): Promise<EncryptedFile> {
  const { path } = options;
  const content = readBytes(path);
  const text = textOf(content);
  const isSops = text !== undefined && isSopsText(text);
  if (isSops && readableSecrets(text).length > 0) return repairFile(options);
  if (isAgeFile(content) || isSops || isFlatSopsText(text ?? '')) {
    throw new IchorError('invalid-input', `${path} is already encrypted`, {
      hint: 'Change its recipients or rotate its key instead.',
    });
  }

  refuseNameOfOtherFormat(path, `Run \`${sopsEncryptCommand(path)}\`.`);

  const encryption = await encryptionOf(options);
  if (isYaml(path)) return encryptYaml(decodeStoredText(content, path), encryption, options);
  if (encryption.recipients.length === 0)
    throw new IchorError(
      'invalid-input',
      `${path} is not a YAML file, and Ichor encrypts other files only for age keys`,
      {
        hint: `Pass one with --age, or run \`${sopsEncryptCommand(path)}\`.`,
      },
    );

  await replacePrivateFile(
    path,
    await encryptAge(content, { recipients: encryption.recipients, armor: text !== undefined }),
  );

  return { path, form: 'age', recipients: encryption.recipients };
}

async function encryptYaml(
  plain: string,
  encryption: SopsEncryption,
  options: EncryptFileOptions,
): Promise<EncryptedFile> {
  const { path } = options;
  const text = await encryptSops(plain, encryption, contextOf(options));
  const objects = writtenObjects(text);
  const hasEffect = objects.some(({ values }) => values.some((value) => isEncryptedText(value.text)));
  await replacePrivateFile(
    path,
    requireSealed(text, path, { isSecret: (keys) => !hasEffect && !isMeantReadable(keys) }),
  );
  const leftReadable = objects
    .flatMap(({ kind, values }) => (kind === 'bundle' || kind === 'secret' ? [] : values))
    .filter((value) => !isEncryptedText(value.text) && !isMeantReadable(value.path))
    .map((value) => value.path.join('.'));

  return { path, form: 'sops', recipients: namesIn(text), plain, leftReadable };
}

/** Given recipients are added to the file's own. */
function repairFile(options: EncryptFileOptions): Promise<EncryptedFile> {
  return withKeysAndLock(options, async (identities) => {
    const { path } = options;
    const context = contextOf(options);
    const broken = await withNewDataKey(await openSops(textOf(readBytes(path)) ?? '', path, identities), context);

    // The result is opened before it replaces what may be the only copy.
    const opened = await openSops(repairSops(broken.opened, context), path, identities);
    const present = recipientsOf(opened.metadata.keys);
    const wanted = alsoFor(options.recipients ?? [], present);
    const isWidened = wanted.recipients.length > present.recipients.length;
    const { text } = isWidened ? await changeRecipients(opened, wanted, context) : opened;
    await replacePrivateFile(path, text);

    return {
      path,
      form: 'sops',
      recipients: namesOf(wanted),
      plain: plainText(opened),
      whyKeyStays: broken.whyKeyStays,
    };
  });
}

/**
 * Overwrites a file with Kubernetes objects, without writing plaintext to disk. Only Secret values are encrypted, so names stay readable in
 * Git.
 */
export async function writeEncrypted(text: string, options: EncryptFileOptions): Promise<void> {
  const { path } = options;
  const { rule: _, macOnlyEncrypted: __, ...recipients } = await encryptionOf(options);
  const context = contextOf(options);
  const usual = await encryptSops(text, { ...recipients, rule: SECRET_VALUES_RULE }, context);

  // An annotation may have a secret too.
  const sealed = readableSecrets(usual).length === 0 ? usual : await encryptSops(text, recipients, context);
  await replacePrivateFile(path, requireSealed(sealed, path));
}

/** Returns the decrypted content. Writes nothing. */
export async function decryptFile(path: string, identities: () => Promise<Identities>): Promise<Uint8Array> {
  const content = readBytes(path);
  if (isAgeFile(content)) {
    const { keys, looked } = await identities();
    const plain = await decryptAge(content, keys);
    if (plain !== undefined) return plain;
    throw new IchorError('secret-unavailable', `no key to decrypt ${path}`, {
      hint: missingKeyHint({ looked }),
    });
  }

  const text = textOf(content);
  refuseFlatSops(text ?? '', path);
  if (text === undefined || !isSopsText(text))
    throw new IchorError('invalid-input', `${path} is not encrypted with SOPS or age`);

  return new TextEncoder().encode(await decryptSops(text, path, await identities()));
}

/** Re-encrypts a file with a new key. Unless recipients are given, a SOPS file keeps its own and an age file uses those of `.sops.yaml`. */
export function rotateFile(options: EncryptFileOptions): Promise<RecipientChange> {
  return withKeysAndLock(options, async (identities) => {
    const { path } = options;
    const content = readBytes(path);
    if (isAgeFile(content)) {
      const { recipients } = await encryptionOf(options);
      const plain = await decryptFile(path, async () => identities);
      await replacePrivateFile(path, await encryptAge(plain, { recipients, armor: textOf(content) !== undefined }));
      // An age file does not list its recipients. The rule is the best guess at who they were.
      const rule = await findCreationRule(path, readOptionalFile).catch(() => undefined);
      return changeOf(rule?.recipients ?? [], recipients);
    }

    const opened = await openSealed(path, identities);
    await replacePrivateFile(path, await rotateSops(opened, contextOf(options), options.recipients));
    const present = namesOf(recipientsOf(opened.metadata.keys));
    return changeOf(present, options.recipients ?? present);
  });
}

/** Sets the recipients to the given ones or those of `.sops.yaml`. Returns undefined if the file has them already. */
export function updateRecipients(options: EncryptFileOptions): Promise<RecipientChange | undefined> {
  return withKeysAndLock(options, async (identities) => {
    const { path } = options;
    const opened = await openSealed(path, identities);
    const present = recipientsOf(opened.metadata.keys);
    const wanted = await encryptionOf(options);
    if (options.recipients !== undefined && isSameSet(present.recipients, wanted.recipients)) return undefined;

    if (options.recipients !== undefined) refuseOtherKeys(opened);
    if (isSameSet(namesOf(present), namesOf(wanted))) return undefined;

    const { text, whyKeyStays } = await changeRecipients(opened, wanted, contextOf(options));
    if (isSameSet(namesOf(present), namesIn(text))) return undefined;

    await replacePrivateFile(path, text);
    return { ...changeOf(namesOf(present), namesIn(text)), whyKeyStays };
  });
}

function contextOf({ path, now, random, identities }: EncryptFileOptions): SopsContext {
  return { file: path, now, random, identities };
}

function namesIn(text: string): readonly string[] {
  return keysOfFile(text)?.keys ?? [];
}

function changeOf(before: readonly string[], recipients: readonly string[]): RecipientChange {
  return { recipients, removed: before.filter((one) => !recipients.includes(one)) };
}

/** Creates a SOPS file with one value, which never reaches the disk in the clear. Returns its recipients, or undefined if the file exists. */
export async function createFileWithValue(
  options: EncryptFileOptions,
  keys: readonly string[],
  value: string,
): Promise<readonly string[] | undefined> {
  const { path } = options;
  if (existsSync(path)) return undefined;
  if (!isYaml(path))
    throw new IchorError('not-found', `${path} does not exist, and only a YAML file can be created`, {
      hint: 'Check the path, or choose a name that ends in .sops.yaml.',
    });

  if (keys[0] === 'sops') throw new IchorError('invalid-input', `${path}: "${keys.join('.')}" cannot be set`);

  return createFileWithValues(
    options,
    keys.reduceRight<unknown>((inner, key) => ({ [key]: inner }), value),
  );
}

/** Resolves with the file's recipients, or with undefined if it exists. No plaintext reaches the disk. */
export async function createFileWithValues(
  options: EncryptFileOptions,
  values: unknown,
): Promise<readonly string[] | undefined> {
  const { path } = options;
  const encryption = await encryptionOf(options);
  const text = stringify(values, {
    defaultStringType: 'QUOTE_DOUBLE',
    defaultKeyType: 'PLAIN',
    doubleQuotedAsJSON: true,
    indent: 4,
    lineWidth: 0,
  });
  const encrypted = await encryptSops(text, encryption, contextOf(options));
  const isCreated = await createPrivateFile(path, requireSealed(encrypted, path, { isSecret: () => true }));

  return isCreated ? namesIn(encrypted) : undefined;
}

/** Sets one value of a SOPS file in place, under a new data key. Comments, order and recipients stay. */
export function setFileValue(
  options: Omit<EncryptFileOptions, 'recipients'>,
  keys: readonly string[],
  value: string,
): Promise<FileChange> {
  return withKeysAndLock(options, async (identities) => {
    const { path } = options;
    const context = contextOf(options);
    const before = await openSealed(path, identities);
    if (before.document.collections[0]?.isFlow === true)
      throw new IchorError('invalid-input', `${path} is a SOPS file in JSON format, in which Ichor sets no values`, {
        hint: `${NOTHING_CHANGED} Run \`sops edit ${shellWord(path)}\`.`,
      });

    const { opened, whyKeyStays } = await withNewDataKey(before, context);
    const text = setSopsValue(opened, keys, value, context);
    const { rule } = opened.metadata;
    const sealed = requireSealed(text, path, {
      isSecret: (at) => at.join('.') === keys.join('.') && !isMeantReadable(at),
      hint: `The file has the rule \`${rule.key}: ${rule.value}\`. Choose a key that it encrypts, or another file.`,
    });
    await replacePrivateFile(path, await readBack(sealed, dataKeyOf(opened), path));

    return { whyKeyStays };
  });
}

async function openSealed(path: string, identities: Identities): Promise<OpenedSops> {
  const content = readBytes(path);
  if (isAgeFile(content))
    throw new IchorError('invalid-input', `${path} is encrypted with age as a whole, and is not a SOPS file`, {
      hint: `${NOTHING_CHANGED} \`ichor secrets decrypt FILE\` decrypts it, and \`ichor secrets rotate FILE\` encrypts it for other keys.`,
    });

  const text = textOf(content) ?? '';
  refuseFlatSops(text, path);

  const opened = await openSops(text, path, identities);
  refuseFalselyEncrypted(opened.text, path);
  return opened;
}

/** Loads the keys and tries them before taking the lock, so that a prompt for a passphrase or a PIN does not block other commands. */
async function withKeysAndLock<Result>(
  { path, identities }: Pick<EncryptFileOptions, 'path' | 'identities'>,
  change: (identities: Identities) => Promise<Result>,
): Promise<Result> {
  const text = textOf(readBytes(path)) ?? '';
  const keys = await identities();
  if (isSopsText(text)) await openSops(text, path, keys);
  return withFileEditLock(path, () => change(keys));
}

async function encryptionOf(options: EncryptFileOptions): Promise<SopsEncryption> {
  const rule = await findCreationRule(options.path, readOptionalFile).catch((reason: unknown) => {
    // Explicit recipients do not need a matching rule.
    if (options.recipients === undefined) throw reason;
    return undefined;
  });
  if (rule !== undefined) return options.recipients === undefined ? rule : onlyFor(options.recipients, rule);

  const fallback = (await options.fallback?.()) ?? { recipients: options.recipients ?? [] };
  if (namesOf(fallback).length > 0) return fallback;

  throw new IchorError(
    'secret-unavailable',
    `${options.path} cannot be encrypted: no recipient was given, and no .sops.yaml with rules is in its directory or above`,
    {
      hint: options.recipientHint ?? 'Pass a public key with --age age1…, or write a .sops.yaml.',
    },
  );
}

function readBytes(path: string): Uint8Array {
  try {
    return readFileBytes(path);
  } catch (cause) {
    if (cause instanceof IchorError) throw cause;
    throw new IchorError('not-found', `${path} cannot be read: ${describeFileError(cause)}`, { cause });
  }
}

/** Returns undefined for binary content. */
function textOf(content: Uint8Array): string | undefined {
  try {
    return decodeStoredText(content, 'the file');
  } catch {
    return undefined;
  }
}

function isYaml(path: string): boolean {
  return ['.yaml', '.yml'].includes(extname(path));
}

function isSameSet(left: readonly string[], right: readonly string[]): boolean {
  return left.length === right.length && left.every((value) => right.includes(value));
}
