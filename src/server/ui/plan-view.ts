/** Builds the plan's web view: the differences, outcomes and consequences, and all steps. */
import { planHeadline, emptyPlanText } from '../../app/views/plan-outcomes.ts';
import { mergeAcrossNodes } from '../../app/views/merged-findings.ts';
import { notesOf, worstFirst } from '../../app/views/plan-notes.ts';
import { totalEstimateMs } from '../../app/views/plan-stages.ts';
import type { OpenedClusterContext } from '../../app/watch/session.ts';
import { PlanEdits } from './plan-edits.ts';
import type { PlanViewInput } from '../../app/views/plan-view-input.ts';
import type { PollResult } from '../../app/watch/state.ts';
import { roughDuration } from '../../base/duration.ts';
import { nodeNames } from '../../base/node-names.ts';
import { counted } from '../../base/plural.ts';
import { shellWord } from '../../base/shell-word.ts';
import { applyConfig } from '../../lifecycle/bring-up/index.ts';
import {
  awaitedNodes,
  barringFindings,
  isEmpty,
  isStopped,
  kindOf,
  pendingDifferences,
  type Impact,
  type Plan,
  type Step,
} from '../../lifecycle/core/index.ts';
import type { Badge, Note, PlanView, Tone } from './model.ts';
import { consequencesOf, isPodOutage, outcomeSentences } from './plan-sentences.ts';
import { capitalised } from '../../base/capitalised.ts';

/** Nodes of the cluster that do not answer. Their steps are only a precaution: they install a machine that comes back blank. */
function silentNodes({ steps }: Plan): readonly string[] {
  return steps.flatMap((step) => (isFallback(step) ? (step.node ?? []) : []));
}

function isFallback(step: Step): boolean {
  return applyConfig.among([step]).some(({ args }) => args.mayRun === true);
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

export const INVALID_FILE: Badge = { word: 'invalid file', tone: 'bad' };

/** Shows `in sync` only if every node was compared. */
export function planBadge(result: PollResult): Badge {
  const { plan, observation } = result;
  const needed = neededSteps(result);
  if (isStopped(plan)) return { word: 'blocked', tone: 'bad' };
  if (needed.length > 0) return { word: `${counted(needed.length, 'step')} to run`, tone: 'warning' };
  if (plan.held !== undefined) return { word: 'waits for its window', tone: 'warning' };
  if (plan.steps.length > 0 && pendingDifferences(plan).length === 0)
    return { word: `${nodeNames(silentNodes(plan))} not compared`, tone: 'idle' };
  if (!isEmpty(plan))
    return {
      word: `${counted(new Set(pendingDifferences(plan).map(({ node }) => node)).size, 'node')} to update`,
      tone: 'warning',
    };

  const isUnread = observation.nodes.some(({ facts }) => facts.config.kind === 'unread');
  return isUnread || barringFindings(plan).length > 0
    ? { word: 'not fully compared', tone: 'idle' }
    : { word: 'in sync', tone: 'good' };
}

type Bundle = OpenedClusterContext['bundle'];

const views = new WeakMap<PollResult, PlanView>();

/** What the plan of the last valid file says would not be true of the present one. */
export function withInvalidFile(view: PlanView): PlanView {
  return {
    ...view,
    headline: 'The cluster file has an error, so nothing can be planned.',
    tone: 'bad',
    command: undefined,
  };
}

/** The bundle is needed only to trace settings to their lines. */
export function planView(result: PollResult, bundle: Bundle): PlanView {
  const view = views.get(result) ?? buildPlanView(result, bundle);
  views.set(result, view);
  return view;
}

function buildPlanView(result: PollResult, bundle: Bundle): PlanView {
  const { plan, spec: cluster, observation } = result;
  const input: PlanViewInput = { plan, cluster, observation, isVerbose: true };
  const edits = new PlanEdits(input, bundle);
  const hasSteps = plan.steps.length > 0;
  const { tone } = planBadge(result);
  const silent = silentNodes(plan);
  const tones = { error: 'bad', warning: 'warning', notice: 'idle' } as const;

  return {
    headline: hasSteps && neededSteps(result).length === 0 ? silentHeadline(silent, plan) : headlineOf(input),
    tone,
    duration: hasSteps && awaitedNodes(plan.steps).length === 0 ? roughDuration(totalEstimateMs(input)) : undefined,
    command: hasSteps && !isStopped(plan) ? `ichor apply --file ${shellWord(cluster.file)}` : undefined,
    outcomes: outcomeSentences(input),
    consequences: consequencesOf(input),
    differences: edits.differences(),
    steps: plan.steps.map((step, index) => ({
      number: index + 1,
      node: step.node ?? 'cluster',
      text: isFallback(step) ? `install Talos on ${step.node}, if it comes back blank` : kindOf(step).describe(step),
      impact:
        silent.includes(step.node ?? '') && impactTone(step.impact) === 'bad'
          ? { word: 'only if blank', tone: 'idle' }
          : { word: step.impact, tone: impactTone(step.impact) },
      reason: edits.reasonOf(step),
    })),
    notes: mergeAcrossNodes(worstFirst(notesOf(input).filter((one) => !isPodOutage(one)))).map(
      ({ severity, message, hint, stops, where }): Note => ({
        tone: tones[stops === undefined ? severity : 'error'],
        text: where === undefined ? message : `${where.file}:${where.line}: ${message}`,
        hint,
      }),
    ),
  };
}

function headlineOf(input: PlanViewInput): string {
  if (isStopped(input.plan)) return 'The plan has errors, so it cannot run.';
  if (input.plan.steps.length > 0) return capitalised(planHeadline(input));
  return isEmpty(input.plan) ? emptyPlanText(input) : 'The cluster differs from the file, but no step can run now.';
}

function silentHeadline(silent: readonly string[], plan: Plan): string {
  if (pendingDifferences(plan).length > 0)
    return `Waiting for ${nodeNames(silent)}. The changes below are not applied yet.`;

  return `No change is known. ${nodeNames(silent)} cannot be compared with the file now.`;
}

function impactTone(impact: Impact): Tone {
  if (impact === 'none' || impact === 'live') return 'idle';
  return impact === 'destroys' || impact === 'reinstall' ? 'bad' : 'warning';
}
