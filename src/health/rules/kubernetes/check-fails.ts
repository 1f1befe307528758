import { COMPONENTS, type Rule, POD_COMPONENTS, type Component } from '../../rule.ts';
import { namesOf } from '../../search.ts';
import { inspect } from '../../remedy.ts';
import { quotesTimeout } from '../../../base/system.ts';
import type { ConditionStage } from '../../condition.ts';
import { COREDNS } from '../../object-facts.ts';
import { conditionLabel } from '../../condition-labels.ts';

const ANY_FAULT = COMPONENTS.filter((component) => !['bundle', 'client', 'upkeep', 'health'].includes(component));

/** A fallback, so that the doctor always reports something when `ichor status` fails. */
export const checkFails: Rule = {
  id: 'check-fails',
  component: 'health',
  follows: ANY_FAULT,
  reads: ['observation'],
  title: 'A health check fails',
  why: 'The doctor has no rule that identifies the cause.',
  remedy: [inspect('ichor status --evidence'), ' shows the details.'],
  find: ({ conditions, nodes }) =>
    conditions
      .filter(({ state, isUnread }) => state === 'failed' && isUnread !== true)
      .map(({ name, title, stage, message, evidence, hint, isLasting }) => ({
        subject: name,
        follows: possibleCauses(name, stage),
        ...(name === 'coredns' && { workloads: [COREDNS] }),
        normalDuring:
          isLasting === true ? [] : stage === 'kubernetes-api' ? ['boot', 'run', 'restart'] : ['boot', 'run'],
        mayPass: quotesTimeout(message),
        message: `A health check fails: ${conditionLabel({ name, title })}`,
        involves: namesOf(nodes),
        evidence: [message, ...evidence],
        remedy: hint,
      })),
};

/** No workload fails a check of Talos or the control plane. And the API has answered a check of pods, so etcd is not why they are unready. */
function possibleCauses(name: string, stage: ConditionStage): readonly Component[] {
  if (stage === 'talos-api' || stage === 'kubernetes-api')
    return ANY_FAULT.filter((component) => !POD_COMPONENTS.includes(component));
  const isOfPods = stage === 'parts' || name === 'coredns' || name === 'kube-proxy';
  return ANY_FAULT.filter((component) => !isOfPods || !component.startsWith('etcd'));
}
