/** Renders a disk budget, or a disk's partitions, as a one-line bar with a legend. The output is plain text; the caller adds colours. */
import { decimalAndBinarySize } from '../../base/byte-size.ts';
import type { BudgetPartition, DiskBudget } from './budget.ts';

export interface DiskBar {
  /** Exactly `width` characters. */
  readonly bar: string;
  readonly legend: readonly string[];
}

const SYSTEM = '▓';
const EPHEMERAL = '▒';
const VOLUMES = ['█', '▞', '▚', '▤', '▥', '▦'];
const FREE = '·';

/** The small system partitions share the first segment. The bar ends in `!` if the disk is too small. */
export function renderDiskBar(budget: DiskBudget, width: number): DiskBar {
  const segments = budgetSegments(budget);
  const cells = Math.max(width, segments.length + 2);
  const total = Number(budget.diskSizeBytes + budget.overByBytes);
  let bar = '';
  let before = 0n;

  for (const segment of segments) {
    before += segment.sizeBytes;
    const end = Math.max(bar.length + (segment.sizeBytes > 0n ? 1 : 0), Math.round((Number(before) / total) * cells));
    bar += segment.glyph.repeat(Math.max(0, Math.min(end, cells) - bar.length));
  }

  const isOverBudget = budget.overByBytes > 0n;
  const rest = isOverBudget ? '!' : FREE;
  bar = isOverBudget && bar.length >= cells ? bar.slice(0, cells - 1) : bar;

  return {
    bar: `${bar}${rest.repeat(Math.max(0, cells - bar.length))}`.slice(0, cells),
    legend: legendOf(budget, segments),
  };
}

/** A partition without a label is one of Talos' small ones, or of another system. */
export type Stretch = { readonly sizeBytes: number } & ({ readonly label?: string } | { readonly isFree: true });

/** Draws the stretches of a disk in their order. Each takes at least one character. */
export function renderPartitionBar(stretches: readonly Stretch[], width: number): DiskBar {
  const total = stretches.reduce((sum, { sizeBytes }) => sum + sizeBytes, 0);
  const sums = new Map<string, number>();
  let bar = '';
  let before = 0;
  let volumes = 0;

  for (const [index, stretch] of stretches.entries()) {
    const label = 'isFree' in stretch ? 'free' : (stretch.label ?? 'other');
    const glyph = { free: FREE, other: SYSTEM, EPHEMERAL }[label] ?? VOLUMES[volumes++ % VOLUMES.length] ?? '█';
    before += stretch.sizeBytes;
    const end = Math.min(Math.round((before / total) * width), width - (stretches.length - 1 - index));
    bar += glyph.repeat(Math.max(bar.endsWith(glyph) ? 0 : 1, end - bar.length));
    sums.set(`${glyph} ${label}`, (sums.get(`${glyph} ${label}`) ?? 0) + stretch.sizeBytes);
  }

  return { bar, legend: [...sums].map(([name, bytes]) => `${name} ${decimalAndBinarySize(BigInt(bytes))}`) };
}

interface Segment {
  readonly glyph: string;
  readonly label: string;
  readonly sizeBytes: bigint;
}

function budgetSegments(budget: DiskBudget): readonly Segment[] {
  const system = budget.partitions.filter(({ kind }) => kind === 'system');
  const rest = budget.partitions.filter(({ kind }) => kind !== 'system');
  const sum = system.reduce((total, { sizeBytes }) => total + sizeBytes, 0n);
  let volume = 0;
  const others = rest.map((partition): Segment => {
    const glyph = partition.kind === 'ephemeral' ? EPHEMERAL : (VOLUMES[volume++ % VOLUMES.length] ?? '█');
    return { glyph, label: partition.label, sizeBytes: displayedBytes(partition) };
  });

  return [
    ...(system.length === 0
      ? []
      : [{ glyph: SYSTEM, label: system.map(({ label }) => label).join('+'), sizeBytes: sum }]),
    ...others,
  ];
}

/** The size to draw. On an over-committed disk this is the requested size, which can exceed the allocated size. */
function displayedBytes({ sizeBytes, neededBytes }: BudgetPartition): bigint {
  return neededBytes > sizeBytes ? neededBytes : sizeBytes;
}

function legendOf(budget: DiskBudget, segments: readonly Segment[]): readonly string[] {
  const last =
    budget.overByBytes > 0n
      ? `! short by ${decimalAndBinarySize(budget.overByBytes)}`
      : `${FREE} free ${decimalAndBinarySize(budget.freeBytes)}`;
  return [
    ...segments.map(({ glyph, label, sizeBytes }) => `${glyph} ${label} ${decimalAndBinarySize(sizeBytes)}`),
    last,
  ];
}
