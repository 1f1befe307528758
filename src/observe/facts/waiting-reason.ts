/**
 * Marks the reasons for a pending change that clear without user action. `watch --apply` reports these as `waiting`, and all other reasons as
 * `held`.
 */

const PREFIX = 'it waits ';

export function waitingReason(condition: `until ${string}` | `for ${string}`): string {
  return `${PREFIX}${condition}`;
}

/** The reason may follow an introduction that ends with a colon. */
export function isWaitingReason(why: string): boolean {
  return why.startsWith(PREFIX) || why.includes(`: ${PREFIX}`);
}
