/**
 * Serialises the steps that send a node its whole config. A staged config is discarded first, since it makes a step refuse. Repairs go next,
 * since the other steps wait for the node to be Ready. Volume steps go early, since the config that an upgrade stages must survive until the boot.
 */
import { registeredNode } from '../../observe/facts/kubernetes-nodes.ts';
import type { Draft } from '../core/step/draft.ts';
import { isRepair } from '../core/step/repairs.ts';
import { kindOf, traitsOf, type StepDefinition } from '../core/step/step-kind.ts';
import type { Step } from '../core/step/step.ts';
import { planUnstagingBefore } from './steps/unstage-config.ts';

type SendPhase = StepDefinition['sendsConfig'] | 'mend';

const SEND_PHASES: readonly SendPhase[] = ['first', 'mend', 'volumes', 'other'];

export function oneConfigAtATime(given: Draft): readonly Step[] {
  const draft = { ...given, steps: [...given.steps] };
  for (const [first] of sendersByNode(draft.steps).values()) if (first !== undefined) planUnstagingBefore(draft, first);
  const senders = sendersByNode(draft.steps);

  return draft.steps.map((step) => {
    const own = senders.get(step.node) ?? [];
    // Volume steps are already ordered relative to each other.
    const before =
      step.kind === 'node-ready'
        ? own.filter(
            (other) =>
              sendPhaseOf(other) === 'mend' && registeredNode(step.node ?? '', draft.input.observation) !== undefined,
          )
        : own
            .slice(0, Math.max(0, own.indexOf(step)))
            .filter((other) => sendPhaseOf(step) === 'other' || sendPhaseOf(other) !== 'volumes');
    const waitsFor = [...new Set([...step.waitsFor, ...before.map(({ id }) => id)])];

    return before.length === 0 ? step : { ...step, waitsFor };
  });
}

/** Each node's config-sending steps, in execution order. */
function sendersByNode(steps: readonly Step[]): ReadonlyMap<string | undefined, readonly Step[]> {
  const senders = new Map<string | undefined, readonly Step[]>();
  for (const turn of SEND_PHASES)
    for (const step of steps)
      if (sendPhaseOf(step) === turn) senders.set(step.node, [...(senders.get(step.node) ?? []), step]);
  return senders;
}

function sendPhaseOf(step: Step): SendPhase {
  if (isRepair(step)) return 'mend';
  if (traitsOf(step).sendsLast === true) return 'other';
  return traitsOf(step).isOnlyShown === true ? undefined : kindOf(step).sendsConfig;
}
