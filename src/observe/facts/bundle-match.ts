/** Compares the secrets in one node's config with the bundle. The result contains the secrets' names, never their values. */
import { createHash } from 'node:crypto';
import { secretIn } from '../../secrets/bundle-notes.ts';
import { readActiveAndStoredConfigs } from '../../talos-api/resources/machine-config.ts';
import { configValues } from '../../talos/config-values.ts';
import {
  encryptionKeysOf,
  SECRET_NAMES,
  type SecretName,
  type SecretsBundle,
  type SecretValue,
} from '../../talos/secrets-bundle.ts';
import { secretsKeysIn } from '../../talos/secrets-keys.ts';
import { strayIssuers, usesOneOf } from '../machine-config/secret-stages.ts';
import type { BundleMatch } from './bundle-state.ts';
import type { FactReaders } from './fact-reader.ts';
import { read, unread } from './observation.ts';

export const bundleMatchFact: FactReaders<'bundleMatch'> = {
  async bundleMatch({ session, mode, options, bundle, wantedConfig }) {
    if (bundle === undefined) return unread('the cluster has no secrets bundle yet');
    const nodeConfigs = mode === 'maintenance' ? undefined : await readActiveAndStoredConfigs(session, options);
    if (nodeConfigs === undefined) return unread('it has no config');
    const configs = [...new Set([nodeConfigs.active.text, (nodeConfigs.persistent ?? nodeConfigs.active).text])];
    return read(matchBundle(configs, bundle, wantedConfig?.config), 'MachineConfigs');
  },
};

/** `configs` holds the running and the staged config, since a rotation stages some secrets first. `wanted` is rendered from the cluster file. */
export function matchBundle(
  configs: readonly string[],
  bundle: SecretsBundle,
  wanted: string | undefined,
): BundleMatch {
  const same: SecretName[] = [];
  const different: SecretName[] = [];

  for (const name of SECRET_NAMES) {
    const uses = configs.map((config) => usesBundle(config, name, bundle));
    if (uses.every(Boolean)) same.push(name);
    // A secret that is set by a patch does not come from the bundle, so it is not evidence about the bundle.
    else if (uses.includes(false) && wanted !== undefined && usesBundle(wanted, name, bundle)) different.push(name);
  }

  const strays = same.flatMap((secret) =>
    strayIssuers(configs[0] ?? '', secret, { known: acceptedValues(bundle, secret), wanted }).map((pem) => ({
      secret,
      sha256: fingerprint(pem),
    })),
  );

  return { same, different, strays };
}

function usesBundle(config: string, name: SecretName, bundle: SecretsBundle): boolean | undefined {
  if (name !== 'secrets-key') return usesOneOf(config, name, acceptedValues(bundle, name));
  const encrypting = secretsKeysIn(configValues(config) ?? [])[0]?.secret;
  return encrypting === undefined ? undefined : encryptionKeysOf(bundle).some(({ secret }) => secret === encrypting);
}

/** Returns the secret's current value in the bundle, plus its new value during a rotation. */
function acceptedValues(bundle: SecretsBundle, name: SecretName): readonly SecretValue[] {
  return [secretIn(bundle, name), bundle.ichor?.rotation?.next[name]].filter((value) => value !== undefined);
}

/** Returns a prefix of the fingerprint from `openssl x509 -fingerprint -sha256`. */
function fingerprint(pem: string): string {
  return createHash('sha256')
    .update(Buffer.from(pem.replaceAll(/-----[^-]+-----/g, ''), 'base64'))
    .digest('hex')
    .slice(0, 12);
}
