import { describe, expect, it } from 'vitest';
import { createManualClock } from '../../../test/support/manual-clock.ts';
import { readHistory } from './stream-history.ts';

/** A stream that yields past events at once, and new events when the test sends them. It ends when the reader stops. */
function createStream(past: readonly string[]) {
  let tell: (line: string) => void = () => undefined;
  async function* open(signal: AbortSignal): AsyncGenerator<string> {
    yield* past;
    for (;;) {
      yield await new Promise<string>((resolve, reject) => {
        tell = resolve;
        signal.addEventListener('abort', () => reject(signal.reason));
      });
    }
  }

  return { open, say: (line: string) => tell(line) };
}

async function collect(lines: AsyncIterable<string>, into: string[]): Promise<void> {
  for await (const line of lines) into.push(line);
}

describe('the history of a stream', () => {
  const { signal } = new AbortController();

  it('ends at the first pause', async () => {
    const clock = createManualClock();
    const seen: string[] = [];
    const done = collect(readHistory(createStream(['a', 'b']).open, { clock, follow: false, signal }), seen);
    await clock.advance(1_000);
    await done;

    expect(seen).toEqual(['a', 'b']);
    expect(clock.pending()).toBe(0);
  });

  it('is trimmed to its last lines, and followed by all new lines', async () => {
    const clock = createManualClock();
    const stream = createStream(['a', 'b', 'c']);
    const seen: string[] = [];
    const stop = new AbortController();
    const done = collect(readHistory(stream.open, { clock, last: 1, follow: true, signal: stop.signal }), seen);
    await clock.advance(1_000);
    stream.say('d');
    await clock.advance(0);
    stream.say('e');
    await clock.advance(0);

    expect(seen).toEqual(['c', 'd', 'e']);
    stop.abort(new Error('stopped'));
    await expect(done).rejects.toThrow('stopped');
  });

  it('is shown within five seconds, even if the stream never pauses', async () => {
    const clock = createManualClock();
    async function* busy(until: AbortSignal): AsyncGenerator<string> {
      for (let count = 0; !until.aborted; count += 1) {
        await new Promise<void>((resolve) => clock.setTimer(500, resolve));
        yield String(count);
      }
    }

    const seen: string[] = [];
    const done = collect(readHistory(busy, { clock, last: 2, follow: false, signal }), seen);
    await clock.advance(6_000);
    await done;

    expect(seen).toEqual(['8', '9']);
  });
});
