/** `ichor plan --offline`: plans without network or secrets, from a saved `ichor status` observation or an earlier revision of the file. */
import { existsSync } from 'node:fs';
import { relative, resolve } from 'node:path';
import { exitCodeOf } from '../../base/program.ts';
import { loadFile, selectNodes } from '../../app/project/cluster-file.ts';
import { sampleFeatures } from '../../app/project/features.ts';
import { verifyCluster } from '../../app/project/verify.ts';
import { wantedConfigs } from '../../app/runs/session.ts';
import { IchorError } from '../../base/errors.ts';
import { runGitSync } from '../../base/git.ts';
import { wallClock } from '../../base/system.ts';
import { wantedImages } from '../../images/node-image.ts';
import { issuerToKeep, withKeptIssuer } from '../../observe/machine-config/token-issuer.ts';
import { warningsSince, planCluster } from '../../lifecycle/apply/index.ts';
import {
  GivenConsents,
  isDisruption,
  planForNodes,
  withConsents,
  withConsequences,
  withoutRefusedWork,
  withPrecautions,
} from '../../lifecycle/core/index.ts';
import { workerTaints } from '../../observe/facts/node-keys.ts';
import { redactedConfig, redactedPaths } from '../../observe/machine-config/redacted-config.ts';
import { renderAll } from '../../observe/machine-config/render-nodes.ts';
import type { WantedConfig } from '../../observe/machine-config/wanted-config.ts';
import { asIfRunning } from '../../observe/observer/as-if-running.ts';
import { offlineDigest, withOfflineAddons } from '../../observe/observer/offline-addons.ts';
import { withNodesOf, type SeenCluster } from '../../observe/observer/offline-nodes.ts';
import { recompareConfigs } from '../../observe/observer/offline.ts';
import { withEffectiveNetwork } from '../../render/configured.ts';
import { sampleBundle } from '../../secrets/sample-bundle.ts';
import { isSopsText } from '../../secrets/sops/file.ts';
import { readTextFile } from '../../base/text-file.ts';
import { byRule } from '../../reference/rules/rules.ts';
import type { Finding } from '../../spec/finding.ts';
import { encryptableFilesOf } from '../../spec/secret-sources.ts';
import type { LoadResult } from '../../spec/load.ts';
import type { Cluster } from '../../spec/model.ts';
import type { SecretsBundle } from '../../talos/secrets-bundle.ts';
import { isBundleField } from '../../talos/settings/secret-fields.ts';
import { hasFreeName } from '../../talos/settings/shown.ts';
import { exitOnErrors, requireClusterAndWarn } from '../cluster-file.ts';
import type { IchorContext } from '../context.ts';
import { readObservationFile } from '../observation-file.ts';
import { printPlan } from './plan.run.ts';
import type { PlanFlags } from './plan.ts';

const DRAIN_UNCHECKED_NOTICE = {
  severity: 'notice',
  rule: 'drain-unknown',
  message:
    'pods, PodDisruptionBudgets, storage and staged configs were not checked. Run the plan against the live cluster to see what would block a drain',
} as const;

export async function runPlanOffline(context: IchorContext, flags: PlanFlags): Promise<void> {
  validateOfflineFlags(flags);
  const cluster = withEffectiveNetwork(
    await requireClusterAndWarn(context, flags.file, '', () => loadAtRevision(context, flags.file, flags.until)),
  );
  const selected = selectNodes(cluster, flags.node);

  // Validate the configs first, so that a reviewer cannot approve a plan that `ichor apply` would refuse.
  exitOnErrors(context, cluster, await verifyCluster(context, cluster));
  const bundle = await sampleBundle(cluster.talos, context.random);
  const ofFile = configsOf(context, cluster, bundle);
  const digest = offlineDigest();
  const earlier = flags.since === undefined ? undefined : await earlierRevision(context, flags, cluster);
  const seen =
    earlier === undefined
      ? readObservationFile(context.cwd, flags.observation ?? '', cluster.name)
      : asObserved(context, earlier, bundle);
  const matched = withNodesOf(cluster, seen);
  const issuer = issuerToKeep(cluster, ofFile, new Map(Object.entries(matched.configs)));
  const rendered = withKeptIssuer(cluster, ofFile, issuer);
  const addons = withOfflineAddons(cluster, matched.observation, seen.addons);
  const observation = await recompareConfigs(addons.observation, matched, {
    rendered,
    digest,
    areConfigsUnredacted: flags.since !== undefined,
  });
  const given = new GivenConsents(flags.confirm ?? []);
  const input = {
    cluster,
    rendered,
    images: wantedImages(cluster),
    observation,
    now: observation.at,
    digest,
    confirmed: given.words,
  };
  const whole = planCluster(input);
  const names = new Set(selected.map(({ name }) => name));
  const chosen = flags.node === undefined ? whole : planForNodes(whole, names, input);
  const judged = withConsequences(chosen, input, { canStop: true });
  const partialPlan = withoutRefusedWork(withConsents(withPrecautions(judged, input), input, given), input);
  const isDisruptive = partialPlan.steps.some((step) => isDisruption(step, observation));
  const unseen = [...changedSopsFindings(context, flags, cluster), ...(isDisruptive ? [DRAIN_UNCHECKED_NOTICE] : [])];
  const introduced = earlier === undefined ? [] : warningsSince(earlier, cluster, partialPlan);
  const plan = { ...partialPlan, findings: [...partialPlan.findings, ...introduced, ...unseen] };
  const configs = selected.map(({ name }) => redactedConfig(rendered.get(name)?.config ?? ''));
  const isUncompared = (document: string, keys: readonly string[]): boolean =>
    flags.since === undefined || !hasFreeName({ document, keys });
  const notCompared = [
    ...new Set(configs.flatMap((config) => redactedPaths(config, isUncompared))),
    ...addons.notCompared,
  ];
  const ofBundle = configs.flatMap((config) => redactedPaths(config, isBundleField));
  printPlan(context, flags, { cluster, selected, observation, plan, secrets: 'not compared', notCompared, ofBundle });
}

/** Compares the ciphertext, which needs no key. A file that Git ignores is in no revision. */
function changedSopsFindings(context: IchorContext, { since, until }: PlanFlags, cluster: Cluster): readonly Finding[] {
  if (since === undefined) return [];

  const hasChanged = (file: string): boolean => {
    const before = readAtRevision(context, since, file);
    const after = until === undefined ? readFromWorkingCopy(context, file) : readAtRevision(context, until, file);
    if (![before, after].some((text) => text !== undefined && isSopsText(text))) return false;
    if (before === undefined)
      return exitCodeOf(runGitSync(['-C', context.cwd, 'check-ignore', '--quiet', '--', file], process.env)) === 1;

    return before.replaceAll('\r', '').trim() !== after?.replaceAll('\r', '').trim();
  };

  return encryptableFilesOf(cluster)
    .filter(hasChanged)
    .map((file) => ({
      ...byRule('sops-file-changed'),
      message: `${file} has changed since ${since}, but an offline plan cannot decrypt it to see what changed`,
      hint: 'A changed value may restart a service or reboot a node. To find out, run `ichor plan` with the decryption key and access to the cluster.',
    }));
}

function validateOfflineFlags({ observation, since, out, prune }: PlanFlags): void {
  if (prune) throw new IchorError('invalid-input', '--prune needs the running nodes', { hint: 'Omit --offline.' });
  if ((observation === undefined) === (since === undefined))
    throw new IchorError('invalid-input', '--offline needs --observation FILE or --since REVISION, but not both', {
      hint: '`ichor status --out FILE` writes an observation.',
    });

  if (out !== undefined)
    throw new IchorError('invalid-input', 'an offline plan cannot be applied', {
      hint: 'Omit --offline to save a plan with --out.',
    });
}

function configsOf(context: IchorContext, cluster: Cluster, bundle: SecretsBundle): ReadonlyMap<string, WantedConfig> {
  const secrets = { bundle, features: sampleFeatures(context, cluster).features };
  return wantedConfigs(renderAll(cluster, secrets), { cluster, secrets, ephemeral: [] });
}

/** The cluster as the `--since` revision describes it. */
async function earlierRevision(
  context: IchorContext,
  { file, since = '' }: PlanFlags,
  cluster: Cluster,
): Promise<Cluster> {
  const loaded = await loadAtRevision(context, file, since);
  if (loaded.cluster === undefined) {
    const [first] = loaded.findings.filter(({ severity }) => severity === 'error');
    throw new IchorError(
      'invalid-input',
      `${cluster.file} cannot be read at ${since}: ${first?.message ?? 'it did not exist'}`,
    );
  }

  return withEffectiveNetwork(loaded.cluster);
}

/** Builds an observation in which all nodes run that revision. */
function asObserved(context: IchorContext, before: Cluster, bundle: SecretsBundle): SeenCluster {
  const configs = configsOf(context, before, bundle);
  const images = wantedImages(before);

  return {
    observation: asIfRunning(before, { images, configs, at: wallClock.now() }),
    taints: workerTaints(before),
    addons: {},
    configs: Object.fromEntries([...configs].map(([name, { config }]) => [name, config])),
  };
}

/** Loads the cluster file at a Git revision, or from the working copy if none is given. */
function loadAtRevision(
  context: IchorContext,
  file: string | undefined,
  revision: string | undefined,
): Promise<LoadResult> {
  return revision === undefined
    ? loadFile(context, file)
    : loadFile(context, file, (_, named) => readAtRevision(context, revision, named));
}

function readFromWorkingCopy({ cwd }: IchorContext, file: string): string | undefined {
  return existsSync(resolve(cwd, file)) ? readTextFile(resolve(cwd, file), file) : undefined;
}

/** Returns undefined if the file does not exist at that revision. */
function readAtRevision({ cwd }: IchorContext, revision: string, path: string): string | undefined {
  const git = (...args: readonly string[]) => runGitSync(['-C', cwd, ...args], process.env);
  const known = git('rev-parse', '--verify', '--quiet', '--end-of-options', `${revision}^{commit}`);
  if (known.ending.kind === 'not-started')
    throw new IchorError('not-found', 'git was not found; it is needed to read a revision of the cluster file', {
      cause: known.ending.error,
    });

  if (exitCodeOf(known) !== 0)
    throw new IchorError('not-found', `Git cannot find the revision ${JSON.stringify(revision)} here`, {
      hint: 'In a shallow clone, fetch the revision first: `git fetch --depth 1 origin main`, then pass `FETCH_HEAD`.',
    });

  const shown = git('show', `${known.stdout.trim()}:./${relative(cwd, resolve(cwd, path))}`);
  return exitCodeOf(shown) === 0 ? shown.stdout : undefined;
}
