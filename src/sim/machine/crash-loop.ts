/** Services and static pods that crash at every start. */
import { setHealth, setService } from './services.ts';
import { runOf, startJob, type Turn } from './turn.ts';

/** Talos restarts a service after this pause (system/runner/restart/restart.go). */
const RESTART_MS = 5_000;
/** A world must come to rest, so this many rounds stand for a loop without an end. */
const MAX_ROUNDS = 15;
const BUSY_CGROUP = 'Failed to remove cgroup for Process(["/bin/containerd"]), cgroups: unable to remove paths';

interface ServiceCrash {
  readonly id: string;
  /** The job that starts the service. */
  readonly job: string;
  readonly lastLog: string;
  /** The error of the health check. */
  readonly health: string;
}

export function crashService(turn: Turn, { id, job, lastLog, health }: ServiceCrash): void {
  const isProcess = id === 'cri';
  const runner = isProcess ? 'Process(["/bin/containerd"])' : `Containerd(${id})`;
  const exit = isProcess ? 'exit status 1' : `task "${id}" failed: exit code 1`;
  const notes = runOf(turn).services[id]?.notes ?? [];
  const rounds = notes
    .slice(
      notes.findLastIndex(
        ({ state, message }) => state !== 'Running' && state !== 'Waiting' && message !== BUSY_CGROUP,
      ) + 1,
    )
    .filter(({ message }) => message.includes('going to restart')).length;

  const error = `Error running ${runner}, going to restart forever: ${exit} (last log ${JSON.stringify(lastLog)})`;
  if (isProcess) setService(turn, id, 'Stopping', BUSY_CGROUP);
  setService(turn, id, 'Waiting', error);
  setService(turn, id, 'Running', `Started task ${id} (PID ${202 + rounds}) for container ${id}`);
  setHealth(turn, id, { healthy: false, message: health });

  if (rounds + 1 < MAX_ROUNDS) startJob(turn, job, RESTART_MS);
}

/** The kubelet restarts a container at once, and then after 10 s, doubling the pause up to five minutes. */
export function podCrashCount(elapsedMs: number): number {
  let count = 1;

  for (let atMs = 1_000, pauseMs = 10_000; atMs <= elapsedMs; pauseMs = Math.min(2 * pauseMs, 300_000)) {
    count += 1;
    atMs += pauseMs;
  }

  return count;
}
