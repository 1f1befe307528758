/** Singular and plural in messages. */

/** `1 node`, `3 nodes`. */
export function counted(count: number, noun: string): string {
  return `${count} ${plural(count, noun, `${noun}s`)}`;
}

/** Chooses the form that agrees with the count: `plural(nodes.length, 'is', 'are')`. */
export function plural(count: number, one: string, many: string): string {
  return count === 1 ? one : many;
}
