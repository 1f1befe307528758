/** Marks the reasons for a pending change that need no person. `watch --apply` reports them as `waiting`, and all others as `held`. */

const PREFIX = 'it waits ';

export function waitingReason(condition: `until ${string}` | `for ${string}`): string {
  return `${PREFIX}${condition}`;
}

/** The reason may follow an introduction that ends with a colon. */
export function isWaitingReason(why: string): boolean {
  return why.startsWith(PREFIX) || why.includes(`: ${PREFIX}`);
}
