/** Makes kube-vip release the VIP by deleting its pod. The pod releases the Lease as it stops, and the DaemonSet creates a new pod. */
import { IchorError } from '../../../base/errors.ts';
import { listKind } from '../../../kubernetes/kinds/kind.ts';
import { PODS, type Pod } from '../../../kubernetes/kinds/pods.ts';
import type { KubernetesSession } from '../../../kubernetes/port.ts';
import { NOTHING_CHANGED } from '../../../base/no-change.ts';

export async function deleteKubeVipPod({ objects: server }: KubernetesSession, node: string, signal: AbortSignal) {
  const place = { apiVersion: 'v1', plural: 'pods', namespace: 'kube-system' };
  const pods = await listKind(server, PODS, { signal }, place);
  const pod = pods.find((candidate) => candidate.spec.nodeName === node && isKubeVip(candidate));
  if (pod === undefined)
    throw new IchorError('refused', `${node} has the VIP, and no pod of kube-vip runs there`, {
      hint: `\`kubectl get pods -n kube-system -o wide\` shows where kube-vip runs. ${NOTHING_CHANGED}`,
    });

  await server.remove({ ...place, name: pod.metadata.name }, pod.metadata.uid, { signal });
}

function isKubeVip({ spec }: Pod): boolean {
  return spec.containers.some(({ image }) => image.includes('kube-vip'));
}
