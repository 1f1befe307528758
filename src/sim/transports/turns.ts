/**
 * Serves one connection per event loop turn. Node.js flushes HTTP/2 responses only at the end of a turn, so handling all calls in one turn
 * would delay every machine's response until the last is ready. Real machines answer independently.
 */
const waiting = new Map<object, (() => void)[]>();

/** Queues work for a later turn. A connection's work runs together, in order. */
export function queueForLaterTurn(connection: object, work: () => void): void {
  if (waiting.size === 0) setImmediate(nextTurn);
  const known = waiting.get(connection);
  if (known === undefined) waiting.set(connection, [work]);
  else known.push(work);
}

function nextTurn(): void {
  const [first] = waiting;
  if (first === undefined) return;
  const [connection, works] = first;
  waiting.delete(connection);
  if (waiting.size > 0) setImmediate(nextTurn);
  for (const work of works) work();
}
