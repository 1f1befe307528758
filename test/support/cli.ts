/** The built command line as a process, in a folder and an environment of its own. */
import { spawn, type ChildProcess } from 'node:child_process';
import { mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { createInterface } from 'node:readline';
import { fileURLToPath } from 'node:url';
import { generateBundle, renderBundle } from '../../src/secrets/bundle.ts';
import { systemRandom } from '../../src/base/system.ts';
import { parseWorld, socketKey } from '../../src/base/world.ts';
import { poll } from './poll.ts';

/** Built by `build-cli.ts`. */
export const PROGRAM: string =
  process.env['ICHOR_E2E_CLI'] ?? fileURLToPath(new URL('../../bin/ichor.js', import.meta.url));

/** For `ichor sim --latencies`: downloads and boots take a quarter of the time, and so of the looks that a command needs to wait for them. */
export const QUICK_MACHINES: string = fileURLToPath(new URL('../fixtures/quick-machines.json', import.meta.url));

export interface CliResult {
  readonly code: number | null;
  readonly signal: NodeJS.Signals | null;
  readonly stdout: string;
  readonly stderr: string;
}

export interface RunningCli {
  readonly process: ChildProcess;
  readonly ended: Promise<CliResult>;
  /** Resolves when stdout or stderr first holds the text, so many times; rejects when the process ends without it. */
  waitFor(text: string, times?: number, patienceMs?: number): Promise<void>;
  /** Everything written so far. */
  readonly output: () => string;
}

/** Long enough for the slowest machine; a longer wait means that the program is stuck, and the message says where. */
const PATIENCE_MS = 75_000;

function within<T>(
  what: string,
  said: () => string,
  start: (resolve: (value: T) => void, reject: (reason: Error) => void) => void,
  patienceMs = PATIENCE_MS,
): Promise<T> {
  return new Promise((resolve, reject) => {
    const timer = setTimeout(
      () => reject(new Error(`waited in vain for ${what}; the program said:\n${said()}`)),
      patienceMs,
    );
    start(
      (value) => {
        clearTimeout(timer);
        resolve(value);
      },
      (reason) => {
        clearTimeout(timer);
        reject(reason);
      },
    );
  });
}

/** A home and a working directory for this test alone; removed by `remove`. */
export class Sandbox {
  readonly folder: string = mkdtempSync(join(tmpdir(), 'ichor-e2e-'));
  readonly env: Record<string, string> = {
    PATH: process.env['PATH'] ?? '',
    HOME: join(this.folder, 'home'),
    XDG_STATE_HOME: join(this.folder, 'state'),
    TMPDIR: this.folder,
    // The thousands of commands of a run then compile the program once.
    NODE_COMPILE_CACHE: fileURLToPath(new URL('../../tmp/compile-cache', import.meta.url)),
  };
  /** What is started, and by whom if not by this user. */
  program: { readonly command: readonly string[]; readonly uid?: number | undefined } = {
    command: [process.execPath, PROGRAM],
  };
  /** Put before the program: `makeNetwork`. */
  readonly #launcher: readonly string[];

  constructor(launcher: readonly string[] = []) {
    this.#launcher = launcher;
  }

  path(...parts: readonly string[]): string {
    return join(this.folder, ...parts);
  }

  /** `secrets.yaml`, for tests of other things: the RSA key of `ichor secrets generate` takes seconds to make. */
  async writeSecrets(): Promise<void> {
    const options = { talos: 'v1.13', now: new Date(), random: systemRandom, serviceAccountKey: 'ecdsa-p256' } as const;
    writeFileSync(this.path('secrets.yaml'), renderBundle(await generateBundle(options)), { mode: 0o600 });
  }

  /** `through`: programs that start it. */
  start(
    args: readonly string[],
    env: Readonly<Record<string, string>> = {},
    through: readonly string[] = [],
  ): RunningCli {
    const [program = '', ...before] = [...this.#launcher, ...through, ...this.program.command];
    const child = spawn(program, [...before, ...args], {
      uid: this.program.uid,
      gid: this.program.uid,
      cwd: this.folder,
      env: { ...this.env, ...env },
      stdio: ['pipe', 'pipe', 'pipe'],
    });

    // Nobody types anything; only commands that read orders (`ichor sim --control`, `ichor serve`) keep their input open.
    if (!args.includes('--control') && args[0] !== 'serve') child.stdin.end();
    let stdout = '';
    let stderr = '';
    const waiting = new Set<() => void>();
    child.stdout.on('data', (chunk: Buffer) => {
      stdout += chunk.toString();
      for (const look of waiting) look();
    });
    child.stderr.on('data', (chunk: Buffer) => {
      stderr += chunk.toString();
      for (const look of waiting) look();
    });
    const ended = new Promise<CliResult>((resolve, reject) => {
      child.once('error', reject);
      child.once('close', (code, signal) => resolve({ code, signal, stdout, stderr }));
    });

    return {
      process: child,
      ended,
      output: () => stdout + stderr,
      waitFor: (text, times = 1, patienceMs = PATIENCE_MS) =>
        within(
          `"${text}"`,
          () => stdout + stderr,
          (resolve, reject) => {
            const look = (): void => {
              if (stdout.split(text).length - 1 < times && stderr.split(text).length - 1 < times) return;
              waiting.delete(look);
              resolve();
            };
            waiting.add(look);
            look();
            void ended.then((result) =>
              reject(new Error(`ended with ${result.code} before saying "${text}":\n${result.stdout}${result.stderr}`)),
            );
          },
          patienceMs,
        ),
    };
  }

  run(args: readonly string[], env: Readonly<Record<string, string>> = {}): Promise<CliResult> {
    return this.start(args, env).ended;
  }

  remove(): void {
    rmSync(this.folder, { recursive: true, force: true });
  }
}

export interface SimulatorHit {
  readonly machine: string;
  readonly method: string;
  readonly fault: { readonly kind: string };
}

/** The part of the output of `{"do":"inspect"}` that tests use. */
export interface SimulatedState {
  readonly etcdBirths: number;
  readonly calls: Readonly<Record<string, number>>;
  readonly machines: readonly {
    readonly name: string;
    readonly stage: string;
    readonly etcd: string;
    readonly isVoter: boolean;
    readonly nodeReady: boolean;
    readonly addresses: readonly string[];
    readonly talos?: string;
    readonly schematic?: string;
  }[];
}

/** A running `ichor sim` with its control channel. */
export class Simulator {
  readonly world: string;
  readonly #running: RunningCli;
  readonly #answers: ((answer: Readonly<Record<string, unknown>>) => void)[] = [];
  #hits: SimulatorHit[] = [];
  #hitListener: () => void = () => undefined;
  readonly #console: { readonly machine: string; readonly line: string }[] = [];
  #consoleListener: () => void = () => undefined;

  constructor(running: RunningCli, world: string) {
    this.#running = running;
    this.world = world;
    if (running.process.stdout === null) throw new Error('no standard output');
    createInterface({ input: running.process.stdout }).on('line', (line) => this.#take(line));
  }

  /** Rejects when the simulator could not obey. */
  async command(command: object): Promise<Readonly<Record<string, unknown>>> {
    const answer = new Promise<Readonly<Record<string, unknown>>>((resolve) => this.#answers.push(resolve));
    this.#running.process.stdin?.write(`${JSON.stringify(command)}\n`);
    const given = await answer;
    if (given['ok'] !== true) throw new Error(`${JSON.stringify(command)}: ${String(given['error'])}`);
    return given;
  }

  async inspect(): Promise<SimulatedState> {
    const { state } = await this.command({ do: 'inspect' });
    // The shape is the simulator's own, checked by its unit tests.
    return JSON.parse(JSON.stringify(state));
  }

  /** From now on, the nth call has this fault; hits of earlier rules are forgotten. */
  async rule(rule: {
    readonly machine: string;
    readonly method: string;
    readonly nth?: number;
    readonly fault: object;
  }): Promise<void> {
    await this.command({ rule });
  }

  /** No rules any more, held replies go, and hits are counted anew. */
  async clear(): Promise<void> {
    await this.command({ do: 'clear' });
    this.#hits = [];
  }

  /** Resolves once so many calls were disturbed since `clear`. */
  hits(count: number, run: RunningCli): Promise<readonly SimulatorHit[]> {
    return within(`${count} disturbed calls (${this.#hits.length} now)`, run.output, (resolve, reject) => {
      void run.ended.then((result) =>
        reject(new Error(`ended with ${result.code} before ${count} calls were disturbed:\n${run.output()}`)),
      );
      this.#hitListener = (): void => {
        if (this.#hits.length >= count) resolve([...this.#hits]);
      };
      this.#hitListener();
    });
  }

  /** The first group of the pattern in the latest line of a machine's console that fits, once there are so many. */
  printed(machine: string, pattern: RegExp, times = 1): Promise<string> {
    const found = (): readonly string[] =>
      this.#console.flatMap((entry) => (entry.machine === machine ? (pattern.exec(entry.line)?.[1] ?? []) : []));
    return within(`${String(pattern)} on the console of ${machine}`, this.#running.output, (resolve) => {
      this.#consoleListener = (): void => {
        const lines = found();
        if (lines.length >= times) resolve(lines.at(-1) ?? '');
      };
      this.#consoleListener();
    });
  }

  /** As Ctrl-C does it. */
  stop(): Promise<CliResult> {
    this.#running.process.kill('SIGINT');
    return this.#running.ended;
  }

  #take(line: string): void {
    const value = JSON.parse(line);
    if (value.hit !== undefined) {
      this.#hits.push(value.hit);
      this.#hitListener();
    } else if (value.console !== undefined) {
      this.#console.push(value.console);
      this.#consoleListener();
    } else if (value.ok !== undefined) this.#answers.shift()?.(value);
  }
}

/**
 * Starts `ichor sim` and resolves once its machines have booted and answer: a faster command would find no machine. Machines that fetch
 * their config, or their system, answer only after they were given it; those are not waited for.
 */
export async function startSimulator(
  sandbox: Sandbox,
  file: string,
  options: {
    readonly speed: number;
    readonly world?: string;
    readonly hasUsualPace?: boolean;
    readonly args?: readonly string[];
  },
): Promise<Simulator> {
  const world = sandbox.path(options.world ?? 'world.json');
  const speed = String(options.speed);
  const running = sandbox.start([
    'sim',
    file,
    '--world',
    world,
    '--speed',
    speed,
    '--control',
    '--output',
    'json',
    ...(options.hasUsualPace === true ? [] : ['--latencies', QUICK_MACHINES]),
    ...(options.args ?? []),
  ]);
  const simulator = new Simulator(running, world);
  await running.waitFor('SIMULATED');
  const waits = options.args?.some((word) => word === '--kernel-args' || word === '--netboot') === true;
  if (!waits) await untilAnswering(simulator);

  return simulator;
}

async function untilAnswering(simulator: Simulator): Promise<void> {
  await poll('the simulated machines to listen', async () => {
    const { machines } = await simulator.inspect();
    const { sockets } = parseWorld(readFileSync(simulator.world, 'utf8'), simulator.world);
    return machines.every(({ addresses }) => addresses.some((address) => sockets[socketKey(address, 50_000)]));
  });
}
