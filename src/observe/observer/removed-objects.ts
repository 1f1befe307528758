/**
 * Finds objects of APIs that the target Kubernetes version removes. After the upgrade they cannot be read, or their manifests cannot be
 * applied.
 */
import { removedResources, type RemovedResource } from '../../catalog/kubernetes-apis.ts';
import { messageOf } from '../../base/errors.ts';
import type { KubernetesSession, LiveObject } from '../../kubernetes/port.ts';
import { fieldsOf, listField, textField } from '../../base/record.ts';
import type { Cluster } from '../../spec/model.ts';
import { visibleText } from '../../base/visible-text.ts';
import { read, unread, type Fact } from '../facts/observation.ts';
import type { RemovedObjects } from '../facts/removed-objects.ts';
import { isFullObservation, type ObservationPass } from './passes.ts';

export function removedObjectsPass(cluster: Cluster): ObservationPass {
  return async (seen, { observer, request, signal }) => {
    if (!isFullObservation(request) || seen.kubernetes.kind === 'unread') return seen;
    const resources = removedResources(seen.kubernetes.value.version, cluster.kubernetes);
    if (resources.length === 0) return seen;
    return { ...seen, removedObjects: await readRemovedObjects(observer.kubernetes.session(), resources, signal) };
  };
}

export async function readRemovedObjects(
  session: KubernetesSession | undefined,
  resources: readonly RemovedResource[],
  signal: AbortSignal,
): Promise<Fact<readonly RemovedObjects[]>> {
  if (session === undefined) return unread('no API server has answered yet');
  try {
    const found = await Promise.all(
      resources.map(async (resource) => {
        const { apiVersion, plural, minor, successor } = resource;
        const objects = await session.objects.list({ apiVersion, plural }, { signal });
        const names =
          successor === undefined ? objects.map(nameOf) : objects.flatMap((one) => writtenIn(apiVersion, one));

        return names.length === 0 ? [] : [{ resource: `${plural}.${apiVersion}`, names, minor, successor }];
      }),
    );
    return read(found.flat(), `Kubernetes API at ${session.target.host}`);
  } catch (reason) {
    signal.throwIfAborted();
    return unread(messageOf(reason));
  }
}

function nameOf({ metadata: { namespace, name } }: LiveObject): string {
  return [namespace, name].filter(Boolean).join('/');
}

/** Kubernetes' own field managers. They are ignored, since the upgrade moves them to the new API version. */
const OWN_MANAGER = /^(kube-(apiserver|controller-manager|scheduler)|kubelet|api-priority-and-fairness-.*)$/;

/**
 * Names the object and its writers if any used this API version. Only `managedFields` shows that, since the server returns every object under
 * every served version.
 */
function writtenIn(apiVersion: string, object: LiveObject): readonly string[] {
  const managers = listField(fieldsOf(object.metadata), 'managedFields')
    .map(fieldsOf)
    .flatMap((entry) => (entry['apiVersion'] === apiVersion ? (textField(entry, 'manager') ?? []) : []))
    .filter((manager) => !OWN_MANAGER.test(manager));
  return managers.length === 0 ? [] : [`${nameOf(object)} (by ${visibleText([...new Set(managers)].join(', '))})`];
}
