/**
 * `ichor rebuild` wipes the machines and then runs `apply`. Configs are sent only after all wipes and carry a mark, so any later run, on any
 * computer, can see that the wipes are done.
 */
import { IchorError } from '../../base/errors.ts';
import { byRule } from '../../reference/rules/rules.ts';
import type { Finding } from '../../spec/finding.ts';
import type { Cluster } from '../../spec/model.ts';
import { converge, noteUndoing, withUndoneCommits } from '../apply/index.ts';
import { applyConfig, withFormerData } from '../bring-up/index.ts';
import { runSteps, type StepOutcome } from '../core/engine/engine.ts';
import { planOf } from '../core/plan/finish-plan.ts';
import { planOnNode } from '../core/plan/on-node.ts';
import type { Plan } from '../core/plan/plan.ts';
import { KEPT_SECRETS } from '../core/precautions/save-kept.ts';
import type { Ending, Operation, Run, RunDeps } from '../core/runner/operation.ts';
import { specOf } from '../core/step/change-node.ts';
import { draftOf, type PlanInput, requestConsent } from '../core/step/draft.ts';
import {
  buildAnew,
  noteWipeBegun,
  noteWipeDone,
  wasWiped,
  rebuildMarkOn,
  assertNotesWritable,
  oldOsdFindings,
  planClusterTeardown,
  planNodeTeardown,
  readOutliving,
  wasKilledWhileRemovingMarks,
  withBootServer,
  type RebuildScope,
} from '../teardown/index.ts';
import { announceBuild, planAfterWipes, withoutAddonUpdates } from './after-wipes.ts';
import { readNotReinstalled } from './read-not-reinstalled.ts';
import type { Observation } from '../../observe/facts/observation.ts';
import { readCniFact } from '../../observe/observer/cni-in-git.ts';
import type { Consent } from '../core/consent/consent.ts';
import {
  checkCheckout,
  findRepositoryProblems,
  readChainBeforeWipe,
  withChainFindings,
  type ChainReading,
  type CheckoutVerdict,
} from '../add-ons/index.ts';
import { memoizeByObject } from '../../base/once.ts';
import { traitsOf } from '../core/step/step-kind.ts';
import { validateBeforeWipe } from './validate-before-wipe.ts';
import { NOTHING_CHANGED } from '../../base/no-change.ts';
import { restoringVolumes } from '../volume-backup/index.ts';
import { requireTestedTalos } from '../core/consent/untested-talos.ts';

export interface RebuildWork {
  /** Wipes the whole system disk of bare-metal nodes, which then install from their boot medium. */
  readonly wipeDisk?: boolean;
  /** Also wipes the nodes that an unfinished rebuild has already installed. */
  readonly again?: boolean;
}

export interface Facts extends Readonly<RebuildState> {
  readonly outliving: readonly Finding[];
  /** The CNI that the new cluster would get from Git. The observation lacks it while the old cluster has a CNI. */
  readonly cniInGit?: Observation['cniInGit'];
  /** What rendering the bootstrap chain for the new cluster has shown. */
  readonly chainFindings?: readonly Finding[];
  readonly chainSources?: ChainReading['chainSources'];
  readonly checkout?: CheckoutVerdict;
  /** An earlier rebuild may have wiped the node. */
  readonly mayBeInstalling?: boolean;
}

/** State carried between the rounds of a run. */
interface RebuildState {
  /** The wipes are over. */
  isBuilding: boolean;
  /** An earlier run did the wipes. */
  isResumed: boolean;
  hasSavedSecrets: boolean;
}

export function rebuildAll({
  keep = [],
  ...work
}: RebuildWork & { readonly keep?: readonly string[] } = {}): Operation<Facts> {
  const teardown = { isRebuilt: true, off: false, wholeDisk: work.wipeDisk === true, keep };
  return createRebuildOperation(undefined, work, (input, { outliving, checkout: { finding, consent } = {} }) => {
    const draft = draftOf(input);
    planClusterTeardown(draft, teardown);
    if (draft.steps.length === 0) return planOf(draft);

    draft.findings.push(...outliving, ...(finding === undefined ? [] : [finding]), ...announceBuild(draft, undefined));
    draft.findings.push(...input.observation.nodes.flatMap(oldOsdFindings));
    if (draft.steps.some((step) => traitsOf(step).givesUpQuorum)) requireTestedTalos(draft, 'rebuild');
    if (consent !== undefined) requestConsent(draft, consent);
    if (input.chainFindings?.some(({ rule }) => rule === 'bootstrap-not-rendered'))
      requestConsent(draft, UNCHECKED_CHAIN);

    return planOf(draft);
  });
}

export function rebuild({ node, ...work }: RebuildWork & { readonly node: string }): Operation<Facts> {
  const teardown = { isRebuilt: true, off: false, wholeDisk: work.wipeDisk === true };
  return createRebuildOperation(node, work, (input, { mayBeInstalling = false }) =>
    planOnNode(input, node, (draft) => {
      const before = draft.steps.length;
      planNodeTeardown(draft, specOf(input, node), { ...teardown, mayBeInstalling });
      if (draft.steps.length > before) draft.findings.push(...announceBuild(draft, node));
    }),
  );
}

function newRebuildState(_deps: RunDeps): RebuildState {
  return { isBuilding: false, isResumed: false, hasSavedSecrets: false };
}

function createRebuildOperation(
  node: string | undefined,
  { again = false, wipeDisk = false }: RebuildWork,
  planWipes: (input: PlanInput, facts: Facts) => Plan,
): Operation<Facts> {
  const scope: RebuildScope = node === undefined ? 'cluster' : 'node';
  const rebuildStateOf = memoizeByObject(newRebuildState);
  const building = (input: PlanInput): Operation => converge({ nodes: nodesToBuild(input, node), rebuilds: scope });

  return restoringVolumes<Facts>({
    command: 'ichor rebuild',
    goal: node === undefined ? 'rebuild the cluster' : `rebuild ${node}`,
    node,
    sends: 'configs',
    withoutLease: 'runs',
    converges: true,
    async completeInput(deps, observed, signal) {
      const withChain = await withChainFindings(deps, observed, signal);
      // Only a rebuild of the whole cluster is meant to give an empty one.
      const input = node === undefined ? withChain : await withFormerData(deps, withChain, signal);
      return wipeDisk && !rebuildStateOf(deps).isBuilding ? withBootServer(deps, input, node, signal) : input;
    },
    review: withUndoneCommits,
    checkFiles: (deps, plan, signal) => findRepositoryProblems(deps, plan, signal, node === undefined),
    goesOn: isWiping,
    stoppedHint: `Run the same command again${again ? ', without --again' : ''}. It continues, and wipes nothing that is already rebuilt.`,
    async read(deps, input, signal) {
      if (node !== undefined) refuseDuringClusterRebuild(input);
      const memory = rebuildStateOf(deps);
      if (!memory.isBuilding && !again && (await hasUnfinishedRebuild(deps, input, node)))
        memory.isBuilding = memory.isResumed = true;
      if (memory.isBuilding) return { ...memory, outliving: [] };
      if (node !== undefined)
        return { ...memory, outliving: [], mayBeInstalling: !again && (await wasWiped(deps.notes, input, node)) };

      return { ...memory, ...(await readBeforeClusterWipe(deps, input, signal)) };
    },
    plan(input, facts) {
      const observation = { ...input.observation, ...(facts.cniInGit !== undefined && { cniInGit: facts.cniInGit }) };
      const { chainFindings, chainSources } = facts;
      const wipes = facts.isBuilding
        ? undefined
        : planWipes({ ...input, observation, chainFindings, chainSources }, facts);
      if (wipes !== undefined && isWiping(wipes)) return wipes;

      const whole = building(input).plan(withSavedSecrets(input, facts), undefined);
      const plan = withMarks(node === undefined ? whole : withoutAddonUpdates(whole), scope);
      const notWipedFindings = wipes?.findings.filter(({ rule }) => rule === 'not-wiped') ?? [];
      return { ...plan, findings: [...(facts.isResumed ? [RESUMED] : notWipedFindings), ...plan.findings] };
    },
    perform: (run) => perform(run, { node, memory: rebuildStateOf(run.parts), building: building(run.input) }),
    end: async (run) => endingOf(await building(run.input).end(run), run, node),
  });
}

async function readBeforeClusterWipe(
  deps: RunDeps,
  input: PlanInput,
  signal: AbortSignal,
): Promise<Omit<Facts, keyof RebuildState>> {
  const outliving = [...(await readNotReinstalled(deps, input, signal)), ...(await readOutliving(deps, input, signal))];
  const { chainFindings = [], chainSources } = await readChainBeforeWipe(deps, input.observation, signal);

  return {
    outliving,
    chainFindings,
    chainSources,
    checkout: await checkCheckout(deps, input.observation, signal),
    cniInGit: await readCniFact(deps.tools.cniInGit, signal),
  };
}

const UNCHECKED_CHAIN: Consent = {
  action: 'skip',
  subject: 'bootstrap-check',
  loss: 'the machines are wiped although the bootstrap chain could not be rendered, so the new cluster may not come up',
  hint: '`ichor rebuild --dry-run` shows why the chain could not be rendered.',
  need: 'required',
};

const RESUMED: Finding = {
  ...byRule('rebuild-continues'),
  message: 'an earlier rebuild wiped the machines but did not complete. This run finishes it and wipes nothing',
  hint: '`--again` wipes the machines again.',
};

function isWiping({ steps }: Plan): boolean {
  return buildAnew.among(steps).length > 0;
}

function refuseDuringClusterRebuild({ cluster, observation }: PlanInput): void {
  if (!observation.nodes.some((seen) => rebuildMarkOn(seen) === 'cluster')) return;
  throw new IchorError('refused', `a rebuild of all of ${cluster.name} has not finished`, {
    hint: `${NOTHING_CHANGED} Run \`ichor apply\` to finish it first.`,
  });
}

async function hasUnfinishedRebuild(
  { notes }: RunDeps,
  { observation }: PlanInput,
  node: string | undefined,
): Promise<boolean> {
  const isMarked = observation.nodes.some((seen) =>
    node === undefined ? rebuildMarkOn(seen) === 'cluster' : seen.node === node && rebuildMarkOn(seen) === 'node',
  );
  return isMarked || wasKilledWhileRemovingMarks(notes, node);
}

/** The nodes to install after the wipes, without unreachable machines that the user has declared lost. Undefined means all nodes. */
function nodesToBuild(
  { cluster, observation, confirmed }: PlanInput,
  node: string | undefined,
): ReadonlySet<string> | undefined {
  if (node !== undefined) return new Set([node]);

  const isMetal = (name: string): boolean => specOf({ cluster }, name).proxmox?.api === undefined;
  const gone = observation.nodes.filter(
    (seen) =>
      seen.reached.kind === 'unreachable' && isMetal(seen.node) && confirmed?.has(`forget:${seen.node}`) === true,
  );
  if (gone.length === 0) return undefined;

  return new Set(cluster.nodes.map(({ name }) => name).filter((name) => !gone.some((seen) => seen.node === name)));
}

function withMarks(plan: Plan, rebuilds: RebuildScope): Plan {
  const steps = plan.steps.map((step) =>
    step.kind === applyConfig.kind ? { ...step, args: { ...step.args, rebuilds } } : step,
  );
  return { ...plan, steps };
}

/** Accounts for kept Secrets that this run has saved, since their file may not have existed when the cluster file was loaded. */
function withSavedSecrets<T extends { readonly cluster: Cluster }>(
  holder: T,
  { hasSavedSecrets }: Pick<RebuildState, 'hasSavedSecrets'>,
): T {
  const { cluster } = holder;
  if (!hasSavedSecrets || cluster.keep === undefined) return holder;
  return { ...holder, cluster: { ...cluster, addonFiles: { [cluster.keep.file]: 'saved', ...cluster.addonFiles } } };
}

async function perform(
  run: Run<Facts>,
  {
    node,
    memory,
    building,
  }: { readonly node: string | undefined; readonly memory: RebuildState; readonly building: Operation },
): Promise<readonly StepOutcome[]> {
  const { input, engine, plan, steps, request, progress, signal } = run;
  if (!isWiping(plan)) {
    memory.isBuilding = true;
    if (node !== undefined) await noteWipeDone(run.parts.notes, node);

    return (
      (await building.perform?.({ ...run, engine: { ...engine, tools: withSavedSecrets(engine.tools, memory) } })) ?? []
    );
  }

  const build = planAfterWipes(input, steps, node).steps;
  await validateBeforeWipe(run, build);
  await noteUndoing(run);
  await assertNotesWritable(run.parts.notes);
  if (node !== undefined && steps.some((step) => traitsOf(step).destroys))
    await noteWipeBegun(run.parts.notes, input.observation, node);

  // The installers and ISOs must exist before the first wipe.
  await request.prepare?.(build, signal);
  const outcomes = await runSteps(engine, steps, signal);
  memory.isBuilding = outcomes.some(({ kind, step }) => kind === 'replanned' && step.kind === buildAnew.kind);
  memory.hasSavedSecrets = progress.saved?.some(({ what }) => what === KEPT_SECRETS) === true;

  return outcomes;
}

function endingOf(ending: Ending, { input: { cluster }, facts }: Run<Facts>, node: string | undefined): Ending {
  if (ending.exit !== 0) return ending;

  const done = facts.isResumed
    ? `the interrupted rebuild of ${node ?? cluster.name} is finished`
    : `${node ?? cluster.name} is rebuilt`;

  // A cluster that is rebuilt is up, unless the ending has more to say.
  const { up, ...rest } = ending;
  const isPlain = up?.remarks.length === 0;

  return { ...rest, message: isPlain ? done : `${done}; ${ending.message}` };
}
