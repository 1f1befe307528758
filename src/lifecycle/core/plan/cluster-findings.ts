/** Selects the findings of a plan that are about the running cluster. A new rule is included without being named here. */
import { nodeIn, type Observation } from '../../../observe/facts/observation.ts';
import { occasionsOf } from '../../../reference/rules/rule-entry.ts';
import { RULES } from '../../../reference/rules/rules.ts';
import type { Finding } from '../../../spec/finding.ts';
import type { Plan } from './plan.ts';

/** These rules are about the Git checkout, an upgrade that has not begun or a run that has not ended, and not about the cluster. */
const NOT_OF_CLUSTER: ReadonlySet<string> = new Set([
  'file-behind',
  'restore-unfinished',
  'checkout-behind',
  'checkout-not-compared',
  'gitops-not-pushed',
  'installer-arguments',
  'installer-kind-changes',
  'overlay-changes',
]);

/** These rules are listed with those of runs, but hold whatever the run does. */
const LASTING: ReadonlySet<string> = new Set([
  'addon-edited',
  'addon-not-in-effect',
  'leftover-addon',
  'not-in-effect',
]);

export function clusterFindings({ findings, steps, held = [] }: Plan, observation: Observation): readonly Finding[] {
  const hasRun = steps.length + held.length > 0 || findings.some(({ stops }) => stops !== undefined);
  return findings.filter(({ rule, severity, node, accepted, stops }) => {
    if (severity === 'notice' || accepted !== undefined || stops !== undefined || NOT_OF_CLUSTER.has(rule))
      return false;

    // The health rules say why a node is away.
    if ((nodeIn(observation, node ?? '')?.reached.kind ?? 'secure') !== 'secure') return false;
    if (!hasRun || LASTING.has(rule)) return true;

    const entry = RULES.get(rule);
    return entry?.about !== 'run' && occasionsOf(entry?.consequence).length === 0;
  });
}
