/** Saves Kubernetes Secrets that must outlive the cluster, in an encrypted file beside the cluster file. */
import { existsSync } from 'node:fs';
import { basename, join, resolve } from 'node:path';
import { stringify } from 'yaml';
import { wallClock } from '../../base/system.ts';
import type { Manifest } from '../../kubernetes/port.ts';
import { ensurePrivateFolder, readOptionalFile } from '../../secrets/private-file.ts';
import { writeEncrypted } from '../../secrets/encrypted-file.ts';
import { findCreationRule } from '../../secrets/sops/creation-rules.ts';
import { bundleRecipients, identitiesOf } from '../credentials/secrets.ts';
import type { Cluster } from '../../spec/model.ts';
import { simulatedState } from '../environment/environment.ts';
import { sayWarning, type Host } from '../environment/host.ts';
import { readFileKeys, reportAccess, warnOfDroppedKeys } from '../credentials/file-access.ts';
import { reportRemainingAccess } from '../credentials/remaining-access.ts';
import { isAgeName } from '../../secrets/sops/key-names.ts';
import type { KeyedFile } from '../../secrets/recipient-check.ts';

export interface KeptFile {
  readonly cluster: Cluster;
  /** The world file of a simulation. Simulated Secrets are saved separately, so that they do not replace real ones. */
  readonly simulated: string | undefined;
  /** Defaults to the recipients in `.sops.yaml`, then to those of the secrets bundle. */
  readonly recipients?: readonly string[];
}

/** Returns the path of the written file. */
export async function writeKeptSecrets(
  host: Host,
  { cluster, simulated, recipients }: KeptFile,
  items: readonly Manifest[],
): Promise<string> {
  const named = cluster.keep?.file ?? 'kept.sops.yaml';
  const path = simulated === undefined ? resolve(host.cwd, named) : simulatedKeptSecretsPath(named, simulated);
  if (simulated !== undefined) await ensurePrivateFolder(simulatedState(simulated));
  const text = stringify({ apiVersion: 'v1', kind: 'List', items }, { lineWidth: 0, aliasDuplicateObjects: false });
  const hasRule = recipients === undefined && (await findCreationRule(path, readOptionalFile)) !== undefined;
  const fallback = async () => (recipients === undefined ? bundleRecipients(host, cluster) : { recipients });
  const options = { path, now: wallClock.date(), random: host.random, identities: identitiesOf(host, cluster) };
  const before = await readFileKeys(host, path);
  await writeEncrypted(text, { ...options, fallback, recipients });
  const file = simulated === undefined ? named : path;
  if (simulated === undefined) await reportAccess(host, file);

  if (before !== undefined) await reportChangedKeys(host, file, before);
  else if (recipients === undefined && !hasRule)
    await warnOfDroppedKeys(host, file, await readFileKeys(host, cluster.secrets));

  return file;
}

/** The file is written anew each time, so its former recipients have no say. */
async function reportChangedKeys(host: Host, file: string, before: KeyedFile): Promise<void> {
  const keys = (await readFileKeys(host, file))?.keys ?? [];
  const added = keys.filter((key) => !before.keys.includes(key));

  if (added.length > 0)
    sayWarning(
      host,
      `${file} is now also encrypted for ${added.join(', ')}\n  hint: If that is wrong, correct .sops.yaml, and run \`ichor secrets recipients\` on the file before you commit it.`,
    );

  await warnOfDroppedKeys(host, file, { ...before, file: 'its last version' });
  await reportRemainingAccess(
    host,
    file,
    before.keys.filter((key) => isAgeName(key) && !keys.includes(key)),
  );
}

/** The path of a simulation's saved Secrets. */
export function simulatedKeptSecretsPath(named: string, simulated: string): string {
  return join(simulatedState(simulated), basename(named));
}

/** Marks the saved Secrets file as present if the simulation has written one. */
export function withSimulatedKept(cluster: Cluster, simulated: string | undefined): Cluster {
  const named = cluster.keep?.file;
  if (named === undefined || simulated === undefined || !existsSync(simulatedKeptSecretsPath(named, simulated)))
    return cluster;
  return { ...cluster, addonFiles: { [named]: 'simulated', ...cluster.addonFiles } };
}
