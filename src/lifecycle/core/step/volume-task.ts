/** Runs a task of the feature `volume-backup` on a node, in a pod made from that node's CronJob, and waits for its end. */
import { IchorError, messageOf } from '../../../base/errors.ts';
import type { Fields } from '../../../base/record.ts';
import { monotonic, sleep } from '../../../base/system.ts';
import { visibleText } from '../../../base/visible-text.ts';
import { volumeTaskCommand, type VolumeTasks } from '../../../catalog/features/volume-backup-script.ts';
import { backupJobName, VOLUME_BACKUP_PLACES, WAITS } from '../../../catalog/features/volume-backup.ts';
import { placedPod } from '../../../kubernetes/drain/pods.ts';
import { decodedData, SECRETS } from '../../../kubernetes/kinds/config.ts';
import { getKind } from '../../../kubernetes/kinds/kind.ts';
import { PODS, type Pod } from '../../../kubernetes/kinds/pods.ts';
import { containersOf, CRON_JOBS, templateOf, type CronJob } from '../../../kubernetes/kinds/workloads.ts';
import { podStateOf } from '../../../kubernetes/pod-state.ts';
import type { ObjectServer } from '../../../kubernetes/port.ts';
import type { StepContext } from './step-context.ts';

const { namespace } = VOLUME_BACKUP_PLACES;
const TASK_PODS = { apiVersion: 'v1', plural: 'pods', namespace } as const;
const POLL_MS = 1_000;
/**
 * This says how long a pod may stay pending, an earlier one take to end, or the API be away. A running task has no
 * limit, since volumes have none.
 */
const PATIENCE_MS = 5 * 60_000;

export type TaskTools = Pick<StepContext, 'kubernetes' | 'clock' | 'signal'>;

export interface VolumeTask<Task extends keyof VolumeTasks> {
  /** The node's name in the cluster file. */
  readonly node: string;
  readonly task: Task;
  readonly items?: readonly VolumeTasks[Task][];
}

/** Resolves with the reason if the task has failed. A task of an earlier run on that node is ended first. */
export async function runVolumeTask<Task extends keyof VolumeTasks>(
  { node, task, items }: VolumeTask<Task>,
  tools: TaskTools,
): Promise<string | undefined> {
  const { signal } = tools;
  const name = `ichor-${backupJobName(node)}`;
  const job = await readBackupJob(serverOf(tools), node, signal);
  if (job === undefined) return notInstalledText(node);

  const stuck = await endPod(name, tools);
  if (stuck !== undefined) return stuck;

  const spec = taskPodSpec(job, volumeTaskCommand(task, items));
  const pod = { apiVersion: 'v1', kind: 'Pod', metadata: { name, namespace }, spec };
  await serverOf(tools).apply({ ...TASK_PODS, name }, pod, { manager: 'ichor', force: true }, { signal });

  const why = await awaitEnd(name, tools);
  await removePod(name, tools);

  return why;
}

/**
 * Runs the node's nightly job now, and leaves the retention to the night. Its pod stays, so that `status` takes it for the job's last
 * run. Resolves with the reason if it has failed.
 */
export async function runBackupJob(
  node: string,
  { isAwaited }: { readonly isAwaited: boolean },
  tools: TaskTools,
): Promise<string | undefined> {
  const { signal } = tools;
  const name = `${backupJobName(node)}-now`;
  const job = await readBackupJob(serverOf(tools), node, signal);
  if (job === undefined) return notInstalledText(node);

  const stuck = await endPod(name, tools);
  if (stuck !== undefined) return stuck;

  const { name: jobName, uid } = job.metadata;
  const metadata = {
    name,
    namespace,
    labels: { [VOLUME_BACKUP_PLACES.jobLabel]: jobName },
    ownerReferences: [{ apiVersion: 'batch/v1', kind: 'CronJob', name: jobName, uid, controller: true }],
  };
  const variables = { ...WAITS[isAwaited ? 'attended' : 'unattended'], RETENTION: '' };
  const spec = taskPodSpec(job, volumeTaskCommand('nightly'), variables);
  const pod = { apiVersion: 'v1', kind: 'Pod', metadata, spec };
  await serverOf(tools).apply({ ...TASK_PODS, name }, pod, { manager: 'ichor', force: true }, { signal });

  return isAwaited ? awaitEnd(name, tools) : undefined;
}

function notInstalledText(node: string): string {
  return `${node} has no volume-backup CronJob yet (\`ichor apply\` installs it)`;
}

/** Resolves with the reason if the pod fails. */
async function awaitEnd(name: string, tools: TaskTools): Promise<string | undefined> {
  const why = await awaitPod(name, tools, (pod) => {
    const state = pod === undefined ? ({ kind: 'failed', why: 'its pod was deleted' } as const) : podStateOf(pod);
    if (state.kind === 'succeeded') return { result: undefined };
    if (state.kind === 'failed') return { result: state.why ?? 'its pod has failed without a message' };

    return state.kind === 'running' ? {} : { stall: `its pod does not start (${state.why ?? 'Pending'})` };
  });

  return why && visibleText(why.split('\n').join('; '));
}

/** Ends the pod of an earlier run, if there is one. Resolves with a reason if it is still there. */
async function endPod(name: string, tools: TaskTools): Promise<string | undefined> {
  await removePod(name, tools);

  return awaitPod(name, tools, (pod) =>
    pod === undefined
      ? { result: undefined }
      : { stall: `the pod ${namespace}/${name} of an earlier run does not terminate` },
  );
}

/** Reads the node's CronJob. The result is undefined if the feature is not installed there. */
export function readBackupJob(server: ObjectServer, node: string, signal: AbortSignal): Promise<CronJob | undefined> {
  return getKind(server, CRON_JOBS, { namespace, name: backupJobName(node) }, { signal });
}

function taskPodSpec(job: CronJob, command: readonly string[], variables: Fields = WAITS.attended): Fields {
  const [container = {}] = containersOf(job);
  const own = Object.entries(variables).map(([name, value]) => ({ name, value }));
  const kept = container.env?.filter(({ name }) => !Object.hasOwn(variables, name)) ?? [];

  return { ...templateOf(job).spec, containers: [{ ...container, command, env: [...kept, ...own] }] };
}

/** `result` ends the wait. `stall` ends it only if it lasts. */
type Verdict = { readonly result: string | undefined } | { readonly stall?: string };

async function awaitPod(
  name: string,
  tools: TaskTools,
  judge: (pod: Pod | undefined) => Verdict,
): Promise<string | undefined> {
  const { clock, signal } = tools;

  for (let progressAt = monotonic(clock); ; await sleep(clock, POLL_MS, signal)) {
    const verdict = await readPod(name, tools).then(judge, (reason: unknown): Verdict => {
      signal.throwIfAborted();
      return { stall: messageOf(reason) };
    });

    if ('result' in verdict) return verdict.result;

    if (verdict.stall === undefined) progressAt = monotonic(clock);
    else if (monotonic(clock) - progressAt >= PATIENCE_MS) return verdict.stall;
  }
}

/** A pod on a node that has died stays Running until Kubernetes evicts it, which these pods tolerate. */
async function readPod(name: string, tools: TaskTools): Promise<Pod | undefined> {
  const pod = await getKind(serverOf(tools), PODS, { namespace, name }, { signal: tools.signal });
  const placed = pod && placedPod(pod);
  if (placed?.phase === 'Running' && !placed.isReady && placed.endsBy === undefined)
    throw new IchorError('unreachable', `${placed.node} no longer reports its pod as running`);

  return pod;
}

async function removePod(name: string, tools: TaskTools): Promise<void> {
  const { signal } = tools;
  const pod = await serverOf(tools).get({ ...TASK_PODS, name }, { signal });

  if (pod !== undefined) await serverOf(tools).remove({ ...TASK_PODS, name }, pod.metadata.uid, { signal });
}

export function serverOf({ kubernetes }: Pick<StepContext, 'kubernetes'>): ObjectServer {
  const server = kubernetes?.()?.objects;
  if (server === undefined) throw new IchorError('unreachable', 'the Kubernetes API is unreachable');

  return server;
}

/** Reads the password that the cluster's jobs use. */
export async function readLivePassword(
  context: Pick<StepContext, 'kubernetes' | 'signal'>,
): Promise<string | undefined> {
  const { namespace, secret: name, secretKey } = VOLUME_BACKUP_PLACES;
  const secret = await getKind(serverOf(context), SECRETS, { namespace, name }, { signal: context.signal });

  return secret && decodedData(secret)[secretKey];
}
