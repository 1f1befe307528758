/**
 * A pending change has a reason. This module marks the reasons that clear without user action. `watch --apply` reports those changes as
 * `waiting`, and all others as `held`.
 */

const PREFIX = 'it waits ';

export function waitingReason(condition: `until ${string}` | `for ${string}`): string {
  return `${PREFIX}${condition}`;
}

/** Returns true if `why` was built by `waitingReason`, even if other text and a colon precede it. */
export function isWaitingReason(why: string): boolean {
  return why.startsWith(PREFIX) || why.includes(`: ${PREFIX}`);
}
