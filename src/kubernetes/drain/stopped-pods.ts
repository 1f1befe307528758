/** Removes the pods that a kubelet has ended at a shutdown. Their Deployments replace them, but leave them listed as Completed or Error. */
import type { KubernetesCallOptions, ObjectServer } from '../port.ts';
import { stopsWithNode, listPlacedPods, type PlacedPod } from './pods.ts';

/** The uids of the Deployments' pods that run on the node. */
export async function runningReplicas(
  server: ObjectServer,
  node: string,
  options: KubernetesCallOptions,
): Promise<readonly string[]> {
  return (await replicasOn(server, node, options)).filter(stopsWithNode).map(({ uid }) => uid);
}

/** Deletes those of `uids` that have ended. Pods that had failed before keep their logs. */
export async function removeEndedReplicas(
  server: ObjectServer,
  node: string,
  uids: readonly string[],
  options: KubernetesCallOptions,
): Promise<void> {
  const ended = (await replicasOn(server, node, options)).filter(
    (pod) => uids.includes(pod.uid) && !stopsWithNode(pod),
  );
  for (const { namespace, name, uid } of ended)
    await server.remove({ apiVersion: 'v1', plural: 'pods', namespace, name }, uid, options);
}

async function replicasOn(
  server: ObjectServer,
  node: string,
  options: KubernetesCallOptions,
): Promise<readonly PlacedPod[]> {
  const pods = await listPlacedPods(server, options, { fieldSelector: `spec.nodeName=${node}` });
  return pods.filter(({ controller }) => controller?.kind === 'Deployment');
}
