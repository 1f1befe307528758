/**
 * Lets the connections of all simulated machines take turns. Node.js sends HTTP/2 answers only at the end of a round of its event loop. With all calls
 * in one round, the first machine would answer when the last one does, and the client would have nothing to do until then. Real machines do not wait for each other.
 */
const waiting = new Map<object, (() => void)[]>();

/** Runs the work in a later round, with all other work of that connection and in its order. */
export function inTurn(connection: object, work: () => void): void {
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
