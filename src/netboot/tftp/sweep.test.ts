import { setImmediate as nextTurn } from 'node:timers/promises';
import { expect, test } from 'vitest';
import { Sweep } from './sweep.ts';

test('it gives each packet to its transfer, reads no socket that has left, and ends although packets keep coming', async () => {
  const receive = (socket: number, target: Buffer) => target.writeUInt8(socket);
  const sweep = new Sweep({ receive, sendFile: () => 0, setSegmentSize: () => false });
  const taken = Array.from({ length: 8 }, (): number[] => []);
  for (const [socket, packets] of taken.entries()) {
    const leave = sweep.add(socket, (bytes) => {
      packets.push(...bytes);
      if (socket === 3) leave();
    });
  }

  sweep.plan();
  await nextTurn();

  expect(taken[3]).toEqual([3]);
  expect(new Set(taken[5])).toEqual(new Set([5]));
  expect(taken.flat()).toHaveLength(512);
});
