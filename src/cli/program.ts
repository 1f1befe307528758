/**
 * Loads the CLI core with V8's code cache, since compiling it would dominate a short command. The build ships a cache for its own V8 version.
 * Other Node.js versions create one in the user's cache folder. Without a cache, the file is compiled normally.
 */
import { readFileSync } from 'node:fs';
import { createRequire, Module } from 'node:module';
import { homedir } from 'node:os';
import { dirname, join } from 'node:path';
import { fileURLToPath } from 'node:url';
import { Script } from 'node:vm';
import { crc32 } from 'node:zlib';
import { writeCodeCache, readCode, readOwnCode } from './code-cache.ts';
import type { runCommand } from './run.ts';
import { embeddedFile, isSingleExecutable } from '../base/executable.ts';

interface Program {
  readonly runCommand: typeof runCommand;
}

/** These commands create the cache if it is missing. Other commands leave no file behind. */
const CACHE_WRITING_COMMANDS: ReadonlySet<string | undefined> = new Set(['check', 'render', 'diff', 'plan']);

export function loadProgram(folder: URL, words: readonly string[]): Program {
  const path = fileURLToPath(new URL('program.cjs', folder));
  const require = isSingleExecutable() ? embeddedRequire(path) : createRequire(path);
  // Register program.cjs in the require cache, so that lazily loaded commands get the same instance.
  const module = new Module(path);
  require.cache[path] = module;
  compile(path, CACHE_WRITING_COMMANDS.has(words[0])).runInThisContext()(
    module.exports,
    require,
    module,
    path,
    dirname(path),
  );
  module.loaded = true;
  return module.exports;
}

/** Loads the other commands' files from inside the single executable. The only other modules it resolves are Node's built-ins. */
function embeddedRequire(program: string): ((id: string) => unknown) & Pick<NodeJS.Require, 'cache'> {
  const cache: NodeJS.Require['cache'] = {};
  const require = (id: string): unknown => {
    if (!id.startsWith('./')) {
      const builtIn = process.getBuiltinModule(id);
      if (builtIn !== undefined) return builtIn;
      throw Object.assign(new Error(`Cannot find module '${id}'`), { code: 'MODULE_NOT_FOUND' });
    }
    const [name, path] = [id.slice(2), join(dirname(program), id)];
    if (cache[path] !== undefined) return cache[path].exports;
    const module = (cache[path] = new Module(path));
    const script = new Script(Module.wrap(String(embeddedFile(name))), { filename: `ichor/dist/cli/${name}` });
    script.runInThisContext()(module.exports, require, module, path, dirname(path));
    return module.exports;
  };
  return Object.assign(require, { cache });
}

function compile(path: string, isKeeping: boolean): Script {
  const bytes = embeddedFile('program.cjs') ?? readFileSync(path);
  const source = Module.wrap(bytes.toString());
  const build = `${bytes.length}-${crc32(bytes).toString(16)}`;
  const cache = `program-${process.arch}-${process.versions.v8}.cache`;
  const own = join(cacheFolder(), build, cache);
  // The name shown in stack traces. It is fixed, because a code cache retains the name it was created with.
  const filename = 'ichor/dist/cli/program.cjs';
  const script =
    compileWith(readCode(join(dirname(path), cache), build, embeddedFile(cache)), source, filename) ??
    compileWith(readOwnCode(own, build), source, filename) ??
    new Script(source, { filename });
  if (script.cachedDataRejected === undefined && isKeeping)
    process.once('exit', () => writeCodeCache(own, build, script.createCachedData()));
  return script;
}

/** Returns undefined if V8 rejects the cache, as it does for different flags or CPUs. */
function compileWith(cachedData: Buffer | undefined, source: string, filename: string): Script | undefined {
  if (cachedData === undefined) return undefined;
  const script = new Script(source, { filename, cachedData });
  return script.cachedDataRejected === true ? undefined : script;
}

function cacheFolder(): string {
  const given = process.env['XDG_CACHE_HOME'] ?? '';
  return join(given.startsWith('/') ? given : join(homedir(), '.cache'), 'ichor', 'code');
}
