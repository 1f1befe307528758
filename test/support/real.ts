/**
 * Real programs as counterparts of tests: where a built one is found, and how it is built. A directory of test/real/programs/ is one Go
 * module. It is one program, named as the directory, unless its programs.json lists several. `real(name)` builds nothing.
 *
 * The binary lies in the user's cache directory under a key of everything that goes into it; ICHOR_REAL_<NAME> names another one.
 */
import { spawn, spawnSync, type SpawnSyncReturns } from 'node:child_process';
import { createHash } from 'node:crypto';
import { appendFileSync, existsSync, readFileSync, readdirSync } from 'node:fs';
import { mkdir, open, readFile, rename, rm } from 'node:fs/promises';
import { homedir } from 'node:os';
import { basename, join, resolve } from 'node:path';
import { condaPackages, condaPath, installCondaPackage } from './conda.ts';
import { poll } from './poll.ts';
import { installPypiPackage, pypiPackages, pypiPath } from './pypi.ts';
import { gateList, isGate } from './gate.ts';

const LINK_FLAGS = '-ldflags=-s -w';
const BUILD_FLAGS = ['-trimpath', LINK_FLAGS];
/** No debug data, and no inlining outside Go's own library: about half the time to compile. A program does the same, so these are in no key. */
const QUICK_FLAGS = ['-gcflags=all=-dwarf=false -l', '-gcflags=std=-dwarf=false'];

export interface RealOptions {
  readonly env?: Readonly<Record<string, string | undefined>>;
  /** Where program directories lie; test/real/programs under the working directory when absent. */
  readonly programs?: string;
}

/**
 * The path of a built program, or undefined. With CI=true or ICHOR_TEST_REAL=1 its absence is an error: a green run must have run it. The gate
 * uses no Go program that it does not build, even if the cache has it.
 */
export function real(name: string, options: RealOptions = {}): string | undefined {
  const env = options.env ?? process.env;
  if (
    isGate(env) &&
    !gateList('talosPrograms').includes(name) &&
    goPrograms(options).some((one) => one.name === name)
  ) {
    noteSkip(`needs ${name}, which only \`npm test -- --all\` builds`, env);
    return undefined;
  }

  const override = env[overrideVariable(name)] ?? '';
  if (override !== '') {
    if (!existsSync(override)) throw new Error(`${overrideVariable(name)} names ${override}, which does not exist`);
    note(env, 'ICHOR_TOOK_PART', name);
    return override;
  }

  const path = realPath(name, options);
  if (path !== undefined && existsSync(path)) {
    note(env, 'ICHOR_TOOK_PART', name);
    return path;
  }

  if (env['CI'] === 'true' || env['ICHOR_TEST_REAL'] === '1') {
    throw new Error(`the real program ${name} is not built: ${howToBuild(name)}`);
  }

  noteSkip(`needs ${name}, which is not built: ${howToBuild(name)}`, env);
  return undefined;
}

/** For suites that cannot run for another reason than a missing program: one line of `npm test` names the suite, why, and the cure. */
export function noteSkip(why: string, env: Readonly<Record<string, string | undefined>> = process.env): void {
  note(env, 'ICHOR_SKIPS', `${callingSuite()}: ${why}`);
}

/** `npm test` gives files to write these lines to; without it nobody reads them. */
function note(env: Readonly<Record<string, string | undefined>>, variable: string, line: string): void {
  const file = env[variable];
  if (file !== undefined && file !== '') appendFileSync(file, `${line}\n`);
}

/** The test file on the stack, for the person who reads why it was skipped. */
function callingSuite(): string {
  const frames = new Error('where').stack?.split('\n') ?? [];
  const files = frames.flatMap((frame) => /((?:test|src)\/[^\s:()?]+\.test\.ts)/.exec(frame)?.[1] ?? []);
  return files[0] ?? 'a test';
}

/** One line for a skipped suite. */
export function howToBuild(name: string): string {
  return `run \`npm run test:setup -- ${name}\`, or set ${overrideVariable(name)}=/path/to/it`;
}

/** `talosctl-1.13.9` → `ICHOR_REAL_TALOSCTL_1_13_9` */
function overrideVariable(name: string): string {
  return `ICHOR_REAL_${name.toUpperCase().replace(/[^A-Z0-9]+/g, '_')}`;
}

export interface GoProgram {
  readonly name: string;
  readonly directory: string;
  /** What `go build` is given after its usual flags: tags, variables and package. */
  readonly target: readonly string[];
  /** Left out by `npm run test:setup` without names, and so by CI. */
  readonly isOnRequest: boolean;
  /** It has C code, so it needs a C compiler, and runs only beside this Debian's libc. */
  readonly usesCgo: boolean;
}

/** All that can be built. */
export function goPrograms(options: RealOptions = {}): readonly GoProgram[] {
  const parent = programsDirectory(options);
  return readdirSync(parent)
    .filter((name) => existsSync(join(parent, name, 'go.mod')))
    .sort()
    .flatMap((name) => programsOf(join(parent, name)));
}

/** programs.json */
interface ProgramList {
  readonly onRequest?: boolean;
  readonly cgo?: boolean;
  readonly tags: string;
  /** Strings that the linker sets, such as the version that a program reports. */
  readonly variables?: Readonly<Record<string, string>>;
  readonly programs: Readonly<Record<string, string>>;
}

function programsOf(directory: string): readonly GoProgram[] {
  const list = join(directory, 'programs.json');
  if (!existsSync(list)) {
    const tool = /^tool (\S+)$/m.exec(readFileSync(join(directory, 'go.mod'), 'utf8'))?.[1];
    return [{ name: basename(directory), directory, target: [tool ?? '.'], isOnRequest: false, usesCgo: false }];
  }

  const module: ProgramList = JSON.parse(readFileSync(list, 'utf8'));
  const variables = Object.entries(module.variables ?? {}).map(([name, value]) => `-X ${name}=${value}`);
  const link = variables.length === 0 ? [] : [[LINK_FLAGS, ...variables].join(' ')];

  return Object.entries(module.programs).map(([name, path]) => ({
    name,
    directory,
    target: [`-tags=${module.tags}`, ...link, path],
    isOnRequest: module.onRequest === true,
    usesCgo: module.cgo === true,
  }));
}

/** Where the program lies or would lie: the key is everything that goes into it. undefined without Go, or for an unknown name. */
export function realPath(name: string, options: RealOptions = {}): string | undefined {
  const cache = cacheDirectory(options);
  const ready = condaPath(name, cache) ?? pypiPath(name, cache);
  if (ready !== undefined) return ready;

  const program = goPrograms(options).find((found) => found.name === name);
  const go = goIdentity();
  if (go === undefined || program === undefined) return undefined;

  const hash = createHash('sha256');
  for (const source of readdirSync(program.directory)
    .filter((file) => /^go\.(mod|sum)$|\.go$|^programs\.json$/.test(file))
    .sort()) {
    const text = readFileSync(join(program.directory, source), 'utf8');
    hash.update(`${source} ${text.length}\n${text}`);
  }

  hash.update(`${BUILD_FLAGS.join(' ')}\n${go}`);
  return join(cache, `${name}-${hash.digest('hex').slice(0, 20)}`);
}

/** Builds or installs it unless it is there, and gives its path. One build at a time on a machine: two at once halve each other. */
export async function buildReal(name: string, options: RealOptions = {}): Promise<string> {
  const override = (options.env ?? process.env)[overrideVariable(name)] ?? '';
  if (override !== '') return override;

  const path = realPath(name, options);
  if (path === undefined) {
    throw new Error(
      `${name} cannot be built: Go is not installed, or ${programsDirectory(options)} has no such program`,
    );
  }

  if (existsSync(path)) return path;

  const cache = cacheDirectory(options);
  await mkdir(cache, { recursive: true });
  const program = goPrograms(options).find((found) => found.name === name);
  if (program === undefined) {
    const python = pypiPackages()[name];
    if (python === undefined) installCondaPackage(condaPackages()[name] ?? name, cache);
    else installPypiPackage(python, cache);
    return path;
  }

  const release = await lock(join(cache, 'build.lock'));
  try {
    if (!existsSync(path)) await goBuild(program, path, join(cache, 'gocache'));
    return path;
  } finally {
    await release();
  }
}

/** Go's own build cache for these programs: 12 GB that nobody needs once the binaries are there. */
export async function removeBuildCache(options: RealOptions = {}): Promise<void> {
  await rm(join(cacheDirectory(options), 'gocache'), { recursive: true, force: true });
}

function programsDirectory(options: RealOptions): string {
  return resolve(options.programs ?? join('test', 'real', 'programs'));
}

export function cacheDirectory(options: RealOptions = {}): string {
  const xdg = (options.env ?? process.env)['XDG_CACHE_HOME'] ?? '';
  return join(xdg === '' ? join(homedir(), '.cache') : xdg, 'ichor', 'real');
}

let goEnv: SpawnSyncReturns<string> | undefined;

function goIdentity(): string | undefined {
  const result = (goEnv ??= spawnSync('go', ['env', 'GOVERSION', 'GOOS', 'GOARCH'], {
    encoding: 'utf8',
    env: goEnvironment(),
  }));
  return result.status === 0 ? result.stdout.trim().replaceAll('\n', ' ') : undefined;
}

/** Neither another Go nor another version of a module may slip in. Without C, programs run in a node that has no libraries for them. */
function goEnvironment(): NodeJS.ProcessEnv {
  return { ...process.env, GOTOOLCHAIN: 'local', GOFLAGS: '-mod=readonly', GOWORK: 'off', CGO_ENABLED: '0' };
}

async function goBuild({ name, directory, target, usesCgo }: GoProgram, path: string, goCache: string): Promise<void> {
  const start = Date.now();
  process.stderr.write(`Building ${name} …\n`);
  const temporary = `${path}.${process.pid}.part`;
  const child = spawn('go', ['build', ...BUILD_FLAGS, ...QUICK_FLAGS, '-o', temporary, ...target], {
    cwd: directory,
    env: { ...goEnvironment(), GOCACHE: goCache, GOGC: '400', ...(usesCgo && { CGO_ENABLED: '1' }) },
    stdio: ['ignore', 'inherit', 'pipe'],
  });
  const kill = (): void => void child.kill();
  process.once('exit', kill);
  let said = '';
  child.stderr.on('data', (chunk: Buffer) => {
    said += chunk.toString();
  });
  const status = await new Promise<number | null>((done, failed) => {
    child.once('error', failed);
    child.once('close', done);
  }).finally(() => process.off('exit', kill));
  if (status !== 0) {
    await rm(temporary, { force: true });
    throw new Error(`go build in ${directory} ended with ${status ?? 'a signal'}:\n${said.slice(-4000)}`);
  }

  await rename(temporary, path);
  process.stderr.write(`Built ${name} in ${Math.round((Date.now() - start) / 1000)} s\n`);
}

/** A file that only one process can create. That of a killed process is taken over. */
async function lock(path: string): Promise<() => Promise<void>> {
  return poll(
    `the build that holds ${path}`,
    async () => {
      try {
        const file = await open(path, 'wx');
        await file.writeFile(String(process.pid));
        await file.close();
        return () => rm(path, { force: true });
      } catch (reason) {
        if (!(reason instanceof Error) || !('code' in reason) || reason.code !== 'EEXIST') throw reason;
      }

      const owner = Number(await readFile(path, 'utf8').catch(() => ''));
      if (owner > 0 && !isAlive(owner)) await rm(path, { force: true });
      return undefined;
    },
    { intervalMs: 500, timeoutMs: 2 * 3_600_000 },
  );
}

function isAlive(pid: number): boolean {
  try {
    return process.kill(pid, 0);
  } catch {
    return false;
  }
}
