/** Reads pod logs from the nodes, which works even if the API server cannot reach a kubelet. */
import { readLog } from '../../observe/symptoms/problem.ts';
import type { CallOptions, TalosNodeSession } from '../../talos-api/port.ts';
import type { LogLine } from '../evidence.ts';
import type { ObjectReadings } from '../object-evidence.ts';
import type { KubernetesSource } from './kubernetes.ts';
import { withTimestamps } from './log-lines.ts';
import { podsBehind } from './services.ts';
import { toUnavailableApi } from './system-workloads.ts';
import { CNI_AGENT } from '../search.ts';
import { OIDC_FAILURE, SETTLING_MS } from '../object-facts.ts';
import { isPodError } from '../repeated-errors.ts';
import { isActive, startedAt } from '../../kubernetes/kinds/pods.ts';
import { namespacedName } from '../../kubernetes/kinds/fields.ts';
import { SERVICES, API_SERVICES } from '../../kubernetes/kinds/services.ts';

const TAIL_LINES = 30;
const FAILURE = /error|fatal|panic:|fail/i;

/** The end of the log of each of the pod's containers, oldest line first. */
export async function readPodLog(
  session: TalosNodeSession | undefined,
  pod: string,
  options: CallOptions,
): Promise<readonly LogLine[]> {
  if (session === undefined) return [];
  return readContainerLogs({ session, options }, await session.containers(options).catch(() => []), pod);
}

export function isNetworkPod(pod: string): boolean {
  return /^kube-system\/(coredns|kube-proxy)-/.test(pod) || CNI_AGENT.test(pod);
}

/** As `readPodLog`, for a caller that has listed the node's containers. */
export async function readContainerLogs(
  { session, options }: { readonly session: TalosNodeSession; readonly options: CallOptions },
  all: readonly { readonly id: string; readonly pod: string }[],
  pod: string,
): Promise<readonly LogLine[]> {
  const containers = all.filter((one) => one.pod === pod && one.id !== pod);
  const source = { session, options, services: [] };
  const logs = await Promise.all(
    containers.map(({ id }) => readLog(source, { id, namespace: 'k8s.io', tailLines: TAIL_LINES })),
  );

  // Strip the timestamp and stream name that the container runtime puts before each line.
  return logs
    .flatMap(withTimestamps)
    .map(({ at, text }) => ({ at, text: text.replace(/^\S+ std(out|err) [FP] ?/, '') }))
    .filter(({ text }) => text.trim() !== '')
    .toSorted((left, right) => left.at - right.at);
}

/** Reads the errors of CoreDNS, kube-proxy and CNI pods, which stay ready even when they fail. */
export async function readPodLogs({ listPods, podLog }: KubernetesSource): Promise<ObjectReadings['podLogs']> {
  const logs = (await listPods())
    .filter(isActive)
    .map((pod) => ({ pod: namespacedName(pod), node: pod.spec.nodeName ?? '' }))
    .filter(({ pod }) => isNetworkPod(pod))
    .map(async ({ pod, node }) => ({
      pod,
      node,
      lines: (await podLog(node, pod)).filter(({ text }) => /error|fail|Reloading complete/i.test(text)),
    }));
  return (await Promise.all(logs)).filter(({ lines }) => lines.length > 0);
}

/** Reads the API servers' failures to reach an OIDC issuer. The lines of a replaced container are left out. */
export async function readIssuerErrors({
  listPods,
  podLog,
}: KubernetesSource): Promise<ObjectReadings['issuerErrors']> {
  const logs = (await listPods())
    .filter((pod) => isActive(pod) && namespacedName(pod).startsWith('kube-system/kube-apiserver-'))
    .map(async (pod) => {
      const node = pod.spec.nodeName ?? '';
      const lines = await podLog(node, namespacedName(pod));
      const last = lines.findLast(({ at, text }) => at >= startedAt(pod) && text.includes(OIDC_FAILURE));
      return last === undefined ? [] : [{ node, ...last }];
    });
  return (await Promise.all(logs)).flat();
}

/** Reads the last error of each pod behind an unavailable APIService, in any namespace. */
export async function readApiErrors({
  list,
  listPods,
  podLog,
}: KubernetesSource): Promise<ObjectReadings['apiErrors']> {
  const [apis, services, pods] = await Promise.all([list(API_SERVICES), list(SERVICES), listPods()]);
  const unavailable = new Set(apis.map((api) => toUnavailableApi(api)?.service));

  const logs = services
    .filter((service) => unavailable.has(namespacedName(service)))
    .flatMap((service) =>
      podsBehind(service, pods).map(async (pod) => {
        const lines = await podLog(pod.spec.nodeName ?? '', namespacedName(pod));
        const last = lines.findLast(({ text }) => isPodError(text)) ?? lines.findLast(({ text }) => FAILURE.test(text));

        return last === undefined
          ? []
          : [{ service: namespacedName(service), pod: namespacedName(pod), text: last.text }];
      }),
    );

  return (await Promise.all(logs)).flat();
}

/** Leaves out a pod's first minute, in which it waits for others. */
export async function readPodErrors({ listPods, podLog }: KubernetesSource): Promise<ObjectReadings['podErrors']> {
  const logs = (await listPods())
    .filter(
      (pod) => isActive(pod) && (namespacedName(pod).startsWith('kube-system/') || isNetworkPod(namespacedName(pod))),
    )
    .map(async (pod) => {
      const node = pod.spec.nodeName ?? '';
      const since = startedAt(pod) + SETTLING_MS;
      const lines = await podLog(node, namespacedName(pod));
      return { pod: namespacedName(pod), node, lines: lines.filter(({ at, text }) => at >= since && isPodError(text)) };
    });
  return (await Promise.all(logs)).filter(({ lines }) => lines.length > 0);
}
