/** Words a node's changed settings as a diff: one text for each setting, under the user's name for it, and without the indexes of lists. */
import { groupBy } from '../../base/node-names.ts';
import { notInEffectText } from '../../lifecycle/config/index.ts';
import { shownName, withContentShown, type ConfigDifference } from '../../observe/machine-config/diff.ts';
import { withItemsMatched } from '../../observe/machine-config/named-items.ts';
import type { NodeSpec } from '../../spec/model.ts';
import { isNotInEffect } from '../../talos/settings/outside-config.ts';
import { OF_CONTROL_PLANE } from '../../talos/settings/rows/control-plane.ts';
import { SECRET } from '../../talos/settings/shown.ts';

export interface SettingWords {
  readonly text: string;
  /** The text begins with a verb, as in `add NAME`. */
  readonly isAction?: boolean;
  /** The values, if one replaces another and both can be shown. */
  readonly values?: { readonly from: string; readonly to: string };
}

export interface SettingDiff extends SettingWords {
  readonly name: string;
  readonly differences: readonly ConfigDifference[];
}

const INDEX = /\[\d+\]/g;
/** The index of an entry ends its name, or precedes the kind of document that a removed setting is given. */
const ENTRY_INDEX = /\[\d+\](?: \(\w+\))?$/;
const HIDDEN = '(value not shown)';

/** `differences` have the names that `asWritten` gives them. The entries of one list share a text: `certSANs: + new, - old`. */
export function settingDiffs(differences: readonly ConfigDifference[]): readonly SettingDiff[] {
  const keyOf = (one: ConfigDifference): string => (isEntry(one) ? `list ${plainName(one)}` : settingWords(one).text);

  return [...groupBy(withItemsMatched(differences), keyOf).values()].map((alike) => ({
    name: plainName(alike[0]),
    ...(isEntry(alike[0]) ? { text: listText(alike) } : settingWords(alike[0])),
    differences: alike,
  }));
}

/** False for what a worker only stores, such as the settings of the API server. */
export function actsOn(node: Pick<NodeSpec, 'role'> | undefined, difference: ConfigDifference): boolean {
  return node?.role !== 'worker' || !OF_CONTROL_PLANE.has(difference);
}

export function plainName(difference: ConfigDifference): string {
  return shownName(difference).replaceAll(INDEX, '');
}

function isEntry(difference: ConfigDifference): boolean {
  return (
    !isNotInEffect(difference) && difference.content?.lines === undefined && ENTRY_INDEX.test(shownName(difference))
  );
}

/** A value that only moves to another position neither comes nor goes. */
function listText(entries: readonly [ConfigDifference, ...ConfigDifference[]]): string {
  const shown = entries.map(withContentShown);
  const valueText = (value: string | undefined): string => (value === undefined || value === SECRET ? HIDDEN : value);
  const come = new Set(shown.flatMap(({ change, to }) => (change === 'removed' ? [] : valueText(to))));
  const go = new Set(shown.flatMap(({ change, from }) => (change === 'added' ? [] : valueText(from))));

  const only = (some: ReadonlySet<string>, others: ReadonlySet<string>): readonly string[] =>
    [...some].filter((value) => value === HIDDEN || !others.has(value));
  const parts = [...only(come, go).map((value) => `+ ${value}`), ...only(go, come).map((value) => `- ${value}`)];

  return `${plainName(entries[0])}: ${parts.join(', ') || 'another order'}`;
}

function settingWords(difference: ConfigDifference): SettingWords {
  const { change, from, to } = withContentShown(difference);
  if (isNotInEffect(difference)) return { text: notInEffectText(difference) };

  const name = plainName(difference);
  const action = (text: string): SettingWords => ({ text, isAction: true });
  const shown = (value: string | undefined): string => (value === undefined || value === SECRET ? '' : `: ${value}`);
  if (change === 'removed') return action(`remove ${name}${shown(from)}`);
  if (change === 'added') return action(`add ${name}${to === SECRET ? ` ${HIDDEN}` : shown(to)}`);

  const lines = difference.content?.lines;
  if (lines !== undefined) return action(`change ${name} (${lines}; text not shown)`);

  // The user's own text is shown, even if the one that it replaces is not.
  if (from === undefined || to === undefined || to === SECRET || from === to) return action(`change ${name} ${HIDDEN}`);

  return { text: `${name}: ${from} -> ${to}`, values: { from, to } };
}
