/** Words the remedy for a setting if there is no cluster file: it names the node's own setting, and how to edit it there. */
import { groupBy, nodeNames } from '../../base/node-names.ts';
import { THE_FILE, YOUR_PATCHES } from '../file-terms.ts';
import type { Evidence } from '../evidence.ts';
import { settingName } from '../origin/match.ts';
import { questionOf, type Trace, type Written } from '../origin/trace.ts';
import { listed } from '../origin/undo.ts';
import { conditional, isApplyOfEdit, type RemedyCommand } from '../remedy.ts';
import type { Problem } from '../rule.ts';
import { nameOfDocument, listOfEntry } from '../../talos/settings/setting.ts';
import { SETTING_BEHIND_KEY } from '../../talos/settings/file-keys.ts';

type Parts = readonly (string | RemedyCommand)[];

interface Traced extends Trace {
  readonly problem: Problem;
  readonly evidence: Evidence;
}

const MACHINE_CONFIG = 'the machine config';

/** The rules whose remedy is an edit of the machine config, although they list no setting. */
const ALSO_EDITS: ReadonlySet<string> = new Set([
  'endpoint-without-port',
  'endpoint-down',
  'no-cluster-dns',
  'pod-unschedulable',
  'setting-not-in-effect',
  'talos-controller-fails',
  'two-proxies',
]);

export function forNodeConfig(own: Parts, traced: Traced): Parts {
  const { problem, evidence, written, isQuoted, isComplete } = traced;
  const [{ rule, node, withoutSetting = rule.withoutSetting }] = problem;
  if (written.length === 0 && isComplete && withoutSetting !== undefined) return [withoutSetting].flat();

  const { nodes, patterns } = questionOf(problem, evidence);
  if (patterns.length === 0 && !ALSO_EDITS.has(rule.id)) return own;

  const holders = written.map((one) => one.node);
  // `NODE` repeats the command for each node with the fault.
  const place =
    node !== undefined && (holders.length === 0 || holders.includes(node)) ? 'NODE' : (holders[0] ?? nodes[0]);
  const edit = conditional('ichor talosctl', place ?? 'NODE', '--', 'edit', 'machineconfig');
  const remedy = asEditOfNode(own, edit);
  if (written.length === 0) return remedy;

  const how = remedy.includes(edit) ? [] : [' To edit it, run ', edit, '.'];
  return isQuoted
    ? [`${settingsText(written)}. `, ...remedy, ...how]
    : [...remedy, ` ${settingsText(written)}, which may be at fault.`, ...how];
}

function asEditOfNode(remedy: Parts, edit: RemedyCommand): Parts {
  return remedy.flatMap((part): Parts => {
    if (typeof part === 'string') return [inWordsOfConfig(part)];

    return isApplyOfEdit(part) ? [' (', edit, ')'] : [part];
  });
}

/** Exchanges names only: the file's keys for Talos' settings, and the file for the machine config. */
function inWordsOfConfig(text: string): string {
  return text
    .replaceAll(/`([^`]+)`/g, (whole, key: string) => SETTING_BEHIND_KEY.get(key) ?? whole)
    .replaceAll(THE_FILE, MACHINE_CONFIG)
    .replaceAll(YOUR_PATCHES, MACHINE_CONFIG);
}

/** Nodes with the same settings share a clause. The entries of a list count as one setting, and so does a named document. */
function settingsText(written: readonly Written[]): string {
  const nameOf = (one: Written): string =>
    `\`${nameOfDocument(one) !== undefined && one.value === undefined ? one.document : settingName(listOfEntry(one))}\``;
  const ofNodes = [...groupBy(written, ({ node }) => node)].map(([node, own]) => ({
    node,
    names: listed(own.map(nameOf)),
  }));
  const clauses = [...groupBy(ofNodes, ({ names }) => names)].map(
    ([names, alike]) => `${nodeNames(alike.map(({ node }) => node))} has ${names}`,
  );

  return `The machine config of ${clauses.join('; that of ')}`;
}
