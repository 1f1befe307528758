/** Polls a set of clusters for `ichor watch` and `ichor ui`. Only its actors make changes. */
import { IchorError, messageOf } from '../../base/errors.ts';
import { monotonic } from '../../base/system.ts';
import { defaultFile } from '../project/default-file.ts';
import { sayWarning, type Host } from '../environment/host.ts';
import type { Environment } from '../environment/environment.ts';
import { InterruptibleSleep, runWithTimeLimit } from './bounded.ts';
import { ClusterLoop, type LoopDeps } from './cluster-loop.ts';
import { FileFollower, type WatchedFile } from './files.ts';
import type { Actor, FileSource, Ownership } from './extension-points.ts';
import type { OpenedClusterContext } from './session.ts';
import { troubleOf, type ClusterState, type Trouble, type WatchEvent } from './state.ts';

export interface WatchOptions {
  readonly environment: Environment;
  /** The cluster files, or the one cluster of a talosconfig. */
  readonly source: FileSource | WatchedFile;
  /** The delay between the end of a poll and the start of the next. */
  readonly intervalMs: number;
  /** The timeout for one poll, and for one read of the source. */
  readonly deadlineMs?: number;
  /** Overrides the cluster's secrets, for rehearsals. */
  readonly bundle?: OpenedClusterContext['bundle'];
  /** By default, this watch owns all clusters. */
  readonly ownership?: Ownership;
  readonly actors?: readonly Actor[];
}

/** A source of local files and folders. Uses the default cluster file if `paths` is empty. */
export function localFiles(host: Host, paths: readonly string[]): FileSource {
  return { read: async () => ({ host, paths: paths.length > 0 ? paths : [defaultFile(host.cwd)] }) };
}

const DEADLINE_MS = 5 * 60_000;

export class Watch {
  readonly #deps: LoopDeps & { readonly host: Host; readonly source: FileSource | undefined };
  readonly #files = new FileFollower();
  readonly #sleep = new InterruptibleSleep();
  readonly #listeners = new Set<(event: WatchEvent) => void>();
  readonly #loops = new Map<string, ClusterLoop>();
  readonly #runningLoops = new Map<ClusterLoop, Promise<void>>();
  #watchedFiles: readonly WatchedFile[] = [];
  #sourceError: Trouble | undefined;
  #lastRoundAt: number;

  private constructor(host: Host, options: WatchOptions) {
    const { source, environment, intervalMs, deadlineMs = DEADLINE_MS, ownership, actors = [], bundle } = options;
    const emit = (event: WatchEvent): void => this.#emit(event);
    this.#watchedFiles = 'read' in source ? [] : [source];
    this.#deps = {
      host,
      source: 'read' in source ? source : undefined,
      environment,
      intervalMs,
      deadlineMs,
      ownership,
      actors,
      emit,
      bundle,
    };
    this.#lastRoundAt = monotonic(environment.clock);
  }

  /** Reads the files without contacting any machine. Rejects if none is a valid cluster file. */
  static async open(host: Host, options: WatchOptions): Promise<Watch> {
    const watch = new Watch(host, options);
    const { found, error } = await watch.#read();
    const { code = 'not-found', message = 'there is no cluster file to watch', hint, where } = found[0]?.error ?? {};
    if (found.every(({ good, surveyor }) => good === undefined && surveyor === undefined))
      throw new IchorError(code, message, {
        where,
        hint: hint ?? 'Specify a cluster file, or a directory of cluster files.',
      });

    [watch.#watchedFiles, watch.#sourceError] = [found, error];
    for (const file of found) watch.#loops.set(file.name, new ClusterLoop(watch.#deps, file));
    return watch;
  }

  /** All clusters in file order, including those that other replicas watch. */
  states(): readonly ClusterState[] {
    return this.#watchedFiles.flatMap(({ name }) => this.#loops.get(name)?.state ?? []);
  }

  state(name: string): ClusterState | undefined {
    return this.#loops.get(name)?.state;
  }

  /** True while an actor, such as the backup, is working on the cluster. */
  isActing(name: string): boolean {
    return this.#loops.get(name)?.isActing === true;
  }

  /** Returns the cluster's spec, secrets and environment, for queries outside a poll. Undefined before the first poll. */
  opened(name: string): OpenedClusterContext | undefined {
    return this.#loops.get(name)?.opened;
  }

  /** Why the files cannot be read at present. */
  get sourceError(): Trouble | undefined {
    return this.#sourceError;
  }

  /** The reason why the watch itself is unhealthy, or undefined. Cluster health does not affect it. */
  whyUnhealthy(): string | undefined {
    const { host, environment, intervalMs, deadlineMs } = this.#deps;
    if (host.signal.aborted) return 'it is stopping';
    return monotonic(environment.clock) - this.#lastRoundAt > 2 * (intervalMs + deadlineMs)
      ? 'its loop has stalled'
      : undefined;
  }

  /** Returns the function that ends the subscription. */
  subscribe(listener: (event: WatchEvent) => void): () => void {
    this.#listeners.add(listener);
    return () => void this.#listeners.delete(listener);
  }

  /** Polls now or joins the poll in progress, even if another replica owns the cluster. Runs no actors. */
  async poll(name: string): Promise<ClusterState | undefined> {
    await this.#loops.get(name)?.pollOnce();
    return this.state(name);
  }

  /** Reads the source now. */
  reload(): void {
    this.#sleep.wake();
  }

  /** Resolves when the host's signal has aborted, all actors have ended and all connections are closed. */
  async run(): Promise<void> {
    const { host, environment, intervalMs } = this.#deps;
    try {
      for (const state of this.states()) this.#emit({ kind: 'changed', state });
      if (this.#sourceError !== undefined) this.#emit({ kind: 'source', error: this.#sourceError });

      while (!host.signal.aborted) {
        this.#reconcileLoops();
        this.#deps.source?.keep?.(
          new Set([...this.#loops.values(), ...this.#runningLoops.keys()].flatMap((loop) => loop.folders())),
        );
        this.#lastRoundAt = monotonic(environment.clock);
        await this.#sleep.wait(environment.clock, intervalMs, host.signal);
        await this.#readAgain();
      }
    } finally {
      for (const loop of this.#loops.values()) loop.stop(host.signal.reason);
      await Promise.all(this.#runningLoops.values());
      this.#deps.source?.close?.();
    }
  }

  async #read(): Promise<{ readonly found: readonly WatchedFile[]; readonly error: Trouble | undefined }> {
    const { host, source, environment, deadlineMs } = this.#deps;
    if (source === undefined) return { found: this.#watchedFiles, error: undefined };

    const bound = { clock: environment.clock, ms: deadlineMs, signal: host.signal, what: 'reading the files' };
    return runWithTimeLimit(bound, async (signal) => {
      const given = await source.read(signal);
      return { found: await this.#files.read(given, signal), error: given.error };
    });
  }

  async #readAgain(): Promise<void> {
    const before = this.#sourceError;
    try {
      ({ found: this.#watchedFiles, error: this.#sourceError } = await this.#read());
    } catch (reason) {
      if (this.#deps.host.signal.aborted) return;
      this.#sourceError = troubleOf(reason);
    }

    if (before?.message !== this.#sourceError?.message) this.#emit({ kind: 'source', error: this.#sourceError });
  }

  #reconcileLoops(): void {
    const names = new Set(this.#watchedFiles.map(({ name }) => name));
    for (const [name, loop] of this.#loops) {
      if (names.has(name)) continue;
      this.#loops.delete(name);
      loop.stop(new IchorError('interrupted', `the file of ${name} is gone`));
      this.#emit({ kind: 'removed', state: loop.state });
    }

    this.#deps.ownership?.follow?.([...names]);
    for (const [index, file] of this.#watchedFiles.entries()) {
      const known = this.#loops.get(file.name);
      const loop = known ?? new ClusterLoop(this.#deps, file);
      this.#loops.set(file.name, loop);
      if (known === undefined) this.#emit({ kind: 'changed', state: loop.state });
      else loop.follow(file);

      // If a file disappeared briefly, let its old loop finish before starting the new one.
      if ([...this.#runningLoops.keys()].some(({ state }) => state.name === file.name)) continue;

      // Stagger polls across the interval, so that they do not slow each other down.
      const ended = loop.run(index / this.#watchedFiles.length).finally(() => this.#runningLoops.delete(loop));
      this.#runningLoops.set(loop, ended);
    }
  }

  #emit(event: WatchEvent): void {
    for (const listener of this.#listeners) {
      try {
        listener(event);
      } catch (reason) {
        sayWarning(this.#deps.host, messageOf(reason));
      }
    }
  }
}
