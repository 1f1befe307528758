/** Builds the plan's web view: outcomes and risks as in the terminal, plus all differences and steps. */
import { imageDifferences } from '../../app/views/images.ts';
import { planHeadline, emptyPlanText, outcomeRows } from '../../app/views/plan-outcomes.ts';
import { isRisk, risksOf, type RiskRow } from '../../app/views/plan-risks.ts';
import { effectOf } from '../../app/views/plan-settings.ts';
import { totalEstimateMs } from '../../app/views/plan-stages.ts';
import { namesIn, type PlanViewInput } from '../../app/views/plan-view-input.ts';
import type { PollResult } from '../../app/watch/state.ts';
import { roughDuration } from '../../base/duration.ts';
import { groupBy, nodeNames } from '../../base/node-names.ts';
import { counted } from '../../base/plural.ts';
import { shellWord } from '../../base/shell-word.ts';
import { applyConfig } from '../../lifecycle/bring-up/index.ts';
import {
  awaitedNodes,
  barringFindings,
  isEmpty,
  kindOf,
  pendingDifferences,
  sends,
  type Impact,
  type Plan,
  type Step,
} from '../../lifecycle/core/index.ts';
import { valueOf } from '../../observe/facts/observation.ts';
import { withContentShown, type ConfigDifference } from '../../observe/machine-config/diff.ts';
import type { Badge, Difference, Note, PlanView, Row, Tone } from './model.ts';
import { memoizeByObject } from '../../base/once.ts';
import { asWritten } from '../../observe/machine-config/as-written.ts';

/** Nodes of the cluster that do not answer. Their steps are only a precaution: they install a machine that comes back blank. */
function silentNodes({ steps }: Plan): readonly string[] {
  return applyConfig.among(steps).flatMap(({ node, args }) => (args.mayRun === true ? node : []));
}

/** The steps that a known difference from the file needs. Nothing is known of a silent node, nor of a cluster whose API is silent too. */
function neededSteps({ plan, observation }: PollResult): readonly Step[] {
  const silent = silentNodes(plan);
  if (silent.length === 0) return plan.steps;
  const known = plan.steps.filter(({ node }) =>
    node === undefined ? observation.kubernetes.kind === 'read' : !silent.includes(node),
  );
  return known.some(({ impact }) => impact !== 'none') ? known : [];
}

/** Shows `in sync` only if every node was compared. */
export function planBadge(result: PollResult): Badge {
  const { plan, observation } = result;
  const needed = neededSteps(result);
  if (needed.length > 0) return { word: `${counted(needed.length, 'step')} to run`, tone: 'warning' };
  if (plan.held !== undefined) return { word: 'waits for its window', tone: 'warning' };
  if (plan.steps.length > 0 && pendingDifferences(plan).length === 0)
    return { word: `${nodeNames(silentNodes(plan))} not compared`, tone: 'idle' };
  if (!isEmpty(plan))
    return {
      word: `${counted(new Set(pendingDifferences(plan).map(({ node }) => node)).size, 'node')} with drift`,
      tone: 'warning',
    };
  const isUnread = observation.nodes.some(({ facts }) => facts.config.kind === 'unread');
  return isUnread || barringFindings(plan).length > 0
    ? { word: 'not fully compared', tone: 'idle' }
    : { word: 'in sync', tone: 'good' };
}

export const planView = memoizeByObject((result: PollResult): PlanView => {
  const { plan, spec: cluster, observation } = result;
  const input: PlanViewInput = { plan, cluster, observation, isVerbose: true };
  const hasSteps = plan.steps.length > 0;
  const [{ tone }, silent] = [planBadge(result), silentNodes(plan)];
  const tones = { error: 'bad', warning: 'warning', notice: 'idle' } as const;
  return {
    headline: tone === 'idle' && hasSteps ? silentHeadline(silent) : headlineOf(input),
    tone,
    duration: hasSteps && awaitedNodes(plan.steps).length === 0 ? roughDuration(totalEstimateMs(input)) : undefined,
    command: hasSteps ? `ichor apply --file ${shellWord(cluster.file)}` : undefined,
    outcomes: outcomeRows(input).map(({ change, names, text, note }) => ({ change, label: names, text, note })),
    risks: riskSections(input),
    differences: differencesOf(input),
    steps: plan.steps.map((step, index) => ({
      number: index + 1,
      node: step.node ?? 'cluster',
      text: kindOf(step).describe(step),
      impact:
        silent.includes(step.node ?? '') && impactTone(step.impact) === 'bad'
          ? { word: 'only if blank', tone: 'idle' }
          : { word: step.impact, tone: impactTone(step.impact) },
      reason: `${step.reason.fact}${step.reason.spec === undefined ? '' : ` (${step.reason.spec})`}`,
    })),
    notes: plan.findings
      .filter((finding) => !hasSteps || !isRisk(finding))
      .map(({ severity, message, hint, stops }): Note => ({
        tone: tones[stops === undefined ? severity : 'error'],
        text: message,
        hint,
      })),
  };
});

function headlineOf(input: PlanViewInput): string {
  if (input.plan.steps.length > 0) return planHeadline(input).replace(/^./, (first) => first.toUpperCase());
  return isEmpty(input.plan) ? emptyPlanText(input) : 'Nothing runs now, but the cluster differs from the file.';
}

function silentHeadline(silent: readonly string[]): string {
  return `No change is known. ${nodeNames(silent)} cannot be compared with the file now.`;
}

function impactTone(impact: Impact): Tone {
  if (impact === 'none' || impact === 'live') return 'idle';
  return impact === 'destroys' || impact === 'reinstall' ? 'bad' : 'warning';
}

function riskSections(input: PlanViewInput): PlanView['risks'] {
  const { plan } = input;
  const risks = risksOf(input);
  const rows = (own: readonly RiskRow[]): readonly Row[] => own.map(({ label, text, note }) => ({ label, text, note }));
  const sentences = (texts: readonly string[]): readonly Row[] => rows(texts.map((text) => ({ label: '', text })));
  const held = [...groupBy(plan.held ?? [], ({ until }) => until)].map(([until, steps]) => ({
    title: `Waits for its maintenance window, ${until}`,
    tone: 'idle' as const,
    rows: rows(
      outcomeRows({ ...input, plan: { ...plan, steps: steps.map(({ step }) => step) } }).map(
        ({ names, text, note }) => ({ label: names, text, note }),
      ),
    ),
  }));
  const sections: PlanView['risks'] = [
    { title: 'Data that will be erased', tone: 'bad', rows: rows(risks.erased) },
    { title: 'Cannot be undone', tone: 'bad', rows: sentences(risks.irreversible) },
    { title: 'Needs your consent', tone: 'warning', rows: rows(risks.missingConsents) },
    { title: 'Unavailable', tone: 'warning', rows: sentences(risks.unavailable) },
    { title: 'Before', tone: 'idle', rows: sentences(risks.before) },
    { title: 'Gates, for each node that goes down', tone: 'idle', rows: rows(risks.gates) },
    ...held,
  ];
  return sections.filter((section) => section.rows.length > 0);
}

/** The observer has already hidden the values that may be secret. */
export function differenceOf(difference: ConfigDifference): Difference {
  const { document, path, change, from, to } = withContentShown(difference);
  return {
    place: [document === 'v1alpha1' ? '' : document, path].join(' ').trim(),
    change,
    from,
    to,
    effect: effectOf(difference),
  };
}

function differencesOf(input: PlanViewInput): PlanView['differences'] {
  const { plan, cluster, observation } = input;
  const steps = groupBy([...plan.steps, ...(plan.held ?? []).map(({ step }) => step)], ({ node }) => node);
  const shown = (node: string, differences: readonly ConfigDifference[]): readonly Difference[] =>
    differences.flatMap((one) => asWritten(cluster, node, one)).map(differenceOf);
  const changed = observation.nodes.map(({ node, facts }) => {
    const all = valueOf(facts.config)?.differences ?? [];
    const sent = all.filter((one) => steps.get(node)?.some((step) => sends(step, one)));
    return { node, why: undefined, settings: shown(node, sent) };
  });
  // A difference without effect is no news beside the steps that change its node.
  const listed = plan.differences.filter(({ node, isInert }) => isInert !== true || !steps.has(node));
  const left = listed.map(({ node, why, differences }) => {
    // Name the differing extensions, which schematic ids alone do not show.
    const ofImage = differences.some(({ document }) => document === 'image')
      ? imageDifferences(
          cluster,
          cluster.nodes.filter(({ name }) => name === node),
          observation,
        ).flatMap(({ text }) => text)
      : [];
    return { node, why: [why, ...ofImage].join('; '), settings: shown(node, differences) };
  });
  const all = [...changed, ...left].filter(({ settings }) => settings.length > 0);
  return [...groupBy(all, ({ why, settings }) => JSON.stringify([why, settings])).values()].map((alike) => ({
    nodes: namesIn(
      input,
      alike.map(({ node }) => node),
    ),
    why: alike[0].why,
    settings: alike[0].settings,
  }));
}
