/** The polling loop for one cluster. Loops are independent, so an unreachable cluster does not delay the others. */
import { setMaxListeners } from 'node:events';
import { isDeepStrictEqual } from 'node:util';
import { IchorError, messageOf } from '../../base/errors.ts';
import { monotonic } from '../../base/system.ts';
import type { Host } from '../environment/host.ts';
import { openBundle } from '../credentials/secrets.ts';
import type { Surroundings } from '../environment/surroundings.ts';
import { RunFinder } from './active-run.ts';
import { InterruptibleSleep, bounded } from './bounded.ts';
import type { LoadedClusterFile, WatchedFile } from './files.ts';
import type { Actor, Ownership } from './seams.ts';
import { WatchSession, type Opened } from './session.ts';
import { digestOfSpec } from './spec-digest.ts';
import { troubleOf, type ClusterState, type PollResult, type Trouble, type WatchEvent } from './state.ts';

export interface LoopParts {
  readonly surroundings: Surroundings;
  readonly intervalMs: number;
  readonly deadlineMs: number;
  readonly bundle: Opened['bundle'] | undefined;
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
  readonly #parts: LoopParts;
  readonly #bell = new InterruptibleSleep();
  readonly #life = new AbortController();
  readonly #runs: RunFinder;
  readonly #acting = new Map<Actor, RunningActor>();
  /** For each actor, the number of polls that had started when it last finished. */
  readonly #actedUntil = new Map<Actor, number>();
  #begun = 0;
  #lead = 0;
  #file: WatchedFile;
  #state: ClusterState;
  #session:
    | { readonly of: LoadedClusterFile; readonly revision: string | undefined; readonly live: WatchSession }
    | undefined;
  #unopened: { readonly of: LoadedClusterFile; readonly at: number; readonly error: Trouble } | undefined;
  #opening: LoadedClusterFile | undefined;
  #looking: Promise<void> | undefined;

  constructor(parts: LoopParts, file: WatchedFile) {
    this.#parts = parts;
    this.#file = file;
    this.#runs = new RunFinder(file.name, parts.surroundings.clock, parts.surroundings.store.journal);
    const isMine = parts.ownership === undefined;
    this.#state = { name: file.name, ...this.#ofFile(), isMine, looks: 0, failedLooks: 0, reports: noReports(parts) };
    setMaxListeners(0, this.#life.signal);
  }

  get state(): ClusterState {
    return this.#state;
  }

  get opened(): Opened | undefined {
    return this.#session?.live.opened;
  }

  get isActing(): boolean {
    return this.#acting.size > 0;
  }

  /** The folders that this loop may still read files from. */
  folders(): readonly string[] {
    const used = [this.#file.good, this.#opening, this.#session?.of, ...[...this.#acting.values()].map(({ of }) => of)];
    return used.flatMap((good) => good?.host.cwd ?? []);
  }

  follow(file: WatchedFile): void {
    const before = this.#file;
    this.#file = file;
    if (file.good === before.good && file.revision === before.revision && isDeepStrictEqual(file.error, before.error))
      return;
    if (this.#session !== undefined && this.#session.of === file.good)
      this.#session = { ...this.#session, revision: file.revision };
    this.#set('changed', this.#ofFile());
    if (file.good !== before.good) this.#bell.ring();
  }

  stop(reason: unknown): void {
    this.#life.abort(reason);
  }

  /**
   * Resolves after `stop`, once actors have finished and connections are closed. `lead` is the fraction by which the first interval is
   * shortened.
   */
  async run(lead: number): Promise<void> {
    const { ownership, surroundings, intervalMs } = this.#parts;
    const life = this.#life.signal;
    this.#lead = lead;
    while (!life.aborted) {
      const claim = await this.#claim();
      if (claim === undefined || claim.aborted)
        await this.#bell.wait(surroundings.clock, Math.min(intervalMs, CLAIM_AGAIN_MS), life);
      else await this.#own(claim, ownership === undefined);
    }
    await this.#looking;
    this.#session?.live.close();
  }

  /** Polls now, or joins the poll in progress. Runs no actors. */
  async lookOnce(): Promise<void> {
    await this.#look(this.#life.signal);
    if (!this.#state.isMine) this.#session?.live.close();
  }

  async #claim(): Promise<AbortSignal | undefined> {
    const { ownership } = this.#parts;
    try {
      return ownership === undefined ? this.#life.signal : await ownership.claim(this.#state.name);
    } catch {
      return undefined;
    }
  }

  async #own(claim: AbortSignal, isAlone: boolean): Promise<void> {
    const { surroundings, intervalMs } = this.#parts;
    const tenure = new AbortController();
    setMaxListeners(0, tenure.signal);
    const end = (): void =>
      tenure.abort(
        this.#life.signal.reason ?? new IchorError('interrupted', 'another replica has taken over the cluster'),
      );
    const ends = [claim, this.#life.signal];
    for (const signal of ends) signal.addEventListener('abort', end);
    if (this.#life.signal.aborted) end();
    if (!isAlone) this.#set('changed', { isMine: true, sight: undefined, error: undefined });
    while (!tenure.signal.aborted) {
      await this.#looking;
      const number = (this.#begun += 1);
      await this.#look(tenure.signal);
      const { sight, error } = this.#state;
      if (!tenure.signal.aborted && sight !== undefined && error === undefined) this.#act(sight, number, tenure.signal);
      await this.#bell.wait(surroundings.clock, intervalMs * (1 - this.#lead), tenure.signal);
      this.#lead = 0;
      if (!tenure.signal.aborted && (await this.#claim()) === undefined) end();
    }
    for (const signal of ends) signal.removeEventListener('abort', end);
    this.#session?.live.close();
    this.#set('changed', {
      isMine: false,
      sight: undefined,
      error: undefined,
      reports: noReports(this.#parts),
      failingActors: [],
      apply: undefined,
    });
    await Promise.all([...this.#acting.values()].map(({ ended }) => ended));
  }

  #look(signal: AbortSignal): Promise<void> {
    return (this.#looking ??= this.#lookNow(signal).finally(() => (this.#looking = undefined)));
  }

  async #lookNow(outer: AbortSignal): Promise<void> {
    const { surroundings, deadlineMs } = this.#parts;
    const { good, name } = this.#file;
    const { clock } = surroundings;
    if (good === undefined) return this.#set('looked', { lookedAt: clock.now() });
    this.#opening = good;
    const bound = { clock, ms: deadlineMs, signal: outer, what: `the poll of ${name}` };
    const result = await bounded(bound, async (signal) => (await this.#open(good, signal)).look(signal)).then(
      (sight) => ({ sight, error: undefined }),
      (reason: unknown) => ({ error: troubleOf(reason), failedLooks: this.#state.failedLooks + 1 }),
    );
    // Reconnect after a failure, in case a connection hangs.
    if (result.error !== undefined) this.#session?.live.close();
    if (outer.aborted) return;
    this.#set('looked', { ...this.#ofFile(), ...result, lookedAt: clock.now(), looks: this.#state.looks + 1 });
  }

  /** Opens a session for the current files. Keeps the previous session if that fails, for example on their secrets. */
  async #open(good: LoadedClusterFile, signal: AbortSignal): Promise<WatchSession> {
    const { surroundings } = this.#parts;
    const [before, at, { revision }] = [this.#session, monotonic(surroundings.clock), this.#file];
    const hasJustFailed = this.#unopened?.of === good && at - this.#unopened.at < OPEN_AGAIN_MS;
    if (before !== undefined && (before.of === good || hasJustFailed)) return before.live;
    const host = this.#hostOf(good, this.#life.signal);
    let live: WatchSession | undefined;
    try {
      const bundle = this.#parts.bundle ?? (await openBundle({ ...host, signal }, good.spec));
      live = new WatchSession({ host, cluster: good.spec, bundle, surroundings }, this.#runs);
      await live.open();
      signal.throwIfAborted();
    } catch (reason) {
      live?.close();
      if (before === undefined || signal.aborted) throw reason;
      this.#unopened = { of: good, at, error: { ...troubleOf(reason), revision } };
      return before.live;
    }
    before?.live.close();
    [this.#session, this.#unopened] = [{ of: good, revision, live }, undefined];
    return live;
  }

  #act(sight: PollResult, look: number, signal: AbortSignal): void {
    const { actors, surroundings } = this.#parts;
    const session = this.#session;
    // Skip if the files changed during the poll. Another poll follows immediately.
    if (session === undefined || sight.spec !== this.#state.spec) return;
    const host = this.#hostOf(session.of, signal);
    for (const { of, superseded } of this.#acting.values())
      if (digestOfSpec(of.spec) !== digestOfSpec(sight.spec))
        superseded.abort(new IchorError('interrupted', 'newer files change this cluster'));
    for (const actor of actors) {
      if (this.#acting.has(actor) || look <= (this.#actedUntil.get(actor) ?? 0)) continue;
      const report: Parameters<Actor['act']>[0]['report'] = (problems, more) => {
        const { reports, apply } = this.#state;
        const [before, now] = [
          [reports[actor.name], apply],
          [problems, more?.apply ?? apply],
        ];
        if (!signal.aborted && JSON.stringify(before) !== JSON.stringify(now))
          this.#set('changed', { ...more, reports: { ...reports, [actor.name]: problems } });
      };
      const superseded = new AbortController();
      const acted = Promise.resolve()
        .then(() => actor.act({ state: this.#state, sight, host, surroundings, superseded: superseded.signal, report }))
        .catch((reason: unknown) => {
          if (signal.aborted) return true;
          host.say(`warning: ${actor.name}: ${messageOf(reason)}`);
          return 'failed';
        })
        .then((result) => {
          this.#noteFailing(actor, result === 'failed');
          this.#acting.delete(actor);
          this.#actedUntil.set(actor, this.#begun);
          if (result === true) this.#bell.ring();
        });
      this.#acting.set(actor, { of: session.of, ended: acted, superseded });
    }
  }

  #noteFailing({ name }: Actor, isFailing: boolean): void {
    const { failingActors: before = [] } = this.#state;
    if (before.includes(name) !== isFailing)
      this.#set('changed', { failingActors: isFailing ? [...before, name] : before.filter((one) => one !== name) });
  }

  #hostOf({ host }: LoadedClusterFile, signal: AbortSignal): Host {
    const { emit } = this.#parts;
    const say = (said: string): void => {
      const text = said.replace(/^warning: /, '');
      emit({ kind: 'note', cluster: this.#file.name, level: text === said ? 'info' : 'warn', text });
    };
    return { ...host, signal, say };
  }

  #ofFile(): Pick<ClusterState, 'file' | 'spec' | 'revision' | 'fileError'> {
    const { file, good, revision, error } = this.#file;
    if (this.#session === undefined || this.#unopened === undefined || this.#unopened.of !== good)
      return { file, spec: good?.spec, revision, fileError: error };
    return {
      file,
      spec: this.#session.of.spec,
      revision: this.#session.revision,
      fileError: error ?? this.#unopened.error,
    };
  }

  #set(kind: 'looked' | 'changed', change: Partial<ClusterState>): void {
    if (this.#life.signal.aborted) return;
    this.#state = { ...this.#state, ...change };
    this.#parts.emit({ kind, state: this.#state });
  }
}

function noReports({ actors }: LoopParts): ClusterState['reports'] {
  return Object.fromEntries(actors.map(({ name }) => [name, undefined]));
}
