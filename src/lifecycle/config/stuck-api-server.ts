/**
 * Gets a corrected API server started. A kubelet that has reached no API server since its start never stops a static pod, and so never starts
 * the pod's next version (kubernetes issue 105543). A new kubelet knows only the new version. Its restart stops no pod.
 */
import type { Report } from '../../base/report.ts';
import { serviceStartTime } from '../../observe/symptoms/service-start.ts';
import { STATIC_PODS } from '../../observe/facts/static-pods.ts';
import { readKubeletLog } from '../../observe/symptoms/kubelet-log.ts';
import { openNode, type OpenNode } from '../core/step/change-node.ts';
import type { StepTools } from '../core/step/step-context.ts';
import type { WhileWaiting } from '../core/step/step-kind.ts';

/** The eviction manager logs this every ten seconds while the kubelet's cache has never had its Node. */
const KNOWS_NO_NODE = /failed to get node info: node \S+ not found/;

/** A failed call fails no step, and is repeated at the next poll. */
export function restartStuckKubelet(name: string, { reach }: Pick<StepTools, 'reach'>, report: Report): WhileWaiting {
  return async ({ kubernetes }, signal) => {
    if (kubernetes.kind === 'read') return undefined;
    try {
      const node = await openNode(name, { reach, signal });
      if (node === undefined || !(await isStuck(node))) return undefined;
      await node.session.serviceRestart('kubelet', node.options);
      report('restarted the kubelet, which replaces no API server before it has reached one', 'notice');
    } catch {
      signal.throwIfAborted();
    }
    return undefined;
  };
}

/** False again once the kubelet has restarted, so each version of the pod causes at most one restart. */
async function isStuck({ session, options }: OpenNode): Promise<boolean> {
  const services = await session.serviceList(options);
  const kubelet = services.find(({ id }) => id === 'kubelet');
  const startedMs = kubelet && serviceStartTime(kubelet);
  const pod = (await session.getResource({ ...STATIC_PODS, id: 'kube-apiserver' }, options))?.metadata;
  if (pod === undefined || startedMs === undefined) return false;
  if (pod.updatedMs <= Math.max(pod.createdMs, startedMs)) return false;
  const log = await readKubeletLog({ session, options, services });
  return log.some(({ atMs = 0, text }) => atMs > pod.updatedMs && KNOWS_NO_NODE.test(text));
}
