/** Lists the single crashes of a node's services and static pods, so that a run can count those that follow its change. */
import type { CallOptions, ServiceInfo, TalosNodeSession } from '../../talos-api/port.ts';
import { fatalLine } from './fatal-line.ts';
import { condenseMessage, readLog, type ProblemSource } from './problem.ts';
import { parseRefusal } from './refused-setting.ts';
import { HANDOVER } from './static-pods.ts';

export interface Crash {
  readonly component: string;
  /** Stays the same between readings, and differs for each crash. */
  readonly id: string;
  /** Equal for crashes that happen the same way. */
  readonly way: string;
  /** The pod has ended for a reason that is normal while an API server is replaced. */
  readonly isHandover?: boolean;
  /** The end of a pod's log, which goes when the pod is replaced. Talos keeps that of a service. */
  readonly log?: readonly string[];
}

/** Enough to find the cause above a stack trace. */
const POD_LOG_LINES = 300;

/** Leaves out the crashes whose ids are `known`. Needs neither the Kubernetes API nor the kubelet. */
export async function readNewCrashes(
  source: ProblemSource,
  components: readonly string[],
  known: ReadonlySet<string>,
): Promise<readonly Crash[]> {
  const ofServices = source.services.filter(({ id }) => components.includes(id)).flatMap(crashesOfService);
  const containers = await readPodContainers(source, components);
  const ended = containers.filter(({ id, isRunning }) => !isRunning && !known.has(id));

  const ofPods = await Promise.all(
    ended.map(async ({ id, name }): Promise<readonly Crash[]> => {
      const lines = await readLog(source, { id, namespace: 'k8s.io', tailLines: POD_LOG_LINES });
      const log = lines.map((line) => line.replace(/^\S+ std(out|err) [FP] ?/, '')).filter((line) => line.trim());
      const cause = fatalLine(log) ?? log.at(-1);

      const isHandover = log.some((line) => HANDOVER.test(line)) && parseRefusal(cause ?? '') === undefined;

      // A container that has only been created has no log yet.
      return cause === undefined ? [] : [{ component: name, id, way: wayOf(cause), isHandover, log }];
    }),
  );

  return [...ofServices.filter(({ id }) => !known.has(id)), ...ofPods.flat()];
}

/** The ids that belong to the time before a change: past crashes, and the pods that the change will stop. */
export async function readEarlierIds(source: ProblemSource, components: readonly string[]): Promise<readonly string[]> {
  const containers = await readPodContainers(source, components);

  return [...source.services.flatMap(crashesOfService), ...containers].map(({ id }) => id);
}

export async function openProblemSource(session: TalosNodeSession, options: CallOptions): Promise<ProblemSource> {
  return { session, options, services: await session.serviceList(options) };
}

function crashesOfService({ id, events }: ServiceInfo): readonly Crash[] {
  return events
    .filter(({ message }) => message.includes('going to restart'))
    .map(({ atMs, message }) => ({ component: id, id: `${id}@${atMs}`, way: wayOf(message) }));
}

async function readPodContainers({ session, options, services }: ProblemSource, components: readonly string[]) {
  const pods = components.filter((name) => name.startsWith('kube-'));
  const hasRuntime = services.some(({ id, health }) => id === 'cri' && health === 'healthy');
  if (pods.length === 0 || !hasRuntime) return [];

  const containers = await session.containers(options);
  return containers.filter(({ name, pod }) => pods.includes(name) && pod.startsWith(`kube-system/${name}-`));
}

/** A quote of the log's end may be cut anywhere, so only its last words are compared. */
const COMPARED_LENGTH = 80;

/** Addresses, process ids and times differ from one start to the next. */
function wayOf(text: string): string {
  return condenseMessage(text)
    .replaceAll(/\w*\d\w*/g, '#')
    .slice(-COMPARED_LENGTH);
}
