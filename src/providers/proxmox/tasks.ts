/** Polls a Proxmox task until it ends. Proxmox offers no other way to learn the result. */
import { IchorError } from '../../base/errors.ts';
import { sleep, withDeadline, type Clock } from '../../base/system.ts';
import { isBusy } from './errors.ts';
import type { ProxmoxSession, TaskId, TaskState } from './port.ts';

const PAUSES_MS = [300, 1_000, 1_000, 2_000, 5_000] as const;
/**
 * The number of consecutive failed polls to tolerate: a new task may be unknown to the API host, or the host may be busy
 * (bpg/terraform-provider-proxmox tasks.go).
 */
const MAX_FAILED_POLLS = 5;

export interface TaskWait {
  readonly session: ProxmoxSession;
  readonly clock: Clock;
  /** The task's name in messages: `the download of the ISO`. */
  readonly what: string;
  readonly deadlineMs: number;
}

/** Resolves when the task succeeds, and rejects with its error if it fails. On a timeout or abort it rejects too, but the task keeps running. */
export async function followTask(following: TaskWait, task: TaskId, signal: AbortSignal): Promise<void> {
  const { clock, what, deadlineMs } = following;
  using deadline = withDeadline(clock, deadlineMs, signal);

  try {
    const state = await untilEnded(following, task, deadline.signal);
    if (state.kind === 'failed')
      throw new IchorError(isBusy(state.why) ? 'unreachable' : 'failed', `Proxmox: ${what} failed: ${state.why}`, {
        hint: `The whole log is in the task list of Proxmox, under ${task}.`,
      });
  } catch (reason) {
    signal.throwIfAborted();
    if (!deadline.signal.aborted) throw reason;
    throw new IchorError('deadline', `Proxmox: ${what} has not finished after ${Math.round(deadlineMs / 60_000)} min`, {
      cause: reason,
      hint: 'The task continues in Proxmox; run the same command again to wait for it.',
    });
  }
}

async function untilEnded({ session, clock }: TaskWait, task: TaskId, signal: AbortSignal): Promise<TaskState> {
  let failures = 0;
  for (let poll = 0; ; poll += 1) {
    await sleep(clock, PAUSES_MS[Math.min(poll, PAUSES_MS.length - 1)] ?? 0, signal);
    try {
      const state = await session.task(task, { signal });
      if (state.kind !== 'running') return state;
      failures = 0;
    } catch (reason) {
      failures += 1;
      if (signal.aborted || failures > MAX_FAILED_POLLS) throw reason;
    }
  }
}
