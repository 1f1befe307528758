/** Wraps and unwraps the data key that encrypts the values of a SOPS file. Plain age keys need no program; all others go through `sops`. */
import { IchorError } from '../../base/errors.ts';
import { listField } from '../../base/record.ts';
import type { Random } from '../../base/system.ts';
import { canEncryptFor, encryptAge } from '../age.ts';
import { missingKeyHint, type Identities } from '../identities.ts';
import { keyNames } from './key-names.ts';
import { asKeyRule, keysOfBlock, type SopsRecipients } from './key-rule.ts';
import { keysOfAge, type AgeEntry, type SopsKeys } from './metadata.ts';
import { openOwnKey } from './own-key.ts';
import type { DataKey } from './program.ts';
import type { SopsProgram } from './sops-keys.ts';

export interface KeyContext {
  /** The file name shown in messages. */
  readonly file: string;
  readonly random: Random;
  /** Asked only if the file gets keys that need `sops`. */
  readonly identities?: () => Promise<Identities>;
}

/** Encrypts the data key for each recipient. */
export async function wrapKey(
  dataKey: Uint8Array,
  recipients: readonly string[],
  mayBeEmpty = false,
): Promise<AgeEntry[]> {
  const wanted = [...new Set(recipients)];
  if (wanted.length === 0 && !mayBeEmpty) {
    throw new IchorError('invalid-input', 'no recipients to encrypt for', {
      hint: 'Specify at least one age recipient (age1…), or write a .sops.yaml.',
    });
  }

  const entries: AgeEntry[] = [];
  for (const recipient of wanted) {
    const file = await encryptAge(dataKey, { recipients: [recipient], armor: true });
    entries.push({ recipient, enc: `${new TextDecoder().decode(file).trimEnd()}\n` });
  }

  return entries;
}

export function recipientsOf({ age, otherKeys, keyGroups, fields }: SopsKeys): SopsRecipients {
  const recipients = [...new Set(age.map(({ recipient }) => recipient))];
  return otherKeys.length === 0 && keyGroups === undefined
    ? { recipients }
    : { recipients, allKeys: keysOfBlock(fields) };
}

export function namesOf(recipients: SopsRecipients): readonly string[] {
  return recipients.allKeys === undefined ? recipients.recipients : keyNames(asKeyRule(recipients));
}

/** A mistyped recipient needs no `sops`: it is refused either way, and may be a private key, which must not reach a file. */
export async function needsSops({ recipients, allKeys }: SopsRecipients): Promise<boolean> {
  const isOfSops = (one: string): boolean => /^(?:ssh-|age1[a-z0-9.+_-]+1[a-z0-9]+$)/.test(one);
  if (!recipients.every((one) => /^(?:age1|ssh-)/.test(one))) return false;
  return allKeys !== undefined || (recipients.some(isOfSops) && !(await canEncryptFor(recipients)));
}

/** A key from `sops` is returned only once a key of this computer has unwrapped it. Calls with one `purpose` get the same one. */
export async function newDataKey(wanted: SopsRecipients, context: KeyContext, purpose?: string): Promise<DataKey> {
  if (!(await needsSops(wanted))) {
    const dataKey = context.random.bytes(32);
    return { dataKey, keys: keysOfAge(await wrapKey(dataKey, wanted.recipients)) };
  }

  const identities = await context.identities?.();
  let stage = 'cannot be encrypted';

  try {
    const sops = requireSops(identities);
    const made = await sops.newKey(wanted, purpose);
    stage = 'would not open on this computer once it is encrypted';
    const back = (await openOwnKey(made.keys, identities?.keys ?? [])).dataKey ?? (await sops.unwrap(made.keys));
    if (Buffer.compare(back, made.dataKey) !== 0)
      throw new IchorError('secret-unavailable', 'sops has returned another data key');

    return made;
  } catch (cause) {
    if (!isFailureOfSops(cause)) throw cause;
    throw new IchorError(
      'secret-unavailable',
      `${context.file} ${stage} for ${namesOf(wanted).join(', ')}: ${cause.message}`,
      { cause, hint: `Nothing was written. ${sopsHint(cause)}` },
    );
  }
}

/** The plain age keys of a rule for which `sops` has failed. Rethrows `reason` unless they can stand for it. */
export async function ageKeysInstead(wanted: SopsRecipients, reason: unknown): Promise<readonly string[]> {
  const { recipients, allKeys = {} } = wanted;
  const isSplit = listField(allKeys, 'key_groups').length > 1;
  if (isFailureOfSops(reason) && !isSplit && (await canEncryptFor(recipients))) return recipients;
  throw reason;
}

export function isFailureOfSops(reason: unknown): reason is IchorError {
  return reason instanceof IchorError && reason.code === 'secret-unavailable';
}

/** If no key matches, the error lists the file's recipients and the key sources that were searched. */
export async function unwrapKey(keys: SopsKeys, file: string, identities: Identities): Promise<Uint8Array> {
  const { dataKey, shares } = await openOwnKey(keys, identities.keys);
  if (dataKey !== undefined) return dataKey;

  const { keyGroups, otherKeys } = keys;
  const { recipients } = recipientsOf(keys);
  const isForSops = otherKeys.length > 0 || identities.hasKeysOfSops === true || (await needsSops({ recipients }));
  const need =
    keyGroups === undefined || isForSops
      ? `no key to decrypt ${file}`
      : `${file} needs keys from ${keyGroups.threshold} of its ${keyGroups.groups.length} key groups, but keys were found for only ${shares}`;
  const message = `${need}; it is encrypted for ${namesOf(recipientsOf(keys)).join(', ')}`;
  if (!isForSops) throw new IchorError('secret-unavailable', message, { hint: missingKeyHint(identities) });

  try {
    return await requireSops(identities).unwrap(keys);
  } catch (cause) {
    if (!isFailureOfSops(cause)) throw cause;
    const hint = [sopsHint(cause), ...(recipients.length > 0 ? [missingKeyHint(identities)] : [])].join(' ');
    throw new IchorError('secret-unavailable', `${message}, and ${cause.message}`, { cause, hint });
  }
}

function requireSops(identities: Identities | undefined): SopsProgram {
  if (identities?.sops !== undefined) return identities.sops;
  throw new IchorError('secret-unavailable', 'sops is not allowed to run here', {
    hint: 'Add an age key of this computer to the file, or start `ichor watch` with --allow-exec.',
  });
}

function sopsHint({ hint }: IchorError): string {
  return hint ?? 'Unlock the key or sign in to its service, so that `sops decrypt` works here, and run this again.';
}
