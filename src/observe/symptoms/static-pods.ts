/** Static pods that crash or whose image cannot be pulled, as the kubelet reports them to Talos or logs them. This works without the Kubernetes API. */
import * as z from 'zod';
import { count, defineKind, readAll, text } from '../../talos-api/resources/kind.ts';
import { hasControlPlaneServices, serviceStartTime } from './service-start.ts';
import { condenseFatal, fatalLine, logEntries } from './fatal-line.ts';
import { readKubeletLog } from './kubelet-log.ts';
import { crashLoopText, condenseMessage, readLog, type NodeProblem, type ProblemSource } from './problem.ts';
import { parseRefusal } from './refused-setting.ts';
import { PULL_HINT } from './services.ts';
import { machineStatusKind } from '../../talos-api/resources/machine-status.ts';

const container = z.object({
  image: text,
  restartCount: count,
  ready: z.boolean().nullish(),
  state: z
    .object({
      waiting: z.object({ reason: text, message: text }).nullish(),
      terminated: z.object({ exitCode: count }).nullish(),
    })
    .nullish(),
});

type Pod = { readonly id: string } & Partial<z.output<typeof container>>;

const podKind = defineKind({
  namespace: 'k8s',
  type: 'StaticPodStatuses.kubernetes.talos.dev',
  schema: z.object({ containerStatuses: z.array(container).nullish() }),
  map: ({ containerStatuses }, { id }): Pod => ({ id, ...containerStatuses?.[0] }),
});

export async function readPodProblems(source: ProblemSource): Promise<readonly NodeProblem[]> {
  const { session, options, services } = source;
  if (!hasControlPlaneServices(services)) return [];

  const pods = await readAll(session, podKind, options);
  const problems = (await Promise.all(pods.map((pod) => podProblem(source, pod)))).flatMap((problem) => problem ?? []);
  const isKnown =
    problems.some(({ service }) => service === API_SERVER) ||
    pods.some(({ id, ready }) => id.includes(API_SERVER) && ready === true);
  const logged = isKnown ? undefined : await apiServerInBackOff(source);
  const crash = logged && (await podProblem(source, logged));

  return crash === undefined ? problems : [crash, ...problems];
}

const API_SERVER = 'kube-apiserver';
const BACK_OFF = /back-off (\S+) restarting failed container=kube-apiserver pod=([^\s_]+)_kube-system/;
/** The kubelet repeats that line every 10 to 15 seconds while the back-off lasts. */
const BACK_OFF_FRESH_MS = 45_000;

/**
 * The kubelet has an API server authorize Talos' request for the pods' status, and caches the answer for five minutes. So without any API
 * server, Talos' status freezes, or is missing after a boot. The kubelet's log and the container runtime still show the crash.
 */
async function apiServerInBackOff(source: ProblemSource): Promise<Pod | undefined> {
  const log = await readKubeletLog(source);
  const kubelet = source.services.find(({ id }) => id === 'kubelet');
  const startedMs = (kubelet && serviceStartTime(kubelet)) ?? 0;
  const line = log.findLast(({ atMs = 0, text }) => atMs > startedMs && BACK_OFF.test(text));
  const [, delay, name] = BACK_OFF.exec(line?.text ?? '') ?? [];
  const latest = Math.max(...log.map(({ atMs = 0 }) => atMs));
  if (name === undefined || latest - (line?.atMs ?? -Infinity) > BACK_OFF_FRESH_MS) return undefined;

  const id = `kube-system/${name}`;
  const containers = await source.session.containers(source.options).catch(() => []);
  const own = containers.filter((one) => one.pod === id && one.name === API_SERVER);
  if (own.length === 0 || own.some(({ isRunning }) => isRunning)) return undefined;

  const restartCount = delay === '5m0s' ? HANDOVER_RESTARTS : 1;
  return {
    id,
    image: own[0]?.image ?? '',
    restartCount,
    state: { waiting: { reason: 'CrashLoopBackOff', message: '' } },
  };
}

/**
 * Errors that are expected while an API server is replaced: the new server finds its port in use, and controllers lose their lease or cannot
 * start. A new server also forbids their requests at first, presumably until it has loaded its RBAC rules.
 */
export const HANDOVER =
  /leader ?election lost|failed to listen on .*address already in use|failed to wait for apiserver being healthy|extension-apiserver-authentication\S* is forbidden|(?:localhost|127\.0\.0\.1):(?:7445|6443)\b.*(?:connection re(?:fused|set)|EOF)/i;
/** With the kubelet's back-off, this many restarts take five minutes, longer than any handover. */
const HANDOVER_RESTARTS = 6;

async function podProblem(source: ProblemSource, pod: Pod): Promise<NodeProblem | undefined> {
  const { waiting, terminated } = pod.state ?? {};
  const service = /kube-(apiserver|controller-manager|scheduler)/.exec(pod.id)?.[0] ?? pod.id;
  if (waiting && /^(ErrImagePull|ImagePullBackOff|InvalidImageName)$/.test(waiting.reason)) {
    const why = condenseMessage(waiting.message.replace(/^Back-off pulling image "[^"]*"(: ErrImagePull: )?/, ''));
    const message = `${pod.image || service} cannot be pulled${why === '' ? '' : `: ${why}`}`;
    return { kind: 'pull', service, message, hint: PULL_HINT };
  }

  // After each crash the kubelet reports the container as terminated for a few seconds before CrashLoopBackOff.
  const hasEndedAgain = (terminated?.exitCode ?? 0) !== 0 && (pod.restartCount ?? 0) > 0;
  if (waiting?.reason !== 'CrashLoopBackOff' && !hasEndedAgain) return undefined;
  if (await isGoingDown(source)) return undefined;

  const log = await lastLines(source, pod.id);
  const refused = parseRefusal(log.at(-1) ?? '');
  const handover = refused === undefined ? log.findLast((text) => HANDOVER.test(text)) : undefined;

  // The controllers also restart in a healthy bootstrap. Without their log, only the count tells that from a crash loop.
  const mayBeHandover =
    log.length === 0 ? /^kube-(controller-manager|scheduler)$/.test(service) : handover !== undefined;
  if (mayBeHandover && (pod.restartCount ?? 0) < HANDOVER_RESTARTS) return undefined;

  const line = handover ?? (refused === undefined ? fatalLine(log) : undefined) ?? log.at(-1) ?? '';
  return {
    kind: 'crash',
    service,
    message: `${crashLoopText(service)}${line === '' ? '' : `: ${condenseFatal(line)}`}`,
    hint: `\`ichor logs NODE ${service}\` shows its log.`,
    ...(handover !== undefined && service !== 'kube-apiserver' && { isHandover: true }),
    ...(refused && { refused: { ...refused, image: pod.image } }),
  };
}

/** A node that goes down stops its pods, and their restart counts may date from the bootstrap. */
async function isGoingDown({ session, options }: ProblemSource): Promise<boolean> {
  const statuses = await readAll(session, machineStatusKind, options).catch(() => []);
  return statuses.some(({ stage }) => ['rebooting', 'shutting down', 'resetting', 'upgrading'].includes(stage));
}

/** Reads 300 lines, since a controller manager that loses its lease then logs a line for every controller that stops. */
async function lastLines(source: ProblemSource, pod: string): Promise<readonly string[]> {
  const containers = await source.session.containers(source.options).catch(() => []);
  const ended = containers.filter((container) => container.pod === pod && !container.isRunning);
  const logs = await Promise.all(ended.map(({ id }) => readLog(source, { id, namespace: 'k8s.io', tailLines: 300 })));

  // A kubelet without an API server leaves the pod's earlier version in place.
  const [lines = []] = logs.toSorted((a, b) => endOf(b) - endOf(a));
  // Strip the timestamp and stream name that the container runtime puts before each line.
  const messages = lines.map((line) => line.replace(/^\S+ std(out|err) [FP] ?/, ''));
  return logEntries(messages).filter((line) => condenseMessage(line) !== '');
}

function endOf(log: readonly string[]): number {
  return Date.parse(log.at(-1)?.split(' ', 1)[0] ?? '') || 0;
}
