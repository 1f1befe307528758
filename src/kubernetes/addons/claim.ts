/** Changes the owner of an object. Only labels, annotations and `managedFields` change, so no pod restarts. */
import { objects, text } from '../objects.ts';
import type { LiveObject, Manifest, ObjectAddress, NamespacedName, ObjectServer } from '../port.ts';
import { ADDON_ANNOTATION, FIELD_MANAGER, HELM_MANAGER } from './owner.ts';

const OWNER_MARK =
  /^(?:meta\.helm\.sh\/|(?:helm|kustomize)\.toolkit\.fluxcd\.io\/name|argocd\.argoproj\.io\/(?:tracking-id|instance)$)/;
const GITOPS_MANAGER = /^(?:helm|kustomize|argocd|argocd-application)-controller$/;

/** Adds the label and annotations that Helm requires before it adopts an existing object. */
export function withHelmMarks(object: Manifest, release: NamespacedName): Manifest {
  const { metadata } = object;
  const marks = { 'meta.helm.sh/release-name': release.name, 'meta.helm.sh/release-namespace': release.namespace };

  return {
    ...object,
    metadata: {
      ...metadata,
      labels: { ...metadata.labels, 'app.kubernetes.io/managed-by': 'Helm' },
      annotations: { ...metadata.annotations, ...marks },
    },
  };
}

/** The Helm release named in the object's annotations. */
export function markedRelease({ metadata: { annotations = {} } }: Manifest): NamespacedName | undefined {
  const { 'meta.helm.sh/release-name': name, 'meta.helm.sh/release-namespace': namespace = 'default' } = annotations;
  return name === undefined ? undefined : { name, namespace };
}

/**
 * Transfers the object to a Helm release, or to an add-on of plain manifests. The new owner inherits the former owner's fields, so its next apply
 * removes any fields that its manifest omits.
 */
export async function claimObject(
  server: ObjectServer,
  { address, live }: { readonly address: ObjectAddress; readonly live: LiveObject },
  owner: NamespacedName | { readonly addon: string },
  signal: AbortSignal,
): Promise<void> {
  const { name } = live.metadata;
  const bare = {
    name,
    labels: withoutOwnerMarks(live.metadata.labels),
    annotations: withoutOwnerMarks(live.metadata.annotations),
  };
  const { labels, annotations } =
    'addon' in owner
      ? { ...bare, annotations: { ...bare.annotations, [ADDON_ANNOTATION]: owner.addon } }
      : withHelmMarks({ ...live, metadata: bare }, owner).metadata;
  const entries = objects(live.metadata['managedFields']);
  const former = entries.filter((entry) => {
    const manager = text(entry, 'manager') ?? '';
    const isOwner = [FIELD_MANAGER, HELM_MANAGER].includes(manager) || GITOPS_MANAGER.test(manager);
    return isOwner && entry['subresource'] === undefined;
  });
  const manager = 'addon' in owner ? FIELD_MANAGER : HELM_MANAGER;
  const [largest] = former.toSorted((one, other) => JSON.stringify(other).length - JSON.stringify(one).length);
  const managed = [...entries.filter((entry) => !former.includes(entry)), { ...largest, manager, operation: 'Apply' }];
  await server.patch(
    address,
    [
      { op: 'add', path: '/metadata/labels', value: labels },
      { op: 'add', path: '/metadata/annotations', value: annotations },
      ...(largest === undefined ? [] : [{ op: 'replace' as const, path: '/metadata/managedFields', value: managed }]),
    ],
    { signal, timeoutMs: 60_000 },
  );
}

function withoutOwnerMarks(marks: Readonly<Record<string, string>> = {}): Readonly<Record<string, string>> {
  return Object.fromEntries(Object.entries(marks).filter(([key]) => key !== ADDON_ANNOTATION && !OWNER_MARK.test(key)));
}
