/** The service log: one JSON object per line. */
import { pino, type Logger } from 'pino';
import type { WatchEvent } from '../app/watch/state.ts';
import type { Watch } from '../app/watch/watch.ts';
import type { Clock } from '../base/system.ts';
import { notPermittedIn } from '../health/overall.ts';
import { ONLY_WITH_FILE } from '../health/sources.ts';
import { ONLY_FOR_ADMIN } from '../health/without-file/admin-rules.ts';

export type Log = Pick<Logger, 'debug' | 'info' | 'warn' | 'error'>;
export type LogLevel = keyof Log;

export function createLog(write: (line: string) => void, level: LogLevel, clock: Clock): Log {
  return pino(
    {
      level,
      base: { v: 1 },
      timestamp: () => `,"time":"${new Date(clock.now()).toISOString()}"`,
      formatters: { level: (label) => ({ level: label }) },
    },
    { write },
  );
}

/** Logs the watch's events. Levels above `debug` report only state changes, so a persistent error appears once. */
export function logWatch(watch: Pick<Watch, 'subscribe'>, log: Log): void {
  const last = new Map<string, LoggedState>();
  const loggedGaps = new Set<string>();
  watch.subscribe((event) => {
    if (event.kind === 'note') return log[event.level]({ event: 'note', cluster: event.cluster }, event.text);
    if (event.kind === 'source')
      return event.error === undefined
        ? log.info({ event: 'source-read' }, 'The files can be read again.')
        : log.error({ event: 'source-failed', hint: event.error.hint }, event.error.message);

    const { name: cluster, file } = event.state;
    if (event.kind === 'removed') {
      last.delete(cluster);
      return log.info({ event: 'cluster-removed', cluster, file }, `${file} no longer describes ${cluster}.`);
    }

    logState(log, event, last.get(cluster));
    logApply(log, event.state, last.get(cluster));
    logGaps(log, event.state, loggedGaps);
    const { spec, fileError, error, isMine, apply } = event.state;
    last.set(cluster, { spec, fileError, error, isMine, apply });
  });
}

type StateEvent = WatchEvent & { readonly kind: 'looked' | 'changed' };
type LoggedState = Pick<StateEvent['state'], 'spec' | 'fileError' | 'error' | 'isMine' | 'apply'>;

function logApply(log: Log, { name: cluster, apply }: StateEvent['state'], before: LoggedState | undefined): void {
  if (apply === undefined || (apply.message === before?.apply?.message && apply.revision === before.apply.revision))
    return;
  const { state, revision, fix, message } = apply;
  const level = state === 'failed' ? 'error' : state === 'held' ? 'warn' : 'info';
  log[level]({ event: `apply-${state}`, cluster, revision, fix }, message);
}

/** Logs once what cannot be checked without a cluster file, or with limited credentials. */
function logGaps(log: Log, { name: cluster, poll }: StateEvent['state'], logged: Set<string>): void {
  const running = poll?.spec.running;
  if (poll === undefined || running === undefined) return;

  const all = [ONLY_WITH_FILE, running.isReader ? ONLY_FOR_ADMIN : [], notPermittedIn(poll.results)].flat();
  for (const gap of new Set(all).difference(logged)) {
    logged.add(gap);
    log.info({ event: 'not-checked', cluster }, `Not checked: ${gap}.`);
  }
}

/** A node that reboots changes the order of discovery, which is no news. */
function sortedNodeNames(spec: LoggedState['spec']): string {
  const names = spec?.nodes.map(({ name }) => name) ?? [];

  return names.toSorted().join(', ');
}

function logState(log: Log, { kind, state }: StateEvent, before: LoggedState | undefined): void {
  const { name: cluster, file, revision, spec, fileError, error, poll, isMine } = state;
  const nodes = sortedNodeNames(spec);
  if (spec?.running !== undefined && nodes !== sortedNodeNames(before?.spec))
    log.info({ event: 'nodes-found', cluster, nodes: spec.nodes.length }, `Watching ${nodes}.`);

  if (spec !== undefined && spec.running === undefined && spec !== before?.spec)
    log.info({ event: 'file-loaded', cluster, file, revision, nodes: spec.nodes.length }, `Loaded ${file}.`);

  if (fileError !== undefined && fileError.message !== before?.fileError?.message) {
    const { message, ...more } = fileError;
    log.error({ event: 'file-invalid', cluster, file, ...more }, message);
  }

  if (before !== undefined && isMine !== before.isMine)
    log.info(
      { event: isMine ? 'claimed' : 'released', cluster },
      `This replica ${isMine ? 'watches' : 'has left'} ${cluster}.`,
    );

  if (error !== undefined && error.message !== before?.error?.message)
    log.error({ event: 'look-failed', cluster, code: error.code, hint: error.hint }, error.message);
  if (kind === 'looked' && error === undefined && poll !== undefined)
    log.debug({ event: 'looked', cluster, tookMs: Math.round(poll.tookMs) }, `Looked at ${cluster}.`);
}
