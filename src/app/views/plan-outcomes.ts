/** Summarises a plan as a headline, plus one row per group of nodes with the same outcome. */
import { groupBy, replaceNodeName } from '../../base/node-names.ts';
import { counted } from '../../base/plural.ts';
import { applyConfig, kubernetesApi } from '../../lifecycle/bring-up/index.ts';
import { changeText, notInEffectText } from '../../lifecycle/config/index.ts';
import {
  barringFindings,
  isStopped,
  outcomeOf,
  sends,
  shownActions,
  countsTowardDisruptionLimit,
  traitsOf,
  type Outcome,
  type Step,
} from '../../lifecycle/core/index.ts';
import { nodeIn, valueOf } from '../../observe/facts/observation.ts';
import { withContentShown, type ConfigDifference } from '../../observe/machine-config/diff.ts';
import { SECRET } from '../../observe/machine-config/redact.ts';
import type { Finding } from '../../spec/finding.ts';
import { namesIn, withNodes, type PlanViewInput } from './plan-view-input.ts';

type Change = NonNullable<Outcome['change']>;

export interface OutcomeRow {
  /** Absent if nothing changes, or if the row continues the previous one. */
  readonly change?: Change;
  /** The names that the row applies to. Empty if the row continues the previous one. */
  readonly names: string;
  readonly text: string;
  readonly note?: string | undefined;
  /** True for the "and N more settings" row that ends a truncated list. */
  readonly isAside?: true;
}

/** Change kinds in priority order. A node with several kinds is marked with the first. */
const CHANGES: readonly Change[] = ['add', 'remove', 'upgrade', 'change'];
/** Above this many rows, per-node details appear only with `--verbose`. */
const MAX_DETAILED_ROWS = 8;
const MAX_SETTINGS = 14;

export function planHeadline(input: PlanViewInput): string {
  const { plan, cluster } = input;
  if (plan.steps.some((step) => traitsOf(step).startsEtcd === 'empty'))
    return `${applyConfig.among(plan.steps).some(({ args }) => args.mayRun) ? 'wait for the nodes and, only if they are blank, ' : ''}create the cluster (Talos ${cluster.talos}, Kubernetes ${cluster.kubernetes})`;
  const removed = new Set(plan.steps.flatMap((step) => (outcomeOf(step).change === 'remove' ? (step.node ?? []) : [])));
  const goals = plan.steps.flatMap((step) => {
    const { goal } = outcomeOf(step);
    if (goal === undefined) return [];
    return { text: removed.has(step.node ?? '') ? goal.replace(/^add /, 'replace ') : goal, node: step.node };
  });
  // Do not count settings that a goal already covers, such as an image's extensions.
  const outcomes = plan.steps.map(outcomeOf);
  const covered = new Set(outcomes.flatMap(({ goal, settings: own = [] }) => (goal === undefined ? [] : own)));
  const settings = new Set(outcomes.flatMap(({ settings: own = [] }) => own).filter((text) => !covered.has(text)));
  const parts = [
    ...withNodes(input, goals),
    ...(settings.size > 0 ? [`change ${counted(settings.size, 'setting')}`] : []),
  ];
  const all = parts.length > 0 ? parts : [...new Set(plan.steps.flatMap(shownActions))];
  if (all.length === 0) return 'wait until the cluster is ready';
  return all.length <= 3 ? all.join(', ') : `${all.slice(0, 2).join(', ')}, and ${all.length - 2} more changes`;
}

export function outcomeRows(input: PlanViewInput): readonly OutcomeRow[] {
  const detailed = nodeRows(input, true);
  const rows = [
    ...settingRows(input),
    ...(detailed.length <= MAX_DETAILED_ROWS ? detailed : nodeRows(input, false)),
    ...clusterRows(input),
    ...chartRows(input),
  ];
  return rows.length > 0 ? [...rows, ...resumedBringUpRows(input)] : waitRows(input);
}

/** The waits are most of a bring-up that is resumed after the bootstrap. */
function resumedBringUpRows({ plan: { steps } }: PlanViewInput): readonly OutcomeRow[] {
  if (kubernetesApi.among(steps).length === 0 || steps.some((step) => traitsOf(step).startsEtcd)) return [];
  return [{ names: 'cluster', text: 'wait for the Kubernetes API and the Nodes' }];
}

function nodeRows(input: PlanViewInput, hasDetails: boolean): readonly OutcomeRow[] {
  const { plan, cluster, observation } = input;
  const own = plan.steps.filter((step) => !isOfCluster(step) && outcomeOf(step).does.length > 0);
  const nodeOutcomes = [...groupBy(own, ({ node = '' }) => node)].map(([node, steps]) => {
    const role = cluster.nodes.find(({ name }) => name === node)?.role;
    const hasTurn = steps.some((step) => countsTowardDisruptionLimit(step, observation));
    const atOnce = role === 'worker' ? Math.max(1, cluster.limits.maxUnavailable) : 1;
    // Control planes and workers are rolled separately.
    return { node, ...mergeOutcomes(steps, hasDetails), turn: hasTurn ? { role, atOnce } : undefined };
  });
  return [...groupBy(nodeOutcomes, ({ change, text, turn }) => JSON.stringify([change, text, turn])).values()].map(
    (alike) => {
      const [{ change, text, turn }] = alike;
      const names = alike.map(({ node }) => node);
      const isInTurns = turn !== undefined && names.length > turn.atOnce;
      const note = isInTurns ? `${turn.atOnce === 1 ? 'one' : turn.atOnce} at a time` : undefined;
      return { change, names: namesIn(input, names), text, note };
    },
  );
}

function clusterRows(input: PlanViewInput): readonly OutcomeRow[] {
  const steps = input.plan.steps.filter((step) => isOfCluster(step) && outcomeOf(step).does.length > 0);
  return [...groupBy(steps, (step) => outcomeOf(step).change === 'remove').values()]
    .map((alike) => mergeOutcomes(alike, true))
    .map(({ change, text }) => ({ change, names: 'cluster', text }));
}

/** Says which versions the plan installs, and where they come from. */
export function chartRows({ plan }: PlanViewInput): readonly OutcomeRow[] {
  const charts = plan.steps.flatMap((step) => outcomeOf(step).charts ?? []);
  return [...groupBy(charts, ({ origin }) => origin)].map(([origin, alike]) => ({
    names: '',
    text: `from ${origin}: ${alike.map(({ title }) => title).join(', ')}`,
  }));
}

/** Rows for a plan that only waits. */
function waitRows(input: PlanViewInput): readonly OutcomeRow[] {
  const last = [...groupBy(input.plan.steps, ({ node }) => node).values()].flatMap((steps) => steps.at(-1) ?? []);
  const textOf = ({ node, waitingFor }: Step): string =>
    `wait for ${node === undefined ? waitingFor : replaceNodeName(waitingFor, node, 'NODE')}`;
  return [...groupBy(last, textOf)].map(([text, steps]) => {
    const names = steps.map(({ node }) => node ?? 'cluster');
    return {
      names: namesIn(input, names),
      text: text.replaceAll('NODE', 'it').replace('Node it', 'its Node'),
    };
  });
}

function isOfCluster(step: Step): boolean {
  return step.node === undefined || outcomeOf(step).isOfCluster === true;
}

/** Merges the steps' outcomes. Identical texts, as for control plane components, appear once. */
function mergeOutcomes(
  steps: readonly Step[],
  hasDetails: boolean,
): { readonly change: Change; readonly text: string } {
  const outcomes = steps.map((step) => ({ ...outcomeOf(step), does: shownActions(step) }));
  const texts = outcomes.map(
    ({ does, detail }) => `${does.join(', ')}${hasDetails && detail !== undefined ? ` (${detail})` : ''}`,
  );
  return {
    change: CHANGES.find((change) => outcomes.some((outcome) => outcome.change === change)) ?? 'change',
    text: [...new Set(texts)].join(', '),
  };
}

function settingRows(input: PlanViewInput): readonly OutcomeRow[] {
  const all = input.plan.steps.flatMap((step) => settingsOf(input, step));
  const settings = [...groupBy(all, ({ text, note }) => `${text}\n${note}`).values()].map((alike) => ({
    ...alike[0],
    names: namesIn(
      input,
      alike.map(({ node }) => node),
    ),
  }));
  const rows = [...groupBy(settings, ({ names }) => names)].flatMap(([names, own]) =>
    own.map(({ text, note }, index): OutcomeRow =>
      index === 0 ? { change: 'change', names, text, note } : { names: '', text, note },
    ),
  );
  if (input.isVerbose === true || rows.length <= MAX_SETTINGS + 1) return rows;
  const rest = `and ${rows.length - MAX_SETTINGS} more settings (--verbose shows them)`;
  return [...rows.slice(0, MAX_SETTINGS), { names: '', text: rest, isAside: true }];
}

interface Setting {
  readonly node: string;
  readonly text: string;
  readonly note: string | undefined;
}

/** Lists the settings that a step changes. The step has only the new value, so the old value and the effect come from the observation. */
function settingsOf({ observation }: PlanViewInput, step: Step): readonly Setting[] {
  const seen = nodeIn(observation, step.node ?? '');
  const sent = ((seen && valueOf(seen.facts.config))?.differences ?? []).filter((one) => sends(step, one));
  return (outcomeOf(step).settings ?? []).map((text) => {
    const difference = sent.find((one) => text === changeText(one) || text.startsWith(`${changeText(one)} (`));
    return {
      node: step.node ?? 'cluster',
      text: difference === undefined ? text : settingText(difference),
      note: difference && effectOf(difference),
    };
  });
}

export function settingText(difference: ConfigDifference): string {
  const { document, path, change, from, to } = withContentShown(difference);
  if (document === 'running') return notInEffectText(difference);
  const name = [document === 'v1alpha1' ? '' : document, path].filter((part) => part !== '').join(' ');
  const shown = (value: string | undefined): string => (value === undefined || value === SECRET ? '' : `: ${value}`);
  if (change === 'removed') return `remove ${name}${shown(from)}`;
  if (change === 'added') return `add ${name}${to === SECRET ? ' (value not shown)' : shown(to)}`;
  const isShown = [from, to].every((value) => value !== undefined && value !== SECRET);
  return isShown ? `${name}: ${from} -> ${to}` : `change ${name} (value not shown)`;
}

export function effectOf({ effect }: ConfigDifference): string | undefined {
  const notes: Readonly<Record<string, string>> = {
    live: 'no restart',
    restart: 'needs a restart',
    reboot: 'needs a reboot',
    installer: 'at the next upgrade',
  };
  return notes[effect?.kind ?? ''];
}

/** Finding rules that mean part of the cluster file is not in effect. The rules in `NOT_OBSERVED` mean that this could not be checked. */
const NOT_IN_EFFECT: ReadonlySet<string> = new Set([
  'not-in-effect',
  'image-content',
  'link-missing',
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
  if (isStopped(plan)) return 'Nothing is planned, because the run would stop: see the findings.';
  const blockingFindings = barringFindings(plan);
  if (blockingFindings.some(({ rule }) => rule === 'bundle-outdated'))
    return 'Nothing is planned, because the secrets bundle is outdated.';
  if (blockingFindings.some(({ node }) => node !== undefined))
    return `Nothing is planned for ${named(blockingFindings)}: see the errors.`;
  if (blockingFindings.length > 0)
    return 'Nothing to do on the listed nodes, but the cluster does not fully match the cluster file: see the errors.';
  const unread = plan.findings.filter(({ rule }) => rule === 'config-unread');
  if (unread.length > 0)
    return `Nothing to do as far as Ichor can see: the config of ${named(unread)} could not be read.`;
  const all = [...plan.findings, ...(plan.accepted ?? [])];
  if (all.some(({ rule, severity }) => NOT_IN_EFFECT.has(rule) || (rule === 'node-edited' && severity === 'warning')))
    return 'No step is planned, but part of the cluster file is not in effect: see the findings.';
  if (all.some(({ rule }) => NOT_OBSERVED.has(rule)))
    return 'Nothing to do as far as Ichor can see: the findings say what could not be read.';
  return `Nothing to do: every ${isPartial === true ? 'selected ' : ''}node matches the file.`;
}
