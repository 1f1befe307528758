/** Checks the keys of a cluster's bundle for `ichor check`, which must also work without access to the secrets. */
import { resolve } from 'node:path';
import { IchorError } from '../../base/errors.ts';
import { unusableKeys } from '../../secrets/bundle-check.ts';
import { readBundle } from '../../secrets/bundle-file.ts';
import { createSystemSources } from '../../secrets/system-sources.ts';
import type { Finding } from '../../spec/finding.ts';
import { findingAt } from '../../spec/lint/rule.ts';
import type { Cluster } from '../../spec/model.ts';
import type { SecretsBundle } from '../../talos/secrets-bundle.ts';
import type { Host } from '../environment/host.ts';
import { smallText } from './surroundings.ts';

type BundleHost = Pick<Host, 'cwd' | 'env'>;

export async function bundleKeyFindings(host: BundleHost, cluster: Cluster): Promise<readonly Finding[]> {
  const bundle = await openWithoutPrograms(host, cluster);
  if (bundle === undefined) return [];

  return unusableKeys(bundle).map((problem) =>
    findingAt(cluster, { ...problem, message: `${cluster.secrets}: ${problem.message}` }, ['secrets']),
  );
}

/** Opens a bundle that is unencrypted or that a plain age key decrypts. No program starts, so nothing can prompt or use the network. */
async function openWithoutPrograms({ cwd, env }: BundleHost, cluster: Cluster): Promise<SecretsBundle | undefined> {
  const path = resolve(cwd, cluster.secrets);
  const text = smallText(path);
  if (text === '') return undefined;

  const { identities } = createSystemSources({
    folder: cwd,
    env: { ...env, SOPS_AGE_KEY_CMD: undefined },
    confinement: { allowsExec: false },
  });

  try {
    return (await readBundle(text, { path, env, identities }, false)).bundle;
  } catch (reason) {
    // Every command that needs the secrets reports why the bundle does not open, and checks its keys.
    if (reason instanceof IchorError) return undefined;
    throw reason;
  }
}
