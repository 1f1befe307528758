/** The polling loop for one cluster. Loops are independent, so an unreachable cluster does not delay the others. */
import { isDeepStrictEqual } from 'node:util';
import { IchorError, messageOf } from '../../base/errors.ts';
import { monotonic } from '../../base/system.ts';
import { sayWarning, type Host } from '../environment/host.ts';
import { openBundle } from '../credentials/secrets.ts';
import type { Environment } from '../environment/environment.ts';
import { InterruptibleSleep, runWithTimeLimit } from './bounded.ts';
import { ClusterMemory } from './cluster-memory.ts';
import type { LoadedClusterFile, WatchedFile } from './files.ts';
import type { Actor, Ownership } from './extension-points.ts';
import { WatchSession, type OpenedClusterContext } from './session.ts';
import { digestOfSpec } from './spec-digest.ts';
import { troubleOf, type ClusterState, type PollResult, type Trouble, type WatchEvent } from './state.ts';

export interface LoopDeps {
  readonly environment: Environment;
  readonly intervalMs: number;
  readonly deadlineMs: number;
  readonly bundle: OpenedClusterContext['bundle'] | undefined;
  readonly ownership: Ownership | undefined;
  readonly actors: readonly Actor[];
  readonly emit: (event: WatchEvent) => void;
}

const CLAIM_AGAIN_MS = 2_000;
/** Retry delay for opening secrets, whose provider may have been down. */
const OPEN_AGAIN_MS = 5 * 60_000;

interface RunningActor {
  readonly of: LoadedClusterFile;
  readonly ended: Promise<void>;
  readonly superseded: AbortController;
}

export class ClusterLoop {
  readonly #deps: LoopDeps;
  readonly #sleep = new InterruptibleSleep();
  readonly #lifetime = new AbortController();
  readonly #memory: ClusterMemory;
  readonly #runningActors = new Map<Actor, RunningActor>();
  /** For each actor, the number of polls that had started when it last finished. */
  readonly #actedUntil = new Map<Actor, number>();
  #pollsStarted = 0;
  #staggerFraction = 0;
  #file: WatchedFile;
  #state: ClusterState;
  #session:
    | { readonly of: LoadedClusterFile; readonly revision: string | undefined; readonly live: WatchSession }
    | undefined;
  #openFailure: { readonly of: LoadedClusterFile; readonly at: number; readonly error: Trouble } | undefined;
  #opening: LoadedClusterFile | undefined;
  #polling: Promise<void> | undefined;

  constructor(deps: LoopDeps, file: WatchedFile) {
    this.#deps = deps;
    this.#file = file;
    this.#memory = new ClusterMemory(file.name, deps.environment);
    const isMine = deps.ownership === undefined;
    this.#state = {
      name: file.name,
      accessFlags: file.surveyor?.accessFlags,
      ...this.#stateFromFile(),
      isMine,
      polls: 0,
      failedPolls: 0,
      reports: noReports(deps),
    };
  }

  get state(): ClusterState {
    return this.#state;
  }

  get opened(): OpenedClusterContext | undefined {
    return this.#session?.live.opened;
  }

  get isActing(): boolean {
    return this.#runningActors.size > 0;
  }

  /** The folders that this loop may still read files from. */
  folders(): readonly string[] {
    const used = [
      this.#file.good,
      this.#opening,
      this.#session?.of,
      ...[...this.#runningActors.values()].map(({ of }) => of),
    ];
    return used.flatMap((good) => good?.host.cwd ?? []);
  }

  follow(file: WatchedFile): void {
    const before = this.#file;
    this.#file = file;
    if (file.good === before.good && file.revision === before.revision && isDeepStrictEqual(file.error, before.error))
      return;

    if (this.#session !== undefined && this.#session.of === file.good)
      this.#session = { ...this.#session, revision: file.revision };
    this.#updateState('changed', this.#stateFromFile());
    if (file.good !== before.good) this.#sleep.wake();
  }

  stop(reason: unknown): void {
    this.#lifetime.abort(reason);
  }

  /**
   * Resolves after `stop`, once actors have finished and connections are closed. `lead` is the fraction by which the first interval is
   * shortened.
   */
  async run(lead: number): Promise<void> {
    const { ownership, environment, intervalMs } = this.#deps;
    const lifetime = this.#lifetime.signal;
    this.#staggerFraction = lead;

    while (!lifetime.aborted) {
      const claim = await this.#claim();
      if (claim === undefined || claim.aborted)
        await this.#sleep.wait(environment.clock, Math.min(intervalMs, CLAIM_AGAIN_MS), lifetime);
      else await this.#pollWhileOwned(claim, ownership === undefined);
    }

    await this.#polling;
    this.#session?.live.close();
  }

  /** Polls now, or joins the poll in progress. Runs no actors. */
  async pollOnce(): Promise<void> {
    await this.#poll(this.#lifetime.signal);
    if (!this.#state.isMine) this.#session?.live.close();
  }

  async #claim(): Promise<AbortSignal | undefined> {
    const { ownership } = this.#deps;
    try {
      return ownership === undefined ? this.#lifetime.signal : await ownership.claim(this.#state.name);
    } catch {
      return undefined;
    }
  }

  async #pollWhileOwned(claim: AbortSignal, isAlone: boolean): Promise<void> {
    const { environment, intervalMs } = this.#deps;
    const tenure = new AbortController();
    const end = (): void =>
      tenure.abort(
        this.#lifetime.signal.reason ?? new IchorError('interrupted', 'another replica has taken over the cluster'),
      );
    const ends = [claim, this.#lifetime.signal];
    for (const signal of ends) signal.addEventListener('abort', end);
    if (this.#lifetime.signal.aborted) end();
    this.#memory.reload();
    if (!isAlone) this.#updateState('changed', { isMine: true, poll: undefined, error: undefined });

    while (!tenure.signal.aborted) {
      await this.#polling;
      const number = (this.#pollsStarted += 1);
      await this.#poll(tenure.signal);
      const { poll, error } = this.#state;
      if (!tenure.signal.aborted && poll !== undefined && error === undefined) this.#act(poll, number, tenure.signal);
      await this.#sleep.wait(environment.clock, intervalMs * (1 - this.#staggerFraction), tenure.signal);
      this.#staggerFraction = 0;
      if (!tenure.signal.aborted && (await this.#claim()) === undefined) end();
    }

    for (const signal of ends) signal.removeEventListener('abort', end);
    this.#session?.live.close();
    this.#updateState('changed', {
      isMine: false,
      poll: undefined,
      error: undefined,
      reports: noReports(this.#deps),
      failingActors: [],
      apply: undefined,
    });
    await Promise.all([...this.#runningActors.values()].map(({ ended }) => ended));
  }

  #poll(signal: AbortSignal): Promise<void> {
    return (this.#polling ??= this.#pollNow(signal).finally(() => (this.#polling = undefined)));
  }

  async #pollNow(outer: AbortSignal): Promise<void> {
    const { environment, deadlineMs } = this.#deps;
    const { good, name, surveyor } = this.#file;
    const { clock } = environment;
    const load =
      good === undefined
        ? surveyor && ((signal: AbortSignal) => surveyor.model(this.#state.poll, this.#reporter(signal)))
        : async () => good;
    if (load === undefined) return this.#updateState('looked', { polledAt: clock.now() });

    this.#opening = good;
    const bound = { clock, ms: deadlineMs, signal: outer, what: `the poll of ${name}` };
    const result = await runWithTimeLimit(bound, async (signal) =>
      (await this.#open(await load(signal), signal)).poll(signal),
    ).then(
      (poll) => ({ poll, error: undefined }),
      (reason: unknown) => ({ error: troubleOf(reason), failedPolls: this.#state.failedPolls + 1 }),
    );

    // Reconnect after a failure, in case a connection hangs.
    if (result.error !== undefined) this.#session?.live.close();
    if (outer.aborted) return;

    this.#updateState('looked', {
      ...this.#stateFromFile(),
      ...result,
      polledAt: clock.now(),
      polls: this.#state.polls + 1,
    });
  }

  /** Opens a session for the current files. Keeps the previous session if that fails, for example because a secret cannot be read. */
  async #open(good: LoadedClusterFile, signal: AbortSignal): Promise<WatchSession> {
    const { environment } = this.#deps;
    const before = this.#session;
    const at = monotonic(environment.clock);
    const { revision } = this.#file;
    const hasJustFailed = this.#openFailure?.of === good && at - this.#openFailure.at < OPEN_AGAIN_MS;
    if (before !== undefined && (before.of === good || hasJustFailed)) return before.live;

    const host = this.#hostOf(good, this.#lifetime.signal);
    let live: WatchSession | undefined;

    try {
      const bundle = this.#deps.bundle ?? good.access?.bundle ?? (await openBundle({ ...host, signal }, good.spec));
      live = new WatchSession({ host, cluster: good.spec, bundle, environment, ...good.access }, this.#memory);
      await live.open();
      signal.throwIfAborted();
    } catch (reason) {
      live?.close();
      if (before === undefined || signal.aborted) throw reason;
      this.#openFailure = { of: good, at, error: { ...troubleOf(reason), revision } };
      return before.live;
    }

    before?.live.close();
    [this.#session, this.#openFailure] = [{ of: good, revision, live }, undefined];
    return live;
  }

  #act(poll: PollResult, pollNumber: number, signal: AbortSignal): void {
    const { actors, environment } = this.#deps;
    const session = this.#session;

    // Skip if the files changed during the poll. Another poll follows immediately.
    if (session === undefined || poll.spec !== this.#state.spec) return;

    const host = this.#hostOf(session.of, signal);
    for (const { of, superseded } of this.#runningActors.values())
      if (digestOfSpec(of.spec) !== digestOfSpec(poll.spec))
        superseded.abort(new IchorError('interrupted', 'newer files change this cluster'));

    for (const actor of actors) {
      if (this.#runningActors.has(actor) || pollNumber <= (this.#actedUntil.get(actor) ?? 0)) continue;

      const report: Parameters<Actor['act']>[0]['report'] = (problems, more) => {
        const { reports, apply } = this.#state;
        const before = [reports[actor.name], apply];
        const now = [problems, more?.apply ?? apply];
        if (!signal.aborted && JSON.stringify(before) !== JSON.stringify(now))
          this.#updateState('changed', { ...more, reports: { ...reports, [actor.name]: problems } });
      };
      const superseded = new AbortController();
      const acted = Promise.resolve()
        .then(() => actor.act({ state: this.#state, poll, host, environment, superseded: superseded.signal, report }))
        .catch((reason: unknown) => {
          if (signal.aborted) return true;
          sayWarning(host, `${actor.name}: ${messageOf(reason)}`);
          return 'failed';
        })
        .then((result) => {
          this.#noteFailing(actor, result === 'failed');
          this.#runningActors.delete(actor);
          this.#actedUntil.set(actor, this.#pollsStarted);
          if (result === true) this.#sleep.wake();
        });
      this.#runningActors.set(actor, { of: session.of, ended: acted, superseded });
    }
  }

  #noteFailing({ name }: Actor, isFailing: boolean): void {
    const { failingActors: before = [] } = this.#state;
    if (before.includes(name) !== isFailing)
      this.#updateState('changed', {
        failingActors: isFailing ? [...before, name] : before.filter((one) => one !== name),
      });
  }

  #hostOf({ host }: LoadedClusterFile, signal: AbortSignal): Host {
    return { ...host, ...this.#reporter(signal) };
  }

  #reporter(signal: AbortSignal): Pick<Host, 'say' | 'onWarning' | 'signal'> {
    const { emit } = this.#deps;
    const note = (level: 'info' | 'warn', text: string): void =>
      emit({ kind: 'note', cluster: this.#file.name, level, text });

    return { signal, say: (text) => note('info', text), onWarning: (text) => note('warn', text) };
  }

  #stateFromFile(): Pick<ClusterState, 'file' | 'spec' | 'revision' | 'fileError'> {
    const { file, good, revision, error, surveyor } = this.#file;
    if (surveyor !== undefined) return { file, spec: this.#session?.of.spec, fileError: this.#openFailure?.error };
    if (this.#session === undefined || this.#openFailure === undefined || this.#openFailure.of !== good)
      return { file, spec: good?.spec, revision, fileError: error };

    return {
      file,
      spec: this.#session.of.spec,
      revision: this.#session.revision,
      fileError: error ?? this.#openFailure.error,
    };
  }

  #updateState(kind: 'looked' | 'changed', change: Partial<ClusterState>): void {
    if (this.#lifetime.signal.aborted) return;
    this.#state = { ...this.#state, ...change };
    this.#deps.emit({ kind, state: this.#state });
  }
}

function noReports({ actors }: LoopDeps): ClusterState['reports'] {
  return Object.fromEntries(actors.map(({ name }) => [name, undefined]));
}
