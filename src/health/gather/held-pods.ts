/** Reads the pods that Kubernetes does not replace while their dead node may still run them. */
import { isTrue, type KubernetesNode, type LiveObject } from '../../kubernetes/port.ts';
import { listAt, textAt, valueAt } from '../../talos/effective/accessors.ts';
import type { KubernetesEvidence } from '../evidence.ts';
import { OUT_OF_SERVICE } from '../object-facts.ts';
import { nameOf } from './object-fields.ts';
import type { KubernetesReading } from './system-workloads.ts';

/** Asks only about silent machines whose Node is not Ready, and only if another Node could take their pods. */
export async function readHeldPods(
  { session, signal, silentNodes = [], onUnread }: KubernetesReading,
  nodes: readonly KubernetesNode[],
): Promise<Pick<KubernetesEvidence, 'heldPods' | 'outOfService'>> {
  const isReady = ({ conditions }: KubernetesNode): boolean => isTrue(conditions, 'Ready');
  const outOfService = nodes.flatMap(({ name, taints }) =>
    taints.some(({ key }) => key === OUT_OF_SERVICE) ? name : [],
  );
  const dead = nodes.some(isReady) ? nodes.filter((node) => !isReady(node) && silentNodes.includes(node.name)) : [];
  const read = async ({ name: node }: KubernetesNode): Promise<NonNullable<KubernetesEvidence['heldPods']>> => {
    const selection = { apiVersion: 'v1', plural: 'pods', fieldSelector: `spec.nodeName=${node}` };
    const all = await session.objects
      .list(selection, { signal })
      .catch((reason: unknown) => void onUnread('pods', reason));
    return (all ?? []).filter(isHeld).map((pod) => ({ node, name: nameOf(pod), claims: claimsOf(pod) }));
  };
  const heldPods = (await Promise.all(dead.filter(({ name }) => !outOfService.includes(name)).map(read))).flat();

  return {
    heldPods: heldPods.length > 0 ? heldPods : undefined,
    outOfService: outOfService.length > 0 ? outOfService : undefined,
  };
}

/** A StatefulSet waits for its old pod to end. The new pod of a Deployment waits for the old one's volume. */
function isHeld(pod: LiveObject): boolean {
  const owner = textAt(listAt(pod.metadata, 'ownerReferences')[0], 'kind');
  const hasClaim = listAt(pod, 'spec', 'volumes').some((one) => valueAt(one, 'persistentVolumeClaim') !== undefined);
  const hasEnded = ['Succeeded', 'Failed'].includes(textAt(pod, 'status', 'phase') ?? '');
  return !hasEnded && (owner === 'StatefulSet' || (owner === 'ReplicaSet' && hasClaim));
}

function claimsOf(pod: LiveObject): readonly string[] {
  const names = listAt(pod, 'spec', 'volumes').flatMap(
    (one) => textAt(one, 'persistentVolumeClaim', 'claimName') ?? [],
  );

  return names.map((name) => `${pod.metadata.namespace}/${name}`);
}
