/** Checks the part of the bootstrap chain that a plan may install. */
import { checkChain } from './check-chain.ts';
import { Forecast } from '../../addons/chain/forecast.ts';
import type { Recipe } from '../../addons/recipe.ts';
import { recipesOf } from '../../addons/recipes.ts';
import type { AddonSources } from '../../addons/sources.ts';
import { servedApis } from '../../kubernetes/addons/kinds.ts';
import { valueOf, type Observation, type PlatformObservation } from '../../observe/facts/observation.ts';
import { hasEtcd } from '../../observe/facts/node-state.ts';
import { configOf, configuredDns } from '../../render/configured.ts';
import { leavesCniToUser } from '../../spec/bootstrap/roles.ts';
import type { Finding } from '../../spec/finding.ts';
import { controlPlanes } from '../../spec/model.ts';
import type { PlanInput } from '../core/step/draft.ts';
import type { RunDeps } from '../core/runner/operation.ts';
import { podSecurityExemptions } from '../../talos/effective/pod-security.ts';
import { documentsOf } from '../../talos/effective/documents.ts';
import { configValues } from '../../talos/config-values.ts';
import { byRule } from '../../reference/rules/rules.ts';
import { gitOpsOf } from '../../spec/gitops.ts';
import { findSecretIfAllLocked, missingKeyProblem } from './repository/keys.ts';
import { completeFromGit, readChainSources, type ChainDeps } from './chain-sources.ts';
import { rebuiltReleaseFindings } from './argocd-release.ts';
import { olderVersionFindings } from './older-versions.ts';
import { readChainLinkFindings } from './pinned-links.ts';
import { readLoginFindings } from './repository-login.ts';

export type ChainReading = Pick<PlanInput, 'chainFindings' | 'chainSources'>;

/** Checks that a new cluster can get its chain and its repository. Without `bootstrap`, the chain is the CNI and the GitOps tool. */
export async function readChainBeforeWipe(deps: RunDeps, old: Observation, signal: AbortSignal): Promise<ChainReading> {
  const chain =
    deps.cluster.bootstrap === undefined
      ? recipesOf(deps.cluster).filter(({ name }) => name === 'cni' || name === 'gitops')
      : chainOf(deps);
  const { chainSources, chainFindings = [] } = await readChain(deps, undefined, signal, chain);

  return {
    chainSources,
    chainFindings: [
      ...chainFindings,
      ...(await readChainLinkFindings(deps, signal)),
      ...(await readLoginFindings(deps, old, signal)),
      ...(await olderVersionFindings(deps, chain, old, signal)),
      ...chain.flatMap((recipe) => rebuiltReleaseFindings(recipe, old)),
    ],
  };
}

/** What a plan must know of the items that it may install. Without `platform`, those are all. */
async function readChain(
  deps: RunDeps,
  platform: PlatformObservation | undefined,
  signal: AbortSignal,
  chain = chainOf(deps),
): Promise<ChainReading> {
  const due = chain.filter((recipe) => isDue(recipe, platform));
  // Comes first, since rendering takes long enough for a `git pull` to come between the files and their commit.
  const chainSources = await readChainSources(deps, due, platform, signal);
  return { chainSources, chainFindings: await readChainFindings(deps, platform, signal, chain) };
}

function chainOf({ cluster }: ChainDeps): readonly Recipe[] {
  if (cluster.bootstrap === undefined || cluster.bootstrap.unreadable !== undefined) return [];
  // A rebuild writes the saved Secrets anew.
  return recipesOf(cluster).filter(({ follows, onlyMissing }) => follows !== undefined && !onlyMissing);
}

/** Without `platform`, the whole chain is checked for a new cluster. */
export async function readChainFindings(
  deps: ChainDeps,
  platform: PlatformObservation | undefined,
  signal: AbortSignal,
  chain: readonly Recipe[] = chainOf(deps),
): Promise<readonly Finding[]> {
  const { cluster, tools } = deps;
  const { addons } = tools;
  if (addons === undefined) return [];

  const due = chain.filter((recipe) => isDue(recipe, platform));
  // Also those that are not due: a plan may restore a deleted Secret.
  const inClear = await clearSecretFindings(chain, addons.sources, signal);
  if (due.length === 0) return inClear;

  const complete = (recipe: Recipe): Promise<Recipe> => completeFromGit(deps, recipe, signal);
  const forecast = await startForecast(deps, platform, signal);
  const { sources } = addons;
  const findings = [
    ...inClear,
    ...(await checkChain(due, { sources, kubernetes: cluster.kubernetes, forecast, complete, signal })),
    ...(platform === undefined ? await ageKeyFindings(deps, forecast, signal) : []),
  ];

  return findings.filter((one, index) => findings.findIndex(({ message }) => message === one.message) === index);
}

async function clearSecretFindings(
  chain: readonly Recipe[],
  { checkSecretFile }: AddonSources,
  signal: AbortSignal,
): Promise<readonly Finding[]> {
  const findings: Finding[] = [];
  for (const { name, item, source } of chain)
    for (const file of item?.role === 'secrets' && source.kind === 'files' ? source.places : []) {
      const finding = await checkSecretFile?.(file, signal);
      if (finding !== undefined) findings.push({ ...finding, addon: name, certain: 'always' });
    }

  return findings;
}

/** The two cases in which a new cluster decrypts nothing at all. The check of the repository names single Secrets, and covers `ageKey`. */
async function ageKeyFindings(
  { cluster, tools }: ChainDeps,
  forecast: Forecast,
  signal: AbortSignal,
): Promise<readonly Finding[]> {
  const { flux } = gitOpsOf(cluster);
  if (flux === undefined || flux.ageKey !== undefined) return [];

  // The items that need Git or a Secret report why they cannot be read.
  const git = await tools.addons?.gitItems.content(cluster, signal).catch(() => undefined);
  const created = forecast.secrets && [...forecast.secrets].map((secret) => secret.replace(/.*\//, ''));
  const missing = git && created && missingKeyProblem(cluster, git, created);
  if (missing !== undefined) return [{ ...byRule('bootstrap-fails'), addon: 'gitops', ...missing }];

  const locked = git && (await findSecretIfAllLocked(git));
  if (locked === undefined) return [];

  return [
    {
      ...byRule('bootstrap-fails'),
      addon: 'gitops',
      message: `the age key in \`bootstrap.secrets\` decrypts none of the Secrets in Git, such as ${locked}`,
      hint: 'Give Flux the key for which they are encrypted. If the cluster syncs today, that key is in its decryption Secret.',
      // An operator or a kept Secret may bring another key.
      certain: forecast.secrets === undefined ? undefined : 'in-new-cluster',
    },
  ];
}

function isDue({ name }: Recipe, platform: PlatformObservation | undefined): boolean {
  const { addons = [], foreignAddons = [], leftToGit = [] } = platform ?? {};
  if (leftToGit.includes(name) || foreignAddons.some((addon) => addon.name === name)) return false;
  const installed = addons.find((addon) => addon.name === name);
  return installed?.digest === undefined || installed.preview !== undefined;
}

async function startForecast(
  { cluster, tools, rendered }: ChainDeps,
  platform: PlatformObservation | undefined,
  signal: AbortSignal,
): Promise<Forecast> {
  const session = platform && tools.kubernetes?.();
  const served = session && (await servedApis(session.objects, { signal }).catch(() => undefined));
  const configs = controlPlanes(cluster).flatMap((node) => configOf(cluster, node)?.kubernetes ?? []);
  const forecast = new Forecast(served ?? [], configuredDns(cluster));
  forecast.hasDns ||= platform?.hasDns === true;
  const config = rendered.get(controlPlanes(cluster)[0]?.name ?? '')?.config ?? '';
  const exempt = platform === undefined ? podSecurityExemptions(documentsOf(configValues(config) ?? [])) : undefined;
  forecast.privilegedNamespaces = exempt && new Set(exempt);
  forecast.hasTalosDns = configs.some(({ coreDns }) => coreDns);
  forecast.mayHaveKubeProxy = platform !== undefined || cluster.network.kubeProxy;
  if (platform === undefined) forecast.secrets = cluster.keep === undefined ? new Set() : undefined;
  const manifests = configs.flatMap(({ cni, manifests: own }) => [...own, ...(cni.kind === 'custom' ? cni.urls : [])]);
  for (const manifest of new Set(manifests)) forecast.addTalosManifest(manifest);

  // An operator that is still starting has yet to create its CRDs.
  if (platform !== undefined)
    forecast.mayHaveOtherCrds ||= served === undefined || platform.addons.some(({ unready }) => unready.length > 0);
  // Users who bring the CNI may bring more.
  else if (leavesCniToUser(cluster)) forecast.mayHaveOtherCrds = forecast.mayHaveOtherWorkloads = true;

  return forecast;
}

/** Gives the planner what rendering the chain shows for the observed cluster. */
export async function withChainFindings(deps: RunDeps, input: PlanInput, signal: AbortSignal): Promise<PlanInput> {
  const { platform, nodes } = input.observation;
  // A cluster whose add-ons cannot be read for a moment is not a new one. Nothing shows that an item is due, and no finding could stop its run.
  if (platform?.kind === 'unread' && nodes.some(hasEtcd)) return input;
  return { ...input, ...(await readChain(deps, platform && valueOf(platform), signal)) };
}
