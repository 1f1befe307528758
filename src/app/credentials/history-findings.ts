/** Judges what the search of the history has found. Only what still gives control of a cluster is an error. */
import { existsSync, readFileSync } from 'node:fs';
import { resolve } from 'node:path';
import { groupBy } from '../../base/node-names.ts';
import type { KnownSecret } from '../../secrets/known-secrets.ts';
import { SIGNING_KEYS, type LeakedKey } from '../../secrets/leaked-keys.ts';
import { listSecrets, readableSecrets } from '../../secrets/readable.ts';
import type { Finding } from '../../spec/finding.ts';
import { SECRET_NAMES } from '../../talos/secrets-bundle.ts';

/** `places` are the paths under which it was committed, from the top of the clone. */
export interface Leak<Found> {
  readonly found: Found;
  readonly places: readonly string[];
}

const RULE = 'secret-in-history';

export function shortList(names: readonly string[]): string {
  return listSecrets(names.map((what) => ({ what })));
}

/** Returns one finding for each file whose secrets were committed. */
export function knownSecretFindings(cwd: string, leaks: readonly Leak<KnownSecret>[]): readonly Finding[] {
  return [...groupBy(leaks, ({ found }) => found.file)].map(([file, ofFile]) => {
    const secrets = ofFile.map(({ found }) => found);
    const names = SECRET_NAMES.filter((name) => secrets.some((secret) => secret.name === name));
    const keys = names.length > 0 ? names : [...new Set(secrets.map(({ key }) => key))];

    const commands = (names.length === SECRET_NAMES.length ? ['all'] : names).map((name) => `\`ichor rotate ${name}\``);
    const verb = names.length > 0 && isReadable(resolve(cwd, file)) ? `Once ${file} is encrypted, run` : 'Run';
    const cure = names.length > 0 ? `${verb} ${commands.join(', ')}` : 'Replace each with a new value';

    return {
      severity: names.some((name) => SIGNING_KEYS.has(name)) ? 'error' : 'warning',
      rule: RULE,
      message: `Git's history has these secrets of ${file} in the clear: ${keys.join(', ')} (${committedAs(ofFile)})`,
      hint: `Anybody with a clone can read them. ${cure}.`,
    };
  });
}

/** Returns one finding for each kind of valid client certificate. Neither Talos nor Kubernetes can revoke one, so the cure is a new CA. */
export function clientFindings(leaks: readonly Leak<LeakedKey>[]): readonly Finding[] {
  return leaks.flatMap((leak): readonly Finding[] => {
    if (leak.found.kind !== 'client') return [];

    const { authority, isAdmin } = leak.found;
    const configs: Readonly<Record<string, string>> = { 'talos-ca': 'talosconfig', 'kubernetes-ca': 'kubeconfig' };
    const config = configs[authority.name ?? ''] ?? 'client key';
    const what = isAdmin ? `an admin ${config}` : `a ${config} without the admin role`;

    return [
      {
        severity: isAdmin ? 'error' : 'warning',
        rule: RULE,
        message: `Git's history has ${what} that still gives access to the cluster of ${authority.file} (${committedAs([leak])})`,
        hint: `Anybody with a clone can use it, and a certificate cannot be revoked. Run \`ichor rotate ${authority.name}\`.`,
      },
    ];
  });
}

/** Returns at most one warning. `bundles` are the files with whose CAs the keys were compared. */
export function unknownKeyFindings(leaks: readonly Leak<LeakedKey>[], bundles: readonly string[]): readonly Finding[] {
  const unknown = leaks.flatMap(({ found, places }) => (found.kind === 'unknown' ? { found, places } : []));
  if (unknown.length === 0) return [];

  const kinds = unknown.map(({ found }) => found.what);
  const hint =
    bundles.length === 0
      ? 'Ichor could read no secrets bundle, so it cannot tell whether they still give access to a cluster. Run `ichor secrets check --git` on a computer that has the key of the bundle.'
      : `None is a current secret of ${shortList(bundles)}, and none belongs to a valid client certificate of that cluster. If they were rotated, nothing is left to do. Replace any that is still in use.`;

  return [
    {
      severity: 'warning',
      rule: RULE,
      message: `Git's history has keys or tokens in the clear: ${kinds.join(', ')} (${committedAs(unknown)})`,
      hint,
    },
  ];
}

function committedAs(leaks: readonly Leak<unknown>[]): string {
  return `committed as ${shortList(leaks.flatMap(({ places }) => places))}`;
}

function isReadable(path: string): boolean {
  return existsSync(path) && readableSecrets(readFileSync(path, 'utf8')).length > 0;
}
