/** Makes kube-vip release the VIP by deleting its pod. The pod releases the Lease as it stops, and the DaemonSet creates a new pod. */
import { IchorError } from '../../../base/errors.ts';
import { map, objects, text } from '../../../kubernetes/objects.ts';
import type { KubernetesSession, LiveObject } from '../../../kubernetes/port.ts';
import { NOTHING_CHANGED } from '../../../base/no-change.ts';

export async function deleteKubeVipPod({ objects: server }: KubernetesSession, node: string, signal: AbortSignal) {
  const place = { apiVersion: 'v1', plural: 'pods', namespace: 'kube-system' };
  const pods = await server.list(place, { signal });
  const pod = pods.find((candidate) => text(map(candidate, 'spec'), 'nodeName') === node && isKubeVip(candidate));
  if (pod === undefined)
    throw new IchorError('refused', `${node} has the VIP, and no pod of kube-vip runs there`, {
      hint: `\`kubectl get pods -n kube-system -o wide\` shows where kube-vip runs. ${NOTHING_CHANGED}`,
    });

  await server.remove({ ...place, name: pod.metadata.name }, pod.metadata.uid, { signal });
}

function isKubeVip(pod: LiveObject): boolean {
  return objects(map(pod, 'spec')['containers']).some((container) => text(container, 'image')?.includes('kube-vip'));
}
