/** Parses and names Kubernetes manifests, and orders them for applying. */
import { isRecord, fieldsOf, listField, textField } from '../../base/record.ts';
import { createHash } from 'node:crypto';
import { IchorError } from '../../base/errors.ts';
import { isBuiltIn } from '../built-in.ts';
import type { Manifest, ManifestMetadata } from '../port.ts';
import { kubernetesDocuments } from '../yaml.ts';

/** Identifies an object. */
export interface ObjectReference {
  readonly apiVersion: string;
  readonly kind: string;
  readonly namespace?: string;
  readonly name: string;
}

/** Parses all objects in a YAML or JSON text, flattening each `List`. Errors mention `source`. */
export function readManifests(text: string, source: string): readonly Manifest[] {
  return kubernetesDocuments(text).flatMap((document, index) => {
    const [error] = document.errors;
    if (error !== undefined)
      throw new IchorError(
        'invalid-input',
        `${source}: not YAML (line ${text.slice(0, error.pos[0]).split('\n').length}: ${error.code})`,
      );

    return manifestsIn(document.toJS({ maxAliasCount: 1_000 }), `${source}, document ${index + 1}`);
  });
}

export function manifestsIn(value: unknown, place: string): readonly Manifest[] {
  if (value === null || value === undefined) return [];
  if (!isRecord(value)) throw new IchorError('invalid-input', `${place}: expected a Kubernetes object`);

  const { items, kind, apiVersion, metadata } = value;
  if (typeof kind === 'string' && kind.endsWith('List') && Array.isArray(items))
    return items.flatMap((item) => manifestsIn(item, place));
  if (typeof kind !== 'string' || typeof apiVersion !== 'string')
    throw new IchorError('invalid-input', `${place}: a Kubernetes object needs apiVersion and kind`);
  if (!isRecord(metadata) || typeof metadata['name'] !== 'string')
    throw new IchorError('invalid-input', `${place}: this ${kind} has no metadata.name`);

  const object = { ...value, apiVersion, kind, metadata: metadataOf(metadata, metadata['name']) };
  return [kind === 'Secret' ? withoutStringData(object) : object];
}

/**
 * Converts a Secret's `stringData` to `data`. The server stores only `data`, and a manager that applies `stringData` does not own the
 * resulting fields.
 */
function withoutStringData(secret: Manifest): Manifest {
  const { stringData, data, ...rest } = secret;
  if (!isRecord(stringData)) return secret;
  const encoded = Object.entries(stringData).map(([key, text]) => [key, Buffer.from(String(text)).toString('base64')]);
  return { ...rest, data: { ...(isRecord(data) ? data : {}), ...Object.fromEntries(encoded) } };
}

/** Drops an empty namespace, and the fields that the server sets. */
function metadataOf(metadata: Readonly<Record<string, unknown>>, name: string): ManifestMetadata {
  const { namespace, creationTimestamp: _, managedFields: __, resourceVersion: ___, uid: ____, ...rest } = metadata;
  return { ...rest, name, ...(typeof namespace === 'string' && namespace !== '' ? { namespace } : {}) };
}

export function referenceOf({ apiVersion, kind, metadata: { name, namespace } }: Manifest): ObjectReference {
  return { apiVersion, kind, name, ...(namespace === undefined ? {} : { namespace }) };
}

/** The display name, such as `DaemonSet kube-system/cilium`. */
export function objectText({ kind, namespace, name }: ObjectReference): string {
  return `${kind} ${namespace === undefined ? '' : `${namespace}/`}${name}`;
}

/** The first workload that a text names as `objectText` does. Argo CD's messages name them in the same form. */
export function workloadNamedIn(text: string): Required<Omit<ObjectReference, 'apiVersion'>> | undefined {
  const [, kind, namespace = '', name = ''] =
    /\b(DaemonSet|Deployment|StatefulSet) ([\w.-]+)\/([\w.-]+)/.exec(text) ?? [];

  return kind === undefined ? undefined : { kind, namespace, name };
}

/** A key for the object that does not depend on its API version. */
export function objectKey({ apiVersion, kind, namespace = '', name }: ObjectReference): string {
  const group = apiVersion.includes('/') ? apiVersion.slice(0, apiVersion.indexOf('/')) : '';
  // Talos and Flux use this format in their inventories. A ConfigMap key allows no colons and at most 253 characters.
  const key = `${namespace}_${name.replaceAll(':', '__')}_${group}_${kind}`;
  return key.length <= 253 ? key : createHash('sha256').update(key).digest('hex');
}

/**
 * The stage in which an object is applied. Dependencies come first. Webhooks and aggregated APIs come last, since they block the whole cluster
 * until their backend runs.
 */
export function stageOf({ apiVersion, kind }: Pick<Manifest, 'apiVersion' | 'kind'>): Stage {
  if (FIRST.has(kind)) return 'definitions';
  if (kind.endsWith('WebhookConfiguration') || kind === 'APIService') return 'webhooks';
  if (WORKLOADS.has(kind)) return 'workloads';
  return isBuiltIn(apiVersion) ? 'settings' : 'custom';
}

export type Stage = (typeof STAGES)[number];

export const STAGES = ['definitions', 'settings', 'workloads', 'custom', 'webhooks'] as const;

const FIRST: ReadonlySet<string> = new Set([
  'Namespace',
  'CustomResourceDefinition',
  'PriorityClass',
  'StorageClass',
  'RuntimeClass',
  'ClusterRole',
]);

export const WORKLOADS: ReadonlySet<string> = new Set([
  'Deployment',
  'DaemonSet',
  'StatefulSet',
  'ReplicaSet',
  'Job',
  'CronJob',
  'Pod',
]);

/** Kinds whose deletion would destroy data. */
export const NEVER_PRUNED: ReadonlySet<string> = new Set([
  'Namespace',
  'CustomResourceDefinition',
  'PersistentVolumeClaim',
  'PersistentVolume',
]);

export function isCrd({ kind }: Pick<Manifest, 'kind'>): boolean {
  return kind === 'CustomResourceDefinition';
}

/** Each `group/version` and `group/version/Kind` that a CRD serves. Empty for other objects. */
export function definedApis(object: Manifest): readonly string[] {
  if (!isCrd(object)) return [];

  const spec = fieldsOf(object['spec']);
  const versions = listField(spec, 'versions')
    .filter(isRecord)
    .filter(({ served }) => served !== false);

  return versions
    .map((version) => `${textField(spec, 'group')}/${textField(version, 'name')}`)
    .flatMap((api) => [api, `${api}/${textField(fieldsOf(spec['names']), 'kind')}`]);
}
