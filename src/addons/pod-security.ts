/** Talos enforces the Pod Security level `baseline` outside kube-system, which refuses the pods of node agents. */
import { map, objects } from '../kubernetes/objects.ts';
import type { Manifest } from '../kubernetes/port.ts';
import { ensureNamespace, type HelmRun } from './helm/release.ts';

export const ENFORCE_LABEL = 'pod-security.kubernetes.io/enforce';

/** True if `baseline` certainly refuses the workload's pods. A runtime class may be exempt. */
export function needsPrivileges(workload: Manifest): boolean {
  if (!['DaemonSet', 'Deployment', 'StatefulSet'].includes(workload.kind)) return false;

  const pod = map(map(map(workload, 'spec'), 'template'), 'spec');
  if (pod['runtimeClassName'] !== undefined || map(workload, 'spec')['replicas'] === 0) return false;

  const containers = [...objects(pod['initContainers']), ...objects(pod['containers'])];
  return (
    ['hostNetwork', 'hostPID', 'hostIPC'].some((key) => pod[key] === true) ||
    objects(pod['volumes']).some((volume) => 'hostPath' in volume) ||
    containers.some((container) => map(container, 'securityContext')['privileged'] === true)
  );
}

/** No CNI works without privileges. A level that the user has set stays. */
export async function admitCniAgents(name: string, run: HelmRun): Promise<void> {
  if (name === 'kube-system') return;
  await ensureNamespace(name, run);
  const { session, signal } = run;
  const address = { apiVersion: 'v1', plural: 'namespaces', name };
  if ((await session.objects.get(address, { signal }))?.metadata.labels?.[ENFORCE_LABEL] !== undefined) return;
  await session.objects.merge(address, { metadata: { labels: { [ENFORCE_LABEL]: 'privileged' } } }, { signal });
}
