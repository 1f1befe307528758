/** Reads Helm's release records. Helm 3, Helm 4 and Flux keep one Secret for each revision. */
import { gunzipSync, gzipSync } from 'node:zlib';
import { IchorError } from '../base/errors.ts';
import type { Fields } from '../base/record.ts';
import { decodedData, SECRETS } from './kinds/config.ts';
import { map, number, parse, text } from './objects.ts';
import type { KubernetesCallOptions, LiveObject, Manifest, NamespacedName, ObjectServer } from './port.ts';

/** One revision of a release. Its values and manifest may hold secrets. */
export interface HelmRelease {
  readonly name: string;
  /** The namespace of the release's objects. Flux may store the release's Secret in a different namespace. */
  readonly namespace: string;
  readonly revision: number;
  /** `deployed`, `failed`, `pending-upgrade` … */
  readonly status: string;
  readonly chart: string;
  /** The chart's version. */
  readonly version: string;
  /** The values that were passed to Helm, without the chart's defaults. */
  readonly values: Fields;
  readonly manifest: string;
  /** The whole record, in Helm's format. */
  readonly record: Fields;
  readonly secret: LiveObject;
}

/** A release keeps its raw Secret, since a move to another namespace copies all of it. */
const RAW_SECRETS = { apiVersion: SECRETS.apiVersion, plural: SECRETS.plural };
/** The label selector for Helm's release Secrets. It skips superseded revisions, since each Secret holds a whole chart. */
const CURRENT =
  'owner=helm,status in (deployed,failed,pending-install,pending-upgrade,pending-rollback,uninstalling,uninstalled)';
const MAX_RECORD_BYTES = 64 * 1024 * 1024;

/** The revisions that are not superseded, oldest first. `namespace` is where the release's Secrets are stored. */
export async function readHelmHistory(
  server: ObjectServer,
  { namespace, name }: NamespacedName,
  options?: KubernetesCallOptions,
): Promise<readonly HelmRelease[]> {
  return decodeAll(await server.list({ ...RAW_SECRETS, namespace, labelSelector: `name=${name},${CURRENT}` }, options));
}

/** Reads one revision, also a superseded one. Undefined if Helm no longer keeps it. */
export async function readHelmRevision(
  server: ObjectServer,
  { namespace, name, revision }: NamespacedName & { readonly revision: number },
  options?: KubernetesCallOptions,
): Promise<HelmRelease | undefined> {
  const secret = await server.get(
    { ...RAW_SECRETS, namespace, name: `sh.helm.release.v1.${name}.v${revision}` },
    options,
  );

  return secret && decode(secret);
}

/** The last deployed revision, or the last attempt if none has succeeded. */
export function runningRevision(history: readonly HelmRelease[]): HelmRelease | undefined {
  if (history.at(-1)?.status === 'uninstalled') return undefined;
  return history.findLast(({ status }) => status === 'deployed') ?? history.at(-1);
}

function decodeAll(secrets: readonly LiveObject[]): readonly HelmRelease[] {
  return secrets.map(decode).toSorted((one, other) => one.revision - other.revision);
}

function decode(secret: LiveObject): HelmRelease {
  const record = unpack(secret);
  const chart = map(map(record, 'chart'), 'metadata');

  return {
    name: text(record, 'name') ?? '',
    namespace: text(record, 'namespace') ?? 'default',
    revision: number(record, 'version') ?? 1,
    status: text(map(record, 'info'), 'status') ?? 'unknown',
    chart: text(chart, 'name') ?? '',
    version: text(chart, 'version') ?? '',
    values: map(record, 'config'),
    manifest: text(record, 'manifest') ?? '',
    record,
    secret,
  };
}

/** Decodes a release record, which is gzipped and base64-encoded twice: by Helm, and as Secret data. */
function unpack(secret: LiveObject): Fields {
  try {
    const { release: packed = '' } = decodedData(SECRETS.parse(secret));
    return parse(gunzipSync(Buffer.from(packed, 'base64'), { maxOutputLength: MAX_RECORD_BYTES }).toString());
  } catch {
    const { namespace, name } = secret.metadata;
    throw new IchorError('failed', `the Secret ${namespace}/${name} is not a readable Helm release`, {
      hint: 'Helm cannot read the release either. Delete the Secret, or restore it from a backup.',
    });
  }
}

/** The Secret for a record in Helm's format. */
export function encodeHelmRelease(record: Fields, labels: Readonly<Record<string, string>> = {}): Manifest {
  const name = text(record, 'name') ?? '';
  const namespace = text(record, 'namespace') ?? 'default';
  const version = String(number(record, 'version'));
  const status = text(map(record, 'info'), 'status') ?? 'deployed';

  return {
    apiVersion: 'v1',
    kind: 'Secret',
    metadata: {
      name: `sh.helm.release.v1.${name}.v${version}`,
      namespace,
      labels: { ...labels, name, owner: 'helm', status, version },
    },
    type: 'helm.sh/release.v1',
    data: { release: Buffer.from(gzipSync(JSON.stringify(record)).toString('base64')).toString('base64') },
  };
}
