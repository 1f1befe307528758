/**
 * A pending change has a reason. This module makes the reasons that clear without user action. `watch --apply` reports those changes as
 * `waiting`, and all others as `held`.
 */

export interface WaitingReason {
  readonly why: string;
  readonly isWaiting: true;
}

export function waitingReason(condition: `until ${string}` | `for ${string}`): WaitingReason {
  return { why: `it waits ${condition}`, isWaiting: true };
}
