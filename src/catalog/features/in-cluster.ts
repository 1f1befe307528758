/** A feature's in-cluster objects, and the node label that schedules its pods if only some nodes have the feature. */
import { isRecord } from '../../base/record.ts';
import { byRule } from '../../reference/rules/rules.ts';
import { nodeLabels } from './documents.ts';
import type { FeatureDocument, FeatureRemark, FeatureUse, RenderedSettings } from './feature.ts';

export const CONTROL_PLANE_TAINT = 'node-role.kubernetes.io/control-plane';

export interface RuntimeClassOptions {
  /** The feature's name, used in the node label. */
  readonly feature: string;
  readonly name: string;
  readonly handler: string;
  readonly overhead?: Readonly<Record<string, string>>;
}

/** A RuntimeClass that schedules its pods on nodes with the runtime. */
export function runtimeClass(wants: RuntimeClassOptions, use: FeatureUse): FeatureDocument {
  const { feature, name, handler, overhead } = wants;
  return {
    apiVersion: 'node.k8s.io/v1',
    kind: 'RuntimeClass',
    metadata: { name },
    handler,
    ...(overhead === undefined ? {} : { overhead: { podFixed: overhead } }),
    ...(isOnAllNodes(use) ? {} : { scheduling: featureNodeSelector(feature, use) }),
  };
}

/** Labels a node as having the feature, unless all nodes have it. */
export function featureNodeLabels(feature: string, use: FeatureUse): readonly FeatureDocument[] {
  return isOnAllNodes(use) ? [] : [nodeLabels(use.node, { [labelOf(feature)]: 'true' })];
}

/** The node selector for pods that must run on the feature's nodes. */
export function featureNodeSelector(
  feature: string,
  use: FeatureUse,
): { readonly nodeSelector?: Readonly<Record<string, string>> } {
  return isOnAllNodes(use) ? {} : { nodeSelector: { [labelOf(feature)]: 'true' } };
}

/**
 * The nodes that serve storage. Control planes without workloads are excluded to spare etcd's disks, unless one is selected explicitly or no
 * other node has the feature.
 */
export function storageNodes(uses: readonly FeatureUse[]): readonly FeatureUse[] {
  const reserved = uses.filter(({ node }) => node.taints?.some(({ key }) => key === CONTROL_PLANE_TAINT));
  const isWanted = reserved.length === uses.length || reserved.some(({ node }) => node.isChosen);
  return isWanted ? uses : uses.filter((use) => !reserved.includes(use));
}

/** The tolerations that a pod needs to run on all these nodes. */
export function tolerationsOf(
  uses: readonly FeatureUse[],
): readonly { readonly key: string; readonly operator: 'Exists'; readonly effect: string }[] {
  const taints = new Map(uses.flatMap(({ node }) => node.taints ?? []).map((one) => [`${one.key}:${one.effect}`, one]));
  return [...taints]
    .toSorted(([one], [other]) => (one < other ? -1 : 1))
    .map(([, { key, effect }]) => ({ key, operator: 'Exists', effect }));
}

/** Reports the taints that `tolerationsOf` misses because a patch sets them, unless the user's own values may tolerate them. */
export function lintTolerations({ node, options }: FeatureUse, { taints }: RenderedSettings): readonly FeatureRemark[] {
  const { install } = options;
  if (!install || (isRecord(install) && ('values' in install || 'manifests' in install))) return [];

  // `storageNodes` usually leaves such a node out.
  if (node.isChosen !== true && node.taints?.some(({ key }) => key === CONTROL_PLANE_TAINT)) return [];

  return taints
    .filter(({ key, effect }) => !node.taints?.some((own) => own.key === key && own.effect === effect))
    .map(({ key }) => ({
      ...byRule('feature-taint'),
      message: `the storage pods cannot run on \`${node.name}\`: they do not tolerate the taint ${key}, which a patch sets`,
      hint: 'Move the taint to the node’s `taints`, or leave the node out with the feature’s `nodes`.',
    }));
}

function labelOf(feature: string): string {
  return `features.ichor/${feature}`;
}

export function isOnAllNodes({ cluster }: FeatureUse): boolean {
  return cluster.featureNodeCount === cluster.nodeCount;
}
