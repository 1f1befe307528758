/** Tracks alerts: problems that persist and are not caused by a run. */
import { possibleCauseText } from '../../app/watch/change-log.ts';
import { canResolveProblem } from '../../app/watch/resolution.ts';
import type { ClusterState, Problem } from '../../app/watch/state.ts';
import { fieldsOf } from '../../base/record.ts';

export interface Alert extends Omit<Problem, 'isPlanned' | 'beganAt'> {
  /** The time when the problem began, or else was first seen, in epoch milliseconds. */
  readonly since: number;
}

/** Alerts keyed by `keyOf`. */
export type Alerts = ReadonlyMap<string, Alert>;

export interface AlertState {
  readonly pending: Alerts;
  readonly firing: Alerts;
}

/** An alert's identity. It excludes the summary, whose wording may change between polls. */
export function keyOf({ name, node, subject, severity }: Problem): string {
  return JSON.stringify([name, node, subject, severity]);
}

interface AlertInput {
  readonly state: ClusterState;
  readonly problems: readonly Problem[];
  readonly now: number;
  /** How long a problem lasts before it fires. */
  readonly afterMs: number;
}

const SUMMARY_LENGTH = 400;

/** No change in the cluster causes these, or their summary names the change already. */
const HAS_NO_SUSPECTS = /^(Apply|Backup|Prune|Certificate|File|Drift|RunUnfinished|DiskFailing)/;

/** Updates pending and firing alerts. An alert keeps firing until a poll shows that the problem is gone, even during a run or an outage. */
export function nextAlertState(before: AlertState, { state, problems, now, afterMs }: AlertInput): AlertState {
  const present = new Map(problems.map((problem) => [keyOf(problem), problem]));
  const pending = new Map<string, Alert>();
  const firing = new Map(
    [...before.firing].filter(([key, alert]) => present.has(key) || !canResolveProblem(state, alert)),
  );

  for (const [key, { isPlanned, beganAt = now, ...problem }] of present) {
    if (firing.has(key) || isPlanned === true) continue;

    const since = before.pending.get(key)?.since ?? Math.floor(Math.min(beganAt, now));
    const suspects = HAS_NO_SUSPECTS.test(problem.name)
      ? undefined
      : possibleCauseText(state.poll?.changes ?? [], since);
    const alert = {
      ...problem,
      summary: withSentence(problem.summary.slice(0, SUMMARY_LENGTH), suspects),
      difference: problem.difference?.slice(0, SUMMARY_LENGTH),
      since,
    };

    // A failed run does not pass by itself, so there is nothing to wait for.
    (now - since >= afterMs || problem.name === 'ApplyFailed' ? firing : pending).set(key, alert);
  }

  return { pending, firing };
}

function withSentence(text: string, sentence: string | undefined): string {
  return sentence === undefined ? text : `${text.replace(/\.?$/, '.')} ${sentence}`;
}

/** The alerts in `one` that are not in `other`. */
export function without(one: Alerts, other: Alerts): readonly Alert[] {
  return [...one].flatMap(([key, alert]) => (other.has(key) ? [] : alert));
}

export function storedAlerts(record: unknown): Alerts {
  const alerts = (Array.isArray(record) ? record : []).filter((one): one is Alert => {
    const { name, summary, severity, since } = fieldsOf(one);
    return [name, summary, severity].every((text) => typeof text === 'string') && typeof since === 'number';
  });
  return new Map(alerts.map((alert) => [keyOf(alert), withDifference(alert)]));
}

/** 0.8.0 stored what differs only within the summary. */
function withDifference(alert: Alert): Alert {
  if (alert.name !== 'Drift' || alert.difference !== undefined) return alert;

  return { ...alert, difference: alert.summary.replace(/^.*?: /, '') };
}
