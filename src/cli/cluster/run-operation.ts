/** Runs an operation from the CLI: shows the plan, asks for approval, displays progress and prints the result. */
import { selectNodes } from '../../app/project/cluster-file.ts';
import { operate, preview, type OperateRequest, type ClusterTarget } from '../../app/runs/operate.ts';
import { shellWord } from '../../base/shell-word.ts';
import {
  barringFindings,
  isStopped,
  undoWarning,
  confirmText,
  consentsToCopy,
  openConsentTokens,
  type NodeDrill,
  type Operation,
  type Plan,
  type RunResult,
} from '../../lifecycle/core/index.ts';
import type { Cluster } from '../../spec/model.ts';
import { withDeferredWarnings, exitOnErrors, requireClusterAndWarn } from '../cluster-file.ts';
import type { OperationFlags, RebootingFlags } from '../commands/operation.ts';
import type { IchorContext } from '../context.ts';
import { Exit } from '../failure.ts';
import { print, printJson, say, stderrColours } from '../output.ts';
import { renderDrill } from '../terminal/drill.ts';
import { renderSuggestedCommand } from '../terminal/line-to-copy.ts';
import { renderWarningCount } from '../terminal/plan.ts';
import { renderEnding } from '../terminal/run-ending.ts';
import { createRunView, type RunView } from '../terminal/run-view.ts';
import { openEnvironment } from '../world.ts';
import { createYesNoPrompt, askToRun, askYesOrNo, canAsk } from './approval.ts';
import { RunDoctor } from './ask-doctor.ts';
import { withClosingWords } from './closing-words.ts';
import {
  countUnprintedWarnings,
  createPlanPrinter,
  printPreview,
  withWarningsAsNotes,
  type ShownPlan,
} from './show-plan.ts';
import { ConsentQuestions } from './consent-questions.ts';
import { Said } from '../terminal/said.ts';

export { operations } from '../../lifecycle/subjects.ts';

export interface RunOperationOptions {
  /** Set if the command has already loaded the cluster file. */
  readonly cluster?: Cluster;
  readonly request?: OperateRequest;
  /** The hint to show if there is no terminal for approval. */
  readonly withoutTerminal?: string;
  /** The JSON key under which a dry run prints the operation's note on the plan. */
  readonly noteKey?: string;
  /** If set, this prints the result, replacing the usual events and final summary. */
  readonly printResult?: (result: RunResult) => void;
}

/** Returns only when the operation has succeeded, or a dry run has found nothing to do. */
export async function runOperation(
  given: IchorContext,
  flags: RebootingFlags & { readonly prune?: boolean },
  operation: Operation,
  options: RunOperationOptions = {},
): Promise<void> {
  const context = withDeferredWarnings(given, flags);
  const cluster = options.cluster ?? (await requireClusterAndWarn(context, flags.file));
  if (operation.node !== undefined && operation.takesUnlisted !== true) selectNodes(cluster, [operation.node]);
  const target: ClusterTarget = {
    cluster,
    environment: openEnvironment(context, flags),
    at: flags.at,
    confirmed: flags.confirm,
    rebootMode: flags.rebootMode,
    prunes: flags.prune === true,
    onFindings: (findings) => exitOnErrors(context, cluster, findings),
  };
  if (flags.dryRun)
    return withWarningsAsNotes(context, async (host) =>
      printDryRun(
        context,
        flags,
        { cluster, goal: operation.goal, ...(await preview(host, target, operation)) },
        options,
      ),
    );

  await runOnScreen(context, flags, { target, operation, options });
}

interface ScreenRun {
  readonly target: ClusterTarget;
  readonly operation: Operation;
  readonly options: RunOperationOptions;
}

/** Holds a run that has ended, and what the screen has shown of it. */
interface WatchedRun {
  readonly result: Awaited<ReturnType<typeof operate>>;
  readonly view: RunView;
  readonly drill: NodeDrill | undefined;
  readonly closing: Parameters<typeof withClosingWords>[1];
}

async function runOnScreen(context: IchorContext, flags: RebootingFlags, run: ScreenRun): Promise<void> {
  const { printResult } = run.options;
  const { result, view, drill, closing } = await watchRun(context, flags, run);

  const isIdle = result.plan?.steps.length === 0 && result.outcomes.length === 0 && !isStopped(result.plan);
  if (isIdle)
    for (const line of renderWarningCount(countUnprintedWarnings(context, { findings: [] }))) say(context, line);

  if (printResult !== undefined && result.error !== undefined) throw result.error;

  if (flags.output === 'text' && drill !== undefined) print(context, renderDrill(drill));

  if (printResult !== undefined && result.exit === 0) printResult(result);
  else if (flags.output === 'text') {
    const ending = {
      colours: stderrColours(context),
      nodes: view.progress().nodes,
      flags: sameFlags(flags),
      isUnchanged: isIdle && run.operation.command === 'ichor apply',
    };
    say(context, renderEnding(withClosingWords(result, closing), ending));
  }

  if (result.exit !== 0) throw new Exit(result.exit);
}

/** Runs the operation with its prompts and its live view. After a failure, it prints the causes that the doctor finds. */
async function watchRun(
  context: IchorContext,
  flags: RebootingFlags,
  { target, operation, options }: ScreenRun,
): Promise<WatchedRun> {
  const { cluster } = target;
  const said = new Said();
  const output = options.printResult === undefined ? flags.output : 'text';
  const view = createRunView(context, target.environment.clock, { ...flags, cluster, output, said });
  const doctor = flags.output === 'text' ? new RunDoctor(context, target, view.say) : undefined;

  let drill: NodeDrill | undefined;
  const sink: ClusterTarget['sink'] = (event) => {
    if (event.kind === 'drill') drill = event.drill;
    view.sink(event);
    doctor?.follow(event);
  };

  let shown: ShownPlan | undefined;
  const onShown = (plan: ShownPlan): void => void (shown = plan);
  const planContext = { cluster, goal: operation.goal };
  const request = {
    ...createPrompts(context, flags, view, { ...options, planContext, onShown, said }),
    ...options.request,
  };

  const result = await withWarningsAsNotes(context, (host) =>
    operate({ ...host, say: view.say }, { ...target, sink }, operation, request).finally(async () => {
      await doctor?.stop();
      view.close();
    }),
  );

  // Once a change has gone back and the cluster is sound again, whatever the doctor finds has another cause.
  const failures = result.outcomes.filter(({ kind, step }) => kind !== 'done' && /^(revert|repeat)\//.test(step.id));
  const isHealed = result.heldEdits !== undefined && failures.length === 0;
  if ((result.exit === 3 || result.exit === 5) && !isHealed) await doctor?.reportCauses(context.signal);

  const lacksApproval = request.approve !== undefined && request.askConsent === undefined;
  return { result, view, drill, closing: { shown, said, lacksApproval } };
}

/** Returns the `--file` and `--world` flags, which suggested commands repeat. */
function sameFlags({ file, world }: OperationFlags): string {
  const given = Object.entries({ file, world });
  return given.map(([name, value]) => (value === undefined ? '' : ` --${name} ${shellWord(value)}`)).join('');
}

/** Builds the run's prompts. `--yes` skips them, but grants no missing consent. */
function createPrompts(
  context: IchorContext,
  flags: OperationFlags,
  view: RunView,
  options: RunOperationOptions & {
    readonly planContext: Pick<ShownPlan, 'cluster' | 'goal'>;
    readonly said: Said;
    readonly onShown: (shown: ShownPlan) => void;
  },
): OperateRequest {
  const show = createPlanPrinter(context, flags, options.said);
  const { withoutTerminal = 'Add --yes, or preview the plan with --dry-run.' } = options;
  const withViewPaused = async (question: () => Promise<boolean>): Promise<boolean> => {
    const release = view.hold();
    return question().finally(release);
  };
  const isAsking = !flags.yes && (context.prompts !== undefined || canAsk(context));

  // The run asks nothing about a saved plan.
  const willAsk = isAsking && options.request?.expected === undefined;
  const questions = new ConsentQuestions(context, options.planContext.cluster.name);
  const onPlan: OperateRequest['onPlan'] = (plan, note, observation, isApprovedStage) => {
    const shown = { ...options.planContext, plan, note, observation, willAsk, isApprovedStage };
    // Without the plan's table of erased data, the question has to name that data.
    questions.noteShown(shown, flags.output === 'text');
    if (flags.output !== 'text') return;

    const release = view.hold();
    show(shown);
    options.onShown(shown);
    release();
  };

  // A plan passed with `--plan` counts as approved.
  const isApproved = flags.yes || options.request?.expected !== undefined;
  const approve = async (plan: Plan): Promise<boolean> => {
    if (questions.isApproved) return true;

    const tokens = consentsToCopy(openConsentTokens(plan));
    const instead = tokens.length === 0 ? withoutTerminal : `To run all of it, add ${confirmText(tokens, '--yes')}.`;
    return withViewPaused(() => askToRun(context, instead, undoWarning(plan)));
  };
  const approval = isApproved ? { onPlan } : { onPlan, approve };
  if (!isAsking) return approval;

  return {
    ...approval,
    ask: createYesNoPrompt(context),
    askConsent: (consents) => withViewPaused(() => questions.ask(consents)),
    askToWait: (reasons, signal) =>
      withViewPaused(() => {
        say(context, reasons);
        return askYesOrNo(context, 'Keep waiting?', { byDefault: true, signal, stopped: 'stopped' });
      }),
  };
}

function printDryRun(
  context: IchorContext,
  flags: OperationFlags,
  shown: ShownPlan,
  { noteKey = 'note' }: RunOperationOptions,
): void {
  const { plan, note } = shown;
  const isRefused = isStopped(plan) || (plan.steps.length === 0 && barringFindings(plan).length > 0);

  if (flags.output === 'json') printJson(context, { plan, [noteKey]: note });
  else {
    printPreview(context, flags, shown, { text: plan.steps.length === 0 && !isRefused ? 'Nothing to do.' : undefined });
    const line = context.words && renderSuggestedCommand(context.words, plan);
    if (line !== undefined) print(context, `\n${line}`);
  }

  if (isRefused) throw new Exit(4);
  if (plan.steps.length > 0) throw new Exit(2);
}
