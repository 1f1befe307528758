/**
 * Lets the installed `sops` wrap and unwrap data keys, for the kinds of keys that only it can use. It never sees a file's values. A data key
 * passes between the two programs encrypted for an age key that is made for one call, and whose private half stays in memory.
 */
import { IchorError } from '../../base/errors.ts';
import { fieldsOf, listField, type Fields } from '../../base/record.ts';
import { generateIdentity } from '../age.ts';
import { keyNames } from './key-names.ts';
import { alsoFor, asKeyRule, type SopsRecipients } from './key-rule.ts';
import { readKeys, SOPS_VERSION, type SopsKeys } from './metadata.ts';
import { openOwnKey } from './own-key.ts';

export interface SopsCall {
  readonly action: 'updatekeys' | 'encrypt';
  /** The only creation rule. */
  readonly rule: Fields;
  /** The content of a JSON file. It must hold nothing secret in the clear. */
  readonly content: Fields;
}

/** Resolves with the file as sops has left it. Rejects with the reason. */
export type RunSops = (call: SopsCall) => Promise<Fields>;

export interface DataKey {
  readonly dataKey: Uint8Array;
  readonly keys: SopsKeys;
}

export async function unwrapWithSops(run: RunSops, { fields }: SopsKeys): Promise<Uint8Array> {
  const { identity, recipient } = await generateIdentity();
  const sops = { ...fields, lastmodified: '2000-01-01T00:00:00Z', mac: '', version: SOPS_VERSION };
  const file = await run({ action: 'updatekeys', rule: { age: recipient }, content: { value: '', sops } });
  return requireKey(readKeys(fieldsOf(file['sops'])), identity);
}

export async function newKeyFromSops(run: RunSops, wanted: SopsRecipients): Promise<DataKey> {
  const { identity, recipient } = await generateIdentity();
  const file = await run({ action: 'encrypt', rule: asKeyRule(alsoFor([recipient], wanted)), content: { value: '' } });
  const block = fieldsOf(file['sops']);
  const keys = readKeys(withoutRecipient(block, recipient));
  const names = keyNames(keys.fields);
  const expected = keyNames(asKeyRule(wanted));
  if (names.length !== expected.length || !expected.every((name) => names.includes(name)))
    throw new IchorError('secret-unavailable', `sops has encrypted for ${names.join(', ') || 'no key'} instead`);

  return { dataKey: await requireKey(readKeys(block), identity), keys };
}

async function requireKey(keys: SopsKeys, identity: string): Promise<Uint8Array> {
  const { dataKey } = await openOwnKey(keys, [identity]);
  if (dataKey === undefined) throw new IchorError('secret-unavailable', 'sops has returned no data key');
  return dataKey;
}

function withoutRecipient(holder: Fields, recipient: string): Fields {
  const groups = listField(holder, 'key_groups').map((group) => withoutRecipient(fieldsOf(group), recipient));
  const age = listField(holder, 'age').filter((entry) => fieldsOf(entry)['recipient'] !== recipient);
  return { ...holder, age, key_groups: groups };
}
