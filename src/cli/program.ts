/**
 * Loads the CLI's files with V8's code cache, since compiling them would dominate a short command. The build ships a cache of the core for its
 * own V8 version. All others are created in the user's cache folder. Without a cache, a file is compiled normally.
 */
import { readFileSync } from 'node:fs';
import { Module } from 'node:module';
import { homedir } from 'node:os';
import { join } from 'node:path';
import { fileURLToPath } from 'node:url';
import { Script } from 'node:vm';
import { crc32 } from 'node:zlib';
import { writeCodeCache, readCode, readOwnCode } from './code-cache.ts';
import type { runCommand } from './run.ts';
import { embeddedFile } from '../base/executable.ts';

interface Program {
  readonly runCommand: typeof runCommand;
}

interface Source {
  readonly name: string;
  readonly text: string;
  /** Identifies the contents. That of the core identifies the build, since it has the hashed names of the other files. */
  readonly id: string;
}

type Compile = (source: Source) => Script;

const CORE = 'program.cjs';
const ENGINE = `${process.arch}-${process.versions.v8}`;
/** These commands create the cache of the core if it is missing. */
const FILE_COMMANDS: ReadonlySet<string | undefined> = new Set(['check', 'render', 'diff']);
/** These share one cache of all the files that they load. Other commands leave no file behind. */
const CLUSTER_COMMANDS: ReadonlySet<string | undefined> = new Set(['status', 'plan', 'doctor']);

export function loadProgram(url: URL, [command]: readonly string[]): Program {
  const folder = fileURLToPath(url);
  const core = readSource(folder, CORE);
  const plain: Compile = (source) =>
    source === core ? compileCore(folder, core, FILE_COMMANDS.has(command)) : compile(source);
  const compileFile = CLUSTER_COMMANDS.has(command) ? withClusterCache(core.id, plain) : plain;
  const modules = new Map<string, Module>();
  const load = (name: string): Module => {
    const known = modules.get(name);
    if (known !== undefined) return known;

    const script = compileFile(name === CORE ? core : readSource(folder, name));
    const module = new Module(join(folder, name));
    modules.set(name, module);
    script.runInThisContext()(module.exports, require, module, module.id, module.path);

    return module;
  };
  const require = (id: string): unknown => (id.startsWith('./') ? load(id.slice(2)).exports : builtIn(id));

  return load(CORE).exports;
}

/** The build bundles all packages, so any other module is one of Node's. */
function builtIn(id: string): unknown {
  const module = process.getBuiltinModule(id);
  if (module !== undefined) return module;
  throw Object.assign(new Error(`Cannot find module '${id}'`), { code: 'MODULE_NOT_FOUND' });
}

function readSource(folder: string, name: string): Source {
  const bytes = embeddedFile(name) ?? readFileSync(join(folder, name));
  return { name, text: Module.wrap(bytes.toString()), id: `${bytes.length}-${crc32(bytes).toString(16)}` };
}

function compileCore(folder: string, core: Source, isKeeping: boolean): Script {
  const cache = `program-${ENGINE}.cache`;
  const own = join(cacheFolder(), core.id, cache);
  const script =
    compileWith(core, readCode(join(folder, cache), core.id, embeddedFile(cache))) ??
    compileWith(core, readOwnCode(own, core.id)) ??
    compile(core);
  if (script.cachedDataRejected === undefined && isKeeping)
    process.once('exit', () => writeCodeCache(own, core.id, () => script.createCachedData()));

  return script;
}

/**
 * A run that loads a file which the cache lacks writes the cache again, with the functions that it has compiled since. So a first run that ends
 * early does not leave a poor cache for good. A new build replaces the file.
 */
function withClusterCache(build: string, otherwise: Compile): Compile {
  const { serialize, deserialize } = process.getBuiltinModule('node:v8');
  const path = join(cacheFolder(), `cluster-${ENGINE}.cache`);
  const stored = readOwnCode(path, build);
  const codes: Map<string, Buffer> = stored === undefined ? new Map() : deserialize(stored);
  const scripts = new Map<string, Script>();
  let isComplete = true;
  const serialiseAll = (): Buffer => {
    for (const [id, script] of scripts) codes.set(id, script.createCachedData());
    return serialize(codes);
  };
  process.once('exit', () => {
    if (!isComplete) writeCodeCache(path, build, serialiseAll);
  });

  return (source) => {
    const cached = compileWith(source, codes.get(source.id));
    const script = cached ?? otherwise(source);
    isComplete &&= cached !== undefined;
    scripts.set(source.id, script);
    return script;
  };
}

function compile({ name, text }: Source, cachedData?: Buffer): Script {
  // The name shown in stack traces. It is fixed, because a code cache retains the name it was created with.
  return new Script(text, { filename: `ichor/dist/cli/${name}`, cachedData });
}

/** Returns undefined if V8 rejects the cache, as it does for different flags or CPUs. */
function compileWith(source: Source, cachedData: Buffer | undefined): Script | undefined {
  const script = cachedData && compile(source, cachedData);
  return script?.cachedDataRejected === true ? undefined : script;
}

function cacheFolder(): string {
  const given = process.env['XDG_CACHE_HOME'] ?? '';
  return join(given.startsWith('/') ? given : join(homedir(), '.cache'), 'ichor', 'code');
}
