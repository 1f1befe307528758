/** The web view's in-memory history: alert start times, resolved alerts and node MACs. */
import { problemsOf } from '../../app/watch/problems.ts';
import type { ClusterState, WatchEvent } from '../../app/watch/state.ts';
import type { Clock } from '../../base/system.ts';
import { valueOf } from '../../observe/facts/observation.ts';
import { keyOf, nextAlertState, without, type Alert, type AlertState } from '../alerts/alert.ts';
import type { AlertsView, AlertView, Note } from './model.ts';
import { mergeDriftAlerts } from '../alerts/formats.ts';
import { groupBy } from '../../base/node-names.ts';

const MAX_RESOLVED_ALERTS = 50;

/** Problems shorter than this are shown but not kept in the history, because a node that dies during a poll briefly fails many checks. */
const MIN_RECORDED_DURATION_MS = 60_000;

interface ClusterHistory extends AlertState {
  readonly watchedSince: number;
  readonly ended: readonly (Alert & { readonly endedAt: number })[];
  /** The rule that explains each alert now. A firing alert itself keeps the cause that it began with. */
  readonly causes: ReadonlyMap<string, string | undefined>;
  readonly macs: ReadonlyMap<string, readonly string[] | undefined>;
}

export class ViewHistory {
  readonly #clock: Clock;
  readonly #clusters = new Map<string, ClusterHistory>();

  constructor(clock: Clock) {
    this.#clock = clock;
  }

  record(event: WatchEvent): void {
    if (event.kind === 'removed') this.#clusters.delete(event.state.name);
    else if (event.kind === 'looked') this.#update(event.state);
  }

  alerts(cluster: string): AlertsView {
    const { watchedSince, firing, pending, ended } = this.#historyFor(cluster);
    const viewOf = ({
      name,
      node,
      severity,
      summary,
      since,
      endedAt,
    }: Alert & { readonly endedAt?: number }): AlertView => ({
      name,
      node,
      text: summary,
      word: endedAt === undefined ? severity : 'resolved',
      tone: endedAt !== undefined ? 'idle' : severity === 'critical' ? 'bad' : 'warning',
      since,
      mayBeOlder: since <= watchedSince,
      endedAt,
    });
    const active = [...firing.values(), ...pending.values()].toReversed();
    const groups = [active, ...groupBy(ended, ({ endedAt }) => endedAt).values()];

    return { watchedSince, alerts: groups.flatMap(mergeDriftAlerts).map(viewOf) };
  }

  /** Adds to each note about a cause when the first alert for it began. */
  withStartTimes(cluster: string, notes: readonly Note[]): readonly Note[] {
    const { watchedSince, firing, pending, causes } = this.#historyFor(cluster);
    const byRule = groupBy([...firing.values(), ...pending.values()], (alert) => causes.get(keyOf(alert)));

    return notes.map((note) => {
      const { cause } = note;
      const alerts =
        cause && byRule.get(cause.rule)?.filter(({ node }) => node === undefined || cause.nodes.includes(node));
      if (alerts === undefined || alerts.length === 0) return note;
      const since = Math.min(...alerts.map((alert) => alert.since));
      return { ...note, began: { since, mayBeOlder: since <= watchedSince } };
    });
  }

  /** The MACs that the node reported when it last answered. */
  macs(cluster: string, node: string): readonly string[] {
    return this.#historyFor(cluster).macs.get(node) ?? [];
  }

  #historyFor(cluster: string, now = this.#clock.now()): ClusterHistory {
    return (
      this.#clusters.get(cluster) ?? {
        watchedSince: now,
        firing: new Map(),
        pending: new Map(),
        ended: [],
        causes: new Map(),
        macs: new Map(),
      }
    );
  }

  #update(state: ClusterState): void {
    const now = this.#clock.now();
    const before = this.#historyFor(state.name, now);
    const problems = problemsOf(state);
    const { firing, pending } = nextAlertState(before, {
      state,
      problems,
      now,
      afterMs: MIN_RECORDED_DURATION_MS,
    });
    const ended = [...without(before.firing, firing).map((alert) => ({ ...alert, endedAt: now })), ...before.ended];
    const macs = state.poll?.observation.nodes.map(
      ({ node, facts }) => [node, valueOf(facts.identity)?.macs ?? before.macs.get(node)] as const,
    );
    this.#clusters.set(state.name, {
      ...before,
      firing,
      pending,
      ended: ended.slice(0, MAX_RESOLVED_ALERTS),
      causes: new Map(problems.map((problem) => [keyOf(problem), problem.cause])),
      macs: new Map(macs ?? before.macs),
    });
  }
}
