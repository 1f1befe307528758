/** Stores an add-on's plain manifests in the cluster, as Helm does for a chart, so that Ichor can detect edits without a download. */
import { gunzipSync, gzipSync } from 'node:zlib';
import { SECRETS } from '../kinds/config.ts';
import { getKind } from '../kinds/kind.ts';
import type { KubernetesCallOptions, Manifest, ObjectAddress, ObjectServer } from '../port.ts';
import { RECORD_NAMESPACE, recordAddress, RECORDS } from '../records.ts';
import { manifestsIn } from './manifests.ts';
import { FIELD_MANAGER } from './owner.ts';

/** A Secret holds at most 1 MiB. */
const MAX_BYTES = 1_000_000;

function addressOf(addon: string): ObjectAddress {
  return { ...recordAddress(RECORDS.manifests, addon), plural: 'secrets' };
}

/** Reads the add-on's stored manifests. Empty for an add-on that was last applied by Ichor 0.2 or earlier. */
export async function readAppliedManifests(
  server: ObjectServer,
  addon: string,
  options: KubernetesCallOptions,
): Promise<readonly Manifest[]> {
  const packed = (await getKind(server, SECRETS, addressOf(addon), options))?.data['manifests'];
  if (packed === undefined) return [];

  return manifestsIn(JSON.parse(gunzipSync(Buffer.from(packed, 'base64')).toString()), `the record of ${addon}`);
}

/** Stores the add-on's manifests, except CRDs, which are too large. Deletes the record if there are no manifests, or if they do not fit. */
export async function writeAppliedManifests(
  server: ObjectServer,
  addon: string,
  manifests: readonly Manifest[],
  options: KubernetesCallOptions,
): Promise<void> {
  const address = addressOf(addon);
  const items = manifests.filter(({ kind }) => kind !== 'CustomResourceDefinition');
  const packed = gzipSync(JSON.stringify({ kind: 'List', items }));
  if (items.length === 0 || packed.length > MAX_BYTES) {
    const present = await server.get(address, options);
    if (present !== undefined) await server.remove(address, present.metadata.uid, options);
    return;
  }

  const metadata = { name: address.name, namespace: RECORD_NAMESPACE };
  const secret = { apiVersion: 'v1', kind: 'Secret', metadata, data: { manifests: packed.toString('base64') } };
  await server.apply(address, secret, { manager: FIELD_MANAGER, force: true }, options);
}
