/**
 * Defines the step that reverts one change on one node. No plan has it: the runner makes it after a failure, and the engine guards it like
 * any other. It counts as a repair, so it needs neither the Lease nor the Kubernetes API.
 */
import { hasRebooted } from '../../../observe/facts/boot-id.ts';
import { monotonicTime, nodeIn, valueOf, type Observation } from '../../../observe/facts/observation.ts';
import { readTalosVersion } from '../../../observe/facts/machine.ts';
import { canonicalConfig } from '../../../observe/machine-config/canonical.ts';
import { BOTH_OF_NODE, settingDifferences, withSettings } from '../../../observe/machine-config/diff.ts';
import { rebootsNode } from '../plan/disruption-order.ts';
import { changeNode, type OpenNode } from './change-node.ts';
import { COMPONENT_FACTS, componentsRestartedBy, NODE, stateOfComponent } from './components.ts';
import { cameUpWithoutConfig } from './node-back.ts';
import { sendPower } from './node-power.ts';
import { acceptsConfigChanges, clusterAcceptsWrites } from './repairs.ts';
import { steadinessOf } from './restarts.ts';
import { readRunningConfig, refuseIfOthersStaged, sendConfig } from './send-config.ts';
import type { ActionOutcome, StepContext } from './step-context.ts';
import {
  due,
  failed,
  faulty,
  kindOf,
  pending,
  traitsOf,
  withKind,
  type Judgement,
  type StepDefinition,
} from './step-kind.ts';
import type { Step, Texts } from './step.ts';
import { endBackOff } from './end-back-off.ts';

export interface Revert {
  /** The step whose change goes back. */
  readonly step: Step;
  readonly former: string;
  /** The config that the step has left. If it is unknown, the node's current config is used. */
  readonly left: string | undefined;
  /** These components must be healthy again. */
  readonly components: Texts;
  /** The node has carried pods since the step, so a reboot drains it if Kubernetes allows. */
  readonly drains: boolean;
}

/** This says how long Talos' controllers may take to begin restarting the affected services. */
const CONTROLLER_DELAY_MS = 2_000;

export function revertIdOf({ id }: Step): string {
  return `revert/${id}`;
}

export function makeRevertStep(revert: Revert, waitsFor: Texts): Step {
  return withKind(reverseOf(revert.step, waitsFor), definitionFor(revert));
}

/** Returns undefined unless the step has changed the values of the CNI. */
export function makeValuesRevertStep(step: Step, waitsFor: Texts): Step | undefined {
  const definition = kindOf(step).restoreValues?.(step);

  return definition && withKind(reverseOf(step, waitsFor), definition);
}

function reverseOf(step: Step, waitsFor: Texts): Step {
  return {
    ...step,
    id: revertIdOf(step),
    kind: 'revert-change',
    args: {},
    reason: { fact: 'something that worked before the change has failed since' },
    impact: rebootsNode(step) ? 'reboot' : step.impact,
    preconditions: [],
    facts: [],
    waitsFor,
    waitingFor: `${step.node ?? 'the cluster'} to be healthy again`,
  };
}

/** The configs must not become arguments of the step, so each revert has a definition of its own. */
function definitionFor(revert: Revert): StepDefinition {
  const { step } = revert;
  const original = kindOf(step);
  const { isAllowedOutage = false, needsComponents = [], goesOnWithout } = traitsOf(step);
  const reboots = rebootsNode(step);

  return {
    kind: 'revert-change',
    scope: reboots ? 'node-and-control-planes' : 'node',
    reads: [...new Set([...COMPONENT_FACTS, ...(reboots ? original.reads : [])])],
    // An API server that is down would slow every poll, and only a reboot asks for the Node.
    readsKubernetes: reboots,
    deadlineMs: reboots ? 45 * 60_000 : 10 * 60_000,
    traits: () => ({
      repairs: true,
      takesChangeBack: true,
      revertsUpgrade: true,
      endsOutage: true,
      drains: revert.drains,
      isAllowedOutage,
      needsComponents,
      goesOnWithout,
    }),
    describe: () => `revert the step "${original.describe(step)}"`,
    judge: (_step, observation, before, accepted = 0) => judge(revert, observation, before, accepted),
    whileWaiting: ({ node = '' }, tools, report) => endBackOff(node, tools, report, { revivesPods: true }),
    action: {
      settleMs: reboots ? 30_000 : undefined,
      run: (own, context) => changeNode(own, context, (node) => run(revert, context, node), { goesAway: reboots }),
    },
  };
}

function judge(revert: Revert, observation: Observation, before: Observation | undefined, accepted: number): Judgement {
  const { step } = revert;
  const name = step.node ?? '';
  const node = nodeIn(observation, name);
  if (node?.reached.kind === 'maintenance') return cameUpWithoutConfig(name);
  if (node?.reached.kind !== 'secure' || !acceptsConfigChanges(node)) return pending(`${name} to answer`);
  if (node.facts.bootId.kind === 'unread') return pending(`${name} to report its boot id`);

  const hasActed = rebootsNode(step) ? hasRebooted(node, before) : accepted > 0;
  if (before === undefined || !hasActed) return due(`${name} to accept its previous config`);
  if (monotonicTime(observation) - monotonicTime(before) < CONTROLLER_DELAY_MS)
    return pending(`${name} to apply its previous config`);

  const whyNotBack = kindOf(step).rollback?.whyNotBack(step, node);
  if (whyNotBack !== undefined) return failed(whyNotBack);

  for (const component of revert.components) {
    const state = stateOfComponent(node, component);
    const isUnseenNode = component === NODE && valueOf(node.facts.kubernetesNode) === undefined;
    if (state.kind === 'healthy' || isUnseenNode) continue;

    const why = state.kind === 'down' ? state.why : 'it has not started';
    return faulty(`${component} on ${name} (${why})`, 'Run `ichor doctor` to find the cause.');
  }

  const running = componentsRestartedBy(step).filter(
    (component) => valueOf(node.facts.starts)?.[component] !== undefined && revert.components.includes(component),
  );
  const isBack =
    kindOf(step).rollback === undefined
      ? `${name} has its previous config again`
      : `${name} was rolled back to its previous image and config`;
  if (running.length === 0) return { kind: 'done', evidence: isBack };

  return { kind: 'done', evidence: isBack, steady: steadinessOf(node, running) };
}

async function run(revert: Revert, context: StepContext, node: OpenNode): Promise<ActionOutcome | void> {
  const { step } = revert;
  const { rollback, beforeRevert } = kindOf(step);
  await refuseIfOthersStaged(node);

  if (!rebootsNode(step))
    return sendConfig(node, await formerConfigFor(revert, node), 'no-reboot', async () =>
      beforeRevert?.(step, context, node),
    );

  const rollBack = await rollback?.prepare(step, context, node);

  if (revert.drains && clusterAcceptsWrites(context.observation)) {
    const clearing = await context.clearNode();
    if (clearing.kind === 'retry') return clearing;
  }

  // The former image is only known to boot with the very config that it had.
  await sendConfig(node, rollback === undefined ? await formerConfigFor(revert, node) : revert.former, 'staged');

  return rollBack === undefined ? sendPower(node, context, { kind: 'reboot' }) : rollBack();
}

/** Returns the running config without the step's changes. What anybody has changed since then stays. */
async function formerConfigFor({ former, left }: Revert, node: OpenNode): Promise<string> {
  const running = await readRunningConfig(node);
  if (left === undefined || canonicalConfig(left) === canonicalConfig(running)) return former;

  const places = new Set(settingDifferences(left, former, [], BOTH_OF_NODE).map(({ place }) => place));
  const talos = await readTalosVersion(node.session, node.options);

  return withSettings(running, former, { talos, takes: ({ place }) => places.has(place) });
}
