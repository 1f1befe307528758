/** Reads Helm's release records, and makes the few edits for which Helm has no command. */
import { createMemo } from '../../base/once.ts';
import type { Fields } from '../../base/record.ts';
import { readManifests } from '../../kubernetes/addons/manifests.ts';
import { ADDON_ANNOTATION, HELM_MANAGER } from '../../kubernetes/addons/owner.ts';
import { encodeHelmRelease, type HelmRelease } from '../../kubernetes/helm-releases.ts';
import type { LiveObject, Manifest, ObjectAddress, NamespacedName, ObjectServer } from '../../kubernetes/port.ts';
import { RECORDS } from '../../kubernetes/records.ts';

const SECRETS = { apiVersion: 'v1', plural: 'secrets' } as const;

/** True if Ichor created this revision. Later revisions inherit Ichor's label, so the label must match the revision number. */
export function isIchorsRevision(release: HelmRelease): boolean {
  return (
    release.secret.metadata.labels?.[RECORDS.revision.name] === String(release.revision) || isLegacyRecord(release)
  );
}

/** The chart's version. `ofInventory` is the version in Ichor's own record of the add-on, which outranks a record that Helm did not write. */
export function releasedVersion(release: HelmRelease, ofInventory: string | undefined): string {
  return isLegacyRecord(release) ? (ofInventory ?? release.version) : release.version;
}

/** True if the release record was written directly by Ichor 0.1 or 0.2, not by Helm. */
function isLegacyRecord({ secret }: HelmRelease): boolean {
  return secret.metadata.annotations?.[ADDON_ANNOTATION] !== undefined;
}

/** The release's name and the namespace of its Secrets. */
export function storageOf({ name, namespace, secret }: HelmRelease): NamespacedName {
  return { name, namespace: secret.metadata.namespace ?? namespace };
}

const parsed = createMemo<readonly Manifest[]>(32);

/** The release's objects, with CRDs cut down to their metadata: parsing megabytes of schemas would slow down every plan. */
export function releaseOutline({ manifest, name }: HelmRelease): readonly Manifest[] {
  return parsed(manifest, () =>
    readManifests(
      manifest
        .split(/^(?=---$)/m)
        .map(withoutSchema)
        .join(''),
      `the Helm release ${name}`,
    ),
  );
}

function withoutSchema(manifest: string): string {
  if (!/^kind: "?CustomResourceDefinition"?$/m.test(manifest)) return manifest;
  return manifest
    .split(/^(?=\w)/m)
    .filter((key) => !key.startsWith('spec:'))
    .join('');
}

export async function changeRecord(
  server: ObjectServer,
  { record, secret }: HelmRelease,
  change: Fields,
  signal: AbortSignal,
): Promise<void> {
  const {
    data,
    metadata: { labels },
  } = encodeHelmRelease({ ...record, ...change });
  const { resourceVersion } = secret.metadata;
  await server.merge(addressOf(secret), { data, metadata: { labels, resourceVersion } }, { signal });
}

/** Deletes a release's records, so that Helm forgets the release. The deployed objects stay. */
export async function removeRecords(server: ObjectServer, place: NamespacedName, signal: AbortSignal): Promise<void> {
  for (const secret of await allRecords(server, place, signal))
    await server.remove(addressOf(secret), secret.metadata.uid, { signal });
}

/** Moves a release's records to another namespace. The Helm CLI expects the records in the release's namespace, and Flux in `storageNamespace`. */
export async function moveRecords(
  server: ObjectServer,
  from: NamespacedName,
  namespace: string,
  signal: AbortSignal,
): Promise<void> {
  if (from.namespace === namespace) return;

  for (const secret of await allRecords(server, from, signal)) {
    const { name, labels = {}, annotations = {} } = secret.metadata;
    const copy = { ...secret, metadata: { name, namespace, labels, annotations } };
    await server.apply(addressOf(copy), copy, { manager: HELM_MANAGER, force: true }, { signal });
  }

  await removeRecords(server, from, signal);
}

function allRecords(server: ObjectServer, place: NamespacedName, signal: AbortSignal): Promise<readonly LiveObject[]> {
  const labelSelector = `owner=helm,name=${place.name}`;
  return server.list({ ...SECRETS, namespace: place.namespace, labelSelector }, { signal });
}

function addressOf({ metadata: { name, namespace = 'default' } }: Manifest): ObjectAddress {
  return { ...SECRETS, namespace, name };
}
