/** Summarises a plan as a headline, plus one row per group of nodes with the same outcome. */
import { joinWithAnd, groupBy, replaceNodeName } from '../../base/node-names.ts';
import { counted } from '../../base/plural.ts';
import { applyConfig, kubernetesApi } from '../../lifecycle/bring-up/index.ts';
import {
  barringFindings,
  isStopped,
  outcomeOf,
  shownActions,
  countsTowardDisruptionLimit,
  traitsOf,
  type Outcome,
  type Step,
} from '../../lifecycle/core/index.ts';
import type { Finding } from '../../spec/finding.ts';
import { listedSettingsOf, settingLines, settingsOf, sharedEffect, type SettingLine } from './plan-settings.ts';
import { namesIn, withNodes, type PlanViewInput } from './plan-view-input.ts';
import { asWritten } from '../../observe/machine-config/as-written.ts';
import { plainName } from './setting-diff.ts';
import { laterStages, stageName } from './plan-stages.ts';

export type Change = NonNullable<Outcome['change']>;

export interface SettingRow extends Omit<SettingLine, 'node'> {
  readonly nodes: readonly string[];
}

export interface WorkRow {
  /** Absent if the row only waits. */
  readonly change?: Change;
  /** In the order of the rollout. Absent for the cluster as a whole. */
  readonly nodes?: readonly string[];
  /** Imperative phrases, in the order in which they happen. */
  readonly actions: readonly string[];
  /** How many nodes go down at a time, if they take turns. */
  readonly atOnce?: number;
}

export interface ChartRow {
  readonly origin: string;
  readonly titles: readonly string[];
}

export interface Outcomes {
  readonly settings: readonly SettingRow[];
  /** The number of settings that a long list leaves out. */
  readonly moreSettings: number;
  readonly work: readonly WorkRow[];
}

/** Change kinds in priority order. A node with several kinds is marked with the first. */
const CHANGES: readonly Change[] = ['add', 'remove', 'upgrade', 'change'];
/** Above this many rows, per-node details appear only with `--verbose`. */
const MAX_DETAILED_ROWS = 8;
const MAX_SETTINGS = 14;

export function planHeadline(input: PlanViewInput): string {
  const later = laterStages(input).map(stageName);
  return later.length === 0 ? stepsHeadline(input) : `${stepsHeadline(input)}; then ${later.join(', ')}`;
}

function stepsHeadline(input: PlanViewInput): string {
  const { plan, cluster } = input;
  if (plan.steps.some((step) => traitsOf(step).startsEtcd === 'empty'))
    return `${applyConfig.among(plan.steps).some(({ args }) => args.mayRun) ? 'wait for the nodes and, only if they are blank, ' : ''}create the cluster (Talos ${cluster.talos}, Kubernetes ${cluster.kubernetes})`;

  const removed = new Set(plan.steps.flatMap((step) => (outcomeOf(step).change === 'remove' ? (step.node ?? []) : [])));
  const changes = plan.steps.map((step) => ({
    ...outcomeOf(step),
    node: step.node,
    own: listedSettingsOf(input, step),
  }));
  const features = new Set(changes.flatMap(({ own }) => own.flatMap(({ feature }) => feature ?? [])));
  const goals = changes.flatMap(({ goal, isGoalOfSettings, installs, goalIfReplaced, node, own }) => {
    const isOfFeatures = isGoalOfSettings && own.length > 0 && own.every(({ feature }) => feature !== undefined);
    if (goal === undefined || isOfFeatures || features.has(installs ?? '')) return [];
    return { text: removed.has(node ?? '') ? (goalIfReplaced ?? goal) : goal, node };
  });

  // Do not count settings that a goal or a feature already covers, such as an image's extensions.
  const textsOf = ({ own, node = '' }: (typeof changes)[number]): readonly string[] =>
    own.flatMap(({ declared, feature, difference }) => {
      if (feature !== undefined) return [];
      return difference === undefined ? declared : asWritten(cluster, node, difference).map(plainName);
    });
  const covered = new Set(changes.filter(({ goal }) => goal !== undefined).flatMap(textsOf));
  const settings = new Set(changes.flatMap(textsOf).filter((text) => !covered.has(text)));
  const parts = [
    ...withNodes(input, goals),
    ...(features.size > 0 ? [`set up ${joinWithAnd([...features])}`] : []),
    ...(settings.size > 0 ? [`change ${counted(settings.size, 'setting')}`] : []),
  ];
  const actions = plan.steps.flatMap((step) => outcomeOf(step).goalIfAlone ?? shownActions(step));
  const all = parts.length > 0 ? parts : [...new Set(actions)];
  if (all.length === 0) return 'wait until the cluster is ready';

  return all.length <= 3 ? all.join(', ') : `${all.slice(0, 2).join(', ')}, and ${all.length - 2} more changes`;
}

export function outcomesOf(input: PlanViewInput): Outcomes {
  const detailed = nodeRows(input, true);
  return {
    ...settingRows(input),
    work: [...(detailed.length <= MAX_DETAILED_ROWS ? detailed : nodeRows(input, false)), ...clusterRows(input)],
  };
}

/** The waits are most of a bring-up that is resumed after the bootstrap. */
export function resumedBringUpRows({ plan: { steps } }: PlanViewInput): readonly WorkRow[] {
  if (kubernetesApi.among(steps).length === 0 || steps.some((step) => traitsOf(step).startsEtcd)) return [];
  return [{ actions: ['wait for the Kubernetes API and the Nodes'] }];
}

function nodeRows(input: PlanViewInput, hasDetails: boolean): readonly WorkRow[] {
  const { plan, cluster, observation } = input;
  const own = plan.steps.filter((step) => !isOfCluster(step) && outcomeOf(step).does.length > 0);
  const nodeOutcomes = [...groupBy(own, ({ node = '' }) => node)].map(([node, steps]) => {
    const role = cluster.nodes.find(({ name }) => name === node)?.role;
    const down = steps.find((step) => countsTowardDisruptionLimit(step, observation));
    const isBesideDeadNode = steps.some((step) => traitsOf(step).goesOnWithout !== undefined);
    const atOnce = role === 'worker' && !isBesideDeadNode ? Math.max(1, cluster.limits.maxUnavailable) : 1;

    // Control planes and workers are rolled separately.
    const turn = down && { role, atOnce };
    return { node, ...mergeOutcomes(input, steps, hasDetails), turn, order: down ? own.indexOf(down) : 0 };
  });
  const shown = nodeOutcomes.filter(({ actions }) => actions.length > 0);
  const groups = groupBy(shown, ({ change, actions, turn }) => JSON.stringify([change, actions, turn]));

  return [...groups.values()].map((alike) => {
    const [{ change, actions, turn }] = alike;
    const nodes = alike.toSorted((left, right) => left.order - right.order).map(({ node }) => node);
    const isInTurns = turn !== undefined && nodes.length > turn.atOnce;
    return { change, nodes, actions, atOnce: isInTurns ? turn.atOnce : undefined };
  });
}

function clusterRows(input: PlanViewInput): readonly WorkRow[] {
  const steps = input.plan.steps.filter((step) => isOfCluster(step) && outcomeOf(step).does.length > 0);
  const groups = groupBy(steps, (step) => outcomeOf(step).change === 'remove');

  return [...groups.values()].map((alike) => mergeOutcomes(input, alike, true));
}

/** Says which versions the plan installs, and where they come from. */
export function chartRows({ plan }: PlanViewInput): readonly ChartRow[] {
  const charts = plan.steps.flatMap((step) => outcomeOf(step).charts ?? []);
  return [...groupBy(charts, ({ origin }) => origin)].map(([origin, alike]) => ({
    origin,
    titles: alike.map(({ title }) => title),
  }));
}

/** Rows for a plan that only waits. */
export function waitRows(input: PlanViewInput): readonly WorkRow[] {
  const last = [...groupBy(input.plan.steps, ({ node }) => node).values()].flatMap((steps) => steps.at(-1) ?? []);
  const textOf = (step: Step): string => {
    const { node, waitingFor } = step;
    return `wait for ${outcomeOf(step).awaits ?? (node === undefined ? waitingFor : replaceNodeName(waitingFor, node, 'it'))}`;
  };

  return [...groupBy(last, textOf)].map(([text, steps]) => {
    const nodes = steps.flatMap(({ node }) => node ?? []);
    return {
      nodes: nodes.length === 0 ? undefined : nodes,
      actions: [text],
    };
  });
}

function isOfCluster(step: Step): boolean {
  return step.node === undefined || outcomeOf(step).isOfCluster === true;
}

/** Merges the steps' outcomes. Identical texts, as for control plane components, appear once. */
function mergeOutcomes(
  input: PlanViewInput,
  steps: readonly Step[],
  hasDetails: boolean,
): { readonly change: Change; readonly actions: readonly string[] } {
  const outcomes = withDocumentsOnce(input, steps);
  const phrases = outcomes.map(({ does, detail }) =>
    hasDetails && detail !== undefined ? does.with(-1, `${does.at(-1)} (${detail})`) : does,
  );

  return {
    change: CHANGES.find((change) => outcomes.some((outcome) => outcome.change === change)) ?? 'change',
    actions: [...groupBy(phrases, String).values()].flatMap(([first]) => first),
  };
}

/**
 * The steps' outcomes, with one phrase for each config document: the last and most specific, in the place of the first. A document that a
 * feature's line stands for needs none.
 */
function withDocumentsOnce(input: PlanViewInput, steps: readonly Step[]): readonly ReturnType<typeof outcomeOf>[] {
  const about = steps.map((step) => Object.values(outcomeOf(step).documents ?? {}));
  const outcomes = steps.map((step, index) => {
    const outcome = outcomeOf(step);
    const own = about[index] ?? [];
    const ofFeatures = own.length === 0 ? [] : settingsOf(input, step).map(({ declared }) => declared);
    const said = new Set([...about.slice(index + 1).flat(), ...ofFeatures]);
    const does = shownActions(step).filter((phrase) => !said.has(outcome.documents?.[phrase] ?? ''));
    const first = about.findIndex((documents) => documents.some((document) => own.includes(document)));

    return { ...outcome, does, place: first < 0 ? index : first };
  });

  return outcomes.filter(({ does }) => does.length > 0).toSorted((left, right) => left.place - right.place);
}

function settingRows(input: PlanViewInput): Omit<Outcomes, 'work'> {
  const all = [...groupBy(settingLines(input), ({ text }) => text).values()].map((alike): SettingRow => {
    const [{ node: _, ...line }] = alike;
    const nodes = [...new Set(alike.map(({ node }) => node))];
    return { ...line, nodes, effect: sharedEffect(alike.map(({ effect }) => effect)) };
  });

  // What most nodes share comes first, so that a node's own settings stand next to its restart.
  const lines = [...groupBy(all, ({ nodes }) => namesIn(input, nodes)).values()]
    .toSorted(([left], [right]) => right.nodes.length - left.nodes.length)
    .flat();
  const beyond = lines.slice(MAX_SETTINGS).filter(({ isEssential }) => !isEssential);
  const cut = new Set(input.isVerbose === true || beyond.length === 1 ? [] : beyond);

  return { settings: lines.filter((line) => !cut.has(line)), moreSettings: cut.size };
}

/** Finding rules that mean part of the cluster file is not in effect. The rules in `NOT_OBSERVED` mean that this could not be checked. */
const NOT_IN_EFFECT: ReadonlySet<string> = new Set([
  'not-in-effect',
  'image-content',
  'link-missing',
  'ts-edit-ignored',
  'counts-from-next-boot',
  'volume-grows',
  'volume-on-other-disk',
  'vm-on-other-host',
  'manifest-stays',
  'manifest-deleted',
  'waits-for-cni',
  'vm-not-the-node',
  'leftover-addon',
  'addon-edited',
  'addon-not-in-effect',
]);
const NOT_OBSERVED: ReadonlySet<string> = new Set(['effect-unread', 'image-unread', 'vm-unread', 'addon-not-compared']);

/** The message for an empty plan. It claims a full match only if every node was observed and none was excluded. */
export function emptyPlanText({ plan, isPartial }: PlanViewInput): string {
  const named = (findings: readonly Finding[]): string =>
    [...new Set(findings.flatMap(({ node }) => node ?? []))].join(', ');
  if (isStopped(plan)) return 'Nothing is planned, because Ichor would refuse the run.';

  const blockingFindings = barringFindings(plan);
  if (blockingFindings.some(({ rule }) => rule === 'bundle-outdated'))
    return 'Nothing is planned, because the secrets bundle is outdated.';
  if (blockingFindings.some(({ rule }) => rule === 'bundle-shared'))
    return 'Nothing is planned, because another cluster has these secrets.';
  if (blockingFindings.some(({ node }) => node !== undefined))
    return `Nothing is planned for ${named(blockingFindings)} until the errors are fixed.`;
  if (blockingFindings.length > 0)
    return 'Nothing to do on the listed nodes, but the cluster does not fully match the cluster file.';

  if (hasUnseenChanges(plan)) return 'An encrypted file has changed. Its steps cannot be planned offline.';

  const unread = plan.findings.filter(({ rule }) => rule === 'config-unread');
  if (unread.length > 0)
    return `Nothing to do as far as Ichor can see: the config of ${named(unread)} could not be read.`;

  const all = [...plan.findings, ...(plan.accepted ?? [])];
  if (all.some(({ rule, severity }) => NOT_IN_EFFECT.has(rule) || (rule === 'node-edited' && severity === 'warning')))
    return 'No step is planned, but part of the cluster file is not in effect.';
  if (all.some(({ rule }) => NOT_OBSERVED.has(rule)))
    return 'Nothing to do as far as Ichor can see, but part of the cluster could not be read.';

  const matches = `Nothing to do: every ${isPartial === true ? 'selected ' : ''}node matches the file.`;
  const isBehind = plan.findings.some(({ rule }) => rule === 'checkout-behind');
  return isBehind ? `${matches} The checkout is behind the cluster, so Git may have a newer file.` : matches;
}

/** True for an offline plan that cannot see into a changed SOPS file. */
export function hasUnseenChanges({ findings }: PlanViewInput['plan']): boolean {
  return findings.some(({ rule }) => rule === 'sops-file-changed');
}
