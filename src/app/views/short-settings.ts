/** Words the settings in a run's lines as the user wrote them, and shortens their lists, since the plan has shown them. */
import { counted } from '../../base/plural.ts';
import { changeText, needText } from '../../lifecycle/config/index.ts';
import { outcomeOf, sends, type Step } from '../../lifecycle/core/index.ts';
import { valueOf, type NodeObservation } from '../../observe/facts/observation.ts';
import { asWritten } from '../../observe/machine-config/as-written.ts';
import type { ConfigDifference } from '../../observe/machine-config/diff.ts';
import { matchedItem } from '../../observe/machine-config/named-items.ts';
import type { Cluster } from '../../spec/model.ts';
import { actsOn, plainName } from './setting-diff.ts';

const MAX_LIST_LENGTH = 100;

/** For each change as a step lists it, the same change under the user's keys. */
export type Wordings = ReadonlyMap<string, readonly string[]>;

export function wordingsOf(cluster: Cluster, { node, facts }: NodeObservation): Wordings {
  const differences = valueOf(facts.config)?.differences ?? [];
  const worded = (one: ConfigDifference): readonly string[] =>
    matchedItem(one, differences).flatMap((part) => asWritten(cluster, node, part).map(changeText));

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
    const words = wordings.get(one) ?? [one];
    return words.length === 0 ? '' : `${comma}${words.join(', ')}`;
  });
}

/** A long list of the step's settings loses its values, or becomes their number if it is still too long. */
export function withShortSettings(
  given: string,
  { step, wordings }: { readonly step?: Step | undefined; readonly wordings?: Wordings | undefined } = {},
): string {
  const text = reworded(given, wordings);
  const declared = step === undefined || text.length <= MAX_LIST_LENGTH ? [] : (outcomeOf(step).settings ?? []);
  const settings = declared.flatMap((setting) => wordings?.get(setting) ?? setting);
  if (settings.length === 0) return text;

  // A step's description names what an image needs without the words of its outcome.
  const one = anyOf([...settings, ...settings.map((setting) => setting.replace(needText(''), ''))]);
  return text.replaceAll(new RegExp(`(?:${one})(?:, (?:${one}))*`, 'g'), (list) => {
    if (list.length <= MAX_LIST_LENGTH) return list;
    const all = (list.match(new RegExp(one, 'g')) ?? []).map((setting) => setting.replace(/ [=(].*/s, ''));
    // An entry that takes the place of another is one change.
    const names = all.filter((name) => !name.startsWith('without ') || !all.includes(name.slice('without '.length)));
    return names.join(', ').length <= MAX_LIST_LENGTH ? names.join(', ') : counted(names.length, 'setting');
  });
}

/** A pattern that matches the longest of these texts. */
function anyOf(texts: readonly string[]): string {
  return texts
    .toSorted((left, right) => right.length - left.length)
    .map((text) => text.replaceAll(/[$()*+.?[\\\]^{|}]/g, String.raw`\$&`))
    .join('|');
}
