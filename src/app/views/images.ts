/** Lists the differences between running and desired node images, as `ichor image diff` shows them. */
import type { DriftReason, ImageDrift } from '../../images/drift.ts';
import { imageOf, wantedImage } from '../../images/node-image.ts';
import { nodeImageDrift } from '../../lifecycle/config/index.ts';
import type { Observation } from '../../observe/facts/observation.ts';
import type { Cluster, NodeSpec } from '../../spec/model.ts';

export interface ImageDifference {
  readonly node: string;
  readonly reasons: readonly DriftReason[];
  readonly text: readonly string[];
}

/** Skips nodes whose image could not be read. They are reported separately. */
export function imageDifferences(
  cluster: Cluster,
  nodes: readonly NodeSpec[],
  observation: Observation,
): readonly ImageDifference[] {
  return nodes.flatMap((node) => {
    const drift = imageDriftOf(cluster, node, observation);
    return drift === undefined ? [] : [{ node: node.name, reasons: drift.reasons, text: drift.text }];
  });
}

/** Undefined if the node runs the file's image, or if its image could not be read. */
export function imageDriftOf(cluster: Cluster, node: NodeSpec, observation: Observation): ImageDrift | undefined {
  const observed = observation.nodes.find((candidate) => candidate.node === node.name);
  const found = observed === undefined ? undefined : nodeImageDrift(observed, wantedImage(imageOf(cluster, node)));

  return found?.kind === 'differs' ? found.drift : undefined;
}
