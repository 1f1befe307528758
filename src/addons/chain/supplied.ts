/** Reads the objects that `bootstrap.secrets` supplies before the first sync. */
import { readManifests } from '../../kubernetes/addons/manifests.ts';
import type { Manifest } from '../../kubernetes/port.ts';
import type { ReferencedSecret } from '../../spec/bootstrap/model.ts';
import type { Cluster } from '../../spec/model.ts';
import type { AddonSources } from '../sources.ts';

export type SuppliedSources = Pick<AddonSources, 'readFile' | 'secret'>;

/** Returns one list for each item. */
export async function readSupplied(
  { bootstrap }: Cluster,
  sources: SuppliedSources,
  signal: AbortSignal,
): Promise<readonly (readonly Manifest[])[]> {
  const lists: (readonly Manifest[])[] = [];

  for (const { file } of bootstrap?.secrets ?? [])
    lists.push(readManifests(await sources.readFile(file, signal), file));
  for (const secret of bootstrap?.referencedSecrets ?? []) lists.push([await readSecret(secret, sources)]);

  return lists;
}

/** An ephemeral value is left out, since reading it could use it up. */
async function readSecret(
  { name, namespace, references }: ReferencedSecret,
  sources: SuppliedSources,
): Promise<Manifest> {
  const data: Record<string, string> = {};

  for (const [key, reference] of Object.entries(references))
    if (reference.isEphemeral !== true) data[key] = Buffer.from(await sources.secret(reference)).toString('base64');

  return { apiVersion: 'v1', kind: 'Secret', metadata: { name, ...(namespace !== undefined && { namespace }) }, data };
}
