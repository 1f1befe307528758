/**
 * Loads the commands: `frequent.cjs` holds `check` and `render`, `program.cjs` every command. They come with the code that V8 compiled of them before:
 * compiling takes more than half of a short command. The build puts such a code cache beside each. It only fits the V8 that made it, so another
 * Node.js makes one of its own at its first `check`, `render`, `diff` or `plan`, in the user's cache folder. Without any, the file is compiled as always.
 */
import { readFileSync } from 'node:fs';
import { homedir } from 'node:os';
import { basename, join } from 'node:path';
import { fileURLToPath } from 'node:url';
import { setFlagsFromString } from 'node:v8';
import { Script } from 'node:vm';
import { keepCode, readCode, readOwnCode } from './code-cache.ts';
import { growHeapAtOnce, keepHeapSmallFor } from './heap.ts';
import type { runCommand } from './run.ts';

interface Program {
  readonly runCommand: typeof runCommand;
}

/** Commands that people run at every save and in commit hooks. */
const FREQUENT: ReadonlySet<string | undefined> = new Set(['check', 'render']);
/** Other commands leave no file behind. */
const KEEPING: ReadonlySet<string | undefined> = new Set([...FREQUENT, 'diff', 'plan']);

export function loadProgram(folder: URL, words: readonly string[]): Program {
  // `check --live` talks to machines.
  const isFrequent = FREQUENT.has(words[0]) && !words.some((word) => word.startsWith('--live'));
  // With any flag of V8 changed, Node.js compiles its own modules anew: the other commands load many, and that took them 0.1 s.
  if (isFrequent) suitShortRuns();
  const path = fileURLToPath(folder);
  const program = fileLoader(path, KEEPING.has(words[0]))(isFrequent ? './frequent.cjs' : './program.cjs');
  if (isFrequent) keepHeapSmallFor(words);
  const { runCommand: run } = program as Partial<Program>;
  if (run === undefined) throw new Error(`the program in ${path} has no commands`);
  return { runCommand: (given) => run(given, isFrequent) };
}

/** A `require` for the files in this folder, and for what Node.js has. A JSON file comes as its text. */
function fileLoader(folder: string, isKeeping: boolean): (id: string) => unknown {
  const loaded = new Map<string, { exports: unknown }>();
  return function load(id) {
    if (!id.startsWith('./')) return process.getBuiltinModule(id);
    if (id.endsWith('.json')) return readFileSync(join(folder, id), 'utf8');
    const module = loaded.get(id) ?? { exports: {} };
    if (!loaded.has(id)) {
      loaded.set(id, module);
      compiled(folder, basename(id, '.cjs'), isKeeping).runInThisContext()(module, load, join(folder, id));
    }
    return module.exports;
  };
}

function compiled(folder: string, name: string, isKeeping: boolean): Script {
  // The build leaves nothing but ASCII in it: as Latin-1 it is not decoded, and takes half of the memory.
  const source = readFileSync(join(folder, `${name}.cjs`), 'latin1');
  // The build writes its hash into the first line.
  const [build = ''] = /[0-9a-f]{16}/.exec(source.slice(0, 32)) ?? [];
  const cache = `${name}-${process.arch}-${process.versions.v8}.cache`;
  const own = join(cacheFolder(), build, cache);
  // As stacks show it. A code cache keeps the name that it was made with, so it is the same wherever the package lies.
  const filename = `ichor/dist/cli/${name}.cjs`;
  const script =
    compiledWith(readCode(join(folder, cache), build), source, filename) ??
    compiledWith(readOwnCode(own, build), source, filename) ??
    new Script(source, { filename });
  if (script.cachedDataRejected === undefined && isKeeping)
    process.once('exit', () => keepCode(own, build, script.createCachedData()));
  return script;
}

/**
 * Node.js 20 optimizes functions early. These commands mostly end soon after that, and it took a sixth of their processor time; a render of 1,000 nodes
 * is quicker as well with fewer of them optimized. Later versions have no such flag. A code cache only fits the flags that it was made with.
 */
function suitShortRuns(): void {
  // Nothing is left to do then, and Node.js would only take its memory apart piece by piece.
  process.once('beforeExit', () => process.exit());
  // Before a flag changes: afterwards Node.js would compile its sixteen files anew.
  process.getBuiltinModule('node:crypto');
  growHeapAtOnce();
  if (!process.versions.node.startsWith('20.')) return;
  const flags = [
    '--interrupt-budget=1000000',
    // Most functions and regular expressions run a few times only: type feedback and optimizing would not pay off.
    '--interrupt-budget-factor-for-feedback-allocation=32',
    '--regexp-tier-up-ticks=50',
    '--no-regexp-peephole-optimization',
    // Threads cost more than they save in so small a heap.
    '--no-parallel-scavenge',
  ];
  setFlagsFromString(flags.join(' '));
}

/** Undefined where V8 refuses the cache: it was made with other flags, or for another processor. */
function compiledWith(cachedData: Buffer | undefined, source: string, filename: string): Script | undefined {
  if (cachedData === undefined) return undefined;
  const script = new Script(source, { filename, cachedData });
  return script.cachedDataRejected === true ? undefined : script;
}

function cacheFolder(): string {
  const given = process.env['XDG_CACHE_HOME'] ?? '';
  return join(given.startsWith('/') ? given : join(homedir(), '.cache'), 'ichor', 'code');
}
