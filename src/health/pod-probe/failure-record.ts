/**
 * Remembers that a pod test has failed, until a later test shows otherwise. `ichor status` starts no pods, so it would else call such a
 * cluster healthy.
 */
import * as z from 'zod';
import type { ObjectServer } from '../../kubernetes/port.ts';
import { getRecord, putRecord, RECORDS, removeRecord } from '../../kubernetes/records.ts';
import type { ProbeResult } from '../object-evidence.ts';
import { describeTest, isPathTest, type ProbeFault } from './comparison.ts';

/** What pods on a Node could not do. */
export interface FailedTest {
  readonly node: string;
  /** As in a `ProbeFault`. The records of earlier releases lack it. */
  readonly test?: string;
  readonly what: string;
  /** No change is known to have caused it: it had failed before the run too, or the doctor has found it. */
  readonly isOld?: boolean;
  /** The settings and lines of the change that the failure followed, if the nodes have kept it. */
  readonly suspects?: string;
  /** The edits that were under test, as `editMark` names them. All failures that followed a change share one list. */
  readonly edits?: readonly string[];
}

const KEY = 'failed.json';
const EDITS_KEY = 'edits.json';
const MARK_DIGITS = 12;
const FAILED_TESTS = z.array(
  z.object({
    node: z.string(),
    test: z.string().optional(),
    what: z.string(),
    isOld: z.boolean().optional(),
    suspects: z.string().optional(),
  }),
);
const TIMEOUT_MS = 10_000;

/** Names an edit by the keyed digests of its setting and of its new value. */
export function editMark(place: string, value: string): string {
  return `${place.slice(0, MARK_DIGITS)}=${value.slice(0, MARK_DIGITS)}`;
}

export function isEditOf(edit: string, place: string): boolean {
  return edit.startsWith(editMark(place, ''));
}

/** A failure without a `test` is known only by its wording. */
export function isSameTest(one: FailedTest, other: FailedTest): boolean {
  const key = one.test === undefined || other.test === undefined ? 'what' : 'test';

  return one.node === other.node && one[key] === other[key];
}

export async function readFailedTests(objects: ObjectServer, signal?: AbortSignal): Promise<readonly FailedTest[]> {
  const record = await getRecord(objects, RECORDS.probeFailure, { signal, timeoutMs: TIMEOUT_MS });
  const tests = FAILED_TESTS.parse(JSON.parse(record?.data[KEY] ?? '[]'));
  const edits = z.array(z.string()).parse(JSON.parse(record?.data[EDITS_KEY] ?? '[]'));

  return tests.map((test) => (edits.length === 0 || test.isOld === true ? test : { ...test, edits }));
}

/** Replaces the record, or removes it if no test is left. */
export async function recordFailedTests(
  objects: ObjectServer,
  tests: readonly FailedTest[],
  signal: AbortSignal,
): Promise<void> {
  const options = { signal, timeoutMs: TIMEOUT_MS };
  if (tests.length === 0) return removeRecord(objects, RECORDS.probeFailure, options);

  const text = JSON.stringify(
    tests.map(({ node, test, what, isOld, suspects }) => ({ node, test, what, isOld, suspects })),
  );
  const edits = JSON.stringify([...new Set(tests.flatMap((test) => test.edits ?? []))]);

  return putRecord(objects, RECORDS.probeFailure, { data: { [KEY]: text, [EDITS_KEY]: edits } }, options);
}

/** Adds failures that followed no change. What lies outside the cluster may be closed on purpose, and is left out. */
export async function recordOtherFaults(
  objects: ObjectServer,
  faults: readonly Pick<ProbeFault, 'node' | 'what' | 'test'>[],
  signal: AbortSignal,
): Promise<void> {
  const own = faults.filter(({ test }) => test !== 'upstream' && !test.startsWith('pull:'));
  if (own.length === 0) return;

  const recorded = await readFailedTests(objects, signal);
  const added = own.filter((fault) => !recorded.some((test) => isSameTest(test, fault)));

  await recordFailedTests(objects, [...recorded, ...added.map((fault) => ({ ...fault, isOld: true }))], signal);
}

/** Forgets the failures that these results disprove. A node that was not tested keeps its failures. */
export async function forgetPassedTests(
  objects: ObjectServer,
  results: readonly ProbeResult[],
  signal: AbortSignal,
  isOnlyForPods = false,
): Promise<void> {
  const recorded = await readFailedTests(objects, signal);
  const failing = stillFailing(recorded, results);
  const remaining = recorded.filter((one) => failing.includes(one) || (isOnlyForPods && !isPathTest(one.test ?? '')));

  if (remaining.length < recorded.length) await recordFailedTests(objects, remaining, signal);
}

export function stillFailing(recorded: readonly FailedTest[], results: readonly ProbeResult[]): readonly FailedTest[] {
  const tested = new Set(results.flatMap(({ kind, node }) => (kind === 'tested' ? node : [])));
  const faults = results.flatMap((result) =>
    result.kind === 'tested'
      ? result.failed.map((test) => ({ node: result.node, test, what: describeTest(test) }))
      : [],
  );

  return recorded.filter((test) => !tested.has(test.node) || faults.some((fault) => isSameTest(fault, test)));
}
