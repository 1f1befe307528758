/**
 * A setting becomes a key only if the file stays valid. Ichor may render a key as a document that Talos refuses beside a field which remained
 * a patch, such as ResolverConfig beside `disableSearchDomain`.
 */
import type { Key } from '../../spec/import/settings.ts';
import type { ImportReport } from './report.ts';
import { IchorError } from '../../base/errors.ts';

export interface Attempt<Report> {
  readonly report: Report;
  /** The keys of the file whose settings patches could carry instead. */
  readonly keys: readonly Key[];
  /** The number of errors in the rendered configs. */
  readonly errors: number;
}

/** Imports again without each key while the file has errors. A key stays out if that removes an error and changes no config. */
export async function importWithValidKeys<Report extends ImportReport>(
  attempt: (asPatches: readonly Key[]) => Promise<Attempt<Report>>,
): Promise<Report> {
  const asPatches: Key[] = [];
  let best = await attempt(asPatches);

  for (const key of best.keys) {
    if (best.errors === 0) break;

    const other = await attempt([...asPatches, key]).catch((reason: unknown) => {
      if (reason instanceof IchorError) return undefined;
      throw reason;
    });
    if (other === undefined) continue;
    if (other.errors >= best.errors || changesOf(other.report) > changesOf(best.report)) continue;

    asPatches.push(key);
    best = other;
  }

  return best.report;
}

function changesOf({ differences, notCompared }: ImportReport): number {
  return notCompared === undefined ? differences.filter(({ isSameMeaning }) => !isSameMeaning).length : Infinity;
}
