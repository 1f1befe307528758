/** Gives warnings the consequences that the rule table states: puts them into the plans that they concern, and marks the steps that would fail. */
import { occasionsOf, type Occasion } from '../../../reference/rules/rule-entry.ts';
import { predictsFailure, RULES } from '../../../reference/rules/rules.ts';
import { fileFindings, newerSettingFindings } from '../../../render/configured.ts';
import { isAccepted, markAccepted } from '../../../spec/accept.ts';
import type { Finding } from '../../../spec/finding.ts';
import type { PlanInput } from '../step/draft.ts';
import { traitsOf } from '../step/step-kind.ts';
import type { Step } from '../step/step.ts';
import type { Traits } from '../step/traits.ts';
import type { Plan } from './plan.ts';
import { awaitingPremises, premiseOf } from './premises.ts';
import { CLOCKS_APART } from '../../../observe/discovery/connect.ts';
import { nodeIn, type Observation } from '../../../observe/facts/observation.ts';

type Input = Pick<PlanInput, 'cluster' | 'observation' | 'rendered'>;

const IS_OCCASION: Readonly<Record<Occasion, (traits: Traits, step: Step) => boolean>> = {
  install: ({ enrollsMachine }) => enrollsMachine === true,
  upgrade: ({ upgrades }) => upgrades === 'talos' || upgrades === 'control-plane',
  config: ({ sends = [] }) => sends.length > 0,
  network: (_, { impact }) => impact === 'network',
  volume: ({ makesVolumes }) => makesVolumes === true,
  bootstrap: ({ startsEtcd }) => startsEtcd === 'empty',
  kubernetes: ({ upgrades }) => upgrades === 'kubernetes',
  'addon-install': ({ addon }) => addon?.isUpdate === false,
  'addon-update': ({ addon }) => addon?.isUpdate === true,
};

/** Adds the file's warnings about the plan's steps. Without `canStop`, they are printed and stop nothing. */
export function withConsequences(plan: Plan, input: Input, { canStop }: { readonly canStop: boolean }): Plan {
  const steps = [...plan.steps, ...(plan.held ?? []).map(({ step }) => step)];
  const ofFile = markAccepted(input.cluster, findingsAboutSteps({ ...plan, steps }, input));

  // `--node` may have removed the steps that a finding is about.
  const ofPlanner = [...plan.findings, ...(plan.accepted ?? [])].flatMap((finding): readonly Finding[] => {
    const stops = finding.stops?.filter((id) => steps.some((step) => step.id === id));
    return stops?.length === 0 ? [] : [{ ...finding, ...(stops !== undefined && { stops }) }];
  });

  // The planner has seen the machine, so its finding replaces the file's.
  const added = ofFile.filter((finding) => !ofPlanner.some((own) => replaces(own, finding)));
  const all = [...ofPlanner, ...added].map((finding) =>
    canStop && !isAccepted(finding) ? finding : withoutStop(finding),
  );
  const wipes = steps.some((step) => traitsOf(step).destroys !== undefined);
  const isPrinted = (finding: Finding): boolean =>
    !isAccepted(finding) || (wipes && predictsFailure(RULES.get(finding.rule)));
  const accepted = all.filter((finding) => !isPrinted(finding));
  const { accepted: _, ...rest } = plan;

  return {
    ...rest,
    steps: canStop ? awaitingPremises(plan.steps, all, input.cluster) : plan.steps,
    findings: all
      .filter(isPrinted)
      .map((finding) => (isAccepted(finding) ? { ...finding, severity: 'warning' } : finding)),
    accepted: accepted.length > 0 ? accepted : undefined,
  };
}

/** Returns the file's findings that concern one of the steps, as warnings. A finding is left out if the observation refutes its premise. */
export function findingsAboutSteps(
  { steps, path = [] }: Plan,
  { cluster, observation, rendered }: Input,
): readonly Finding[] {
  const relevant = steps.filter(
    (step) => !isOnSkewedNode(step, observation) && Object.values(IS_OCCASION).some((is) => is(traitsOf(step), step)),
  );

  // Linting renders every config, which an idle plan must not pay for.
  if (relevant.length === 0) return [];

  const changed = new Set(relevant.map(({ node }) => node));
  const newer = cluster.nodes.flatMap((node) => {
    const config = changed.has(node.name) ? rendered.get(node.name)?.config : undefined;
    return config === undefined ? [] : newerSettingFindings(cluster, node, config);
  });

  return [...fileFindings(cluster), ...newer].flatMap((finding): readonly Finding[] => {
    const rule = RULES.get(finding.rule);
    if (rule?.about !== 'file' || finding.severity === 'error') return [];

    const occasions = occasionsOf(rule.consequence);
    const own = relevant.filter((step) => occasions.some((occasion) => concerns(finding, occasion, step)));

    // A later stage has no steps yet, so those of the first stage, which leads to it, stand in.
    const isOfLaterStage = path.slice(1).some(({ part }) => occasions.includes(part === 'talos' ? 'upgrade' : part));
    const affected = own.length === 0 && isOfLaterStage ? relevant.filter((step) => traitsOf(step).isOfStage) : own;
    if (affected.length === 0) return [];

    const premise = premiseOf(finding, affected, observation);
    if (premise === 'refuted') return [];

    return [{ ...finding, severity: 'warning', ...(premise === 'seen' && { stops: affected.map(({ id }) => id) }) }];
  });
}

/** Returns the file's advice for the node's next install, as warnings. A plan that wipes the node prints it while the node can still be asked. */
export function installAdvice({ cluster }: Input, node: string): readonly Finding[] {
  return fileFindings(cluster).flatMap((finding): readonly Finding[] => {
    const consequence = RULES.get(finding.rule)?.consequence;
    const isAdvice =
      typeof consequence === 'object' && 'mattersTo' in consequence && consequence.mattersTo.includes('install');
    return isAdvice && finding.node === node ? [{ ...finding, severity: 'warning' }] : [];
  });
}

/** Only a configured node fails for its clock. Its install is planned because it could not be read, and will be skipped. */
function isOnSkewedNode({ node = '' }: Step, observation: Observation): boolean {
  const reached = nodeIn(observation, node)?.reached;
  return reached?.kind === 'unreachable' && reached.why === CLOCKS_APART;
}

function concerns({ node, addon }: Finding, occasion: Occasion, step: Step): boolean {
  if (node !== undefined && node !== step.node && occasion !== 'bootstrap') return false;
  const traits = traitsOf(step);
  // The file's values say nothing about an add-on that gets its values from Git.
  if (traits.addon !== undefined && (traits.addon.name !== addon || traits.addon.isFromGit)) return false;
  return IS_OCCASION[occasion](traits, step);
}

function replaces(own: Finding, ofFile: Finding): boolean {
  if (own.rule !== ofFile.rule) return false;
  if (own.stops !== undefined && own.message === ofFile.message) return true;
  return own.severity === 'error' && own.node === ofFile.node;
}

function withoutStop(finding: Finding): Finding {
  const { stops: _, ...rest } = finding;
  return rest;
}
