/**
 * Discards a config that a killed run staged and the file no longer asks for, by reapplying the running config. A config staged by someone
 * else is kept and reported, unless the run prunes.
 */
import { shellWord } from '../../../base/shell-word.ts';
import { nodeIn, valueOf, type NodeObservation, type Observation } from '../../../observe/facts/observation.ts';
import type { ConfigDifference } from '../../../observe/machine-config/diff.ts';
import { byRule } from '../../../reference/rules/rules.ts';
import type { Finding } from '../../../spec/finding.ts';
import { changeNode } from '../../core/step/change-node.ts';
import { factDigests, type Draft } from '../../core/step/draft.ts';
import { ESTIMATES_MS } from '../../core/step/estimates.ts';
import { readRunningConfig, sendConfig } from '../../core/step/send-config.ts';
import {
  defineStep,
  done,
  due,
  GO,
  kindOf,
  pending,
  traitsOf,
  wait,
  type Admission,
  type Judgement,
} from '../../core/step/step-kind.ts';
import type { NodeStep, Step, Texts } from '../../core/step/step.ts';
import { changeText } from '../config-differences.ts';
import { isImageRelated } from './match-image.ts';
import { followsReboot } from '../../core/plan/disruption-order.ts';
import { isInstallerImageChange } from '../../../observe/machine-config/inert-differences.ts';
import { acceptsConfigChanges } from '../../core/step/repairs.ts';

type UnstageStep = NodeStep<{ changes: Texts; isWanted?: true }>;

export const unstageConfig = defineStep<UnstageStep>({
  kind: 'unstage-config',
  scope: 'node',
  reads: ['stage', 'config'],
  deadlineMs: 5 * 60_000,
  sendsConfig: 'first',
  traits: () => ({ isRoutine: true }),
  outcome: ({ args }) => ({ does: [`discard the staged config (${args.changes.join(', ')})`] }),
  describe: (step) => `discard the staged config of ${step.node}: ${step.args.changes.join(', ')}`,
  judge,
  action: {
    admit,
    run: (step, context) =>
      changeNode(step, context, async (node) => sendConfig(node, await readRunningConfig(node), 'no-reboot')),
  },
});

export function planUnstaging(draft: Draft, node: string): readonly Finding[] {
  const seen = nodeIn(draft.input.observation, node);
  const unwanted = seen === undefined ? [] : unwantedStagedChanges(seen);
  if (seen === undefined || unwanted.length === 0 || draft.barred.has(node)) return [];
  if (isForeign(unwanted)) return [foreignFinding(node, unwanted)];

  addStep(
    draft,
    seen,
    { changes: unwanted.map(changeText) },
    valueOf(seen.facts.config)?.isStagedByIchor === true
      ? 'an earlier run staged changes that the file no longer asks for'
      : '`--prune` removes what the file does not ask for',
  );

  return [];
}

/** Reports a config that somebody else has staged, once all steps are planned. It stops the steps that would discard it by sending another. */
export function foreignStagingFindings({ input, steps, barred }: Draft, node: string): readonly Finding[] {
  const seen = nodeIn(input.observation, node);
  const unwanted = seen === undefined ? [] : unwantedStagedChanges(seen);
  if (!isForeign(unwanted) || barred.has(node)) return [];

  // `refuseIfStaged` lets a staged installer pass.
  const senders = unwanted.every(isInstallerImageChange)
    ? []
    : steps.filter((step) => step.node === node && replacesConfig(step));
  const stops = senders.filter((step) => !followsReboot(step, steps)).map(({ id }) => id);
  const finding = foreignFinding(node, unwanted);
  if (stops.length === 0) return [finding];

  return [{ ...finding, message: `${finding.message}. Changing its config now would discard that one`, stops }];
}

function isForeign(unwanted: readonly ConfigDifference[]): boolean {
  return unwanted.some(({ mayGo }) => mayGo !== true);
}

/** True if the step sends a config that is made from the running one. A Talos upgrade adds its changes to the staged one instead. */
function replacesConfig(step: Step): boolean {
  const { sends, isOnlyShown } = traitsOf(step);
  return (
    kindOf(step).sendsConfig !== undefined && step.impact !== 'upgrade' && isOnlyShown !== true && sends?.length !== 0
  );
}

/**
 * Discards staged changes before `first`, the node's first config-sending step, unless that step makes exactly those changes. Talos keeps only
 * one staged config, and an unrelated reboot could apply a new hostname without the rest of the rename. The step that owns the changes stages
 * them again.
 */
export function planUnstagingBefore(draft: Draft, first: Step): void {
  const seen = nodeIn(draft.input.observation, first.node ?? '');
  const stored = seen === undefined ? [] : wantedStagedChanges(seen);
  const places = traitsOf(first).sends ?? [];
  const isItsOwn = stored.length === places.length && stored.every(({ place = '' }) => places.includes(place));
  if (seen === undefined || stored.length === 0 || isItsOwn) return;

  addStep(
    draft,
    seen,
    { changes: stored.map(changeText), isWanted: true },
    'other config changes must be applied before the staged ones',
  );
}

function addStep(draft: Draft, seen: NodeObservation, args: UnstageStep['args'], because: string): void {
  unstageConfig.add(draft, {
    node: seen.node,
    args,
    because,
    impact: 'live',
    facts: factDigests(draft, seen, ['config']),
    waitingFor: `${seen.node} to discard its staged config`,
    estimateMs: ESTIMATES_MS.apply,
  });
}

function foreignFinding(node: string, unwanted: readonly ConfigDifference[]): Finding {
  return {
    ...byRule('stored-config'),
    message: `${node} has a config stored for its next boot that the file does not ask for: ${unwanted.map(changeText).join(', ')}`,
    hint: `Somebody has staged this config. \`ichor reboot ${shellWord(node)}\` applies it, and \`ichor apply --prune\` discards it.`,
    node,
  };
}

function unwantedStagedChanges({ facts }: NodeObservation): readonly ConfigDifference[] {
  return valueOf(facts.config)?.unwantedStored ?? [];
}

/** The staged changes that the file still wants, except those for an upgrade's image, which conflict with nothing. */
function wantedStagedChanges({ facts }: NodeObservation): readonly ConfigDifference[] {
  const config = valueOf(facts.config);
  return config?.wantedStored?.filter((difference) => !isImageRelated(config, difference)) ?? [];
}

function judge(step: UnstageStep, observation: Observation): Judgement {
  const node = nodeIn(observation, step.node);
  if (node?.reached.kind !== 'secure') return pending(`${step.node} to answer`);
  if (node.facts.config.kind === 'unread') return pending(`the config of ${step.node} (${node.facts.config.why})`);

  const unwanted = unwantedStagedChanges(node);
  if (unwanted.some((one) => !step.args.changes.includes(changeText(one))))
    return { kind: 'replan', why: `${step.node} has another staged config than the plan showed` };

  return unwanted.length > 0 || (step.args.isWanted === true && wantedStagedChanges(node).length > 0)
    ? due(`${step.node} to discard its staged config`)
    : done('no unwanted change is staged for its next boot');
}

function admit(step: UnstageStep, observation: Observation): Admission {
  const node = nodeIn(observation, step.node);
  return node?.reached.kind === 'secure' && acceptsConfigChanges(node) ? GO : wait(`${step.node} to be running`);
}
