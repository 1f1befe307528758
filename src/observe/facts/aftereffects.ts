/** Finds what the edits of this boot have left on a node. Plans, runs and `status` all ask here. */
import { isSameSubject, type Aftereffect } from '../../talos/aftereffects/aftereffect.ts';
import { valueOf, type FactValues, type NodeObservation } from './observation.ts';

export function aftereffectsOn({ facts }: NodeObservation): readonly Aftereffect[] {
  const kubernetesNode = valueOf(facts.kubernetesNode);
  const bootId = valueOf(facts.bootId);
  const config = valueOf(facts.config);
  return aftereffectsIn({ kubernetesNode, bootId, config });
}

type Facts = { readonly [Name in 'kubernetesNode' | 'bootId' | 'config']?: FactValues[Name] | undefined };

/**
 * Returns the aftereffects that hold on the node. The record is written before the config is sent, so an entry whose edit is still pending
 * does not count.
 */
export function aftereffectsIn({ kubernetesNode, bootId, config }: Facts): readonly Aftereffect[] {
  const record = kubernetesNode?.aftereffects;
  if (record === undefined || record.bootId !== bootId) return [];
  const pending = config?.transitions ?? [];
  return record.entries.filter(
    (entry) => !pending.some((transition) => isSameSubject(transition, entry) && transition.to === entry.to),
  );
}

/** Returns a clause for each setting that remains in effect until the next boot, without duplicates. */
export function stayingTexts(aftereffects: readonly Aftereffect[]): readonly string[] {
  return [...new Set(aftereffects.flatMap(({ kind, text }) => (kind === 'stays' ? text : [])))];
}
