/** What a bench reports, and what all benches share. */

export interface BenchResult {
  readonly name: string;
  /** What is measured, in `unit`. */
  readonly value: number;
  readonly unit: 'ms' | 'ratio' | 'percent' | 'MiB';
  /** The bound that holds, and whether the value keeps it; absent for figures that are only reported. */
  readonly limit?: { readonly atMost?: number; readonly atLeast?: number };
  readonly detail: string;
}

export function keepsLimit(result: BenchResult): boolean {
  const { value, limit } = result;
  return (
    (limit?.atMost === undefined || value <= limit.atMost) && (limit?.atLeast === undefined || value >= limit.atLeast)
  );
}

/** Certificates from the environment cost every start of Node.js time that is not ours. */
export function benchEnvironment(): NodeJS.ProcessEnv {
  const { NODE_EXTRA_CA_CERTS: _, ...env } = process.env;
  return env;
}

export function median(values: readonly number[]): number {
  const sorted = values.toSorted((x, y) => x - y);
  const middle = Math.floor(sorted.length / 2);
  return sorted.length % 2 === 1
    ? (sorted[middle] ?? Number.NaN)
    : ((sorted[middle - 1] ?? Number.NaN) + (sorted[middle] ?? Number.NaN)) / 2;
}
