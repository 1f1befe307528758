/** Takes back what a failed round has broken, unless the file says `stop`, and says what the nodes are left with. */
import { sleep } from '../../../base/system.ts';
import { nodeIn } from '../../../observe/facts/observation.ts';
import { BOTH_OF_NODE, settingDifferences } from '../../../observe/machine-config/diff.ts';
import { mayBeCredential } from '../../../talos/settings/table.ts';
import { settingLabel } from '../../../talos/settings/setting.ts';
import { breakError, READING_PAUSE_MS } from '../engine/break-watch.ts';
import type { Change, ChangeLog } from '../engine/change-log.ts';
import { runSteps, type StepOutcome } from '../engine/engine.ts';
import { StepReport } from '../engine/step-report.ts';
import { heldEditOf } from '../plan/held-edits.ts';
import { nodesText } from '../plan/pending-text.ts';
import { probePods } from '../precautions/probe-pods.ts';
import { makeRevertStep, makeValuesRevertStep, revertIdOf } from '../step/revert-change.ts';
import type { ProbeMemory } from '../step/step-context.ts';
import { kindOf, traitsOf } from '../step/step-kind.ts';
import type { Step } from '../step/step.ts';
import { BrokenError, revertsOnFailure } from '../step/revert-method.ts';
import type { Ending, Progress, Run } from './operation.ts';
import { chooseForAgents, chooseForCluster, chooseForNodes, stepsToAwait, type RevertChoice } from './revert-choice.ts';
import { suspectedSettings } from './suspected-settings.ts';
import { wholeRequest } from '../engine/step-polling.ts';
import { rebootsNode } from '../plan/disruption-order.ts';
import { planLeftovers } from '../precautions/leftovers.ts';
import { draftOf } from '../step/draft.ts';
import { visibleText } from '../../../base/visible-text.ts';
import { COMPONENT_FACTS, componentsRestartedBy, stateOfComponent } from '../step/components.ts';
import { readFailedTests, recordFailedTests } from '../../../health/pod-probe/failure-record.ts';
import { nodeNames } from '../../../base/node-names.ts';

/**
 * Turns late crashes into failed outcomes. A component may crash only after its step has ended, as a controller does when it becomes the
 * leader. That step then fails after all.
 */
export async function withLateBreaks(
  { engine, signal }: Run,
  log: ChangeLog,
  outcomes: readonly StepOutcome[],
): Promise<readonly StepOutcome[]> {
  if (signal.aborted) return outcomes;

  const judged = outcomes.map(async (outcome): Promise<StepOutcome> => {
    const change = log.changes.find(({ step }) => step === outcome.step);
    if (outcome.kind !== 'done' || change === undefined || change.broke !== undefined) return outcome;
    if (!log.newestOfNodes.includes(change)) return outcome;

    do {
      change.broke = await change.watch.follow(undefined, signal);
      if (change.broke === undefined && change.watch.isUndecided) await sleep(engine.clock, READING_PAUSE_MS, signal);
    } while (change.broke === undefined && change.watch.isUndecided);

    if (change.broke === undefined) return outcome;

    const { step } = change;
    return new StepReport(engine, step, kindOf(step)).fail(await breakError(engine, step, change.broke, signal));
  });

  // A failure must be on record even if the run is stopped now, or a watcher would repeat it.
  return Promise.all(judged).catch((reason: unknown) => {
    if (signal.aborted) return outcomes;
    throw reason;
  });
}

/** Returns true if the round has seen something broken that worked before it. */
function hasBreak({ changes }: ChangeLog, outcomes: readonly StepOutcome[]): boolean {
  return changes.some(({ broke }) => broke !== undefined) || failedPodTest(outcomes) !== undefined;
}

function failedPodTest(outcomes: readonly StepOutcome[]): StepOutcome | undefined {
  return outcomes.find(
    (outcome) => outcome.kind === 'failed' && outcome.error instanceof BrokenError && outcome.step.node === undefined,
  );
}

/** Reverts the changes of a failed round. The exit code stays that of the failure. */
export async function revertRound(
  run: Run,
  log: ChangeLog,
  outcomes: readonly StepOutcome[],
  failure: Ending,
): Promise<Ending> {
  if (!hasBreak(log, outcomes)) return failure;

  run.progress.hasBreak = true;

  const isOfNodes = log.changes.some(({ broke }) => broke !== undefined);
  const isOfAgents = outcomes.some(
    (outcome) => failedPodTest([outcome]) !== undefined && probePods.among([outcome.step]).length === 0,
  );
  const chooseForRest = isOfAgents ? chooseForAgents : chooseForCluster;
  const choice = isOfNodes ? chooseForNodes(log.changes) : chooseForRest(log.changes);
  const suspects = suspectedSettings(
    run.input,
    choice.reverted.map(({ step }) => step),
    failure.message,
  );
  if (!revertsOnFailure(run.parts.cluster)) {
    await recordSuspects(run, suspects);
    return withHints(failure, [
      suspects !== '' && `Undo or correct ${suspects} in the file, and run \`ichor apply\`.`,
      failure.hint,
    ]);
  }

  const doubt = isOfNodes || isOfAgents ? undefined : await whyPodTestMayMislead(run, log);
  if (doubt !== undefined)
    return withHints(failure, [failure.hint, `Nothing was reverted. The test may have failed only because ${doubt}.`]);
  if (choice.reverted.length === 0)
    return withHints(failure, [failure.hint, 'Nothing was reverted.', ...keptTexts(choice)]);

  const followsRun = run.parts.tools.probes?.inherited !== undefined;
  run.progress.heldEdits = choice.reverted.map(({ step, broke }) => heldEditOf(step, run.input, broke?.component));
  await keepEvidence(run, choice.reverted);

  const results = [...(await runSteps(run.engine, revertSteps(run, choice.reverted, outcomes), run.signal))];
  if (results.every(({ kind }) => kind === 'done'))
    results.push(...(await runSteps(run.engine, await closingSteps(run, log, choice.reverted), run.signal)));
  run.progress.outcomes = [...run.progress.outcomes, ...results];
  run.signal.throwIfAborted();

  const installed = run.progress.outcomes.flatMap(({ kind, step }) =>
    kind === 'done' && traitsOf(step).enrollsMachine === true ? (step.node ?? []) : [],
  );

  return describeResult(failure, { choice, log, results, suspects, followsRun, installed });
}

/** Lets the advice of a later `status` or doctor begin at this change. */
async function recordSuspects({ parts, signal }: Run, suspects: string): Promise<void> {
  const server = parts.tools.kubernetes?.()?.objects;
  if (server === undefined || suspects === '') return;

  await readFailedTests(server, signal)
    .then((tests) =>
      recordFailedTests(
        server,
        tests.map((test) => ({ suspects, ...test })),
        signal,
      ),
    )
    .catch(() => signal.throwIfAborted());
}

/** Tells the user of an interrupted run what becomes of the changes that only this run could have reverted. Returns undefined if there are none. */
export function lostRevertHint(
  log: ChangeLog | undefined,
  { outcomes }: Progress,
  { failing = [] }: ProbeMemory,
): string | undefined {
  const isBack = ({ step }: Change): boolean =>
    outcomes.some((outcome) => outcome.kind === 'done' && outcome.step.id === revertIdOf(step));
  const left = log?.revertible.filter((change) => !isBack(change)) ?? [];
  if (log === undefined || left.length === 0) return undefined;

  return failing.length > 0 || hasBreak(log, outcomes) || outcomes.some(({ kind }) => kind === 'failed')
    ? `The failed change may still be on ${changedNodesText(left)}, and a later run will not revert it. Correct the edit in the file, and run \`ichor apply\`.`
    : `Run the same command again to continue. The next run cannot revert the changes that this run made on ${changedNodesText(left)}.`;
}

/** Returns a fault that fails the pod test whatever the configs are. */
async function whyPodTestMayMislead(
  { parts, input, signal }: Run,
  { changes }: ChangeLog,
): Promise<string | undefined> {
  const nodes = input.observation.nodes.filter(({ reached }) => reached.kind === 'secure').map(({ node }) => node);
  const seen = await parts.observer.observe({ nodes, facts: COMPONENT_FACTS, kubernetes: false }, signal);

  const silent = nodes.filter((name) => nodeIn(seen, name)?.reached.kind !== 'secure');
  if (silent.length > 0) return `${nodesText(silent)} stopped answering`;

  // After a sound restart of its API server, the kubelet may take five minutes to start the controller manager again.
  const hasRestartedApi = changes.some(
    ({ step }) => rebootsNode(step) || componentsRestartedBy(step).includes('kube-apiserver'),
  );
  if (!hasRestartedApi) return undefined;

  const managers = new Set(seen.nodes.map((node) => stateOfComponent(node, 'kube-controller-manager').kind));
  return managers.has('down') && !managers.has('healthy') ? 'no controller manager runs yet' : undefined;
}

/** Emits the logs of what has broken. The events reach the journal, so the log outlives the pod that the revert replaces. */
async function keepEvidence({ parts, signal }: Run, reverted: readonly Change[]): Promise<void> {
  for (const { step, watch, broke } of reverted) {
    const lines = broke === undefined ? [] : await watch.readEvidence(broke, signal);
    if (lines.length === 0) continue;

    const message = [`the log of ${broke?.component} ended with:`, ...lines.map(visibleText)].join('\n  ');
    parts.emit({ kind: 'step-progress', message, isNotice: true }, { step: revertIdOf(step), node: step.node ?? '' });
  }
}

function revertSteps({ parts }: Run, reverted: readonly Change[], outcomes: readonly StepOutcome[]): readonly Step[] {
  const steps: Step[] = [];

  for (const { step, former, left, watch, broke } of reverted) {
    const ofValues = makeValuesRevertStep(step, stepsToAwait(parts.cluster, undefined, steps));
    if (ofValues !== undefined) steps.push(ofValues);
    if (former === undefined) continue;

    const drains = broke === undefined || outcomes.some((outcome) => outcome.step === step && outcome.kind === 'done');
    const revert = { step, former, left, components: watch.healthyBefore, drains };
    steps.push(makeRevertStep(revert, stepsToAwait(parts.cluster, step.node, steps)));
  }

  return steps;
}

/**
 * Returns the steps that are due once the nodes are back: the cleanup that a failed reboot could not do without
 * Kubernetes, the restarts that had completed the edits, and the round's closing pod test.
 */
async function closingSteps(run: Run, { changes }: ChangeLog, reverted: readonly Change[]): Promise<readonly Step[]> {
  const { engine, input, signal } = run;
  const steps: Step[] = [];

  if (reverted.some(({ step }) => rebootsNode(step))) {
    const draft = draftOf({ ...input, observation: await engine.observer.observe(wholeRequest(engine), signal) });
    planLeftovers(draft);
    steps.push(...draft.steps);
  }

  const nodes = new Set(reverted.map(({ step }) => step.node));
  const restarts = changes
    .map(({ step }) => step)
    .filter((step) => traitsOf(step).completesEdit && nodes.has(step.node));
  const tests = probePods
    .among(run.steps)
    .filter((step) => traitsOf(step).judgesResult)
    .map((step) => ({ ...step, args: { ...step.args, followsRevert: true } }));

  for (const step of [...restarts, ...tests])
    steps.push({ ...step, id: `repeat/${step.id}`, waitsFor: steps.map(({ id }) => id) });

  return steps;
}

interface Result {
  readonly choice: RevertChoice;
  readonly log: ChangeLog;
  readonly results: readonly StepOutcome[];
  readonly suspects: string;
  /** An earlier run has left its change unfinished. */
  readonly followsRun: boolean;
  /** The nodes that got their first config in this run. They have no earlier one to go back to. */
  readonly installed: readonly string[];
}

function describeResult(failure: Ending, { choice, log, results, suspects, followsRun, installed }: Result): Ending {
  const isBack = ({ step }: Change): boolean =>
    results.some((result) => result.kind === 'done' && result.step.id === revertIdOf(step));
  const back = choice.reverted.filter(isBack);
  const backOnNodes = back.filter(({ step }) => step.node !== undefined);
  const [error] = results.flatMap((result) => (result.kind === 'failed' ? result.error : []));
  const isComplete = back.length === choice.reverted.length;

  const keeping = log.changes.filter((change) => !back.includes(change) && sharesEdit(change, choice.reverted));
  const others = log.changes.filter(
    (change) => !back.includes(change) && !keeping.includes(change) && (traitsOf(change.step).sends ?? []).length > 0,
  );
  const how = back.some(({ step }) => kindOf(step).rollback !== undefined) ? ' by rolling back the Talos image' : '';

  // A suspected step that stays may be the cause, and so may what an earlier run has sent.
  const isAllBack = isComplete && choice.kept.length === 0;
  const isNowhere = isAllBack && !followsRun && installed.length === 0;
  const isCleared = isNowhere && error !== undefined;
  const doubt = isCleared ? ', so the change was probably not the cause' : '';

  // Advice on how to examine a crash is of no use once the crash is gone.
  const isCrashGone = isAllBack && back.some(({ step, broke }) => broke !== undefined || step.node === undefined);

  const sentences = [
    failure.message,
    ...back
      .flatMap(({ step }) => traitsOf(step).changesValues ?? [])
      .map(({ title }) => `${title} has its previous values again`),
    backOnNodes.length > 0 && `The change was reverted on ${changedNodesText(backOnNodes)}${how}`,
    error && `${isComplete ? `The cluster is still unhealthy${doubt}` : 'The revert failed'}: ${error.message}`,
  ];

  return withHints({ ...failure, message: sentences.filter(Boolean).join('. ') }, [
    isCleared
      ? 'The file still has the edit.'
      : `Undo or correct ${suspects === '' ? 'the edit' : suspects} in the file before the next \`ichor apply\`.`,
    isNowhere && keeping.length + others.length === 0 && 'No node has the change.',
    installed.length > 0 &&
      `Ichor installed ${nodeNames(installed)} with the edited config. The next \`ichor apply\` will correct that.`,
    others.length > 0 && `The other settings from this run stay on ${changedNodesText(others)}.`,
    followsRun && 'The changes of an earlier run stay in place.',
    isComplete && keeping.length > 0 && `The change stays on ${changedNodesText(keeping)}.`,
    !isComplete && `Ichor does not retry the revert, so the change may still be on ${changedNodesText(keeping)}.`,
    ...keptTexts(choice),
    ...credentialTexts(backOnNodes),
    error?.hint ?? (!isCrashGone && failure.hint),
  ]);
}

function sharesEdit({ step }: Change, reverted: readonly Change[]): boolean {
  const { sends = [], upgrades } = traitsOf(step);

  if (reverted.some((other) => other.step === step)) return true;

  return reverted.some((other) =>
    upgrades === undefined
      ? sends.some((place) => traitsOf(other.step).sends?.includes(place))
      : other.step.kind === step.kind,
  );
}

function keptTexts({ kept }: RevertChoice): readonly string[] {
  return kept
    .flatMap(({ step, why }) => [
      `The step "${kindOf(step).describe(step)}" was not reverted, because ${why}.`,
      traitsOf(step).undoHint ?? [],
    ])
    .flat();
}

function credentialTexts(back: readonly Change[]): readonly string[] {
  const labels = back.flatMap(({ left, former }) =>
    settingDifferences(left ?? former ?? '', former ?? '', [], BOTH_OF_NODE)
      .filter((difference) => difference.change !== 'removed' && mayBeCredential(difference))
      .map((difference) => settingLabel(difference)),
  );
  if (labels.length === 0) return [];

  return [`The revert may have put an old credential back in use: ${[...new Set(labels)].join(', ')}.`];
}

function changedNodesText(changes: readonly Change[]): string {
  return nodesText(changes.map(({ step }) => step.node ?? 'the cluster').toSorted());
}

function withHints(ending: Ending, hints: readonly (string | false | undefined)[]): Ending {
  return { ...ending, hint: hints.filter(Boolean).join('\n') };
}
