/** Finds objects that the next Kubernetes on the way no longer serves: after the upgrade they could not be read any more. */
import { nextKubernetes, removedResources } from '../../catalog/kubernetes-upgrade.ts';
import { messageOf } from '../../errors.ts';
import type { KubernetesSession } from '../../kubernetes/port.ts';
import type { Cluster } from '../../spec/model.ts';
import { read, unread, type Fact, type RemovedObjects } from '../facts/observation.ts';
import type { LiveObserver } from './cluster-observer.ts';
import { isWhole } from './existing-etcd.ts';

export function withRemovedObjects(observer: LiveObserver, cluster: Cluster): LiveObserver {
  return {
    ...observer,
    async observe(request, signal) {
      const seen = await observer.observe(request, signal);
      if (!isWhole(request) || seen.kubernetes.kind === 'unread') return seen;
      const { version } = seen.kubernetes.value;
      const next = nextKubernetes(version, cluster.kubernetes);
      const resources = next === undefined ? [] : removedResources(version, next);
      if (resources.length === 0) return seen;
      return { ...seen, removedObjects: await readRemovedObjects(observer.kubernetes.session(), resources, signal) };
    },
  };
}

export async function readRemovedObjects(
  session: KubernetesSession | undefined,
  resources: ReturnType<typeof removedResources>,
  signal: AbortSignal,
): Promise<Fact<readonly RemovedObjects[]>> {
  if (session === undefined) return unread('no API server has answered yet');
  try {
    const found = await Promise.all(
      resources.map(async (resource) => {
        const objects = await session.objects.list(resource, { signal });
        const names = objects.map(({ metadata: { namespace, name } }) => [namespace, name].filter(Boolean).join('/'));
        return names.length === 0 ? [] : [{ resource: `${resource.plural}.${resource.apiVersion}`, names }];
      }),
    );
    return read(found.flat(), `Kubernetes API at ${session.target.host}`);
  } catch (reason) {
    signal.throwIfAborted();
    return unread(messageOf(reason));
  }
}
