/** Settings of V8's heap. They count from the next collection on, so they are made before a command is loaded. */
import { statSync } from 'node:fs';
import { setFlagsFromString } from 'node:v8';
import { DEFAULT_FILE } from './default-file.ts';

/** V8 complains on stderr of a flag that it has no more: of later versions nothing is known. */
const LATEST_TRIED = 24;

/** V8 doubles the room for new objects step by step, and collects five times on the way: 3 % of `ichor check`. More room than this costs time to set up. */
const USUAL = '--semi-space-growth-factor=8 --heap-growing-percent=0';

/** Before the code cache is read: it only fits the flags that it was made with. */
export function growHeapAtOnce(): void {
  setHeapFlags(USUAL);
}

/**
 * A large render makes much and keeps little of it. V8 would let new objects fill up to 48 MiB before it looks through them, and what outlives that
 * grow fourfold. 1,000 nodes took 30 MiB less without that, and about as long.
 */
export function keepHeapSmallFor(words: readonly string[]): void {
  if (words[0] !== 'render' || ![DEFAULT_FILE, ...words.slice(1)].some(isLargeFile)) return;
  setHeapFlags('--semi-space-growth-factor=1 --heap-growing-percent=120');
  // A code cache may be written then.
  process.prependOnceListener('exit', growHeapAtOnce);
}

/** Some fifty nodes. With fewer a small heap saves nothing, and is collected more often. */
function isLargeFile(word: string): boolean {
  try {
    return (statSync(word.replace(/^--file=/, ''), { throwIfNoEntry: false })?.size ?? 0) > 8_000;
  } catch {
    return false;
  }
}

function setHeapFlags(flags: string): void {
  if (Number.parseInt(process.versions.node, 10) <= LATEST_TRIED) setFlagsFromString(flags);
}
