/** Decides whether an update of the CNI can be reverted, and defines the step that restores its previous Helm values. */
import type { Recipe } from '../../addons/recipe.ts';
import { valueNamedBy } from '../../addons/release-changes.ts';
import { valueOf, type Observation } from '../../observe/facts/observation.ts';
import type { ActionOutcome, StepContext } from '../core/step/step-context.ts';
import { done, due, pending, type Judgement, type StepDefinition } from '../core/step/step-kind.ts';
import type { Texts } from '../core/step/step.ts';
import { addonCall } from './addon-call.ts';
import {
  addonState,
  podsHint,
  unreadyObject,
  wantedRecipes,
  type AddonState,
  type WantedAddon,
} from './addon-state.ts';

/** The values themselves may be secret, so they stay in Helm's record of the revision. */
export type PreviousValues = {
  previousRevision: number;
  /** The digest of the recipe that the revision came from. */
  previousDigest: string;
  /** The values that the update changes. */
  changedValues: Texts;
};

export interface CniUpdate {
  readonly recipe: Recipe;
  readonly wanted: WantedAddon;
  readonly state: AddonState;
  readonly isNewVersion: boolean;
}

/** Returns the values to go back to, or why there are none, as a clause that follows "since". */
export function revertOfCni(
  { recipe, wanted, state, isNewVersion }: CniUpdate,
  { flannel, platform }: Observation,
): PreviousValues | { lasts: string } | undefined {
  const { digest, release, changes = [] } = state.installed ?? {};
  const names = changes.flatMap((change) => valueNamedBy(change) ?? []);
  const agents = (platform && valueOf(platform))?.networkAgents ?? [];

  // The plan of the move says itself that there is no way back.
  if (flannel !== undefined) return undefined;
  if (isNewVersion) return { lasts: 'it installs a different version' };
  if (state.foreign !== undefined || wanted.adopts === true) return { lasts: `it takes over ${recipe.title}` };
  if (digest === undefined || agents.some(({ isReady }) => !isReady))
    return { lasts: 'it is a repair, and the previous values may be broken too' };
  if (names.includes('kubeProxyReplacement')) return { lasts: 'it switches between kube-proxy and its replacement' };
  if (release === undefined || names.length === 0 || names.length < changes.length)
    return { lasts: 'it is not a change of Helm values alone' };

  return { previousRevision: release.revision, previousDigest: digest, changedValues: names };
}

/** The revert is a new revision of Ichor's. After a `helm rollback`, the release would count as somebody else's. */
export function restoreCniValues({
  title,
  previousRevision: revision,
  previousDigest: digest,
}: WantedAddon & Partial<PreviousValues>): StepDefinition | undefined {
  if (revision === undefined || digest === undefined) return undefined;

  return {
    kind: 'revert-change',
    scope: 'control-planes',
    reads: [],
    readsKubernetes: true,
    readsPlatform: true,
    deadlineMs: 15 * 60_000,
    traits: () => ({ repairs: true, takesChangeBack: true }),
    describe: () => `restore the previous values of ${title}`,
    judge: (_step, observation, _before, accepted = 0) => judge(title, observation, accepted),
    action: { run: (_step, context) => run(revision, digest, context) },
  };
}

function judge(title: string, observation: Observation, accepted: number): Judgement {
  const { installed } = addonState('cni', observation);
  if (installed === undefined) return pending(`the objects of ${title}`);
  if (accepted === 0 || installed.stale !== undefined) return due(`${title} to get its previous values`);

  const unready = unreadyObject({ addon: 'cni', awaitsOnlyAgent: true }, observation)?.what;

  return unready === undefined ? done(`${title} runs with its previous values`) : pending(unready, podsHint(unready));
}

async function run(revision: number, digest: string, context: StepContext): Promise<ActionOutcome> {
  const { addons, cluster, observation } = context;
  const recipe = wantedRecipes(cluster, observation).find(({ name }) => name === 'cni');
  const session = context.kubernetes?.();
  if (!session || !addons || !recipe) return { kind: 'retry', why: 'the Kubernetes API to answer' };

  const call = addonCall(context, session);
  const outcome = await addons.restoreValues(recipe, { revision, digest }, call);
  if (outcome.kind === 'waiting') return { kind: 'retry', why: outcome.waitingFor };

  await addons.restart(recipe, call);

  return { kind: 'accepted' };
}
