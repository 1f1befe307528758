/** Records on a Node what its edits have left in this boot, so that any computer can finish or report it. */
import * as z from 'zod';
import type { Aftereffect } from '../../talos/aftereffects/aftereffect.ts';
import type { KubernetesCallOptions, ObjectServer } from '../../kubernetes/port.ts';
import { RECORDS } from '../../kubernetes/records.ts';

export interface AftereffectRecord {
  /** The record counts only during this boot. */
  readonly bootId: string;
  readonly entries: readonly Aftereffect[];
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

/** Undefined if the annotation is missing or malformed. Entries of a newer Ichor are left out. */
export function parseAftereffects(annotations: Readonly<Record<string, string>>): AftereffectRecord | undefined {
  const written = annotations[RECORDS.aftereffects.name];
  try {
    if (written === undefined) return undefined;
    const { bootId, entries } = record.parse(JSON.parse(written));
    return { bootId, entries: entries.filter((one): one is Aftereffect => entry.safeParse(one).success) };
  } catch {
    return undefined;
  }
}

/** `change` gets the entries of this boot as the Node has them now. */
export async function updateAftereffects(
  objects: ObjectServer,
  { name, bootId }: { readonly name: string; readonly bootId: string },
  change: (entries: readonly Aftereffect[]) => readonly Aftereffect[],
  options: KubernetesCallOptions,
): Promise<void> {
  const address = { apiVersion: 'v1', plural: 'nodes', name };
  const node = await objects.get(address, options);
  const present = parseAftereffects(node?.metadata.annotations ?? {});
  const entries = change(present?.bootId === bootId ? present.entries : []);
  if (node === undefined || (present === undefined && entries.length === 0)) return;
  const value = entries.length === 0 ? null : JSON.stringify({ bootId, entries });
  await objects.merge(address, { metadata: { annotations: { [RECORDS.aftereffects.name]: value } } }, options);
}
