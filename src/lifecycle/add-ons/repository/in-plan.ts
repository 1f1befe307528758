/** Chooses the repository's findings that a plan prints. */
import type { AddonInstaller } from '../../../addons/installer.ts';
import type { GitFiles } from '../../../addons/git/held-chart.ts';
import { memoizeByObject, onceFor } from '../../../base/once.ts';
import { servedApis } from '../../../kubernetes/addons/kinds.ts';
import { isAccepted } from '../../../spec/accept.ts';
import type { Finding } from '../../../spec/finding.ts';
import type { Plan } from '../../core/plan/plan.ts';
import type { RunDeps } from '../../core/runner/operation.ts';
import { installsGitOps } from '../first-sync.ts';
import { checkRepository } from './check.ts';

/** A run plans several times, and its files stay the same. */
const checksOf = memoizeByObject<AddonInstaller, Map<GitFiles | undefined, Promise<readonly Finding[]>>>(
  () => new Map(),
);

/** A plan that leads to a first sync gets all findings. Any other gets those that hold for the running cluster. */
export async function findRepositoryProblems(
  { cluster, tools }: RunDeps,
  plan: Plan,
  signal: AbortSignal,
  syncsAnew: boolean = plan.steps.some(installsGitOps),
): Promise<readonly Finding[]> {
  const { addons } = tools;
  if (addons === undefined) return [];

  const { files } = addons.gitItems;
  const all = await onceFor(checksOf(addons), files, () => checkRepository(cluster, addons.sources, signal, files));

  // The check of the chain reports a missing key under its own rule.
  const told = new Set([...plan.findings, ...(plan.accepted ?? [])].map(({ message }) => message));
  const open = all.filter((one) => !isAccepted(one) && !told.has(one.message));
  if (syncsAnew) return open;

  const isOfOperator = ({ rule }: Finding): boolean => rule === 'git-operator-with-objects';
  const session = open.some(isOfOperator) ? tools.kubernetes?.() : undefined;

  // The notice is true of the repository. Only a cluster that is seen to serve the kind makes it needless, so a failed read keeps it.
  const served = session && (await servedApis(session.objects, { signal }).catch((): readonly string[] => []));
  signal.throwIfAborted();

  return open.filter((one) =>
    isOfOperator(one) ? served?.includes(one.subject ?? '') === false : one.rule !== 'git-key-missing',
  );
}
