/** Keeps an unattended run from sending an edit again that has broken a node. An edit is known by keyed digests alone, so it may be stored. */
import { createHash } from 'node:crypto';
import { nodeIn, valueOf, type NodeObservation, type Observation } from '../../../observe/facts/observation.ts';
import { enclosingIds } from '../../../observe/machine-config/applied-settings.ts';
import { comparedForm } from '../../../observe/machine-config/compared-form.ts';
import { settingValuesIn } from '../../../observe/machine-config/diff.ts';
import { canonicalJson } from '../../../observe/machine-config/digest.ts';
import type { PlanInput } from '../step/draft.ts';
import { traitsOf } from '../step/step-kind.ts';
import type { Step } from '../step/step.ts';

/** Describes the change of one step that a run has taken back, or has tried to. */
export interface HeldEdit {
  readonly node: string;
  /** Maps the digest of each setting's path to the digest of its value in the file. */
  readonly settings: Readonly<Record<string, string>>;
  /** For an upgrade, this is the digest of the image or version, and for the CNI that of its values. */
  readonly target?: string;
}

export type EditInput = Pick<PlanInput, 'rendered' | 'observation' | 'digest'>;

export const WHY_HELD =
  'this edit broke a node and was reverted. It stays on hold until you change it or apply it by hand';

/** If a `component` has broken, only the settings that restart it are held. */
export function heldEditOf(step: Step, input: PlanInput, component?: string): HeldEdit {
  const node = step.node ?? input.cluster.nodes[0]?.name ?? '';
  const target = upgradeTargetOf(step);

  // The settings that came with an image are not what is known to be wrong.
  if (target !== undefined) return { node, settings: {}, target };

  const { sends = [] } = traitsOf(step);
  const seen = nodeIn(input.observation, node);
  const differences = (seen && valueOf(seen.facts.config))?.differences ?? [];
  const suspects = sends.filter((sent) =>
    differences.some(({ place, effect }) => place === sent && effect?.services?.some((name) => name === component)),
  );

  return { node, settings: valueDigests(input, node, suspects.length > 0 ? suspects : sends) };
}

/** Returns a key for the upgrade's target, which is the same on all nodes that get the same image or version. */
export function upgradeTargetOf(step: Step): string | undefined {
  const { upgrades, setsVersion, changesValues } = traitsOf(step);
  if (changesValues !== undefined) return changesValues.digest;
  if (upgrades === undefined || setsVersion === undefined) return undefined;

  const target = [setsVersion.product, setsVersion.to, step.args['installer'] ?? ''];
  return createHash('sha256').update(canonicalJson(target)).digest('hex');
}

/**
 * Returns the reverted edits that the file still has unchanged. Nobody knows which setting of an edit was wrong, so a new value for any of
 * them releases them all.
 */
export function unchangedEdits(edits: readonly HeldEdit[], input: EditInput): readonly HeldEdit[] {
  return edits.filter(({ node, settings }) => {
    const seen = nodeIn(input.observation, node);
    if (seen === undefined) return false;
    if (seen.facts.config.kind === 'unread') return true;

    return canonicalJson(valueDigests(input, node, Object.keys(settings))) === canonicalJson(settings);
  });
}

/** Returns false once the node matches the file in all of the edit's settings: a person has applied them, or the file has dropped them. */
export function isEditPending({ node, settings }: HeldEdit, observation: Observation): boolean {
  const config = nodeIn(observation, node)?.facts.config;
  if (config?.kind !== 'read') return config !== undefined;

  return config.value.differences.some(({ place = '' }) => place in settings);
}

/** Marks the held settings on every node for which the file has the same value, so that no step sends them. */
export function withHeldEdits(input: PlanInput, heldEdits: readonly HeldEdit[]): PlanInput {
  if (heldEdits.length === 0) return input;

  const places = heldEdits.flatMap(({ settings }) => Object.keys(settings));
  const mark = (seen: NodeObservation): NodeObservation => {
    const { config } = seen.facts;
    if (config.kind === 'unread') return seen;

    const values = valueDigests(input, seen.node, places);
    const differences = config.value.differences.map((difference) => {
      const { place = '' } = difference;
      const isHeld = heldEdits.some(({ settings }) => place in settings && settings[place] === values[place]);
      return isHeld ? { ...difference, wasTakenBack: true as const } : difference;
    });

    return { ...seen, facts: { ...seen.facts, config: { ...config, value: { ...config.value, differences } } } };
  };

  return { ...input, heldEdits, observation: { ...input.observation, nodes: input.observation.nodes.map(mark) } };
}

/** Maps each of the settings to a keyed digest of the value that the file has for the node. */
export function valueDigests(
  { rendered, observation, digest }: EditInput,
  node: string,
  places: readonly string[],
): Readonly<Record<string, string>> {
  const wanted = rendered.get(node);
  const seen = nodeIn(observation, node);
  const config = seen && valueOf(seen.facts.config);
  const form = (config && wanted && comparedForm(config, wanted, digest)) ?? wanted?.config ?? '';

  const values = [...settingValuesIn(form)].map(([id, value]) => ({ id, value, within: enclosingIds(id).map(digest) }));
  const valuesAt = (place: string) =>
    values.flatMap(({ id, value, within }) => (within.includes(place) ? [[id, value]] : []));

  return Object.fromEntries(places.map((place) => [place, digest(canonicalJson([place, valuesAt(place)]))]));
}
