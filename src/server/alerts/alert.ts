/** Alerts: problems that have lasted, and that no run explains. */
import { canJudge } from '../../app/watch/problems.ts';
import type { ClusterState, Problem } from '../../app/watch/state.ts';
import { fieldsOf } from '../../base/record.ts';

export interface Alert extends Omit<Problem, 'isPlanned'> {
  /** When it was first seen; milliseconds since the epoch. */
  readonly since: number;
}

/** By `keyOf`. */
export type Alerts = ReadonlyMap<string, Alert>;

export interface Standing {
  readonly pending: Alerts;
  readonly firing: Alerts;
}

/** Without the summary: its wording may change from look to look. */
export function keyOf({ name, node, subject, severity }: Problem): string {
  return JSON.stringify([name, node, subject, severity]);
}

interface Look {
  readonly state: ClusterState;
  readonly problems: readonly Problem[];
  readonly now: number;
  /** How long a problem lasts before it fires. */
  readonly afterMs: number;
}

const SUMMARY_LENGTH = 400;

/** One that fires goes on until the cluster is seen without it, also through a run and while nothing can be seen. */
export function nextStanding(before: Standing, { state, problems, now, afterMs }: Look): Standing {
  const present = new Map(problems.map((problem) => [keyOf(problem), problem]));
  const pending = new Map<string, Alert>();
  const firing = new Map([...before.firing].filter(([key, alert]) => present.has(key) || !canJudge(state, alert)));
  for (const [key, { isPlanned, ...problem }] of present) {
    if (firing.has(key) || isPlanned === true) continue;
    const since = before.pending.get(key)?.since ?? Math.floor(now);
    const alert = { ...problem, summary: problem.summary.slice(0, SUMMARY_LENGTH), since };
    (now - since >= afterMs ? firing : pending).set(key, alert);
  }
  return { pending, firing };
}

/** Those of `one` that `other` lacks. */
export function without(one: Alerts, other: Alerts): readonly Alert[] {
  return [...one].flatMap(([key, alert]) => (other.has(key) ? [] : alert));
}

export function storedAlerts(record: unknown): Alerts {
  const alerts = (Array.isArray(record) ? record : []).filter((one): one is Alert => {
    const { name, summary, severity, since } = fieldsOf(one);
    return [name, summary, severity].every((text) => typeof text === 'string') && typeof since === 'number';
  });
  return new Map(alerts.map((alert) => [keyOf(alert), alert]));
}
