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
import { readNodeFile } from '../node-file.ts';
import { missingLinks } from '../pinned-links.ts';
import type { ActionOutcome, StepContext } from '../../core/step/step-context.ts';
import type { Observation } from '../../../observe/facts/observation.ts';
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
  isApplied,
  needsUpdate,
  needsWrite,
  podsHint,
  unreadyObject,
  wantedRecipes,
  type AddonState,
  type WantedAddon,
} from '../addon-state.ts';
import type { AddonCall } from '../../../addons/installer.ts';
import type { KubernetesSession } from '../../../kubernetes/port.ts';
import type { RuleId } from '../../../reference/rules/rules.ts';
import { effectiveEgress } from '../../../talos/effective/egress.ts';
import { documentsOf } from '../../../talos/effective/documents.ts';
import { configValues } from '../../../talos/config-values.ts';
import { refetchWhileWaiting } from '../refetch.ts';

export type InstallStep = ClusterStep<
  WantedAddon & {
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
    /** In the bootstrap chain: the chart's version, and the commit or file that gives it. */
    version?: string;
    origin?: string;
    disruptsPods?: true;
    awaitsOnlyAgent?: true;
    /** Rollback advice, shown if the update fails. */
    wayBack?: string;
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
  }),
  outcome: ({ args }) => {
    if (args.isApplied === true) return args.isUnfinished ? { ...NO_OUTCOME, next: nextText(args) } : NO_OUTCOME;
    const { title, version, origin } = args;
    const charts = origin === undefined ? [] : [{ title: [title, version ?? []].flat().join(' '), origin }];
    if (args.isUnseen === true)
      return { does: [`apply ${title} only if it is missing or differs`], charts, next: nextText(args) };
    const text = actionText(args);
    return {
      change: args.isUpdate === true ? 'change' : 'add',
      goal: text,
      does: args.product === 'cilium' && args.to !== undefined ? ['pull the new images', text] : [text],
      charts,
      settings: args.changes?.map((change) => `${args.title}: ${change}`),
      next: nextText(args),
    };
  },
  describe: ({ args }) =>
    args.isApplied === true
      ? `wait until ${args.title} is ready`
      : `${actionText(args)}${args.isUnseen === true ? ', if the cluster lacks it' : ''}`,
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

function judge(step: InstallStep, observation: Observation, beforeCall?: Observation): Judgement {
  const { kubernetes, platform } = observation;
  const title = step.args.title;
  if (kubernetes.kind === 'unread') return pending(`the Kubernetes API (${kubernetes.why})`);
  if (platform?.kind !== 'read') return pending(`the objects of ${title} (${platform?.why ?? 'not read'})`);
  if (step.args.isUnseen === true && observation.flannel !== undefined)
    return { kind: 'replan', why: 'the move away from flannel comes first' };
  const other = findProductConflict(step, platform.value);
  if (other !== undefined) return { kind: 'failed', code: 'refused', ...other };
  const agent = runningProductsFor(step, platform.value).find(({ product }) => product === step.args.product);
  const state = addonState(step.args.addon, observation);
  const { installed, foreign } = state;
  const waits = kubernetes.value.nodes.filter(({ waitsForCni }) => waitsForCni).map(({ name }) => name);
  // Replan, because the update checks run only if the planner has observed the add-on.
  if (step.args.isUnseen === true && installed?.digest !== undefined && needsUpdate(step.args, state))
    return { kind: 'replan', why: `the cluster already has ${installed.title}` };
  // A step that was approved as a wait must not undo a change that was made meanwhile.
  if (step.args.isApplied === true && needsUpdate(step.args, state))
    return { kind: 'replan', why: `${title} was changed meanwhile` };
  if (
    state.isLeftToGit === true &&
    !isCniStep(step) &&
    (step.args.isUnseen === true || installed?.digest === undefined)
  )
    return done(`${title} is left to Git`);
  if (!isApplied(step.args, state)) return due(dueText(step.args, state));
  // Do not wait for readiness: pods that fail on their old config need the restart step first.
  if (installed?.stale !== undefined) return done(`${installed.title} is applied, and its pods have yet to restart`);
  // The step that installs the GitOps tool also waits for the health of what the first sync has brought.
  const hasInstalled = beforeCall !== undefined && step.args.isUpdate !== true;
  const unready =
    unreadyObject(step.args, observation) ??
    (hasInstalled ? installed?.unsynced?.[0] : undefined) ??
    (agent?.isReady === false ? `${agent.object} (${agent.why ?? 'not ready'})` : undefined);
  if (unready !== undefined) return pending(unready, [podsHint(unready), step.args.wayBack].filter(Boolean).join(' '));
  if (step.args.isHeldBack === true) return done(`${title} is installed, and its machine config is still held back`);
  if (step.args.onlySyncs === true && platform.value.leftToGit === undefined)
    return done(`${title} has no repository yet`);
  if (step.args.runsNoPods === true) return done(`${title} is applied`);
  if (agent === undefined && state.isLeftToGit !== true && isCniStep(step) && RECOGNISED_CNIS.has(step.args.product))
    return pending(`the agent of ${title} to be created`);
  if (waits.length > 0 && step.args.needsNoNetwork !== true) return pending(`the network of ${waits.join(', ')}`);
  const { length } = kubernetes.value.nodes;
  // Wait for a node to register, because in a cluster without nodes every DaemonSet appears ready.
  if (length === 0) return pending('a node to register');
  const owner = foreign === undefined ? '' : `, and belongs to ${foreign.owner}`;
  if (!isCniStep(step) && foreign !== undefined) return done(`${title} is installed${owner}`);
  if (!isCniStep(step)) return done(runsText(step.args, state));
  return done(`${installed?.title ?? title} is ready on ${length === 1 ? 'the node' : `all ${length} nodes`}${owner}`);
}

function nextText({ isUpdate, isUnfinished, next }: InstallStep['args']): string | undefined {
  return ((isUpdate !== true || isUnfinished) && next) || undefined;
}

function runsText(args: InstallStep['args'], { installed }: AddonState): string {
  const { addon, title, isUpdate } = args;
  const runs = `${installed?.title ?? title} runs`;
  if (addon !== 'gitops') return runs;
  const state = installed?.isSyncSimulated ? 'only simulated' : 'healthy';
  const sync = installed?.unsynced === undefined ? `, and its ${isUpdate ? '' : 'first '}sync is ${state}` : '';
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
  const call = addonCall(context, session);
  const state = addonState(args.addon, observation);
  const given = state.installed?.handedOver.length && !args.adopts ? await addons.handOver(recipe, call) : 0;
  if (given > 0) report(`${given} objects now have another owner, so Ichor no longer manages them`);
  if (!args.adopts && !needsWrite(args, state)) return { kind: 'accepted' };
  if (recipe.name === 'cni') await refuseMissingLinks(recipe, inGit, context);
  const obstacle = await findUnmetPrerequisite(recipe.name, context);
  if (obstacle !== undefined) return { kind: 'retry', why: obstacle };
  if (state.installed === undefined && !args.adopts && (await runsAlready(recipe.name, cluster, session, signal))) {
    report('somebody else has already installed it, so it is left unchanged');
    const inventory = { title: recipe.title, digest: args.digest, objects: [] };
    await writeInventory(session.objects, recipe.name, inventory, { signal });
    return { kind: 'accepted' };
  }
  if (args.product === 'cilium' && args.isUpdate && needsUpdate(args, state)) {
    const pulled = await pullAgentImages(await addons.agentImages(recipe, call), context);
    if (pulled.kind === 'retry') return pulled;
  }
  const order = {
    recipeDigest: args.digest,
    overwrites: args.overwrites === true,
    adopts: args.adopts === true,
    onlyRepairs: args.isOnce === true && state.installed?.digest !== undefined,
  };
  const outcome = await addons.install(recipe, order, call).catch((reason: unknown): AddonOutcome => {
    // The webhook of an earlier release answers some seconds after its pod is ready.
    if (recipe.follows !== undefined && messageOf(reason).includes('failed calling webhook'))
      return { kind: 'waiting', waitingFor: `a webhook to answer (${messageOf(reason)})` };
    if (!(reason instanceof IchorError) || reason.code !== 'failed' || reason.hint !== undefined) throw reason;
    const hint = ['Fix the cause, then run `ichor apply` again to finish applying the add-on.', args.wayBack]
      .filter(Boolean)
      .join(' ');
    throw new IchorError('failed', reason.message, { hint, cause: reason });
  });
  if (outcome.kind === 'waiting') return { kind: 'retry', why: outcome.waitingFor };
  // The items of a chain share namespaces and CRDs.
  const leftAlone = outcome.leftAlone.filter(({ owner }) => recipe.follows === undefined || owner.kind !== 'ichor');
  for (const foreign of leftAlone) report(`left alone: ${foreignText(foreign)}`, 'notice');
  return { kind: 'accepted' };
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
    ...(inGit?.kind === 'held' && { values: inGit.chart.source.values }),
    ...(item !== undefined &&
      product === 'cilium' &&
      source.kind === 'chart' && { ofChain: { product, values: source.values } }),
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

export function addonCall(context: StepContext, session: KubernetesSession): AddonCall {
  const { signal, report, cluster, rendered } = context;
  return {
    session,
    signal,
    report,
    readNodeFile: (node, path) => readNodeFile(context, node, path),
    egressTo(host) {
      const controlPlane = cluster.nodes.find(({ role }) => role === 'controlplane');
      const config = rendered.get(controlPlane?.name ?? '')?.config ?? '';
      return effectiveEgress(documentsOf(configValues(config) ?? []), host);
    },
  };
}
