/** Plans the add-ons of the cluster file: install or update, restart, test. */
import { type Recipe, runsNoPods } from '../../addons/recipe.ts';
import { recipeText, recipesOf } from '../../addons/recipes.ts';
import { disruptsPods, isDowngrade, versionChange, rollbackHint } from '../../addons/upgrade-path.ts';
import { VOLUME_BACKUP } from '../../catalog/features/volume-backup.ts';
import { FROM_GIT } from '../../kubernetes/addons/inventory.ts';
import type { AddonObservation } from '../../kubernetes/addons/observe.ts';
import { registeredNode } from '../../observe/facts/kubernetes-nodes.ts';
import { valueOf, type Observation } from '../../observe/facts/observation.ts';
import { byRule } from '../../reference/rules/rules.ts';
import { whoTurnsCniOff } from '../../render/configured.ts';
import type { Finding } from '../../spec/finding.ts';
import { findingAt } from '../../spec/lint/rule.ts';
import { controlPlanes } from '../../spec/model.ts';
import { mayClusterExist } from '../bring-up/index.ts';
import { kubeVipDelayFinding } from '../config/index.ts';
import { requestConsent, plannedStepIds, type Draft } from '../core/step/draft.ts';
import { ESTIMATES_MS } from '../core/step/estimates.ts';
import type { Step } from '../core/step/step.ts';
import { unresolvedAddonFindings, updateFindings } from './addon-findings.ts';
import {
  addonState,
  isApplied,
  keyPathOf,
  needsUpdate,
  needsWrite,
  neededRepairs,
  wantedRecipes,
  type AddonState,
  type WantedAddon,
} from './addon-state.ts';
import { gitFindings, isManagedByGitOps, originText } from './cni-from-git.ts';
import { backupDelayFinding } from './held-backups.ts';
import { cniDelayFinding } from './held-cni.ts';
import { findProductConflict } from './running-product.ts';
import { installAddon, type InstallStep } from './steps/install-addon.ts';
import { restartAddon } from './steps/restart-addon.ts';
import { planAddonTest, isHeldBack } from './steps/try-addon.ts';
import { chainFindings } from './chain-findings.ts';
import { gitOpsToolOf, leavesCniToUser } from '../../spec/bootstrap/roles.ts';
import { unnamedKeyFindings } from './unnamed-keys.ts';
import { releaseNameFindings } from './argocd-release.ts';
import { revertOfCni } from './cni-revert.ts';

export function planAddons(draft: Draft): readonly Finding[] {
  const { cluster, observation } = draft.input;
  // The missing part of a chain may be its CNI or its GitOps tool.
  const recipes = wantedRecipes(cluster, observation).filter(
    ({ follows }) => !follows || !cluster.bootstrap?.unreadable,
  );
  const findings: Finding[] = [];

  for (const recipe of recipes) {
    findings.push(...planAddon(draft, recipe));
    planAddonTest(draft, recipe);
  }

  return [...findings, ...chainFindings(draft, recipes)];
}

function planAddon(draft: Draft, recipe: Recipe): readonly Finding[] {
  const { cluster, observation } = draft.input;
  const isCni = recipe.name === 'cni';
  const isClusterStarting = draft.steps.some(({ kind }) => kind === 'kubernetes-api' || kind === 'node-ready');
  if (observation.kubernetes.kind === 'unread' && !isClusterStarting) return [];

  // A run reaches the add-ons only through a control plane of the file.
  const isUnread = observation.platform?.kind === 'unread';
  if (isUnread && controlPlanes(cluster).every(({ name }) => draft.barred.has(name))) return [];

  const needsNetwork = !isCni && recipe.onlyMissing !== true && recipe.needsNoNetwork !== true;
  if (needsNetwork && lacksNetwork(draft)) return [missingCniFinding(draft, recipe)];

  const state = addonState(recipe.name, observation);
  // A new node still waits for the CNI's agent.
  if (state.isLeftToGit === true && !isCni) return [];

  const wanted = wantedAddon(draft, recipe, state);
  const path = keyPathOf(recipe);
  const platform = observation.platform && valueOf(observation.platform);
  const other = platform && findProductConflict({ args: wanted }, platform);
  if (other !== undefined) {
    const rule = isCni ? 'other-cni' : 'other-gitops';
    return [findingAt(cluster, { severity: 'error', rule, ...other }, path)];
  }

  const update = planUpdate(draft, recipe, wanted, state);
  const findings = [
    ...unresolvedAddonFindings(wanted, state),
    ...unnamedKeyFindings(recipe, state, draft.input),
    ...releaseNameFindings(recipe, wanted, observation),
    ...update.findings,
  ].map((one) => findingAt(cluster, one, path));
  if (findings.some(({ severity }) => severity === 'error')) return findings;

  const step = installStep(draft, recipe, { ...wanted, ...update.args }, state);
  const delayFinding = step && addonDelayFinding(draft, step, state);
  if (delayFinding !== undefined) return [...findings, delayFinding];

  if (step !== undefined) draft.steps.push(step);
  planRestart(draft, recipe, step, state);
  return [...findings, ...(isCni && step !== undefined ? gitFindings(recipe, step, draft.input) : [])];
}

function addonDelayFinding(draft: Draft, { args }: InstallStep, { installed }: AddonState): Finding | undefined {
  if (args.addon === 'kube-vip') return kubeVipDelayFinding(draft);
  if (installed === undefined) return undefined;
  if (args.addon === VOLUME_BACKUP.name && args.isApplied !== true) return backupDelayFinding(draft);

  return args.addon === 'cni' ? cniDelayFinding(draft) : undefined;
}

function wantedAddon(draft: Draft, recipe: Recipe, { installed, foreign }: AddonState): WantedAddon {
  const { cluster, observation, digest, confirmed } = draft.input;
  const { name, title, product } = recipe;
  const consent = { subject: `addon/${name}`, need: 'override' } as const;
  const adoption = `Ichor takes over ${title}, and the cluster file's version and values replace the running ones`;
  const adopts =
    foreign === undefined
      ? confirmed?.has(`adopt:addon/${name}`) === true
      : requestConsent(draft, { ...consent, action: 'adopt', loss: adoption });
  const overwrites = adopts || confirmed?.has(`overwrite:addon/${name}`) === true;
  const isHeld = name === 'cni' && observation.cniInGit?.kind === 'read' && observation.cniInGit.value !== null;
  const isOnce = recipe.onlyMissing === true || isHeld || (!adopts && isManagedByGitOps(cluster, installed?.digest));

  return {
    addon: name,
    title,
    product,
    digest: `${isHeld ? FROM_GIT : ''}${digest(recipeText(recipe))}`,
    ...(isOnce && { isOnce }),
    ...(recipe.item !== undefined && gitOpsToolOf(cluster) !== undefined && { goesToGit: true }),
    ...(recipe.onlySyncs !== undefined && { onlySyncs: recipe.onlySyncs }),
    ...(adopts && { adopts }),
    ...(overwrites && { overwrites }),
  };
}

interface PlannedUpdate {
  readonly args: Partial<InstallStep['args']>;
  readonly findings: readonly Finding[];
}

/** Returns the step arguments and findings for updating an add-on that is already running. */
function planUpdate(draft: Draft, recipe: Recipe, wanted: WantedAddon, state: AddonState): PlannedUpdate {
  const { installed, foreign } = state;
  const running =
    foreign ?? (installed?.digest !== undefined || installed?.release !== undefined ? installed : undefined);
  if (running === undefined || isApplied(wanted, state)) return { args: {}, findings: [] };

  const repairs = [
    ...neededRepairs(wanted, state),
    ...(installed?.handedOver.length && !wanted.adopts ? ['stop managing objects that have another owner'] : []),
  ];
  if (!needsUpdate(wanted, state)) return { args: { isUpdate: true, changes: repairs }, findings: [] };

  // The consent is unnecessary if the file now has the edited values, but that is not known until the add-on is rendered.
  if (installed?.edits !== undefined && wanted.adopts !== true) {
    const loss = `the update of ${recipe.title} undoes other people's edits. Without this consent, the update stops if it finds such an edit`;
    requestConsent(draft, { action: 'overwrite', subject: `addon/${recipe.name}`, loss, need: 'optional' });
  }

  const change = versionChange(recipe, running);
  const findings = updateFindings(recipe, change, running.preview);

  if (change !== undefined && isDowngrade(change) && findings.every(({ severity }) => severity !== 'error')) {
    const loss = `${recipe.title} is downgraded from ${change.from} to ${change.to}, which may be unable to read the newer version's data`;
    requestConsent(draft, { action: 'downgrade', subject: `addon/${recipe.name}`, loss, need: 'required' });
  }

  const changes = [
    ...(foreign === undefined ? [] : [`take it over from ${foreign.owner}`]),
    ...(running.changes ?? []),
    ...repairs,
  ];
  const args: PlannedUpdate['args'] = {
    isUpdate: true,
    ...change,
    ...(changes.length > 0 && { changes }),
    ...(disruptsPods(recipe) && { disruptsPods: true }),
    wayBack: rollbackHint(running, change),
    ...(recipe.name === 'cni' &&
      revertOfCni({ recipe, wanted, state, isNewVersion: change !== undefined }, draft.input.observation)),
  };

  return { args, findings };
}

/** Returns undefined if the add-on matches the file and is ready. */
function installStep(
  draft: Draft,
  recipe: Recipe,
  wanted: WantedAddon & PlannedUpdate['args'],
  state: AddonState,
): InstallStep | undefined {
  const { observation } = draft.input;
  const isCni = recipe.name === 'cni';
  const isAlreadyApplied = isApplied(wanted, state);
  const isUnseen = observation.platform?.kind === 'unread' && mayClusterExist(draft);
  const joining = isCni && isAlreadyApplied ? joiningNodes(draft) : [];
  if (isCni && isAlreadyApplied && joining.length === 0 && isOthersRollout(state, observation)) return undefined;

  const { version, origin, digest } = draft.input.chainSources?.find(({ addon }) => addon === recipe.name) ?? {};
  const step = installAddon.make(draft, {
    item: recipe.name,
    args: {
      ...wanted,
      next: recipe.next ?? '',
      version,
      origin,
      ...(isUnseen && { isUnseen }),
      ...(isUnfinishedGitOps(state, observation) && { isUnfinished: true }),
      ...(recipe.needsNoNetwork !== undefined && { needsNoNetwork: recipe.needsNoNetwork }),
      ...(runsNoPods(recipe) && { runsNoPods: true }),
      ...(recipe.onlySyncs && { connects: recipe.product === 'flux' ? 'Flux' : 'Argo CD' }),
      ...(precedesItsNeeds(recipe, wanted, observation) && { awaitsOnlyAgent: true }),
      ...(draft.input.cluster.nodes.some(({ name }) => isHeldBack(draft, recipe.name, name)) && { isHeldBack: true }),
      ...(isAlreadyApplied && { isApplied: true }),
    },
    because: isAlreadyApplied
      ? waitText(state.installed, joining)
      : isUnseen
        ? `the add-ons of the cluster could not be read${isCni ? originText(observation) : ''}`
        : installText(recipe, state, observation),
    impact: isAlreadyApplied ? 'none' : 'live',
    // A saved plan must not install another chart than it has shown.
    facts: digest === undefined ? [] : [{ path: `git/${recipe.name}`, digest }],
    preconditions: ['no other CNI runs in the cluster', 'its objects have no other owner'],
    waitsFor: plannedStepIds(draft, [
      'kubernetes-api',
      ...earlierSteps(draft, recipe),
      ...joining.map((node) => `node-ready/${node}`),
    ]),
    waitingFor: isCni
      ? `${recipe.title} to be ready on every node`
      : `${recipe.title} to ${runsNoPods(recipe) ? 'be applied' : 'run'}`,
    estimateMs: runsNoPods(recipe) ? ESTIMATES_MS.applyObjects : ESTIMATES_MS.installAddon,
  });

  return joining.length === 0 && installAddon.judge(step, observation).kind === 'done' ? undefined : step;
}

function isUnfinishedGitOps({ installed }: AddonState, { platform }: Observation): boolean {
  if (installed?.name !== 'gitops' || (platform && valueOf(platform))?.synced !== undefined) return false;
  return installed.digest === undefined || installed.unready.length > 0;
}

/** A CNI that has another owner, and has given every node a network, leaves a plan nothing to wait for or to test. */
function isOthersRollout({ foreign, isLeftToGit }: AddonState, { kubernetes }: Observation): boolean {
  const nodes = valueOf(kubernetes)?.nodes ?? [];
  return (foreign !== undefined || isLeftToGit === true) && nodes.length > 0 && nodes.every(({ ready }) => ready);
}

/** In a chain, the CNI's other pods may need what comes later: Hubble Relay needs DNS, and perhaps a certificate from cert-manager. */
function precedesItsNeeds({ name, follows }: Recipe, { isUpdate }: PlannedUpdate['args'], seen: Observation): boolean {
  const { hasDns } = (seen.platform && valueOf(seen.platform)) ?? {};
  return name === 'cni' && follows !== undefined && !(isUpdate === true && hasDns === true);
}

function planRestart(draft: Draft, recipe: Recipe, install: InstallStep | undefined, state: AddonState): void {
  const { installed, foreign } = state;
  const hasReaders = foreign === undefined ? installed?.readers !== undefined : install?.args.adopts === true;
  const followsUpdate = install !== undefined && hasReaders && needsWrite(install.args, state);
  if (!followsUpdate && installed?.stale === undefined) return;

  restartAddon.add(draft, {
    item: recipe.name,
    args: {
      addon: recipe.name,
      title: recipe.title,
      workloads: followsUpdate ? undefined : installed?.stale,
      // A restart that completes an update does not wait for another maintenance window.
      disruptsPods: (disruptsPods(recipe) && install?.args.disruptsPods !== true) || undefined,
      wayBack: install?.args.wayBack,
    },
    because: followsUpdate
      ? 'pods read their config only when they start'
      : 'the pods started before their config changed',
    impact: 'live',
    waitsFor:
      install === undefined ? plannedStepIds(draft, ['kubernetes-api', ...earlierSteps(draft, recipe)]) : [install.id],
    waitingFor: `the pods of ${recipe.title} to run its current config`,
    estimateMs: ESTIMATES_MS.tryAddon,
  });
}

/** Nodes that register during this plan. The CNI's agent starts on them automatically. */
function joiningNodes({ steps, input }: Draft): readonly string[] {
  return steps.flatMap(({ kind, node = '' }) =>
    kind === 'node-ready' && registeredNode(node, input.observation) === undefined ? node : [],
  );
}

function waitText(installed: AddonObservation | undefined, joining: readonly string[]): string {
  if (joining.length > 0) return `it is installed, and has yet to start on ${joining.join(', ')}`;
  return `it is installed, and waits for ${installed?.unready[0] ?? 'its pods'}`;
}

function installText(
  { name, title, item, onlySyncs }: Recipe,
  { installed, foreign }: AddonState,
  seen: Observation,
): string {
  const origin = item?.inGit === undefined ? 'the cluster file' : 'its definition in Git';
  if ((installed ?? foreign) !== undefined) return `${title} differs from ${origin}`;
  if (item !== undefined || onlySyncs === true) return `the cluster lacks ${title}, which comes from ${origin}`;
  return `the cluster has no ${title}${name === 'cni' ? originText(seen) : ''}`;
}

/** The steps that an add-on waits for. A feature's add-on waits for its nodes' changes, and for GitOps, which may install it first. */
function earlierSteps(draft: Draft, { name, proof, onlyMissing, needsNoNetwork, follows }: Recipe): readonly string[] {
  if (follows !== undefined)
    return [...follows.flatMap(stepsOfAddon), ...(name === 'cni' || needsNoNetwork === true ? [] : apiOutages(draft))];

  // The add-on must not announce an address until the control planes have released it.
  if (needsNoNetwork === true) return draft.steps.flatMap(({ id, kind }) => (CHANGE_CONFIGS.has(kind) ? [id] : []));
  if (name === 'cni' || onlyMissing === true) return [];

  const network = [
    'install-addon/cni',
    'restart-addon/cni',
    'try-addon/cni',
    'install-addon/kept-secrets',
    ...apiOutages(draft),
  ];
  if (name === 'gitops') return network;

  const ofNodes = draft.steps.filter(({ node }) => node !== undefined && proof?.nodes?.includes(node) === true);
  const chain = recipesOf(draft.input.cluster).flatMap((one) => (one.item === undefined ? [] : stepsOfAddon(one.name)));
  return [...new Set([...network, ...chain]), 'install-addon/gitops', ...ofNodes.map(({ id }) => id)];
}

function stepsOfAddon(name: string): readonly string[] {
  return ['install-addon', 'restart-addon', 'try-addon'].map((kind) => `${kind}/${name}`);
}

/** The steps during which the only control plane serves no API. */
function apiOutages({ input, steps }: Draft): readonly string[] {
  const [only, ...others] = controlPlanes(input.cluster);
  const isOutage = ({ node, impact }: Step): boolean =>
    node === only?.name && ['restart', 'reboot', 'resize', 'upgrade'].includes(impact);
  return others.length > 0 ? [] : steps.filter(isOutage).map(({ id }) => id);
}

const CHANGE_CONFIGS: ReadonlySet<string> = new Set(['change-config', 'change-network', 'reboot-for-config']);

/** True if the file leaves the CNI to the user (`cni: none`) and no node is Ready, so other pods cannot run yet. */
function lacksNetwork({ input }: Draft): boolean {
  if (!leavesCniToUser(input.cluster)) return false;
  const { kubernetes } = input.observation;
  return kubernetes.kind === 'unread' || !kubernetes.value.nodes.some(({ ready }) => ready);
}

function missingCniFinding({ input }: Draft, { title }: Recipe): Finding {
  return {
    ...byRule('waits-for-cni'),
    message: `${title} is not installed yet: its pods need a network, and ${whoTurnsCniOff(input.cluster)}`,
    hint: 'Run `ichor apply` again once the CNI runs, or set a CNI in `network.cni`.',
  };
}
