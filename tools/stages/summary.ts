// Collects what the test processes report, and prints it at the end of `npm test`.
import { existsSync, mkdtempSync, readFileSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import type { Stage, StageResult } from './sequence.ts';

const folder = mkdtempSync(join(tmpdir(), 'ichor-test-'));
process.once('exit', () => rmSync(folder, { recursive: true, force: true }));

/** The environment variables that name the files to which tests and the reporter append lines. */
export const REPORT_FILES = {
  ICHOR_SKIPS: join(folder, 'skips'),
  ICHOR_TOOK_PART: join(folder, 'took-part'),
  ICHOR_FILE_TIMES: join(folder, 'file-times'),
  ICHOR_FAILURES: join(folder, 'failures'),
};

export function renderSummary(
  results: readonly StageResult[],
  leftOut: readonly Stage[],
  notes: readonly string[] = [],
): string {
  const slowest = readLines(REPORT_FILES.ICHOR_FILE_TIMES)
    .map((line) => line.split('\t'))
    .sort(([left], [right]) => Number(right) - Number(left))
    .slice(0, 10)
    .map(([seconds = '', file]) => `${seconds.padStart(7)}  ${file}`);
  const programs = `Real programs that took part: ${readLines(REPORT_FILES.ICHOR_TOOK_PART).join(', ') || 'none'}`;

  return [
    ...(slowest.length === 0 ? [] : ['The ten slowest test files, in seconds:', ...slowest, programs]),
    ...readLines(REPORT_FILES.ICHOR_SKIPS).map((line) => `SKIPPED ${line}`),
    ...notes,
    ...(leftOut.length === 0 ? [] : ['Only `npm test -- --all` or `npm test -- STAGE` runs:']),
    ...leftOut.map(({ name, onRequest }) => `  ${name.padEnd(10)}${onRequest}`),
    ...readLines(REPORT_FILES.ICHOR_FAILURES).map((line) => `FAILED ${line}`),
    'Stages:',
    ...results.map(
      ({ name, state, seconds }) => `  ${name.padEnd(10)}${state}${seconds === undefined ? '' : ` in ${seconds} s`}`,
    ),
  ].join('\n');
}

function readLines(file: string): readonly string[] {
  return existsSync(file) ? [...new Set(readFileSync(file, 'utf8').split('\n').filter(Boolean))].sort() : [];
}
