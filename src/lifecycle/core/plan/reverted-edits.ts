/** Remembers in the cluster which edits were reverted, so that no view offers such an edit as if it were new. */
import * as z from 'zod';
import type { ObjectServer } from '../../../kubernetes/port.ts';
import { getRecord, putRecord, RECORDS, removeRecord } from '../../../kubernetes/records.ts';
import { isEditPending, unchangedEdits, upgradeTargetOf, type EditInput, type HeldEdit } from './held-edits.ts';
import type { Plan } from './plan.ts';

export interface RevertedEdit {
  readonly at: number;
  /** The failure that caused the revert, without secrets. */
  readonly why: string;
  readonly edits: readonly HeldEdit[];
}

const KEY = 'reverts.json';
const MAX_REVERTS = 5;
const TIMEOUT_MS = 10_000;
const EDIT = z.object({ node: z.string(), settings: z.record(z.string(), z.string()), target: z.string().optional() });
const REVERTS = z.array(z.object({ at: z.number(), why: z.string(), edits: z.array(EDIT) }));

/** The oldest comes first. */
export async function readReverts(objects: ObjectServer, signal: AbortSignal): Promise<readonly RevertedEdit[]> {
  const record = await getRecord(objects, RECORDS.reverts, { signal, timeoutMs: TIMEOUT_MS });

  return REVERTS.parse(JSON.parse(record?.data[KEY] ?? '[]'));
}

export async function writeReverts(
  objects: ObjectServer,
  reverts: readonly RevertedEdit[],
  signal: AbortSignal,
): Promise<void> {
  const options = { signal, timeoutMs: TIMEOUT_MS };
  if (reverts.length === 0) return removeRecord(objects, RECORDS.reverts, options);

  return putRecord(objects, RECORDS.reverts, { data: { [KEY]: JSON.stringify(reverts.slice(-MAX_REVERTS)) } }, options);
}

/** Returns the reverts whose edit the file still has unchanged, and the cluster still lacks. */
export function pendingReverts(
  reverts: readonly RevertedEdit[],
  input: EditInput,
  plan: Plan,
): readonly RevertedEdit[] {
  const targets = new Set([...plan.steps, ...(plan.held ?? []).map(({ step }) => step)].map(upgradeTargetOf));
  const isPending = (edit: HeldEdit): boolean =>
    edit.target === undefined ? isEditPending(edit, input.observation) : targets.has(edit.target);

  return reverts.filter(({ edits }) => unchangedEdits(edits, input).some(isPending));
}

/** Describes the last revert of a pending edit. Undefined if none is known. The record is only advice, so a failed read stops nothing. */
export async function describeRevert(
  objects: ObjectServer | undefined,
  { input, plan }: { readonly input: EditInput; readonly plan: Plan },
  signal: AbortSignal,
): Promise<string | undefined> {
  const hasEdits = plan.steps.length + plan.differences.length > 0 || plan.held !== undefined;
  if (objects === undefined || input.observation.kubernetes.kind === 'unread' || !hasEdits) return undefined;

  const reverts = await readReverts(objects, signal).catch(() => void signal.throwIfAborted());
  const last = pendingReverts(reverts ?? [], input, plan).at(-1);
  if (last === undefined) return undefined;

  return `this edit was reverted on ${new Date(last.at).toISOString().slice(0, 16).replace('T', ' at ')} UTC (${last.why})`;
}
