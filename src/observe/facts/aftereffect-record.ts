/** Records on a Node what its edits have left in this boot, so that any computer can finish or report it. */
import * as z from 'zod';
import type { Aftereffect } from '../../talos/aftereffects/aftereffect.ts';
import type { KubernetesCallOptions, ObjectServer } from '../../kubernetes/port.ts';
import { RECORDS } from '../../kubernetes/records.ts';
import type { Digest } from '../machine-config/digest.ts';

export interface AftereffectRecord {
  /** The record counts only during this boot. */
  readonly bootId: string;
  readonly entries: readonly Aftereffect[];
  /** Ichor 0.7.0 has written values of the machine config into the annotation. `entries` lacks them. */
  readonly hasClearValues?: true;
}

const text = z.string().optional();
const entry = z.object({
  kind: z.enum(['restart-kubelet', 'restart-dns', 'stays']),
  memory: z.string(),
  key: z.string(),
  text: z.string(),
  instead: text,
  from: text,
  to: text,
});
const record = z.object({ bootId: z.string(), entries: z.array(z.unknown()) });

type WrittenRecord = z.infer<typeof record>;

/** Marks an entry whose `from` and `to` are digests. Ichor 0.7.0 keeps the mark when it rewrites the annotation. */
const DIGESTED = { isDigested: true } as const;

/** The memories whose values Ichor 0.7.0 had digested already. */
const ALWAYS_DIGESTED: readonly string[] = ['module', 'udev', 'etcFile', 'containers'];

/** Returns undefined if the annotation is missing or malformed. Entries of a newer Ichor are left out. */
export function parseAftereffects(annotations: Readonly<Record<string, string>>): AftereffectRecord | undefined {
  const written = readAnnotation(annotations);
  if (written === undefined) return undefined;

  const known = written.entries.filter(isKnownEntry);
  const entries = known.map((entry) => {
    const { from: _from, to: _to, ...withoutValues } = entry;
    return { ...(hasClearValues(entry) ? withoutValues : entry), text: withoutCommands(entry.text) };
  });

  return { bootId: written.bootId, entries, hasClearValues: known.some(hasClearValues) || undefined };
}

/**
 * Anyone who may annotate a Node can write this text, and the views show text in backticks as an Ichor command. Ichor's own texts
 * quote only a setting, with or without its value.
 */
function withoutCommands(sentence: string): string {
  return sentence
    .replaceAll(/\s+/g, ' ')
    .replaceAll(/`[\w.-]+(?:: \w+)?`|`/g, (quoted) => (quoted === '`' ? "'" : quoted));
}

function readAnnotation(annotations: Readonly<Record<string, string>>): WrittenRecord | undefined {
  const written = annotations[RECORDS.aftereffects.name];
  if (written === undefined) return undefined;

  try {
    return record.parse(JSON.parse(written));
  } catch {
    return undefined;
  }
}

function isKnownEntry(value: unknown): value is Aftereffect {
  return entry.safeParse(value).success;
}

function hasClearValues(written: Aftereffect): boolean {
  const hasValue = (written.from ?? written.to) !== undefined;

  return hasValue && !('isDigested' in written) && !ALWAYS_DIGESTED.includes(written.memory);
}

export interface AnnotatedNode {
  readonly objects: ObjectServer;
  readonly name: string;
  readonly digest: Digest;
  /** Removes secrets from the sentences, which quote public values. */
  readonly redact: <T>(value: T) => T;
}

/** `change` gets the entries of this boot as the Node has them now. */
export function updateAftereffects(
  node: AnnotatedNode & { readonly bootId: string },
  change: (entries: readonly Aftereffect[]) => readonly Aftereffect[],
  options: KubernetesCallOptions,
): Promise<void> {
  return rewrite(node, options, (present) => {
    const all = present?.bootId === node.bootId ? present.entries : [];
    const changed = change(all.filter(isKnownEntry)).map((entry) => ({ ...entry, ...DIGESTED }));

    return { bootId: node.bootId, entries: [...changed, ...all.filter((entry) => !isKnownEntry(entry))] };
  });
}

/** Digests the values that Ichor 0.7.0 has written, whichever boot they belong to. */
export function cleanAftereffects(node: AnnotatedNode, { signal }: KubernetesCallOptions): Promise<void> {
  return rewrite(node, { signal }, (present) => present);
}

/** Every write digests the entries of Ichor 0.7.0 and passes the redactor. */
async function rewrite(
  { objects, name, digest, redact }: AnnotatedNode,
  options: KubernetesCallOptions,
  change: (present: WrittenRecord | undefined) => WrittenRecord | undefined,
): Promise<void> {
  const address = { apiVersion: 'v1', plural: 'nodes', name };
  const node = await objects.get(address, options);
  if (node === undefined) return;

  const written = readAnnotation(node.metadata.annotations ?? {});
  const present = written && { ...written, entries: written.entries.map((entry) => withDigests(entry, digest)) };
  const next = change(present);
  const isEmpty = next === undefined || next.entries.length === 0;
  if (present === undefined && isEmpty) return;

  const value = isEmpty ? null : JSON.stringify({ bootId: next.bootId, entries: redact(next.entries) });
  await objects.merge(address, { metadata: { annotations: { [RECORDS.aftereffects.name]: value } } }, options);
}

function withDigests(written: unknown, digest: Digest): unknown {
  if (!isKnownEntry(written) || !hasClearValues(written)) return written;

  const { from, to } = written;
  return { ...written, from: from && digest(from), to: to && digest(to), ...DIGESTED };
}
