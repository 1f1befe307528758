/**
 * Remembers that a run's pod test has failed, until a later test shows otherwise. `ichor status` starts no pods, so it would else call such a
 * cluster healthy.
 */
import * as z from 'zod';
import type { ObjectServer } from '../../kubernetes/port.ts';
import { getRecord, putRecord, RECORDS, removeRecord } from '../../kubernetes/records.ts';
import { textAt } from '../../talos/effective/accessors.ts';
import type { ProbeResult } from '../object-evidence.ts';
import { probeFaults } from './comparison.ts';

/** What pods on a Node could not do. */
export interface FailedTest {
  readonly node: string;
  readonly what: string;
  /** It had failed before the run too. */
  readonly isOld?: boolean | undefined;
  /** The settings and lines of the change that the failure followed, if the nodes have kept it. */
  readonly suspects?: string | undefined;
}

const KEY = 'failed.json';
const FAILED_TESTS = z.array(
  z.object({ node: z.string(), what: z.string(), isOld: z.boolean().optional(), suspects: z.string().optional() }),
);
const TIMEOUT_MS = 10_000;

export async function readFailedTests(objects: ObjectServer, signal: AbortSignal): Promise<readonly FailedTest[]> {
  const record = await getRecord(objects, RECORDS.probeFailure, { signal, timeoutMs: TIMEOUT_MS });
  const text = textAt(record, 'data', KEY);

  return text === undefined ? [] : FAILED_TESTS.parse(JSON.parse(text));
}

/** Replaces the record, or removes it if no test is left. */
export async function recordFailedTests(
  objects: ObjectServer,
  tests: readonly FailedTest[],
  signal: AbortSignal,
): Promise<void> {
  const options = { signal, timeoutMs: TIMEOUT_MS };
  if (tests.length === 0) return removeRecord(objects, RECORDS.probeFailure, options);

  const text = JSON.stringify(tests.map(({ node, what, isOld, suspects }) => ({ node, what, isOld, suspects })));
  return putRecord(objects, RECORDS.probeFailure, { data: { [KEY]: text } }, options);
}

/** Forgets the failures that these results disprove. A node that was not tested keeps its failures. */
export async function forgetPassedTests(
  objects: ObjectServer,
  results: readonly ProbeResult[],
  signal: AbortSignal,
): Promise<void> {
  const recorded = await readFailedTests(objects, signal);
  const remaining = stillFailing(recorded, results);

  if (remaining.length < recorded.length) await recordFailedTests(objects, remaining, signal);
}

export function stillFailing(recorded: readonly FailedTest[], results: readonly ProbeResult[]): readonly FailedTest[] {
  const tested = new Set(results.flatMap(({ kind, node }) => (kind === 'tested' ? node : [])));
  const faults = probeFaults([], results);

  return recorded.filter(
    ({ node, what }) => !tested.has(node) || faults.some((fault) => fault.node === node && fault.what === what),
  );
}
