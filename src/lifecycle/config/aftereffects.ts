/** Records what an edit leaves on a node before the edit is sent, and ends an entry when its step is done. */
import { messageOf } from '../../base/errors.ts';
import { updateAftereffects } from '../../observe/facts/aftereffect-record.ts';
import { aftereffectsOn } from '../../observe/facts/aftereffects.ts';
import { nodeIn, valueOf, type NodeObservation, type Observation } from '../../observe/facts/observation.ts';
import type { PendingTransition } from '../../observe/machine-config/transitions.ts';
import { isSameSubject, type Aftereffect } from '../../talos/aftereffects/aftereffect.ts';
import { aftereffectsOf } from '../../talos/aftereffects/memories.ts';
import type { StepContext, StepTools } from '../core/step/step-context.ts';
import { traitsOf } from '../core/step/step-kind.ts';
import type { Step } from '../core/step/step.ts';

export type Restart = 'restart-kubelet' | 'restart-dns';

function transitionsAt({ facts }: NodeObservation, places: readonly (string | undefined)[]): PendingTransition[] {
  return (valueOf(facts.config)?.transitions ?? []).filter((one) => one.places.some((place) => places.includes(place)));
}

/** What the node is left with if it gets the differences at these places without a reboot. */
export function aftereffectsAt(seen: NodeObservation, places: readonly (string | undefined)[]): readonly Aftereffect[] {
  const earlier = aftereffectsOn(seen);
  return transitionsAt(seen, places).flatMap((one) => aftereffectsOf(one, earlier));
}

/** A failure is only reported, since the edit may be the repair that Kubernetes needs. */
export async function recordAftereffects(step: Step, context: StepContext): Promise<void> {
  const seen = nodeIn(context.observation, step.node ?? '');
  const sent = seen === undefined ? [] : transitionsAt(seen, traitsOf(step).sends ?? []);
  if (seen === undefined || sent.length === 0) return;

  const added = aftereffectsAt(seen, traitsOf(step).sends ?? []).filter(({ kind }) => kind !== 'needs-registration');
  const isReplaced = (entry: Aftereffect): boolean => sent.some((one) => isSameSubject(one, entry));
  if (added.length === 0 && !aftereffectsOn(seen).some(isReplaced)) return;

  const why = await changeRecord(context, seen, (all) => [...all.filter((one) => !isReplaced(one)), ...added]);
  if (why !== undefined && added.length > 0)
    context.report(
      `Ichor could not record the lasting effects of this edit on ${seen.node}, so later runs will not know them: ${why}`,
    );
}

/** The `afterwards` of a step that makes this restart. */
export function endRestart(kind: Restart) {
  return async ({ node = '' }: Step, tools: StepTools, isDone: boolean, last?: Observation): Promise<string[]> => {
    const seen = last && nodeIn(last, node);
    if (!isDone || seen === undefined) return [];
    const why = await changeRecord(tools, seen, (entries) => entries.filter((one) => one.kind !== kind));
    return why === undefined
      ? []
      : [`the next run may repeat this restart on ${node}, since it is not recorded: ${why}`];
  };
}

/** Resolves with the reason if it fails. */
async function changeRecord(
  { kubernetes, expireNodes, digest, redactRecord }: StepTools,
  { facts }: NodeObservation,
  change: (entries: readonly Aftereffect[]) => readonly Aftereffect[],
): Promise<string | undefined> {
  const objects = kubernetes?.()?.objects;
  const name = valueOf(facts.kubernetesNode)?.name;
  const bootId = valueOf(facts.bootId);
  if (objects === undefined || name === undefined || bootId === undefined) return 'its Node could not be read';

  try {
    await updateAftereffects({ objects, name, bootId, digest, redact: redactRecord }, change, {});
    expireNodes?.();
    return undefined;
  } catch (reason) {
    return messageOf(reason);
  }
}
