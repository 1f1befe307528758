/** A plan's outcomes and risks in whole sentences, for the web view. The terminal shows the same values in columns. */
import {
  chartRows,
  outcomesOf,
  waitRows,
  type Change,
  type SettingRow,
  type WorkRow,
} from '../../app/views/plan-outcomes.ts';
import { risksOf, type Erasure, type GatePart, type GateRow, type Outages } from '../../app/views/plan-risks.ts';
import type { SettingEffect } from '../../app/views/plan-settings.ts';
import { laterStages, stageName } from '../../app/views/plan-stages.ts';
import { namesIn, type PlanViewInput } from '../../app/views/plan-view-input.ts';
import { groupBy, joinWithAnd, nodesInProse } from '../../base/node-names.ts';
import { notesOf } from '../../app/views/plan-notes.ts';
import { revertsOnFailure, traitsOf, revertMethodOf } from '../../lifecycle/core/index.ts';
import type { Finding } from '../../spec/finding.ts';

export interface OutcomeSentence {
  readonly change: Change | undefined;
  readonly text: string;
}

export interface Consequence {
  readonly tone: 'bad' | 'warning' | 'idle';
  readonly text: string;
}

const EFFECT_SENTENCES: Readonly<Record<SettingEffect, string>> = {
  none: 'That has no effect.',
  live: 'That needs no restart.',
  restart: 'That needs a restart.',
  reboot: 'That needs a reboot.',
  installer: 'That takes effect at the next upgrade.',
};

export function outcomeSentences(input: PlanViewInput): readonly OutcomeSentence[] {
  const { settings, moreSettings, work } = outcomesOf(input);
  const actions = settings.length + work.length > 0 ? work : waitRows(input);

  return [
    ...settings.map((row) => ({ change: 'change' as const, text: settingSentence(input, row) })),
    ...(moreSettings === 0 ? [] : [{ change: undefined, text: `Ichor will change ${moreSettings} more settings.` }]),
    ...actions.map((row) => ({ change: row.change, text: workSentence(input, row) })),
    ...chartRows(input).map(({ origin, titles }) => ({
      change: undefined,
      text: `Ichor will take ${joinWithAnd(titles)} from ${origin}.`,
    })),
    ...laterStages(input).map((stage) => ({
      change: 'upgrade' as const,
      text: `Then Ichor will upgrade to ${stageName(stage)}, which ${stage.part === 'talos' ? 'drains and reboots each node' : 'restarts the control plane and the kubelets'}.`,
    })),
  ];
}

function settingSentence(input: PlanViewInput, row: SettingRow): string {
  const sentence = `${lead(input, row.nodes)} ${settingAction(row)}.`;
  return row.effect === undefined ? sentence : `${sentence} ${EFFECT_SENTENCES[row.effect]}`;
}

function settingAction({ name, values, text, isAction }: SettingRow): string {
  if (values !== undefined) return `change \`${name}\` from ${values.from} to ${values.to}`;
  return isAction === true ? text : `make this change: ${text}`;
}

function workSentence(input: PlanViewInput, { nodes, actions, atOnce }: WorkRow): string {
  const turns = atOnce === undefined ? '' : `, ${atOnce === 1 ? 'one' : atOnce} at a time`;
  return `${lead(input, nodes)} ${joinWithAnd(actions)}${turns}.`;
}

function lead(input: PlanViewInput, nodes: readonly string[] | undefined): string {
  return nodes === undefined || isCluster(nodes)
    ? 'In the cluster, Ichor will'
    : `On ${namesIn(input, nodes, nodesInProse)}, Ichor will`;
}

function isCluster(nodes: readonly string[]): boolean {
  return nodes.every((node) => node === 'cluster');
}

/** The worst comes first. */
export function consequencesOf(input: PlanViewInput): readonly Consequence[] {
  const { erased, irreversible, missingConsents, outages, before, gates } = risksOf(input);
  const { api } = outages;
  const as = (tone: Consequence['tone'], texts: readonly string[]): readonly Consequence[] =>
    texts.map((text) => ({ tone, text: text.replace(/\.?$/, '.') }));

  return [
    ...as(
      'bad',
      erased.map((erasure) => erasureSentence(input, erasure)),
    ),
    ...as(
      'bad',
      irreversible.map((text) => `The run cannot be undone: ${text}`),
    ),
    ...as(
      'warning',
      missingConsents.map(({ label, text }) => `You must confirm this with \`${label}\`: ${text}`),
    ),
    ...as('warning', outageSentences(input, outages)),
    ...as(
      'warning',
      notesOf(input)
        .filter(isPodOutage)
        .map(({ message }) => message),
    ),
    ...as(api?.staysAvailable === true ? 'idle' : 'warning', api === undefined ? [] : [api.text]),
    ...as(
      'idle',
      before.map((text) => `Beforehand: ${text}`),
    ),
    ...as('idle', gates.map(gateSentence)),
    ...as('idle', heldSentences(input)),
    ...as('idle', revertSentences(input)),
  ];
}

/** Such a finding is among the consequences, and not among the notes. */
export function isPodOutage({ rule, stops }: Finding): boolean {
  return rule === 'drain-outage' && stops === undefined;
}

function revertSentences(input: PlanViewInput): readonly string[] {
  if (!revertsOnFailure(input.cluster)) return [];

  const sentence = (kind: string, text: (nodes: string) => string): readonly string[] => {
    const nodes = input.plan.steps.flatMap((step) => (revertMethodOf(step).kind === kind ? (step.node ?? []) : []));
    return nodes.length === 0 ? [] : [text(namesIn(input, [...new Set(nodes)], nodesInProse))];
  };

  return [
    ...sentence('config', (nodes) => `If the new settings break the cluster, Ichor reverts them on ${nodes}`),
    ...sentence('version', (nodes) => `If the upgrade of ${nodes} breaks a node, Ichor rolls that node back`),
    ...input.plan.steps
      .flatMap((step) => traitsOf(step).changesValues ?? [])
      .map(({ title }) => `If the new values of ${title} break the cluster, Ichor restores the previous ones`),
  ];
}

function erasureSentence(input: PlanViewInput, { nodes, losses, flag }: Erasure): string {
  const owner = isCluster(nodes) ? 'the cluster' : namesIn(input, nodes, nodesInProse);
  const loss = `The run erases this data of ${owner}: ${losses.join('; ')}.`;

  return flag === undefined ? loss : `${loss} That needs \`${flag}\`.`;
}

function outageSentences(input: PlanViewInput, { ofNodes, others }: Outages): readonly string[] {
  const named = ofNodes.map(({ nodes, when }) => ({
    what: nodes === 'each' ? 'each node' : namesIn(input, nodes, nodesInProse),
    when,
  }));

  return [...named, ...others].map(({ what, when }) => `The run makes ${what} unavailable ${when}`);
}

function gateSentence({ name, parts }: GateRow): string {
  const clause = ({ role, text }: GatePart): string =>
    ({ check: `checks \`${text}\``, before: `runs \`${text}\` before`, after: `runs \`${text}\` afterwards` })[role];
  const does = parts.length === 0 ? 'is skipped' : parts.map(clause).join(', and ');

  return `For each node that goes down, the gate ${name} ${does}`;
}

function heldSentences(input: PlanViewInput): readonly string[] {
  const { plan } = input;
  return [...groupBy(plan.held ?? [], ({ until }) => until)].map(([until, held]) => {
    const { path: _, ...alone } = plan;
    const later = outcomeSentences({ ...input, plan: { ...alone, findings: [], steps: held.map(({ step }) => step) } });
    return [`Part of the plan waits for its maintenance window, ${until}.`, ...later.map(({ text }) => text)].join(' ');
  });
}
