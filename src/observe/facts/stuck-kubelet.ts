/**
 * Recognises a kubelet that does not start a corrected API server. One that has reached no API server since its start never stops a static pod,
 * and so never starts the pod's next version (kubernetes issue 105543). A new kubelet knows only the new version.
 */
import { serviceStartTime } from '../symptoms/service-start.ts';
import type { ProblemSource } from '../symptoms/problem.ts';
import { readKubeletLog } from '../symptoms/kubelet-log.ts';
import type { StaticPod } from './static-pods.ts';

/** The eviction manager logs this every ten seconds while the kubelet's cache has never had its Node. */
const KNOWS_NO_NODE = /failed to get node info: node \S+ not found/;

/** The result is false again once the kubelet has restarted, so each version of the pod causes at most one restart. */
export async function isKubeletStuck({ name, wanted, status }: StaticPod, source: ProblemSource): Promise<boolean> {
  // Talos gets no status from such a kubelet, so an ordinary restart of the API server costs no call.
  if (name !== 'kube-apiserver' || status !== undefined) return false;

  const kubelet = source.services.find(({ id }) => id === 'kubelet');
  const startedMs = kubelet && serviceStartTime(kubelet);
  const { createdMs, updatedMs } = wanted.metadata;
  if (startedMs === undefined || updatedMs <= Math.max(createdMs, startedMs)) return false;

  const log = await readKubeletLog(source);

  return log.some(({ atMs = 0, text }) => atMs > updatedMs && KNOWS_NO_NODE.test(text));
}
