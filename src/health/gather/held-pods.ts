/** Reads the pods that Kubernetes does not replace while their dead node may still run them. */
import { isTrue, type KubernetesNode } from '../../kubernetes/port.ts';
import type { KubernetesFacts } from '../evidence.ts';
import { OUT_OF_SERVICE } from '../object-facts.ts';
import type { KubernetesReading } from './system-workloads.ts';
import { PODS, hasEnded, claimNamesOf, type Pod } from '../../kubernetes/kinds/pods.ts';
import { listKind } from '../../kubernetes/kinds/kind.ts';
import { namespacedName } from '../../kubernetes/kinds/fields.ts';

export function outOfServiceNodes(nodes: readonly KubernetesNode[]): readonly string[] {
  return nodes.filter(({ taints }) => taints.some(({ key }) => key === OUT_OF_SERVICE)).map(({ name }) => name);
}

/** Asks only about silent machines whose Node is not Ready, and only if another Node could take their pods. */
export async function readHeldPods(
  { session, signal, silentNodes = [] }: KubernetesReading,
  nodes: readonly KubernetesNode[],
): Promise<KubernetesFacts['heldPods']> {
  const unready = nodes.filter(({ conditions }) => !isTrue(conditions, 'Ready'));
  if (unready.length === nodes.length) return [];

  const released = outOfServiceNodes(nodes);
  const lists = unready
    .filter(({ name }) => silentNodes.includes(name) && !released.includes(name))
    .map(async ({ name: node }) => {
      const pods = await listKind(session.objects, PODS, { signal }, { fieldSelector: `spec.nodeName=${node}` });

      return pods.filter(isHeld).map((pod) => ({
        node,
        name: namespacedName(pod),
        claims: claimNamesOf(pod).map((name) => `${pod.metadata.namespace}/${name}`),
      }));
    });

  return (await Promise.all(lists)).flat();
}

/** A StatefulSet waits for its old pod to end. The new pod of a Deployment waits for the old one's volume. */
function isHeld(pod: Pod): boolean {
  const owner = pod.metadata.ownerReferences[0]?.kind;

  return !hasEnded(pod) && (owner === 'StatefulSet' || (owner === 'ReplicaSet' && claimNamesOf(pod).length > 0));
}
