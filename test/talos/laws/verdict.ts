/** Judges the two laws from the snapshots of a scenario and from what its runs announced. */
import { NOISE } from './noise.ts';
import type { Sample } from './sample.ts';
import type { Snapshot } from './snapshot.ts';

export const LAWS = {
  reboot: 'After apply, a reboot changes nothing that the run did not announce.',
  revert: 'After an edit and its revert, the node is as before, apart from what the run announced.',
} as const;

/** Two snapshots that a law wants equal. */
export interface Comparison {
  readonly law: keyof typeof LAWS;
  readonly edit: 'added' | 'changed' | 'removed';
  readonly before: Snapshot;
  readonly after: Snapshot;
  /** The notices and warnings of the last run, and its closing words. */
  readonly announced: readonly string[];
}

export interface Breach extends Pick<Comparison, 'law' | 'edit'> {
  /** Empty if no sample claims the key. */
  readonly samples: readonly string[];
  readonly line: string;
}

function differingKeys(before: Snapshot, after: Snapshot): readonly string[] {
  return Object.keys({ ...before, ...after }).filter(
    (key) => before[key] !== after[key] && !NOISE.some(([keys]) => keys.test(key)),
  );
}

export function breachesOf({ law, edit, before, after, announced }: Comparison, all: readonly Sample[]): Breach[] {
  return differingKeys(before, after).flatMap((key) => {
    const samples = all.filter(({ shows }) => shows.test(key));
    const isAnnounced = ({ says, covers }: Sample): boolean =>
      covers?.test(key) !== false && announced.some((text) => says?.test(text));
    if (samples.some(isAnnounced)) return [];
    const line = `${key}: ${before[key] ?? '(none)'} -> ${after[key] ?? '(none)'}`.replaceAll('\n', '\\n');
    return { law, edit, samples: samples.map(({ name }) => name), line };
  });
}

/** The samples that changed nothing in the snapshot, and so would keep every law. */
export function unseenSamples(without: Snapshot, added: Snapshot, samples: readonly Sample[]): readonly string[] {
  const keys = differingKeys(without, added);
  return samples.filter(({ shows }) => !keys.some((key) => shows.test(key))).map(({ name }) => name);
}

export function reportOf(breaches: readonly Breach[], samples: readonly Sample[]): string {
  const sections = Object.entries(LAWS).flatMap(([name, text]) => {
    const own = breaches.filter(({ law }) => law === name);
    const names = [...new Set(own.flatMap((one) => one.samples))];

    return [
      text,
      `  ${names.length} of ${samples.length} samples break it${names.length === 0 ? '' : `: ${names.join(', ')}`}`,
      ...own.map((one) => `  ${one.edit} [${one.samples.join(', ') || 'no sample'}] ${one.line}`),
    ];
  });
  return sections.join('\n');
}
