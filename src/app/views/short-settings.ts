/** Words the settings in a run's lines as the user wrote them, and shortens their lists, since the plan has shown them. */
import { counted } from '../../base/plural.ts';
import { changeText, matchImage } from '../../lifecycle/config/index.ts';
import { outcomeOf, sends, type Step } from '../../lifecycle/core/index.ts';
import { valueOf, type NodeObservation } from '../../observe/facts/observation.ts';
import { asWritten } from '../../observe/machine-config/as-written.ts';
import { shownName, type ConfigDifference } from '../../observe/machine-config/diff.ts';
import { matchedItem } from '../../observe/machine-config/named-items.ts';
import type { Cluster } from '../../spec/model.ts';
import { actsOn, plainName } from './setting-diff.ts';

const MAX_LIST_LENGTH = 100;

/** For each change as a step lists it, the same change under the user's keys. */
export type Wordings = ReadonlyMap<string, readonly ConfigDifference[]>;

export function wordingsOf(cluster: Cluster, { node, facts }: NodeObservation): Wordings {
  const differences = valueOf(facts.config)?.differences ?? [];
  const worded = (one: ConfigDifference): readonly ConfigDifference[] =>
    matchedItem(one, differences).flatMap((part) => asWritten(cluster, node, part));

  return new Map(differences.map((one) => [changeText(one), worded(one)]));
}

/** How many settings a step changes, as its plan has counted them. Those that the node only stores do not count. */
export function changedSettingCount(
  step: Step,
  cluster: Cluster | undefined,
  seen: NodeObservation | undefined,
): number {
  const sent = ((seen && valueOf(seen.facts.config))?.differences ?? []).filter((one) => sends(step, one));
  if (cluster === undefined || seen === undefined || sent.length === 0) return outcomeOf(step).settings?.length ?? 0;

  const spec = cluster.nodes.find(({ name }) => name === seen.node);
  const acting = sent.filter((one) => actsOn(spec, one));
  return new Set(acting.flatMap((one) => asWritten(cluster, seen.node, one)).map(plainName)).size;
}

export function reworded(text: string, wordings: Wordings | undefined): string {
  if (wordings === undefined || wordings.size === 0) return text;

  // The removal of an edited item has no words, and takes its comma along.
  return text.replaceAll(new RegExp(`(, )?(${anyOf([...wordings.keys()])})`, 'g'), (_, comma = '', one: string) => {
    const words = wordings.get(one)?.map(changeText) ?? [one];
    return words.length === 0 ? '' : `${comma}${words.join(', ')}`;
  });
}

/** A long list of the step's settings loses its values, or becomes their number if it is still too long. */
export function withShortSettings(
  given: string,
  { step, wordings }: { readonly step?: Step; readonly wordings?: Wordings } = {},
): string {
  const text = reworded(given, wordings);
  if (step === undefined || text.length <= MAX_LIST_LENGTH) return text;

  const settings = listedSettings(step, wordings);
  if (settings.size === 0) return text;

  const one = anyOf([...settings.keys()]);
  return text.replaceAll(new RegExp(`(?:${one})(?:, (?:${one}))*`, 'g'), (list) => {
    if (list.length <= MAX_LIST_LENGTH) return list;

    const names = namesOf((list.match(new RegExp(one, 'g')) ?? []).flatMap((setting) => settings.get(setting) ?? []));
    return names.join(', ').length <= MAX_LIST_LENGTH ? names.join(', ') : counted(names.length, 'setting');
  });
}

interface NamedSetting {
  readonly name: string;
  readonly isRemoved?: boolean;
}

/** The step's settings, by the texts in which its lines list them. One that is no difference of the config is its own name. */
function listedSettings(step: Step, wordings: Wordings | undefined): ReadonlyMap<string, NamedSetting> {
  const needs = matchImage.among([step]).flatMap(({ args }) => args.needs);
  const named = (text: string): readonly (readonly [string, NamedSetting])[] =>
    wordings
      ?.get(text)
      ?.map((one) => [changeText(one), { name: shownName(one), isRemoved: one.change === 'removed' }]) ?? [
      [text, { name: text }],
    ];

  return new Map([...(outcomeOf(step).settings ?? []), ...needs].flatMap(named));
}

/** An entry that takes the place of another is one change. */
function namesOf(settings: readonly NamedSetting[]): readonly string[] {
  const kept = new Set(settings.flatMap(({ name, isRemoved }) => (isRemoved === true ? [] : name)));

  return settings.flatMap(({ name, isRemoved }) => {
    if (isRemoved !== true) return name;

    return kept.has(name) ? [] : `without ${name}`;
  });
}

/** A pattern that matches the longest of these texts. */
function anyOf(texts: readonly string[]): string {
  return texts
    .toSorted((left, right) => right.length - left.length)
    .map(RegExp.escape)
    .join('|');
}
