/** Defines the format of a run's identity in the Lease and in cordon annotations. Later runs parse it, including runs of other Ichor releases. */
import type { LockOwner } from '../../store/lock.ts';
import { isProcessAlive } from '../../base/file-lock.ts';

export function holderText({ command, pid, host }: LockOwner, runId: string): string {
  return `\`${command}\` (process ${pid} on ${host}, run ${runId})`;
}

export function isHolderOf(command: string, holder: string | undefined): boolean {
  return holder?.startsWith(`\`${command}\``) === true;
}

export function isRunOf(holder: string, host: string, runId: string): boolean {
  return holder.endsWith(` on ${host}, run ${runId})`);
}

/** Returns true if the holder's run was on this computer and its process has exited. A killed run's Lease stays until another run takes it over. */
export function wasKilledOn(thisHost: string, holder: string): boolean {
  const [, pid, host] = /\(process (\d+) on (.+), run \S+\)$/.exec(holder) ?? [];
  return host === thisHost && !isProcessAlive(Number(pid));
}
