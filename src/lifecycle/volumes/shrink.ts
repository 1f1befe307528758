/** Says how to keep a volume that the cluster file makes smaller, before the plan asks for the consent that erases it. */
import { isClearlyAbove } from '../../images/disks/volume-changes.ts';
import { hasFixedSize } from '../../images/disks/volume-documents.ts';
import { byRule } from '../../reference/rules/rules.ts';
import type { Finding } from '../../spec/finding.ts';
import type { NodeSpec } from '../../spec/model.ts';
import { findingAboutNode } from '../core/step/node-finding.ts';
import { formerTypeOf, type VolumeNeed } from './volume-needs.ts';

export function shrinkFindings(node: NodeSpec, need: VolumeNeed): readonly Finding[] {
  const { volume, present: { sizeBytes } = {} } = need;
  if (sizeBytes === undefined || volume.maxSizeBytes === undefined || formerTypeOf(need) !== undefined) return [];
  if (!isClearlyAbove(BigInt(sizeBytes), volume.maxSizeBytes)) return [];

  const setting = `${hasFixedSize(volume) ? 'size' : 'maxSize'}: ${sizeToWrite(sizeBytes)}`;

  return [
    findingAboutNode(node, {
      ...byRule('volume-shrinks'),
      message: `${node.name}: ${volume.id} is larger than the cluster file allows, and Talos cannot shrink it`,
      hint: `To keep the data, set \`${setting}\`.`,
    }),
  ];
}

const LARGE_UNITS = { GiB: 2 ** 30, GB: 1e9 } as const;

/** Talos aligns a partition, so it may differ from its declared size by this much. */
const ALIGNMENT_BYTES = 2 ** 20;

/** The size in the unit in which it was most likely declared. */
function sizeToWrite(bytes: number): string {
  const [unit, factor] = Object.entries(LARGE_UNITS).find(
    ([, one]) => Math.abs(Math.round(bytes / one) * one - bytes) <= ALIGNMENT_BYTES,
  ) ?? ['MiB', 2 ** 20];

  return `${Math.round(bytes / factor)}${unit}`;
}
