import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { appendFile, copyFile, readFile, writeFile } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { expect, onTestFinished, test } from 'vitest';
import { watchEventLoop } from './event-loop.ts';

/** Enough to outlast the turns after which an event loop counts as quiet. */
const CONTENT = Buffer.alloc(400_000);
const ROUNDS = 20;

const OPERATIONS: Readonly<Record<string, (path: string) => Promise<unknown>>> = {
  readFile: (path) => readFile(path),
  writeFile: (path) => writeFile(path, CONTENT),
  appendFile: (path) => appendFile(path, CONTENT),
  copyFile: (path) => copyFile(path, `${path}.copy`),
};

test.each(Object.entries(OPERATIONS))('the process is not idle during %s', async (_, operate) => {
  const folder = mkdtempSync(join(tmpdir(), 'ichor-event-loop-'));
  onTestFinished(() => rmSync(folder, { recursive: true }));
  const path = join(folder, 'file');
  writeFileSync(path, CONTENT);
  const watch = watchEventLoop(60_000);

  for (let round = 0; round < ROUNDS; round += 1) {
    let isDone = false;
    const running = operate(path).then(() => (isDone = true));

    await watch.settle();

    expect(isDone).toBe(true);
    await running;
  }
});
