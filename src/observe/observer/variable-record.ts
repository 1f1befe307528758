/**
 * The record of the values that variables have had, as keyed digests. The cluster keeps it for all computers. The computer that sends a value
 * notes it first, since Kubernetes may be down, or not there yet.
 */
import * as z from 'zod';
import type { ObjectServer } from '../../kubernetes/port.ts';
import { getRecord, putRecord, RECORDS } from '../../kubernetes/records.ts';
import type { Redactor } from '../../secrets/redact.ts';
import type { Notes } from '../../store/notes.ts';
import type { Digest } from '../machine-config/digest.ts';

export interface VariableDeps {
  /** The current values of the file's variables. Samples are left out. */
  readonly variables?: readonly string[];
  readonly digest: Digest;
  readonly notes?: Notes;
  readonly redactor?: Pick<Redactor, 'isHarmless'>;
}

const MAX_RETIRED = 50;
const NOTE = 'sent-variables.json';
const NOTE_FORM = z.object({ v: z.literal(1), marks: z.array(z.string()) });

/** A failed write is ignored, since the cluster has its own record. */
export async function noteVariables(deps: VariableDeps): Promise<void> {
  const marks = updatedMarks(deps, await readNotedMarks(deps.notes), []);

  if (marks !== undefined) await deps.notes?.write(NOTE, JSON.stringify({ v: 1, marks })).catch(() => undefined);
}

/** Also records what this computer has sent while the cluster could not be written to. */
export async function recordVariables(deps: VariableDeps, objects: ObjectServer, signal: AbortSignal): Promise<void> {
  const noted = await readNotedMarks(deps.notes);
  if (noted.length === 0 && (deps.variables ?? []).length === 0) return;

  const marks = updatedMarks(deps, await readMarks(objects, signal), noted);
  if (marks !== undefined)
    await putRecord(objects, RECORDS.variables, { data: { marks: marks.join(' ') } }, { signal });
}

/** The current values first. Undefined if nothing is new. */
function updatedMarks(
  { variables = [], digest, redactor }: VariableDeps,
  before: readonly string[],
  noted: readonly string[],
): readonly string[] | undefined {
  const all = variables.map((value) => markOf(value, digest));
  const current = variables
    .filter((value) => redactor?.isHarmless(value) !== true)
    .map((value) => markOf(value, digest));

  // What the record lacks of the note is newer than the record, unless the record is full and has dropped it.
  const missing = noted.filter((mark) => !before.includes(mark));
  const former = before.length < MAX_RETIRED ? [...missing, ...before] : [...before, ...missing];
  const marks = [...new Set([...current, ...former.filter((mark) => !all.includes(mark)).slice(0, MAX_RETIRED)])];

  return marks.length === before.length && marks.every((mark) => before.includes(mark)) ? undefined : marks;
}

export async function readMarks(objects: ObjectServer, signal: AbortSignal): Promise<readonly string[]> {
  const found = await getRecord(objects, RECORDS.variables, { signal });
  return found?.data['marks']?.match(/\d+:\w+/g) ?? [];
}

/** Empty if there is no note, or a newer Ichor wrote it. */
export async function readNotedMarks(notes: Notes | undefined): Promise<readonly string[]> {
  try {
    return NOTE_FORM.parse(JSON.parse((await notes?.read(NOTE)) ?? '')).marks;
  } catch {
    return [];
  }
}

export function markOf(value: string, digest: Digest): string {
  return `${value.length}:${digest(`variable ${value}`).slice(0, 16)}`;
}
