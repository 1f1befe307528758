/** Reads what a preview of a drain needs: all pods, budgets and Nodes, and which volumes are on one node only. */
import { map, objects, text } from '../objects.ts';
import { isTrue, type KubernetesCallOptions, type KubernetesSession, type LiveObject } from '../port.ts';
import { budgetOf } from './budgets.ts';
import { placedPod } from './pods.ts';
import type { ClusterLoad } from './preview.ts';
import { quantity } from './requests.ts';

/** A large cluster has thousands of pods. */
const ANSWER_MS = 30_000;

export async function readLoad(
  session: Pick<KubernetesSession, 'nodes' | 'objects'>,
  options: KubernetesCallOptions,
): Promise<ClusterLoad> {
  const list = (apiVersion: string, plural: string): Promise<readonly LiveObject[]> =>
    session.objects.list({ apiVersion, plural }, { timeoutMs: ANSWER_MS, ...options });
  const [nodes, pods, budgets, volumes] = await Promise.all([
    session.nodes(options),
    list('v1', 'pods'),
    list('policy/v1', 'poddisruptionbudgets'),
    list('v1', 'persistentvolumes'),
  ]);
  const byHost = new Map(nodes.map(({ name, labels }) => [labels['kubernetes.io/hostname'] ?? name, name]));
  const local = volumes.flatMap((volume) => localClaim(volume) ?? []);
  return {
    pods: pods.map(placedPod),
    budgets: budgets.map(budgetOf),
    nodes: nodes.map(({ name, labels, conditions, unschedulable, taints, allocatable }) => ({
      name,
      labels,
      isOpen: isTrue(conditions, 'Ready') && !unschedulable,
      taints,
      room: { cpu: quantity(allocatable['cpu']), memory: quantity(allocatable['memory']) },
    })),
    localClaims: new Map(local.map(({ claim, host }) => [claim, byHost.get(host) ?? host])),
    claimPaths: new Map(local.flatMap(({ claim, path }) => (path === undefined ? [] : [[claim, path]]))),
  };
}

interface LocalClaim {
  readonly claim: string;
  readonly host: string;
  readonly path: string | undefined;
}

function localClaim(volume: LiveObject): LocalClaim | undefined {
  const spec = map(volume, 'spec');
  const claim = map(spec, 'claimRef');
  const [host, ...others] = objects(map(map(spec, 'nodeAffinity'), 'required')['nodeSelectorTerms'])
    .flatMap((term) => objects(term['matchExpressions']))
    .filter((expression) => text(expression, 'key') === 'kubernetes.io/hostname')
    .flatMap(({ values }) => (Array.isArray(values) ? values.map(String) : []));
  const [namespace, name] = [text(claim, 'namespace'), text(claim, 'name')];
  if (host === undefined || others.length > 0 || namespace === undefined || name === undefined) return undefined;
  const path = text(map(spec, 'local'), 'path') ?? text(map(spec, 'hostPath'), 'path');
  return { claim: `${namespace}/${name}`, host, path };
}
