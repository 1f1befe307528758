/** Checks the bootstrap chain and the GitOps repository as a rehearsal does: with stand-ins for the charts, and with no network. */
import type { GitFiles } from '../../addons/git/held-chart.ts';
import { AddonInstaller } from '../../addons/installer.ts';
import { recipesOf } from '../../addons/recipes.ts';
import { readingRepositoryOnce, type AddonSources } from '../../addons/sources.ts';
import { wallClock } from '../../base/system.ts';
import { checkRepository, readChainFindings, readChainSecrets } from '../../lifecycle/add-ons/index.ts';
import { renderAll } from '../../observe/machine-config/render-nodes.ts';
import { createCniReader } from '../../observe/observer/cni-in-git.ts';
import { byRule } from '../../reference/rules/rules.ts';
import { withEffectiveNetwork } from '../../render/configured.ts';
import { sampleBundle } from '../../secrets/sample-bundle.ts';
import type { Finding } from '../../spec/finding.ts';
import { findingAt } from '../../spec/lint/rule.ts';
import { controlPlanes, type Cluster } from '../../spec/model.ts';
import { samplesFor } from '../../spec/node-features.ts';
import type { Host } from '../environment/host.ts';
import { addonsOfSimulation } from '../runs/addon-sources.ts';

export interface GitOpsFindings {
  /** What a new cluster would run into. */
  readonly ofChain: readonly Finding[];
  readonly ofRepository: readonly Finding[];
}

/** The cluster file must have no errors. `atHand` is the repository, for a file that names no checkout. */
export async function checkGitOps(host: Host, written: Cluster, atHand?: GitFiles): Promise<GitOpsFindings> {
  const cluster = withEffectiveNetwork(written);
  const sources = readingRepositoryOnce(addonsOfSimulation(host, cluster, '', false));
  const ofChain = await chainFindings(host, cluster, sources);
  const found = await checkRepository(cluster, sources, host.signal, atHand);
  // Both report a missing key.
  return { ofChain, ofRepository: found.filter((one) => !ofChain.some(({ message }) => message === one.message)) };
}

async function chainFindings(host: Host, cluster: Cluster, sources: AddonSources): Promise<readonly Finding[]> {
  // The file's own rules report a chain that cannot be read.
  if (cluster.bootstrap === undefined || cluster.bootstrap.unreadable !== undefined) return [];
  // Secrets whose names are encrypted would count as missing.
  if ((await readChainSecrets(cluster, sources, host.signal)) === undefined) {
    const message = 'the bootstrap chain was not checked: a file of `bootstrap.secrets` shows no readable Secret';
    const hint = '`ichor rehearse` decrypts the file, and checks the chain.';
    return [findingAt(cluster, { ...byRule('git-not-checked'), message, hint }, ['bootstrap', 'secrets'])];
  }

  const secrets = { bundle: await sampleBundle(cluster.talos, host.random), features: samplesFor(cluster) };
  const rendered = renderAll(cluster, secrets, controlPlanes(cluster).slice(0, 1));
  const tools = { addons: new AddonInstaller(sources, wallClock, String), cniInGit: createCniReader(cluster, sources) };
  const recipes = recipesOf(cluster);

  return (await readChainFindings({ cluster, rendered, tools }, undefined, host.signal)).map((finding) =>
    findingAt(cluster, finding, recipes.find(({ name }) => name === finding.addon)?.item?.path ?? ['bootstrap']),
  );
}
