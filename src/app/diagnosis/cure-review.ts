/** Reads from a plan whether it corrects some settings, which consents that takes, and what else it does. Pure. */
import { groupBy, nodeNames } from '../../base/node-names.ts';
import type { CureRequest, PlannedCure } from '../../health/evidence.ts';
import { settingName } from '../../health/origin/match.ts';
import { needsPrune, type Drift } from '../../health/origin/trace.ts';
import { listed } from '../../health/origin/undo.ts';
import {
  consentTokens,
  outcomeOf,
  pendingDifferences,
  refusalOf,
  settlesDifference,
  SKIP_WINDOW,
  SYNC_MANIFESTS,
  traitsOf,
  type Consent,
  type Plan,
  type Step,
} from '../../lifecycle/core/index.ts';
import { valueOf, type Observation } from '../../observe/facts/observation.ts';
import { affectsTalosManifests, isKubernetesImage } from '../../observe/machine-config/kubernetes-images.ts';
import { isOfImage } from '../../talos/settings/outside-config.ts';

export interface Preview {
  readonly observation: Observation;
  readonly plan: Plan;
}

interface Review {
  readonly cure: PlannedCure;
  /** The consents for lack of which the plan leaves one of the settings. */
  readonly needs: readonly string[];
  /** The optional consents on the nodes whose settings the plan leaves. They may be for other changes. */
  readonly offers: readonly string[];
  /** How many of the settings have a step, now or in a window. */
  readonly covered: number;
  /** Other nodes are changed by the run, or may be why it waits or is refused. */
  readonly reachesOthers: boolean;
}

/** A difference, and what the plan does about it. */
interface Fate extends Drift {
  readonly step: Step | undefined;
  readonly isHeld: boolean;
}

/** A difference that the plan leaves, with its reason. */
interface Left extends Drift {
  readonly why: string;
  readonly confirm: readonly string[];
}

export function reviewCure({ settings, flags }: CureRequest, preview: Preview): Review {
  const { plan } = preview;
  const isOwn = (one: Drift): boolean =>
    settings.some(({ node, name }) => node === one.node && name === settingName(one));
  const fates = fatesOf(preview).filter(({ node }) => flags.nodes?.includes(node) ?? true);
  const own = fates.filter(isOwn);
  const left = leftBy(preview);
  const steps = plan.steps.filter(
    (step) => isChange(step) && (isUpgrade(step) || !own.some((one) => one.step === step)),
  );
  const sent = fates.filter((one) => !isOwn(one) && one.step !== undefined && !isUpgrade(one.step));

  // A run plans again after a repair. A plan does not list the images of a Kubernetes upgrade that comes next.
  const later = [
    ...left.filter(({ confirm }) => confirm.every((token) => flags.confirm.includes(token))),
    ...fates.filter((one) => isKubernetesImage(one) && one.step === undefined && !one.isHeld),
  ].filter((one) => !isOwn(one) && (isOfImage(one) || !needsPrune(one)));
  const obstacle = obstacleOf(plan, own, left.filter(isOwn));
  const disturbs = steps.some((step) => step.impact !== 'live' || traitsOf(step).addon?.isUpdate === true);

  return {
    cure: {
      flags,
      obstacle,
      also: [...stepTexts(steps), ...stageTexts(plan), ...settingTexts(sent)],
      later: settingTexts(later),
      needsDecision: obstacle !== undefined || disturbs || sent.length > 0 || later.length > 0,
    },
    needs: [
      ...left.filter(isOwn).flatMap(({ confirm }) => confirm),
      ...(own.some(({ isHeld }) => isHeld) ? [SKIP_WINDOW] : []),
    ],
    offers: consentTokens(
      openConsents(plan, 'optional').filter(({ node }) => left.some((one) => isOwn(one) && one.node === node)),
    ),
    covered: own.filter(({ step, isHeld }) => step !== undefined || isHeld).length,
    reachesOthers:
      plan.held !== undefined ||
      refusalOf(plan) !== undefined ||
      [...steps, ...later].some(({ node }) => node !== undefined && !settings.some((one) => one.node === node)),
  };
}

function fatesOf({ observation, plan: { steps, held = [] } }: Preview): readonly Fate[] {
  return observation.nodes.flatMap(({ node, facts }) => {
    const config = valueOf(facts.config);
    if (config === undefined) return [];

    return config.differences
      .filter(({ isInert }) => isInert !== true)
      .map((one) => {
        const settles = (step: Step): boolean => step.node === node && settlesDifference(step, one, config);
        return { ...one, node, step: steps.find(settles), isHeld: held.some(({ step }) => settles(step)) };
      });
  });
}

function leftBy({ observation, plan }: Preview): readonly Left[] {
  return pendingDifferences(plan)
    .filter(({ isNotInEffect }) => isNotInEffect !== true)
    .flatMap(({ node, differences, why, confirm = [] }) => {
      // A plan lists together the consents of all nodes that wait for the same reason.
      const own = confirm.filter((token) =>
        observation.nodes.every((other) => other.node === node || !token.endsWith(`:${other.node}`)),
      );
      // A plan lists an override such as `sync:manifests` only once it is given.
      return differences.map((one) => ({
        ...one,
        node,
        why,
        confirm: affectsTalosManifests(one) ? [...own, SYNC_MANIFESTS] : own,
      }));
    });
}

function obstacleOf(plan: Plan, own: readonly Fate[], [left]: readonly Left[]): string | undefined {
  const refusal = refusalOf(plan);
  if (refusal !== undefined) return `That run would be refused: ${refusal.message}`;

  const open = openConsents(plan, 'required');
  if (open.length > 0) return `That run also asks you to confirm ${consentTokens(open).join(', ')}`;
  if (left !== undefined) return `Its plan leaves \`${settingName(left)}\` on ${left.node} for now: ${left.why}`;

  const isDone = own.length > 0 && own.every(({ step }) => step !== undefined);
  return isDone ? undefined : 'Its plan has no step for that setting';
}

function openConsents({ consents = [] }: Plan, need: Consent['need']): readonly Consent[] {
  return consents.filter((one) => one.need === need && one.givenAs === undefined);
}

function isChange(step: Step): boolean {
  return step.impact !== 'none' && traitsOf(step).isPrecaution !== true;
}

/** An upgrade is a side effect even if it carries the corrected setting. */
function isUpgrade(step: Step): boolean {
  return step.impact === 'upgrade' || traitsOf(step).upgrades !== undefined;
}

function stepTexts(steps: readonly Step[]): readonly string[] {
  const byText = groupBy(steps, (step) => outcomeOf(step).goal ?? outcomeOf(step).does.join(', '));
  return [...byText].flatMap(([text, alike]) => {
    const nodes = nodesOf(alike);
    if (text === '') return [];
    return nodes === '' || text.includes('NODES') ? text.replace('NODES', () => nodes) : `${text} on ${nodes}`;
  });
}

function stageTexts({ steps, path: stages = [] }: Plan): readonly string[] {
  const further = steps.some(isUpgrade) ? stages.slice(1) : [];
  return further.map(
    ({ part, version }) => `continue the upgrade to ${part === 'talos' ? 'Talos' : 'Kubernetes'} ${version}`,
  );
}

function settingTexts(differences: readonly Drift[]): readonly string[] {
  return [...groupBy(differences, ({ change }) => (change === 'removed' ? 'remove' : 'change'))].map(
    ([verb, alike]) => `${verb} ${listed(alike.map((one) => `\`${settingName(one)}\``))} on ${nodesOf(alike)}`,
  );
}

function nodesOf(all: readonly { readonly node?: string }[]): string {
  return nodeNames([...new Set(all.flatMap(({ node }) => node ?? []))]);
}
