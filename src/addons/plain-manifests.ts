/** Reads the manifests of an add-on that has no chart, and puts their objects into their namespaces. */
import { KindResolver } from '../kubernetes/addons/kinds.ts';
import { readManifests, referenceOf } from '../kubernetes/addons/manifests.ts';
import type { KubernetesSession, Manifest, ObjectServer } from '../kubernetes/port.ts';
import { isRecord } from '../base/record.ts';
import { merge } from '../base/merge.ts';
import type { FileSource } from './recipe.ts';
import type { AddonSources } from './sources.ts';

interface ManifestTools {
  readonly sources: AddonSources;
  readonly session: KubernetesSession;
  readonly signal: AbortSignal;
}

export async function readPlainManifests(
  { places, namespace, movedFrom, changes = [] }: FileSource,
  version: string | undefined,
  { sources, session, signal }: ManifestTools,
): Promise<readonly Manifest[]> {
  const texts = await Promise.all(
    places.map(async (place) => {
      const named = place.replaceAll('VERSION', version ?? '');
      return readManifests(await sources.readFile(named, signal), named);
    }),
  );
  const objects = texts.flat().map((object) => applyChanges(object, changes));
  const own =
    movedFrom === undefined ? objects : objects.map((object) => moveToNamespace(object, movedFrom, namespace));

  return withNamespaces(own, namespace, session.objects, signal);
}

/** Changes the namespace as kustomize does: on the Namespace itself, its objects, and the subjects of bindings. */
function moveToNamespace(object: Manifest, from: string, to: string): Manifest {
  const { kind, metadata, subjects } = object;
  if (kind === 'Namespace') return metadata.name === from ? { ...object, metadata: { ...metadata, name: to } } : object;

  const follow = (subject: unknown): unknown =>
    isRecord(subject) && subject['namespace'] === from ? { ...subject, namespace: to } : subject;

  return {
    ...object,
    metadata: metadata.namespace === from ? { ...metadata, namespace: to } : metadata,
    ...(Array.isArray(subjects) && { subjects: subjects.map(follow) }),
  };
}

function applyChanges(object: Manifest, changes: readonly Manifest[]): Manifest {
  const own = changes.find(({ kind, metadata }) => kind === object.kind && metadata.name === object.metadata.name);
  return own === undefined ? object : { ...object, ...merge(object, own), metadata: metadataOf(object, own) };
}

function metadataOf({ metadata }: Manifest, change: Manifest): Manifest['metadata'] {
  const { labels, annotations } = change.metadata;
  return {
    ...metadata,
    ...(labels === undefined ? {} : { labels: { ...metadata.labels, ...labels } }),
    ...(annotations === undefined ? {} : { annotations: { ...metadata.annotations, ...annotations } }),
  };
}

/** Gives namespaced objects a default namespace, and strips the namespace from cluster-scoped ones. */
async function withNamespaces(
  objects: readonly Manifest[],
  namespace: string,
  server: ObjectServer,
  signal: AbortSignal,
): Promise<readonly Manifest[]> {
  const kinds = new KindResolver(server);
  const own = new Map(
    objects.flatMap((object) => {
      const defined = definedKind(object);
      return defined === undefined ? [] : [defined];
    }),
  );

  return Promise.all(
    objects.map(async (object) => {
      const address = await kinds.addressOf(referenceOf(object), { signal });
      const group = object.apiVersion.split('/')[0] ?? '';
      const isNamespaced =
        address === undefined ? (own.get(`${group}/${object.kind}`) ?? true) : address.namespace !== undefined;
      const { namespace: written, ...metadata } = object.metadata;
      return { ...object, metadata: isNamespaced ? { ...metadata, namespace: written ?? namespace } : metadata };
    }),
  );
}

/** The kind that a CRD defines, such as `cilium.io/CiliumNode`, and whether it is namespaced. */
function definedKind({ kind, spec }: Manifest): readonly [string, boolean] | undefined {
  if (kind !== 'CustomResourceDefinition' || !isRecord(spec) || !isRecord(spec['names'])) return undefined;
  return [`${String(spec['group'])}/${String(spec['names']['kind'])}`, spec['scope'] === 'Namespaced'];
}
