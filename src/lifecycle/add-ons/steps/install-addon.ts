/**
 * Installs an add-on from the cluster file, or waits for an installed one. The step is done only when the add-on works: for a CNI, its agent
 * is ready on every node and no Node waits for a network.
 */
import type { CniInGit } from '../../../addons/git/held-cni.ts';
import type { Recipe } from '../../../addons/recipe.ts';
import { recipeFromGit } from '../../../addons/recipes.ts';
import { IchorError, messageOf } from '../../../base/errors.ts';
import { foreignText, type AddonOutcome } from '../../../kubernetes/addons/apply.ts';
import { writeInventory, FROM_GIT } from '../../../kubernetes/addons/inventory.ts';
import { oldCrdObstacles, pullAgentImages } from '../cilium-update.ts';
import { findUnmetPrerequisite, runsAlready } from '../feature-gate.ts';
import { missingLinks } from '../pinned-links.ts';
import type { ActionOutcome, StepContext } from '../../core/step/step-context.ts';
import type {
  KubernetesNodeObservation,
  Observation,
  PlatformObservation,
} from '../../../observe/facts/observation.ts';
import { isCniStep, findProductConflict, runningProductsFor } from '../running-product.ts';
import {
  defineStep,
  done,
  due,
  GO,
  pending,
  wait,
  type Admission,
  type Judgement,
  onlyWaits,
  type Obstacle,
  type ObstacleContext,
} from '../../core/step/step-kind.ts';
import type { ClusterStep } from '../../core/step/step.ts';
import { NO_OUTCOME } from '../../core/step/outcome.ts';
import {
  addonState,
  awaitReadiness,
  firstOf,
  isApplied,
  needsUpdate,
  needsWrite,
  unreadyObject,
  unreadyProduct,
  wantedRecipes,
  type AddonState,
  type WantedAddon,
} from '../addon-state.ts';
import type { AddonCall } from '../../../addons/installer.ts';
import type { KubernetesSession } from '../../../kubernetes/port.ts';
import type { RuleId } from '../../../reference/rules/rules.ts';
import { refetchWhileWaiting } from '../refetch.ts';
import { addonCall } from '../addon-call.ts';
import { restoreCniValues, type PreviousValues } from '../cni-revert.ts';

export type InstallStep = ClusterStep<
  WantedAddon &
    Partial<PreviousValues> & {
      /** The user's next step once the add-on runs. */
      next: string;
      needsNoNetwork?: true;
      runsNoPods?: true;
      /** The GitOps tool that another step installs, and that this one only gives its repository. */
      connects?: string;
      /** The feature cannot work until a node gets its held-back config. */
      isHeldBack?: true;
      /** Nothing was left to apply at planning time, so the step only waits. */
      isApplied?: true;
      /** The cluster's add-ons could not be read, so this one may be installed already. */
      isUnseen?: true;
      /** The add-on is installed but differs from the file. */
      isUpdate?: true;
      /** An earlier run began to install the GitOps tool, and ended before it could print `next`. */
      isUnfinished?: true;
      /** The settings that an update changes, if known. */
      changes?: readonly string[];
      /** The old and new versions, if an update changes the version. */
      from?: string;
      to?: string;
      /** In the bootstrap chain, these are the chart's version and the commit or file that gives it. */
      version?: string;
      origin?: string;
      disruptsPods?: true;
      awaitsOnlyAgent?: true;
      /** This advice on a rollback is shown if the update fails. */
      wayBack?: string;
      /** Why an update of the CNI cannot be reverted. */
      lasts?: string;
    }
>;

const DELAY_RULES: Readonly<Record<string, readonly RuleId[]>> = {
  cni: ['cni-waits-for-kube-proxy'],
  'kube-vip': ['vip-held'],
};

export const installAddon = defineStep<InstallStep>({
  kind: 'install-addon',
  scope: 'control-planes',
  reads: [],
  readsKubernetes: true,
  readsPlatform: true,
  deadlineMs: 20 * 60_000,
  traits: ({ args }) => ({
    cni: args.addon === 'cni' ? 'install' : undefined,
    addon: args.isApplied
      ? undefined
      : {
          name: args.addon,
          isUpdate: args.isUpdate === true,
          isFromGit: args.addon === 'cni' && args.isOnce === true,
          isUnseen: args.isUnseen === true,
        },
    announcedBy: DELAY_RULES[args.addon] ?? [],
    isRoutine: true,
    onlyWaits: args.isApplied === true,
    disruptsPods: args.disruptsPods === true,
    changesValues: args.changedValues && { title: args.title, names: args.changedValues, digest: args.digest },
    lasts: args.lasts,
    undoHint: args.wayBack,
  }),
  restoreValues: ({ args }) => restoreCniValues(args),
  outcome: ({ args }) => {
    if (args.isApplied === true) return args.isUnfinished ? { ...NO_OUTCOME, next: nextText(args) } : NO_OUTCOME;

    const { title, version, origin } = args;
    const charts = origin === undefined ? [] : [{ title: [title, version ?? []].flat().join(' '), origin }];
    if (args.isUnseen === true) return { does: [`install or update ${title} if needed`], charts, next: nextText(args) };

    const text = actionText(args);
    return {
      change: args.isUpdate === true ? 'change' : 'add',
      goal: text,
      installs: args.isUpdate === true ? undefined : args.title,
      does: args.product === 'cilium' && args.to !== undefined ? ['pull the new images', text] : [text],
      charts,
      settings: args.changes?.map((change) => `${args.title}: ${change}`),
      next: nextText(args),
    };
  },
  describe: ({ args }) =>
    args.isApplied === true
      ? `wait until ${args.title} is ready`
      : `${actionText(args)}${args.isUnseen === true ? ' if needed' : ''}`,
  obstacles,
  judge,
  whileWaiting: ({ args }, tools, report) => (args.addon === 'gitops' ? refetchWhileWaiting(tools, report) : undefined),
  action: { admit, run },
});

function actionText({ addon, title, isUpdate, from, to, connects }: InstallStep['args']): string {
  if (addon === 'namespaces') return `${isUpdate === true ? 'update' : 'create'} the namespaces`;
  if (connects !== undefined)
    return isUpdate === true ? `update how ${connects} syncs from Git` : `connect ${connects} to Git`;
  return `${isUpdate === true ? 'update' : 'install'} ${title}${from === undefined ? '' : ` ${from} → ${to}`}`;
}

/** Holds what the cluster shows of the step's add-on. */
interface SeenAddon {
  readonly observation: Observation;
  readonly platform: PlatformObservation;
  readonly nodes: readonly KubernetesNodeObservation[];
  readonly state: AddonState;
  /** The workload that runs the add-on's product, if there is one. */
  readonly agent: ReturnType<typeof runningProductsFor>[number] | undefined;
}

/** Asks in turn whether the step still applies, whether the objects are applied, whether they are ready, and whether the nodes are. */
function judge(step: InstallStep, observation: Observation, beforeCall?: Observation): Judgement {
  const { args } = step;
  const { kubernetes, platform } = observation;
  if (kubernetes.kind === 'unread') return pending(`the Kubernetes API (${kubernetes.why})`);
  if (platform?.kind !== 'read') return pending(`the objects of ${args.title} (${platform?.why ?? 'not read'})`);

  const seen: SeenAddon = {
    observation,
    platform: platform.value,
    nodes: kubernetes.value.nodes,
    state: addonState(args.addon, observation),
    agent: runningProductsFor(step, platform.value).find(({ product }) => product === args.product),
  };

  return (
    judgeAssumptions(step, seen) ??
    judgeObjects(step, seen) ??
    judgeReadiness(step, seen, beforeCall !== undefined) ??
    judgeWithoutPods(step, seen) ??
    judgeNodes(step, seen) ??
    done(successText(step, seen))
  );
}

/** Ends the step if the cluster is not as the plan assumed. */
function judgeAssumptions(step: InstallStep, { observation, platform, state }: SeenAddon): Judgement | undefined {
  const { args } = step;
  if (args.isUnseen === true && observation.flannel !== undefined)
    return { kind: 'replan', why: 'the move away from flannel comes first' };

  const conflict = findProductConflict(step, platform);
  if (conflict !== undefined) return { kind: 'failed', code: 'refused', ...conflict };

  // Replan, because the update checks run only if the planner has observed the add-on.
  if (args.isUnseen === true && state.installed?.digest !== undefined && needsUpdate(args, state))
    return { kind: 'replan', why: `the cluster already has ${state.installed.title}` };

  // A step that was approved as a wait must not undo a change that was made meanwhile.
  if (args.isApplied === true && needsUpdate(args, state))
    return { kind: 'replan', why: `${args.title} was changed meanwhile` };

  return undefined;
}

function judgeObjects(step: InstallStep, { state }: SeenAddon): Judgement | undefined {
  const { args } = step;
  const { installed, isLeftToGit } = state;
  if (isLeftToGit === true && !isCniStep(step) && (args.isUnseen === true || installed?.digest === undefined))
    return done(`${args.title} is managed from Git`);
  if (!isApplied(args, state)) return due(dueText(args, state));

  // Do not wait for readiness: pods that fail on their old config need the restart step first.
  if (installed?.stale !== undefined) return done(`${installed.title} is applied, but its pods have not restarted yet`);

  return undefined;
}

function judgeReadiness(
  { args }: InstallStep,
  { observation, state, agent }: SeenAddon,
  hasCalled: boolean,
): Judgement | undefined {
  // The step that installs the GitOps tool also waits for the health of what the first sync has brought.
  const awaitsFirstSync = hasCalled && args.isUpdate !== true;
  const unready =
    unreadyObject(args, observation) ??
    (awaitsFirstSync ? firstOf(state.installed?.unsynced) : undefined) ??
    unreadyProduct(agent);

  return unready && awaitReadiness(unready, args.wayBack);
}

/** Ends the step of an add-on that has nothing to run, or not yet. */
function judgeWithoutPods({ args }: InstallStep, { platform }: SeenAddon): Judgement | undefined {
  if (args.isHeldBack === true) return done(`${args.title} is installed, but its machine config is still on hold`);
  if (args.onlySyncs === true && platform.leftToGit === undefined) return done(`${args.title} has no repository yet`);

  return args.runsNoPods === true ? done(`applied ${args.title}`) : undefined;
}

function judgeNodes(step: InstallStep, { nodes, state, agent }: SeenAddon): Judgement | undefined {
  const { title, product, needsNoNetwork } = step.args;
  if (agent === undefined && state.isLeftToGit !== true && isCniStep(step) && RECOGNISED_CNIS.has(product))
    return pending(`the agent of ${title} to be created`);

  const withoutNetwork = nodes.filter(({ waitsForCni }) => waitsForCni).map(({ name }) => name);
  if (withoutNetwork.length > 0 && needsNoNetwork !== true)
    return pending(`the network of ${withoutNetwork.join(', ')}`);

  // Wait for a node to register, because in a cluster without nodes every DaemonSet appears ready.
  return nodes.length === 0 ? pending('a node to register') : undefined;
}

function successText(step: InstallStep, { nodes, state }: SeenAddon): string {
  const { title } = step.args;
  const owner = state.foreign === undefined ? '' : `, and belongs to ${state.foreign.owner}`;
  if (!isCniStep(step))
    return state.foreign === undefined ? runsText(step.args, state) : `${title} is installed${owner}`;

  const where = nodes.length === 1 ? 'the node' : `all ${nodes.length} nodes`;
  return `${state.installed?.title ?? title} is ready on ${where}${owner}`;
}

function nextText({ isUpdate, isUnfinished, next }: InstallStep['args']): string | undefined {
  return ((isUpdate !== true || isUnfinished) && next) || undefined;
}

function runsText(args: InstallStep['args'], { installed }: AddonState): string {
  const { addon, title, isUpdate } = args;
  const runs = `${installed?.title ?? title} is running`;
  if (addon !== 'gitops') return runs;
  const state = installed?.isSyncSimulated ? 'was simulated' : 'is healthy';
  const sync = installed?.unsynced === undefined ? `, and its ${isUpdate ? '' : 'first '}sync ${state}` : '';
  return runs + sync;
}

/** CNIs whose agents Ichor recognises by name, even if an operator creates them. */
const RECOGNISED_CNIS: ReadonlySet<string> = new Set(['cilium', 'calico']);

function dueText(args: WantedAddon, state: AddonState): string {
  const { missing = [], handedOver = [] } = state.installed ?? {};
  if (!needsWrite(args, state)) return `${args.title} to be handed over: ${handedOver[0]}`;
  const isRepair = missing.length > 0 && !needsUpdate(args, state);
  return isRepair ? `${missing.join(', ')} to be applied again` : `${args.title} to be applied`;
}

function admit({ args }: InstallStep, observation: Observation): Admission {
  if (observation.platform?.kind !== 'read') return wait('the Kubernetes API');
  return isApplied(args, addonState(args.addon, observation)) ? wait(`${args.title} to be ready`) : GO;
}

async function run({ args }: InstallStep, context: StepContext): Promise<ActionOutcome> {
  const { addons, cluster, observation, signal, report } = context;
  const inGit = args.digest.startsWith(FROM_GIT) ? await context.cniInGit?.(signal) : undefined;
  const written = recipeToInstall(args.addon, inGit, context);
  await addons?.gitItems.forgetFailure();
  const recipe = written && (await addons?.gitItems.complete(written, cluster, signal));
  const session = context.kubernetes?.();
  if (session === undefined || addons === undefined || recipe === undefined)
    return { kind: 'retry', why: 'the Kubernetes API to answer' };

  const state = addonState(args.addon, observation);
  const job: InstallJob = { args, recipe, state, addons, session, call: addonCall(context, session) };

  if (!args.adopts) {
    const handedOver = state.installed?.handedOver.length ? await addons.handOver(recipe, job.call) : 0;
    if (handedOver > 0) report(`${handedOver} objects now have another owner, so Ichor no longer manages them`);
    if (!needsWrite(args, state)) return { kind: 'accepted' };
  }

  if (recipe.name === 'cni') await refuseMissingLinks(recipe, inGit, context);

  return (await prepareInstall(job, context)) ?? installRecipe(job, context);
}

interface InstallJob {
  readonly args: InstallStep['args'];
  readonly recipe: Recipe;
  readonly state: AddonState;
  readonly addons: NonNullable<StepContext['addons']>;
  readonly session: KubernetesSession;
  readonly call: AddonCall;
}

/** Returns an outcome if the install must wait or is not needed, and undefined if it can go ahead. */
async function prepareInstall(
  { args, recipe, state, addons, session, call }: InstallJob,
  context: StepContext,
): Promise<ActionOutcome | undefined> {
  const { cluster, signal, report } = context;
  const unmet = await findUnmetPrerequisite(recipe.name, context);
  if (unmet !== undefined) return { kind: 'retry', why: unmet };

  if (state.installed === undefined && !args.adopts && (await runsAlready(recipe.name, cluster, session, signal))) {
    report('someone else has already installed it, so Ichor leaves it unchanged');
    const inventory = { title: recipe.title, digest: args.digest, objects: [] };
    await writeInventory(session.objects, recipe.name, inventory, { signal });

    return { kind: 'accepted' };
  }

  if (args.product === 'cilium' && args.isUpdate && needsUpdate(args, state)) {
    const pulled = await pullAgentImages(await addons.agentImages(recipe, call), context);
    if (pulled.kind === 'retry') return pulled;
  }

  return undefined;
}

async function installRecipe(job: InstallJob, { report }: StepContext): Promise<ActionOutcome> {
  const { args, recipe, state, addons, call } = job;
  const options = {
    recipeDigest: args.digest,
    overwrites: args.overwrites === true,
    adopts: args.adopts === true,
    onlyRepairs: args.isOnce === true && state.installed?.digest !== undefined,
  };
  const outcome = await addons.install(recipe, options, call).catch((reason: unknown) => waitOrRethrow(reason, job));
  if (outcome.kind === 'waiting') return { kind: 'retry', why: outcome.waitingFor };

  // The items of a chain share namespaces and CRDs.
  const leftAlone = outcome.leftAlone.filter(({ owner }) => recipe.follows === undefined || owner.kind !== 'ichor');
  for (const foreign of leftAlone) report(`left alone: ${foreignText(foreign)}`, 'notice');

  return { kind: 'accepted' };
}

/** Turns a failure that passes by itself into a wait. Any other is thrown, with a hint if it lacks one. */
function waitOrRethrow(reason: unknown, { args, recipe }: InstallJob): AddonOutcome {
  // The webhook of an earlier release answers some seconds after its pod is ready.
  if (recipe.follows !== undefined && messageOf(reason).includes('failed calling webhook'))
    return { kind: 'waiting', waitingFor: `a webhook to answer (${messageOf(reason)})` };
  if (!(reason instanceof IchorError) || reason.code !== 'failed' || reason.hint !== undefined) throw reason;

  const hints = ['Fix the cause, then run `ichor apply` again to finish applying the add-on.', args.wayBack];
  throw new IchorError('failed', reason.message, { hint: hints.filter(Boolean).join(' '), cause: reason });
}

/** Checks and renders the file's CNI without installing it, and returns the images that it needs before pods have a network. */
export async function readCniImages(context: StepContext, session: KubernetesSession): Promise<readonly string[]> {
  // The plan has warned of a repository that cannot be read, and uses the file's values.
  const inGit = await context.cniInGit?.(context.signal).catch(() => undefined);
  const recipe = recipeToInstall('cni', inGit, context);
  if (recipe === undefined || context.addons === undefined) return [];
  await refuseMissingLinks(recipe, inGit, context);
  return context.addons.agentImages(recipe, addonCall(context, session));
}

function recipeToInstall(
  addon: string,
  inGit: CniInGit | undefined,
  { cluster, observation }: StepContext,
): Recipe | undefined {
  const own = wantedRecipes(cluster, observation).find(({ name }) => name === addon);
  return own !== undefined && inGit?.kind === 'held' ? recipeFromGit(own, inGit.chart) : own;
}

async function refuseMissingLinks(
  { title, item, product, source }: Recipe,
  inGit: CniInGit | undefined,
  context: StepContext,
): Promise<void> {
  const missing = await missingLinks({
    ...context,
    values: inGit?.kind === 'held' ? inGit.chart.source.values : undefined,
    ofChain:
      item !== undefined && product === 'cilium' && source.kind === 'chart'
        ? { product, values: source.values }
        : undefined,
  });
  if (missing === undefined) return;

  const { message, hint } = withoutInterface(title, missing);
  throw new IchorError('refused', message, { hint: `${hint} The add-on was not applied.` });
}

function withoutInterface(title: string, missing: string): Required<Pick<Obstacle, 'message' | 'hint'>> {
  return {
    message: `${title} would find no network interface to use: in its values, ${missing}`,
    hint: 'Specify a link that every node has, or a pattern.',
  };
}

/** Finds a link or CRDs that the CNI needs and the cluster lacks, unless another step of the plan may create them. */
async function obstacles({ args, waitsFor }: InstallStep, context: ObstacleContext): Promise<readonly Obstacle[]> {
  if (args.addon !== 'cni' || args.isApplied || args.isOnce || args.isUnseen) return [];
  if (!args.adopts && !needsWrite(args, addonState(args.addon, context.observation))) return [];

  const acting = context.steps.filter((step) => !onlyWaits(step));
  const mayBringCrds = acting.some(({ id, kind }) => waitsFor.includes(id) || kind.endsWith('-manifests'));
  const missing = acting.some(({ node }) => node !== undefined) ? undefined : await missingLinks(context);

  return [
    ...(missing === undefined ? [] : [withoutInterface(args.title, missing)]),
    ...(mayBringCrds ? [] : oldCrdObstacles(args.to, context.observation)),
  ];
}
