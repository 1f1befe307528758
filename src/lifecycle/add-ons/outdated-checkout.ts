/** Checks that the checkout has the commit that the cluster has synced: for an empty plan, and before a rebuild takes its chain from there. */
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
import type { Plan } from '../core/plan/plan.ts';
import type { Ending, Run, RunDeps } from '../core/runner/operation.ts';
import { completeFromGit, folderText } from './chain-sources.ts';
import { withRemarks } from '../core/runner/remarks.ts';

export interface CheckoutVerdict {
  readonly finding?: Finding;
  /** Present if the rebuild would install something else than what runs. */
  readonly consent?: Consent;
}

/**
 * An empty plan misleads if a newer cluster file was merged on the Git server. This is a notice, since most commits change only applications,
 * and a checkout that cannot be compared gets none.
 */
export function findCheckoutBehind(
  { cluster, gitHistory }: RunDeps,
  { steps }: Plan,
  { platform }: Observation,
): readonly Finding[] {
  const { checkout } = repositoryToRead(cluster) ?? {};
  const { synced } = (platform && valueOf(platform)) ?? {};
  if (steps.length > 0 || checkout === undefined || gitHistory === undefined || synced === undefined) return [];
  const state = checkoutState(gitHistory(checkout), synced);
  return state.kind === 'behind' ? [{ ...BEHIND, severity: 'notice', message: lackText(checkout, state) }] : [];
}

/** A run does not print an empty plan, so its last line has the finding. */
export function withCheckoutBehind({ plan }: Run, ending: Ending): Ending {
  const behind = plan.findings.find(({ rule }) => rule === BEHIND.rule);
  if (behind === undefined || ending.exit !== 0) return ending;
  const hint = ending.hint ?? `${BEHIND.hint} If that changes the cluster file, apply it.`;
  return { ...withRemarks(ending, [behind.message]), hint };
}

const BEHIND = {
  rule: 'checkout-behind',
  hint: 'Run `git pull` there, on the branch that the cluster follows.',
} as const;

function lackText(checkout: string, { commit, isFetched }: Extract<CheckoutState, { kind: 'behind' }>): string {
  const verb = isFetched ? 'has not merged' : 'lacks';
  return `the checkout ${folderText(checkout)} ${verb} commit ${shortCommit(commit)}, which the cluster has synced`;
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
      ? { kind: 'unknown', why: 'the cluster does not report which commit it has synced' }
      : checkoutState(gitHistory(checkout), seen.synced ?? []);
  if (state.kind === 'current') return {};
  if (state.kind === 'unknown') {
    const message = `Ichor cannot tell whether the checkout ${folderText(checkout)} is up to date: ${state.why}`;
    const hint =
      'The new cluster will use the versions in that directory. Make sure they are up to date, for example with `git pull`.';
    return { finding: { ...byRule('checkout-not-compared'), message, hint } };
  }

  const lack = lackText(checkout, state);
  const differences = await readDifferences(deps, signal);
  if (differences.length === 0)
    return {
      finding: {
        ...BEHIND,
        severity: 'notice',
        message: `${lack}, but Ichor found no difference between its bootstrap chain and the cluster`,
      },
    };

  const message = `${lack}, and its bootstrap chain differs from the cluster: ${differences.join('; ')}`;
  return { finding: { ...BEHIND, severity: 'warning', message }, consent: OUTDATED_CHAIN };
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

  // A CNI that cannot be read from Git is installed with the file's values, and the plan warns of that.
  return (await tools.cniInGit?.(signal).catch(() => undefined))?.kind === 'held';
}

/**
 * Items with a chart of their own count too, since their helmfile or the cluster file is usually in the same clone. An item that cannot be
 * compared counts as different.
 */
async function readDifferences(deps: RunDeps, signal: AbortSignal): Promise<readonly string[]> {
  const { cluster, tools } = deps;
  const server = tools.kubernetes?.()?.objects;
  const sources = tools.addons?.sources;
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
