/** Checks before a wipe that the checkout, from which the new cluster gets its chain, has the commit that the old one has synced. */
import { checkoutState, type CheckoutState } from '../../addons/chain/checkout-state.ts';
import { itemDifference } from '../../addons/chain/item-difference.ts';
import { recipesOf } from '../../addons/recipes.ts';
import { messageOf } from '../../base/errors.ts';
import { shortCommit } from '../../base/git-history.ts';
import { listWorkloads } from '../../kubernetes/addons/observe.ts';
import { valueOf, type Observation } from '../../observe/facts/observation.ts';
import { byRule } from '../../reference/rules/rules.ts';
import type { Finding } from '../../spec/finding.ts';
import { repositoryToRead } from '../../spec/gitops.ts';
import type { Consent } from '../core/consent/consent.ts';
import type { RunDeps } from '../core/runner/operation.ts';
import { completeFromGit, folderText } from './chain-sources.ts';

export interface CheckoutVerdict {
  readonly finding?: Finding;
  /** Present if the rebuild would install something else than what runs. */
  readonly consent?: Consent;
}

/** Without `checkout`, Ichor fetches the repository, which is then current. */
export async function checkCheckout(
  deps: RunDeps,
  { platform }: Observation,
  signal: AbortSignal,
): Promise<CheckoutVerdict> {
  const { cluster, gitHistory } = deps;
  const { checkout } = repositoryToRead(cluster) ?? {};
  if (checkout === undefined || gitHistory === undefined || !(await installsFromCheckout(deps, signal))) return {};
  const seen = platform && valueOf(platform);
  const state: CheckoutState =
    seen === undefined
      ? { kind: 'unknown', why: 'the cluster cannot say which commit it has synced' }
      : checkoutState(gitHistory(checkout), seen.synced ?? []);
  if (state.kind === 'current') return {};
  const name = `the checkout ${folderText(checkout)}`;
  if (state.kind === 'unknown') {
    const message = `Ichor cannot tell whether ${name} is up to date: ${state.why}`;
    const hint =
      'The new cluster gets the versions in that folder. Run `git pull` there, or make sure in another way that they are current.';
    return { finding: { ...byRule('checkout-not-compared'), message, hint } };
  }
  const commit = `commit ${shortCommit(state.commit)}, which the cluster has synced`;
  const lack = state.isFetched ? `${name} has not merged ${commit}` : `${name} lacks ${commit}`;
  const about = {
    rule: 'checkout-behind',
    hint: 'Run `git pull` there, on the branch that the cluster follows.',
  } as const;
  const differences = await readDifferences(deps, signal);
  if (differences.length === 0)
    return {
      finding: {
        ...about,
        severity: 'notice',
        message: `${lack}, but no item of its chain is seen to differ from what runs`,
      },
    };
  const message = `${lack}, and its chain differs from what runs: ${differences.join('; ')}`;
  return { finding: { ...about, severity: 'warning', message }, consent: OUTDATED_CHAIN };
}

const OUTDATED_CHAIN: Consent = {
  action: 'skip',
  subject: 'bootstrap-check',
  loss: 'the new cluster gets its bootstrap chain from an outdated checkout, and the first sync replaces it at once',
  hint: '`git pull` updates the checkout.',
  need: 'required',
};

async function installsFromCheckout({ cluster, tools }: RunDeps, signal: AbortSignal): Promise<boolean> {
  if (recipesOf(cluster).some(({ item }) => item !== undefined)) return true;
  return (await tools.cniInGit?.(signal).catch(() => undefined))?.kind === 'held';
}

/**
 * Items with a chart of their own count too, since their helmfile or the cluster file is usually in the same clone. An item that cannot be
 * compared counts as different.
 */
async function readDifferences(deps: RunDeps, signal: AbortSignal): Promise<readonly string[]> {
  const { cluster, tools } = deps;
  const [server, sources] = [tools.kubernetes?.()?.objects, tools.addons?.sources];
  const differences: string[] = [];
  try {
    if (server === undefined || sources === undefined) throw new Error('no API server answers');
    const running = { server, sources, signal, workloads: await listWorkloads(server, { signal }) };
    for (const written of recipesOf(cluster).filter(({ name, item }) => item !== undefined || name === 'cni')) {
      const recipe = await completeFromGit(deps, written, signal).catch(() => undefined);
      if (recipe === written && written.item === undefined) continue;
      const difference = recipe ? await itemDifference(recipe, running) : `${written.title} cannot be read there`;
      if (difference !== undefined) differences.push(difference);
    }
  } catch (reason) {
    signal.throwIfAborted();
    differences.push(`not all of it could be compared (${messageOf(reason)})`);
  }
  return differences;
}
