/** A plan's outcomes and risks in whole sentences, for the web view. The terminal shows the same rows in columns. */
import { groupBy } from '../../base/node-names.ts';
import { chartRows, outcomeParts, type OutcomeRow } from './plan-outcomes.ts';
import { declaredTexts, outagesOf, risksOf, type RiskRow } from './plan-risks.ts';
import { laterStages, stageName } from './plan-stages.ts';
import type { PlanViewInput } from './plan-view-input.ts';

export interface OutcomeSentence {
  readonly change: OutcomeRow['change'];
  readonly text: string;
}

export interface Consequence {
  readonly tone: 'bad' | 'warning' | 'idle';
  readonly text: string;
}

export function outcomeSentences(input: PlanViewInput): readonly OutcomeSentence[] {
  const { settings, work, waits } = outcomeParts(input);
  const actions = settings.length + work.length > 0 ? work : waits();

  return [
    ...settings.map(({ change, names, text, note }) => ({
      change,
      text: `${lead(names)} ${settingAction(text)}.${note === undefined ? '' : ` ${effectSentence(note)}`}`,
    })),
    ...actions.map(({ change, names, text, note }) => ({
      change,
      text: `${lead(names)} ${withAnd(text.replace(/^then /, ''))}${note === undefined ? '' : `, ${note}`}.`,
    })),
    ...chartRows(input).map(({ text }) => ({
      change: undefined,
      text: text.replace(/^from (.*?): (.*)$/s, 'Ichor will take $2 from $1.'),
    })),
    ...laterStages(input).map((stage) => ({
      change: 'upgrade' as const,
      text: `Then Ichor will upgrade to ${stageName(stage)}, which ${stage.part === 'talos' ? 'drains and reboots each node' : 'restarts the control plane and the kubelets'}.`,
    })),
  ];
}

function lead(names: string): string {
  return names === 'cluster' ? 'In the cluster, Ichor will' : `On ${listed(names)}, Ichor will`;
}

/** `cp-1 cp-2 w-1` becomes `cp-1, cp-2 and w-1`. A count, as in `all 5 nodes`, stays. */
export function listed(names: string): string {
  return /^all \d+ nodes$| and \d+ more$/.test(names)
    ? names
    : names.replaceAll(' ', ', ').replace(/, (?=\S+$)/, ' and ');
}

/** Joins the last action with "and". A comma in brackets, or before a qualifier, separates no actions. */
function withAnd(actions: string): string {
  const parts = actions.split(/, (?![^(]*\))(?!without |beside |with |then |and |or )/);
  return parts.length < 2 ? actions : `${parts.slice(0, -1).join(', ')} and ${parts.at(-1)}`;
}

function settingAction(text: string): string {
  const [, name, from, to] = /^(\S+(?: \S+)?): (.*) -> (.*)$/s.exec(text) ?? [];
  if (name !== undefined) return `change \`${name}\` from ${from} to ${to}`;
  return /^(add|remove|change|set up|name) /.test(text) ? text : `make this change: ${text}`;
}

function effectSentence(note: string): string {
  if (note.startsWith('at ')) return `That takes effect ${note}.`;
  return `That needs ${note.replace(/^needs /, '')}.`;
}

/** The worst comes first. */
export function consequencesOf(input: PlanViewInput): readonly Consequence[] {
  const { erased, irreversible, missingConsents, gates } = risksOf(input);
  const { phrases, gaps, api } = outagesOf(input);
  const as = (tone: Consequence['tone'], texts: readonly string[]): readonly Consequence[] =>
    texts.map((text) => ({ tone, text: text.replace(/\.?$/, '.') }));

  return [
    ...as('bad', continued(erased).map(erasureSentence)),
    ...as(
      'bad',
      irreversible.map((text) => `The run cannot be undone: ${text}`),
    ),
    ...as(
      'warning',
      missingConsents.map(({ label, text }) => `The run needs your consent, \`${label}\`, to this: ${text}`),
    ),
    ...as('warning', [...phrases.map(outageSentence), ...gaps.map((gap) => gap.replace(/^the /, 'The '))]),
    ...as(api?.endsWith('stays available') ? 'idle' : 'warning', api === undefined ? [] : [api]),
    ...as(
      'idle',
      declaredTexts(input, 'before').map((text) => `Beforehand, ${/^an? /.test(text) ? 'Ichor takes ' : ''}${text}`),
    ),
    ...as('idle', continued(gates).map(gateSentence)),
    ...as('idle', heldSentences(input)),
  ];
}

/** Joins each row with those that continue it. */
function continued(rows: readonly RiskRow[]): readonly (readonly [RiskRow, ...RiskRow[]])[] {
  const starts = rows.map((_, index) => rows.findLastIndex(({ label }, other) => other <= index && label !== ''));
  return [...groupBy(rows, (row) => starts[rows.indexOf(row)]).values()];
}

function erasureSentence(rows: readonly [RiskRow, ...RiskRow[]]): string {
  const [{ label, note }] = rows;
  const loss = `The run erases this data of ${label === 'cluster' ? 'the cluster' : listed(label)}: ${rows.map(({ text }) => text).join('; ')}.`;
  return note?.startsWith('--') ? `${loss} That needs \`${note}\`.` : loss;
}

function outageSentence(phrase: string): string {
  const [, what, time] = /^(.+?),? ((?:for|until|while) .*)$/s.exec(phrase) ?? [];
  if (what === undefined) return `The run makes ${phrase} unavailable`;
  return `The run makes ${/^(the|each|every|all|etcd) /.test(what) ? what : listed(what)} unavailable ${time}`;
}

function gateSentence(rows: readonly [RiskRow, ...RiskRow[]]): string {
  const parts = rows.map(({ text }) =>
    text
      .replace(/^check: (.*)$/s, 'checks `$1`')
      .replace(/^before: (.*)$/s, 'runs `$1` before')
      .replace(/^after: (.*)$/s, 'runs `$1` afterwards')
      .replace(/^skipped$/, 'is skipped'),
  );
  return `For each node that goes down, the gate ${rows[0].label} ${parts.join(', and ')}`;
}

function heldSentences(input: PlanViewInput): readonly string[] {
  const { plan } = input;
  return [...groupBy(plan.held ?? [], ({ until }) => until)].map(([until, held]) => {
    const { path: _, ...alone } = plan;
    const later = outcomeSentences({ ...input, plan: { ...alone, findings: [], steps: held.map(({ step }) => step) } });
    return [`A part waits for its maintenance window, ${until}.`, ...later.map(({ text }) => text)].join(' ');
  });
}
