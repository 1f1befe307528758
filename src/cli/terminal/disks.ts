/** Draws a usage bar for each disk of a node with volumes, showing Talos, EPHEMERAL and the volumes. */
import { decimalAndBinarySize } from '../../base/byte-size.ts';
import { renderDiskBar, renderPartitionBar, type Stretch } from '../../images/disks/bar.ts';
import type { DiskBudget } from '../../images/disks/budget.ts';
import { observedBudgets } from '../../images/disks/node-budget.ts';
import type { Plan } from '../../lifecycle/core/index.ts';
import { gapsBetween } from '../../observe/facts/free-space.ts';
import { isConfigured } from '../../observe/facts/node-state.ts';
import {
  nodeIn,
  valueOf,
  type NodeObservation,
  type Observation,
  type ObservedDisk,
  type ObservedVolume,
} from '../../observe/facts/observation.ts';
import type { NodeSpec } from '../../spec/model.ts';
import { isVolumeOf } from '../../talos/volume-ids.ts';
import type { Colours } from './colours.ts';

const WIDTH = 60;

interface DiskViewInput {
  readonly observation: Observation;
  readonly plan: Plan;
  /** If true, shows only disks that have a finding or are too small for their volumes. */
  readonly isBrief?: boolean;
}

/** Draws the partitions that exist, and the file's layout for a node that is not installed. Undefined if there is nothing to draw. */
export function renderPresentDisks(
  nodes: readonly NodeSpec[],
  view: DiskViewInput,
  colours: Colours,
): string | undefined {
  const blocks = nodes.flatMap((node) => {
    const seen = nodeIn(view.observation, node.name);
    return seen !== undefined && isConfigured(seen)
      ? partitionBlocks(seen, colours)
      : (renderDisks([node], view, colours) ?? []);
  });
  return blocks.length === 0 ? undefined : blocks.join('\n');
}

function partitionBlocks({ node, facts }: NodeObservation, colours: Colours): readonly string[] {
  const volumes = (valueOf(facts.volumes) ?? []).filter(({ id }) => id === 'EPHEMERAL' || !isVolumeOf(id, 'system'));
  if (volumes.every(({ id, location }) => id === 'EPHEMERAL' || location === undefined)) return [];

  return (valueOf(facts.disks) ?? []).flatMap((disk) => {
    const own = volumes.filter((volume) => volume.disk === disk.devPath);
    const stretches = own.length === 0 ? [] : stretchesOf(disk, own);
    if (stretches.length === 0) return [];
    const { bar, legend } = renderPartitionBar(stretches, WIDTH);
    const title = `${node} ${disk.devPath}: ${decimalAndBinarySize(BigInt(disk.sizeBytes))}`;
    return [title, `  [${colours.green(bar)}]`, `  ${legend.join('  ')}`].join('\n');
  });
}

/** Alignment leaves gaps up to this size. */
const ALIGNMENT_BYTES = 2 ** 20;

/** Empty if the node reports no offsets, as before Talos 1.12. */
function stretchesOf(
  { devPath, partitions, sizeBytes }: ObservedDisk,
  volumes: readonly ObservedVolume[],
): readonly Stretch[] {
  const labelAt = (path: string): string | undefined => volumes.find(({ location }) => location === path)?.id;
  if (labelAt(devPath) !== undefined) return [{ label: labelAt(devPath), sizeBytes }];
  if (partitions === undefined) return [];

  const gaps = gapsBetween(partitions, sizeBytes).filter(({ bytes }) => bytes > ALIGNMENT_BYTES);
  return [
    ...partitions.map((one) => ({ from: one.offsetBytes, sizeBytes: one.sizeBytes, label: labelAt(one.devPath) })),
    ...gaps.map(({ from, bytes }) => ({ from, sizeBytes: bytes, isFree: true as const })),
  ].toSorted((left, right) => left.from - right.from);
}

/** Draws the file's layout. Undefined if there are no volumes, or no disks were read. */
export function renderDisks(
  nodes: readonly NodeSpec[],
  { observation, plan, isBrief }: DiskViewInput,
  colours: Colours,
): string | undefined {
  const blocks = nodes.flatMap((node) => {
    const facts = observation.nodes.find((observed) => observed.node === node.name)?.facts;
    const disks = facts === undefined ? undefined : valueOf(facts.disks);
    if (facts === undefined || disks === undefined) return [];

    const systemDisk = valueOf(facts.systemDisk)?.devPath ?? installTarget(node, plan);
    const budgets = observedBudgets(node, disks, systemDisk);

    return budgets
      .filter(({ budget }) => isBrief !== true || !budget.fits || budget.findings.length > 0)
      .map(({ devPath, budget }) => {
        const { bar, legend } = renderDiskBar(budget, WIDTH);
        const paint = budget.fits ? colours.green : colours.red;
        const findings = budget.findings.map(({ severity, message }) => `  ${severity}: ${message}`);

        // The bar always shows the file's sizes.
        const present = (valueOf(facts.volumes) ?? [])
          .filter(({ disk, phase }) => disk === devPath && phase === 'ready')
          .map(({ id }) => id.replace(/^[rs]-/, 'u-'));
        const isPlanned = budget.partitions.some(({ kind, label }) => kind !== 'system' && !present.includes(label));

        return [
          `${node.name} ${devPath}${isPlanned ? ' (planned)' : ''}: ${sumText(budget)}`,
          `  [${paint(bar)}]`,
          `  ${legend.join('  ')}`,
          ...findings,
        ].join('\n');
      });
  });
  return blocks.length === 0 ? undefined : blocks.join('\n');
}

/** The sum of all requested sizes, with the partition table, compared with the size of the disk. */
function sumText(budget: DiskBudget): string {
  const sum = budget.partitions.reduce(
    (total, { neededBytes, sizeBytes }) => total + largest(neededBytes, sizeBytes),
    budget.overheadBytes,
  );
  return `${decimalAndBinarySize(sum)} of ${decimalAndBinarySize(budget.diskSizeBytes)}`;
}

function largest(left: bigint, right: bigint): bigint {
  return left > right ? left : right;
}

/** The disk that the plan will install Talos on. */
function installTarget({ name }: NodeSpec, { steps }: Plan): string | null {
  const disk = steps.find(({ id }) => id === `wait-configured/${name}`)?.args['disk'];
  return typeof disk === 'string' ? disk : null;
}
