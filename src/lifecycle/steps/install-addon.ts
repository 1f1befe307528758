/**
 * Installs an add-on that the cluster file asks for, or waits for one that is installed. Done is not that the API server took the objects, but that they do their
 * work: the network's agent is ready on every node, and no Node waits for it.
 */
import { heldRecipe, recipesOf, recipeText } from '../../addons/recipes.ts';
import type { Recipe } from '../../addons/recipe.ts';
import { IchorError } from '../../base/errors.ts';
import { foreignText } from '../../kubernetes/addons/apply.ts';
import { writeInventory, FROM_GIT } from '../../kubernetes/addons/inventory.ts';
import { handOver } from '../../kubernetes/addons/hand-over.ts';
import type { AddonObservation } from '../../kubernetes/addons/observe.ts';
import type { Finding } from '../../spec/finding.ts';
import { findingAt } from '../../spec/lint/rule.ts';
import { featureGate, runsAlready } from '../actions/feature-gate.ts';
import { readNodeFile } from '../actions/node-file.ts';
import { missingLinks } from '../actions/pinned-links.ts';
import type { ActionOutcome, StepContext } from '../actions/step-context.ts';
import { registeredNode } from '../../observe/facts/kubernetes-nodes.ts';
import { valueOf, type Observation, type PlatformObservation } from '../../observe/facts/observation.ts';
import { gitFindings, isGitsOwn, originText } from './cni-from-git.ts';
import { planned, type Draft } from './draft.ts';
import { ESTIMATES_MS } from './estimates.ts';
import { heldCni } from './held-cni.ts';
import { heldVip } from './held-vip.ts';
import { isNetwork, otherProduct, runningFor } from './running-product.ts';
import { planProof } from './try-addon.ts';
import { defineStep, done, due, GO, pending, wait, type Admission, type Judgement } from './step-kind.ts';
import type { ClusterStep, Step } from './step.ts';
import { NO_OUTCOME } from './outcome.ts';
import { changedSettings, settingDigests } from '../../addons/changed-settings.ts';
import { optional } from '../../base/record.ts';
import { controlPlanes } from '../../spec/model.ts';
import { mayClusterExist } from './existing-cluster.ts';

export type InstallStep = ClusterStep<{
  addon: string;
  title: string;
  product: string;
  digest: string;
  /** What the user does once it runs. */
  next: string;
  isOnce?: true;
  needsNoNetwork?: true;
  /** When it was planned, nothing was left to apply: the step waits. */
  isApplied?: true;
  /** The cluster could not be asked, and may have it. */
  isUnseen?: true;
  /** The cluster has it in another form. */
  isUpdate?: true;
  /** The settings that an update changes, where they are known. */
  changes?: readonly string[];
}>;

export const installAddon = defineStep<InstallStep>({
  kind: 'install-addon',
  scope: 'control-planes',
  reads: [],
  readsKubernetes: true,
  readsPlatform: true,
  deadlineMs: 20 * 60_000,
  traits: ({ args }) => ({ isRoutine: true, onlyWaits: args.isApplied === true }),
  outcome: ({ args }) => {
    if (args.isApplied === true) return NO_OUTCOME;
    if (args.isUnseen === true) return { does: [`apply ${args.title} only if it is missing or differs`] };
    const text = `${args.isUpdate === true ? 'update' : 'install'} ${args.title}`;
    return {
      change: args.isUpdate === true ? 'change' : 'add',
      goal: text,
      does: [text],
      settings: args.changes?.map((change) => `${args.title}: ${change}`),
      next: args.next || undefined,
    };
  },
  describe: ({ args }) =>
    args.isApplied === true
      ? `wait until ${args.title} is ready`
      : `${args.isUpdate === true ? 'update' : 'install'} ${args.title}${args.isUnseen === true ? ', if the cluster lacks it' : ''}`,
  judge,
  action: { admit, run },
});

function judge(step: InstallStep, observation: Observation): Judgement {
  const { kubernetes, platform } = observation;
  const title = step.args.title;
  if (kubernetes.kind === 'unread') return pending(`the Kubernetes API (${kubernetes.why})`);
  if (platform?.kind !== 'read') return pending(`the objects of ${title} (${platform?.why ?? 'not read'})`);
  const other = otherProduct(step, platform.value);
  if (other !== undefined) return { kind: 'failed', code: 'refused', ...other };
  const agent = runningFor(step, platform.value).find(({ product }) => product === step.args.product);
  const installed = platform.value.addons.find(({ name }) => name === step.args.addon);
  const waits = kubernetes.value.nodes.filter(({ waitsForCni }) => waitsForCni).map(({ name }) => name);
  if (installed === undefined && agent === undefined) return due(`${title} to be applied`);
  // Installed by somebody else: it is checked like ours, but never changed.
  if (installed !== undefined) {
    if (!isCurrent(step, installed)) return due(`${title} to be applied`);
    const missing = missingOf(step, installed, platform.value);
    if (missing.length > 0) return due(`${missing.join(', ')} to be applied again`);
    if (installed.handedOver.length > 0) return due(`${title} to be handed over: ${installed.handedOver[0]}`);
    const [first] = installed.unready;
    if (first !== undefined) return pending(first, lookAt(first));
  }
  if (agent !== undefined && !agent.isReady)
    return pending(`${agent.object} (${agent.why ?? 'not ready'})`, lookAt(agent.object));
  if (agent === undefined && IS_KNOWN.has(step.args.product)) return pending(`the agent of ${title} to be made`);
  if (waits.length > 0 && step.args.needsNoNetwork !== true) return pending(`the network of ${waits.join(', ')}`);
  const { length } = kubernetes.value.nodes;
  // Without a node every DaemonSet is ready.
  if (length === 0) return pending('a node to register');
  const owner = agent === undefined || installed !== undefined ? '' : `, and belongs to ${agent.owner}`;
  if (!isNetwork(step) && installed === undefined)
    return done(`${title} runs (${agent?.object ?? 'elsewhere'}), and belongs to ${agent?.owner ?? 'others'}`);
  if (step.args.addon !== 'gitops' && !isNetwork(step)) return done(`${installed?.title ?? title} runs`);
  if (!isNetwork(step))
    return done(
      [`${installed?.title ?? title} runs, and its first sync is healthy`, step.args.next].filter(Boolean).join('. '),
    );
  return done(`${installed?.title ?? title} is ready on ${length === 1 ? 'the node' : `all ${length} nodes`}${owner}`);
}

/** Their agents are known by name, also where an operator makes them. */
const IS_KNOWN: ReadonlySet<string> = new Set(['cilium', 'calico']);

function lookAt(text: string): string {
  const [, namespace = 'kube-system'] = /^\S+ ([^/\s]+)\//.exec(text) ?? [];
  return `\`kubectl get pods -n ${namespace} -o wide\` and \`kubectl get events -n ${namespace}\` say more.`;
}

function admit(step: InstallStep, { platform }: Observation): Admission {
  if (platform?.kind !== 'read') return wait('the Kubernetes API');
  return isApplied(step, platform.value) ? wait(`${step.args.title} to be ready`) : GO;
}

type Wanted = Pick<InstallStep, 'args'>;

/** By Ichor as the file wants it, or by somebody else. */
function isApplied(step: Wanted, platform: PlatformObservation): boolean {
  const installed = platform.addons.find(({ name }) => name === step.args.addon);
  if (installed === undefined) return runningFor(step, platform).length > 0;
  return isAsWanted(step, installed, platform) && installed.handedOver.length === 0;
}

function isAsWanted(step: Wanted, addon: AddonObservation, platform: PlatformObservation): boolean {
  return isCurrent(step, addon) && missingOf(step, addon, platform).length === 0;
}

/** Objects that Git has taken over and then removed are not missing. */
function missingOf(step: Wanted, { missing }: AddonObservation, platform: PlatformObservation): readonly string[] {
  const isGits = step.args.isOnce === true && runningFor(step, platform).some(({ isIchors }) => !isIchors);
  return isGits ? [] : missing;
}

/** Objects that a new cluster gets only once are not applied again when the file changes. */
function isCurrent({ args }: Wanted, { digest }: AddonObservation): boolean {
  return digest !== undefined && (args.isOnce === true || digest === args.digest);
}

async function run(step: InstallStep, context: StepContext): Promise<ActionOutcome> {
  const { addons, cluster, confirmed, signal, report } = context;
  const own = recipesOf(cluster).find(({ name }) => name === step.args.addon);
  const inGit = step.args.digest.startsWith(FROM_GIT) ? await context.cniInGit?.(signal) : undefined;
  const held = inGit?.kind === 'held' ? inGit.chart : undefined;
  const recipe = own === undefined || held === undefined ? own : heldRecipe(own, held);
  const session = context.kubernetes?.();
  if (session === undefined || addons === undefined || recipe === undefined)
    return { kind: 'retry', why: 'the Kubernetes API to answer' };
  const given = await handOver(session.objects, recipe.name, signal);
  if (given.length > 0) report(`${given.length} objects belong to others now, and are left to them`);
  const platform = context.observation.platform === undefined ? undefined : valueOf(context.observation.platform);
  const installed = platform?.addons.find(({ name }) => name === recipe.name);
  if (platform !== undefined && installed !== undefined && isAsWanted(step, installed, platform))
    return { kind: 'accepted' };
  const missing =
    recipe.name === 'cni' ? await missingLinks({ ...context, ...(held && { values: held.source.values }) }) : undefined;
  if (missing !== undefined)
    throw new IchorError('refused', `${recipe.title} would find no link to work on: in its values ${missing}`, {
      hint: 'Name one that every node has, or a pattern. Nothing of it was applied.',
    });
  const obstacle = await featureGate(recipe.name, context);
  if (obstacle !== undefined) return { kind: 'retry', why: obstacle };
  if (installed === undefined && (await runsAlready(recipe.name, cluster, session, signal))) {
    report('it runs already, installed by somebody else, and is left as it is');
    const inventory = { title: recipe.title, digest: step.args.digest, objects: [] };
    await writeInventory(session.objects, recipe.name, inventory, { signal });
    return { kind: 'accepted' };
  }
  const outcome = await addons.install(recipe, {
    session,
    digest: step.args.digest,
    ...optional('settings', settingDigests(recipe, context.digest)),
    force: confirmed.has(`overwrite:addon/${recipe.name}`),
    signal,
    report,
    readNodeFile: (node, path) => readNodeFile(context, node, path),
  });
  if (outcome.kind === 'waiting') return { kind: 'retry', why: outcome.waitingFor };
  for (const foreign of outcome.leftAlone) report(`left alone: ${foreignText(foreign)}`);
  return { kind: 'accepted' };
}

/** Add-ons that are already as the file wants them get no step. The kind itself decides, so that planning and running never disagree. */
export function planAddons(draft: Draft): readonly Finding[] {
  return recipesOf(draft.input.cluster).flatMap((recipe) => {
    const findings = planAddon(draft, recipe);
    planProof(draft, recipe);
    return findings;
  });
}

function planAddon(draft: Draft, recipe: Recipe): readonly Finding[] {
  const { cluster, observation, digest } = draft.input;
  const installed = (observation.platform && valueOf(observation.platform))?.addons.find(
    ({ name }) => name === recipe.name,
  );
  const isCni = recipe.name === 'cni';
  const isHeld = isCni && observation.cniInGit?.kind === 'read' && observation.cniInGit.value !== null;
  const isOnce = recipe.onlyMissing === true || isHeld || isGitsOwn(cluster, installed?.digest);
  const wanted = `${isHeld ? FROM_GIT : ''}${digest(recipeText(recipe))}`;
  const args: InstallStep['args'] = {
    addon: recipe.name,
    title: recipe.title,
    product: recipe.product,
    digest: wanted,
    next: recipe.next ?? '',
    ...(isOnce ? { isOnce: true } : {}),
    ...(observation.platform?.kind === 'unread' && mayClusterExist(draft) && { isUnseen: true }),
    ...(recipe.needsNoNetwork === true ? { needsNoNetwork: true } : {}),
  };
  const platform = observation.platform === undefined ? undefined : valueOf(observation.platform);
  const isComing = draft.steps.some(({ kind }) => kind === 'kubernetes-api' || kind === 'node-ready');
  if (observation.kubernetes.kind === 'unread' && !isComing) return [];
  const needsNetwork = recipe.name !== 'cni' && recipe.onlyMissing !== true && recipe.needsNoNetwork !== true;
  if (needsNetwork && lacksNetwork(draft)) return [waitsForNetwork(recipe)];
  const other = platform === undefined ? undefined : otherProduct({ args }, platform);
  if (other !== undefined) {
    const rule = isCni ? 'other-cni' : 'other-gitops';
    return [findingAt(cluster, { severity: 'error', rule, ...other }, isCni ? ['network', 'cni'] : ['gitops'])];
  }
  const isThere = platform !== undefined && isApplied({ args }, platform);
  const joining = isCni && isThere ? joiningNodes(draft) : [];
  const changes = isOnce ? [] : changedSettings(installed?.settings, settingDigests(recipe, digest));
  const step = installAddon.make(draft, {
    item: recipe.name,
    args: isThere
      ? { ...args, isApplied: true }
      : { ...args, ...(installed?.digest !== undefined && { isUpdate: true }), ...(changes.length > 0 && { changes }) },
    because: isThere
      ? waitText(installed, joining)
      : args.isUnseen
        ? `the add-ons of the cluster could not be read${isCni ? originText(observation) : ''}`
        : installText(recipe, installed, observation),
    impact: isThere ? 'none' : 'live',
    preconditions: ['no other network runs in the cluster', 'its objects belong to nobody else'],
    waitsFor: planned(draft, [
      'kubernetes-api',
      ...earlierSteps(draft, recipe),
      ...joining.map((node) => `node-ready/${node}`),
    ]),
    waitingFor: isCni ? `${recipe.title} to be ready on every node` : `${recipe.title} to run`,
    estimateMs: ESTIMATES_MS.installAddon,
  });
  if (joining.length === 0 && judge(step, observation).kind === 'done') return [];
  const held =
    recipe.name === 'kube-vip' ? heldVip(draft) : isCni && installed !== undefined ? heldCni(draft) : undefined;
  if (held !== undefined) return [held];
  draft.steps.push(step);
  return isCni ? gitFindings(recipe, cluster, observation) : [];
}

/** Nodes that register in this plan: the CNI's agent comes to them by itself. */
function joiningNodes({ steps, input }: Draft): readonly string[] {
  return steps.flatMap(({ kind, node = '' }) =>
    kind === 'node-ready' && registeredNode(node, input.observation) === undefined ? node : [],
  );
}

function waitText(installed: AddonObservation | undefined, joining: readonly string[]): string {
  if (joining.length > 0) return `it is installed, and has yet to start on ${joining.join(', ')}`;
  return `it is installed, and waits for ${installed?.unready[0] ?? 'its pods'}`;
}

function installText({ name, title }: Recipe, installed: AddonObservation | undefined, seen: Observation): string {
  if (installed !== undefined) return `the cluster does not have ${title} as the file wants it`;
  return `the cluster has no ${title}${name === 'cni' ? originText(seen) : ''}`;
}

/** A feature comes after what Git brings, which may have it, and after its nodes are what they are to be. */
function earlierSteps(draft: Draft, { name, proof, onlyMissing, needsNoNetwork }: Recipe): readonly string[] {
  // Until the control planes have given an address up, nobody else may announce it.
  if (needsNoNetwork === true) return draft.steps.flatMap(({ id, kind }) => (CHANGE_CONFIGS.has(kind) ? [id] : []));
  if (name === 'cni' || onlyMissing === true) return [];
  const network = ['install-addon/cni', 'try-addon/cni', 'install-addon/kept-secrets', ...apiOutages(draft)];
  if (name === 'gitops') return network;
  const ofNodes = draft.steps.filter(({ node }) => node !== undefined && proof?.nodes?.includes(node) === true);
  return [...network, 'install-addon/gitops', ...ofNodes.map(({ id }) => id)];
}

/** The steps during which the only control plane serves no API. */
function apiOutages({ input, steps }: Draft): readonly string[] {
  const [only, ...others] = controlPlanes(input.cluster);
  const isOutage = ({ node, impact }: Step): boolean =>
    node === only?.name && ['restart', 'reboot', 'resize', 'upgrade'].includes(impact);
  return others.length > 0 ? [] : steps.filter(isOutage).map(({ id }) => id);
}

const CHANGE_CONFIGS: ReadonlySet<string> = new Set(['change-config', 'change-network', 'reboot-for-config']);

/** Before there is a pod network, only its own pods run, and with `cni: none` somebody else must install it. */
function lacksNetwork({ input }: Draft): boolean {
  const { cni } = input.cluster.network;
  if (cni.kind !== 'none' || cni.install !== undefined) return false;
  const { kubernetes } = input.observation;
  return kubernetes.kind === 'unread' || !kubernetes.value.nodes.some(({ ready }) => ready);
}

function waitsForNetwork({ title }: Recipe): Finding {
  return {
    severity: 'notice',
    rule: 'waits-for-cni',
    message: `${title} is not installed yet: its pods need a network, and the file says \`cni: none\``,
    hint: 'Run `ichor apply` again once the CNI runs, or name it in `network.cni`.',
  };
}
