/** Derives an add-on's state from an observation. The planner and the steps share this code, so they never disagree. */
import type { RunningProduct } from '../../kubernetes/addons/observe.ts';
import type { Judgement } from '../core/step/step-kind.ts';
import type { AddonObservation, ForeignAddon } from '../../kubernetes/addons/observe.ts';
import { valueOf, type Observation } from '../../observe/facts/observation.ts';
import type { Recipe } from '../../addons/recipe.ts';
import { recipesOf } from '../../addons/recipes.ts';
import type { Cluster } from '../../spec/model.ts';

export interface AddonState {
  readonly installed: AddonObservation | undefined;
  readonly foreign: ForeignAddon | undefined;
  /** Git owns this item of the bootstrap chain, so Ichor writes nothing. */
  readonly isLeftToGit?: boolean;
}

export type WantedAddon = {
  addon: string;
  title: string;
  product: string;
  digest: string;
  /** The add-on is installed once; later changes to the file do not reapply it. */
  isOnce?: true;
  /** Git will own the add-on, so it gets an inventory even if somebody else has installed it. */
  goesToGit?: true;
  /** A release of the bootstrap chain brings the GitOps tool. */
  onlySyncs?: true;
  /** Ichor takes the add-on over from its current owner. */
  adopts?: true;
  /** Other people's edits are undone. */
  overwrites?: true;
};

/** The file's add-ons. An add-on without a version in the file keeps its running version. */
export function wantedRecipes(cluster: Cluster, { platform }: Observation): readonly Recipe[] {
  const { addons = [], foreignAddons = [] } = (platform && valueOf(platform)) ?? {};
  return recipesOf(cluster, [...foreignAddons, ...addons]);
}

/** The add-on's key in the cluster file. */
export function keyPathOf({ name, item }: Recipe): readonly (string | number)[] {
  if (item !== undefined) return item.path;
  if (name === 'cni') return ['network', 'cni'];
  return name === 'gitops' ? ['gitops'] : ['features', name];
}

export function addonState(name: string, { platform }: Observation): AddonState {
  const {
    addons = [],
    foreignAddons = [],
    networkAgents = [],
    gitOpsTools = [],
    leftToGit = [],
  } = (platform && valueOf(platform)) ?? {};
  const installed = addons.find((addon) => addon.name === name);

  // An add-on that the observation has not compared shows its owner only through the product that runs.
  const [product] = (installed === undefined && { cni: networkAgents, gitops: gitOpsTools }[name]) || [];
  const foreign = foreignAddons.find((addon) => addon.name === name);

  return {
    installed,
    isLeftToGit: leftToGit.includes(name) || undefined,
    foreign:
      foreign ?? (product && !product.isIchors ? { name, owner: product.owner, ignored: [], unready: [] } : undefined),
  };
}

/** True if the chart or the manifests have to be applied, which may restart pods. */
export function needsUpdate(wanted: WantedAddon, { installed, foreign, isLeftToGit }: AddonState): boolean {
  if (isLeftToGit === true) return false;
  if (wanted.onlySyncs === true && installed === undefined) return true;
  if (foreign !== undefined) return wanted.adopts === true;
  if (installed?.digest === undefined) return true;
  if (wanted.isOnce === true) return false;

  // An add-on without recorded objects was installed before Ichor managed the cluster.
  return installed.digest !== wanted.digest || (installed.size > 0 && installed.changes !== undefined);
}

/** Lists the writes that the add-on needs besides an update: setting credentials, restoring deleted objects, and undoing edits if allowed. */
export function neededRepairs(wanted: WantedAddon, { installed, foreign, isLeftToGit }: AddonState): readonly string[] {
  if (isLeftToGit === true) return [];
  if (wanted.goesToGit === true && foreign !== undefined && installed === undefined)
    return ['record that it is installed'];

  const { missing = [], extraChanges = [], editedObjects = [], foreignSecretObjects = [] } = installed ?? {};

  return [
    ...extraChanges,
    ...(installed?.digest === undefined ? [] : missing.map((object) => `restore ${object}`)),
    ...(wanted.overwrites === true ? editedObjects.map((object) => `undo the edit of ${object}`) : []),
    ...(wanted.adopts === true ? foreignSecretObjects.map((object) => `adopt ${object}`) : []),
  ];
}

export function needsWrite(wanted: WantedAddon, state: AddonState): boolean {
  return needsUpdate(wanted, state) || neededRepairs(wanted, state).length > 0;
}

/** True if the add-on needs no more writes, so that a step only has to wait for it to be ready. */
export function isApplied(wanted: WantedAddon, state: AddonState): boolean {
  return !needsWrite(wanted, state) && (state.installed?.handedOver.length ?? 0) === 0;
}

interface Unready {
  /** The object, and why it is not ready. */
  readonly what: string;
  readonly runsNowhere?: true;
}

/** The first object that a step still waits for. With `awaitsOnlyAgent`, only the CNI's agent counts. */
export function unreadyObject(
  { addon, awaitsOnlyAgent }: { readonly addon: string; readonly awaitsOnlyAgent?: true },
  observation: Observation,
): Unready | undefined {
  if (awaitsOnlyAgent !== true) return firstOf(addonState(addon, observation).installed?.unready);

  const agents = (observation.platform && valueOf(observation.platform))?.networkAgents;
  return unreadyProduct(agents?.find(({ isReady }) => !isReady));
}

export function firstOf([what]: readonly string[] = []): Unready | undefined {
  return what === undefined ? undefined : { what };
}

export function unreadyProduct(product: RunningProduct | undefined): Unready | undefined {
  if (product === undefined || product.isReady) return undefined;

  return { what: `${product.object} (${product.why ?? 'not ready'})`, runsNowhere: product.runsNowhere };
}

export function awaitReadiness({ what, runsNowhere }: Unready, rollbackHint: string | undefined): Judgement {
  return {
    kind: 'pending',
    waitingFor: what,
    hint: [podsHint(what), rollbackHint].filter(Boolean).join(' '),
    runsNowhere,
  };
}

export function podsHint(object: string): string {
  const [, namespace = 'kube-system'] = /^\S+ ([^/\s]+)\//.exec(object) ?? [];
  return `\`kubectl get pods -n ${namespace} -o wide\` and \`kubectl get events -n ${namespace}\` show details.`;
}
