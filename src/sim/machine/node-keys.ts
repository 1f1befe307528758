/** The labels, annotations and taints that a machine sets on its Node, from its config and its image. */
import { isRefusedToKubelets } from '../../spec/lint/registration.ts';
import type { NodeKeys } from '../cluster/node-keys.ts';
import type { Run } from './state.ts';
import { logLine, runOf, type Turn } from './turn.ts';

/**
 * The contents of NodeLabelSpecs, NodeAnnotationSpecs and NodeTaintSpecs. A worker's taints are set at registration, and the worker cannot
 * change them later.
 */
export function nodeKeysOf(run: Run): NodeKeys {
  const { labels = {}, annotations = {}, taints = [], role } = run.config?.facts ?? {};
  return {
    labels: { ...labels, ...extensionLabels(run) },
    annotations,
    taints: role === 'controlplane' ? taints : [],
  };
}

/** The labels that Talos sets for the image's extensions. */
function extensionLabels({ image, version }: Run): Readonly<Record<string, string>> {
  return Object.fromEntries(
    (image.extensions ?? []).map((name) => [
      `extensions.talos.dev/${name.replace(/^siderolabs\//, '')}`,
      version.text.slice(1),
    ]),
  );
}

/** A worker updates its Node with the kubelet's permissions. If any label is forbidden to kubelets, Kubernetes rejects the whole update. */
export function mayWriteNode(turn: Turn): boolean {
  const run = runOf(turn);
  if (run.config?.facts.role !== 'worker') return true;

  const refused = Object.keys(nodeKeysOf(run).labels).filter(isRefusedToKubelets);
  if (refused.length === 0) return true;

  const text = `controller failed {"controller": "k8s.NodeApplyController", "error": "nodes is forbidden: is not allowed to modify labels: ${refused.join(', ')}"}`;
  if (!run.log.some((line) => line.text === text)) logLine(turn, text);
  return false;
}
