/** The state of planning one node's volumes. */
import type { NodeObservation } from '../../observe/facts/observation.ts';
import type { NodeSpec } from '../../spec/model.ts';
import type { Draft } from '../core/step/draft.ts';
import { traitsOf } from '../core/step/step-kind.ts';
import { DiskSpace } from './volume-room.ts';

export interface VolumeWork {
  readonly draft: Draft;
  readonly node: NodeSpec;
  readonly observed: NodeObservation;
  readonly space: DiskSpace;
}

export function volumeWork(draft: Draft, node: NodeSpec, observed: NodeObservation): VolumeWork {
  return { draft, node, observed, space: new DiskSpace(observed) };
}

const FREEING_KINDS = [
  'erase-disk',
  'erase-held-disk',
  'remake-volume',
  'relayout-node',
  'drop-volumes',
  'create-volume',
];

/** The ids of the steps planned so far that free space on the node. */
export function freeingSteps({ draft, node }: VolumeWork): readonly string[] {
  return draft.steps
    .filter((step) => step.node === node.name && FREEING_KINDS.includes(step.kind) && !traitsOf(step).isOnlyShown)
    .map(({ id }) => id);
}
