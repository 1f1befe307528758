/** Reads the messages between a simulation's clocks: one JSON object per line. */
import type { Socket } from 'node:net';
import type { EventLoopWatch } from './event-loop.ts';

export function readLines(
  socket: Socket,
  watch: EventLoopWatch,
  onMessage: (message: Readonly<Record<string, unknown>>) => void,
): void {
  let rest = '';
  socket.setEncoding('utf8');
  socket.on('data', (text: string) => {
    watch.ignoreEvent();
    const lines = `${rest}${text}`.split('\n');
    rest = lines.pop() ?? '';
    for (const line of lines) onMessage(JSON.parse(line));
  });
}
