/** Groups health checks for display into failures, the symptoms of those failures, and counts of the remaining checks. */
import type { Condition } from '../../health/condition.ts';
import { diagnosedChecks } from '../../health/check-subjects.ts';
import type { Cause } from '../../health/diagnose.ts';
import { conditionLabel } from '../../health/condition-labels.ts';

/** Checks whose failure is shown as a symptom, not a cause, when the node's diagnostics already explain it. */
const SYMPTOMS: ReadonlySet<string> = new Set(['etcd-healthy', 'kubelet-healthy', 'boot-finished', 'static-pods']);

export interface SortedConditions {
  /** The failed and waiting checks, except symptoms and those that a cause already reports. */
  readonly wrong: readonly Condition[];
  /** Conditions that fail as a consequence of a diagnosed problem. */
  readonly symptoms: readonly Condition[];
  /** The number of conditions that cannot be checked until the failures are fixed. */
  readonly unasked: number;
  readonly passed: number;
  /** True if some conditions were checked only on the reachable nodes. */
  readonly isPartly: boolean;
}

/** The causes to show beside the health checks. Omits causes that only repeat a check. */
export function listedCauses(causes: readonly Cause[]): readonly Cause[] {
  return causes.filter(({ rule }) => rule !== 'check-fails' && rule !== 'check-waits');
}

/** Groups conditions for display, omitting failures that a cause already reports. */
export function sortConditions(conditions: readonly Condition[], causes: readonly Cause[] = []): SortedConditions {
  const diagnosed = diagnosedChecks(causes, conditions);
  const symptoms = symptomsIn(conditions);
  const partly = conditions.filter((one) => one.state === 'running' && one.isNotChecked !== true).length;

  return {
    wrong: conditions.filter(
      (one) =>
        (one.state === 'failed' || one.state === 'waiting') && !symptoms.includes(one) && !diagnosed.has(one.name),
    ),
    symptoms,
    unasked: conditions.filter((one) => one.isNotChecked).length,
    passed: conditions.filter(({ state }) => state === 'succeeded').length + partly,
    isPartly: partly > 0,
  };
}

/** Formats a health check as one line, such as `memory: w-1: 900 MiB of memory; a worker needs 1024 MiB`. */
export function conditionText(condition: Condition): string {
  // A diagnostic says by itself what it is about.
  if (condition.name === 'no-diagnostics') return condition.message;
  return [conditionLabel(condition), condition.message].filter((part) => part !== '').join(': ');
}

/** True if the condition passed or does not apply. */
export function isPassedOrSkipped({ state }: Condition): boolean {
  return state === 'succeeded' || state === 'skipped';
}

function symptomsIn(conditions: readonly Condition[]): readonly Condition[] {
  const diagnosis = conditions.find(({ name, state }) => name === 'no-diagnostics' && state === 'failed');
  const explained = new Set(diagnosis?.explainedNodes);
  return conditions.filter(
    ({ name, state, nodes = [] }) =>
      state === 'failed' && SYMPTOMS.has(name) && nodes.length > 0 && nodes.every((node) => explained.has(node)),
  );
}
