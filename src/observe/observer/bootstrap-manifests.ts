/** Observes the objects of Talos' own manifests, during a Kubernetes upgrade or when a sync is requested. */
import { imageVersion } from '../../catalog/kubernetes-upgrade.ts';
import { compareVersions } from '../../catalog/version.ts';
import { messageOf } from '../../base/errors.ts';
import { findMissing, compareManifests, type ManifestStatus } from '../../kubernetes/bootstrap-manifests.ts';
import { areManifestsDue } from '../../kubernetes/due-manifests.ts';
import { getKind } from '../../kubernetes/kinds/kind.ts';
import { DAEMON_SETS } from '../../kubernetes/kinds/workloads.ts';
import type { KubernetesSession } from '../../kubernetes/port.ts';
import { controlPlanes, type Cluster } from '../../spec/model.ts';
import { readBootstrapManifests, readBuiltInManifests } from '../facts/bootstrap-manifests.ts';
import { read, unread, valueOf, type Fact, type Observation } from '../facts/observation.ts';
import type { LiveObserver } from './cluster-observer.ts';
import { isFullObservation, type ObservationPass } from './passes.ts';
import { ownerOf } from '../../kubernetes/addons/owner.ts';
import { TolerantReads } from '../facts/failed-reads.ts';

export function manifestsObservationPass(cluster: Cluster, isSyncConfirmed: () => boolean): ObservationPass {
  return async (seen, { observer, request, signal }) => {
    const session = observer.kubernetes.session();
    if (session === undefined || seen.kubernetes.kind === 'unread') return seen;
    if (request.manifests !== true && !isFullObservation(request)) return seen;

    const reads = new TolerantReads(signal);
    const isDue = await reads.read('manifestsDue', areManifestsDue(session.objects, { signal }));
    const isAsked = request.manifests === true || isSyncConfirmed() || isDue === true;
    const behind = isAsked ? 'all' : await reads.read('kubeProxy', whatIsBehind(session, seen, cluster, signal));
    if (behind === undefined) return reads.addTo(seen);

    const manifests = await readManifestStatus(observer, cluster, session, signal);
    return {
      ...reads.addTo(seen),
      manifests: behind === 'all' ? manifests : onlyProxy(manifests),
      ...(isDue && { areManifestsDue: true }),
    };
  };
}

/**
 * Finds missing objects of Talos' built-in manifests. Since 1.13, Talos does not recreate deleted objects (siderolabs/talos
 * k8s/manifest_apply.go).
 */
export function missingObjectsPass(cluster: Cluster): ObservationPass {
  return async (seen, { observer, request, signal }) => {
    if (seen.kubernetes.kind === 'unread' || !isFullObservation(request)) return seen;

    const objects = observer.kubernetes.session()?.objects;
    const [plane] = controlPlanes(cluster).flatMap(({ name }) => observer.reach.secureSessionOf(name) ?? []);
    if (objects === undefined || plane === undefined) return seen;

    try {
      const manifests = await readBuiltInManifests(plane, { signal });
      const missing = await findMissing(objects, manifests, { signal });
      const proxy =
        manifests.size === 0 || manifests.has('10-kube-proxy') ? undefined : await objects.get(KUBE_PROXY, { signal });

      return {
        ...seen,
        ...(missing.length > 0 && { missingObjects: read(missing, 'Manifests, Kubernetes API') }),
        ...(proxy !== undefined && ownerOf(proxy).kind === 'talos' && { hasLeftoverProxy: true }),
      };
    } catch (reason) {
      signal.throwIfAborted();
      return { ...seen, missingObjects: unread(messageOf(reason)) };
    }
  };
}

const KUBE_PROXY = {
  apiVersion: 'apps/v1',
  plural: 'daemonsets',
  namespace: 'kube-system',
  name: 'kube-proxy',
} as const;

/**
 * Finds which of Talos' manifests need a sync. kube-proxy is updated last, so its version shows whether an earlier upgrade finished. If the
 * config uses the documents of Talos 1.14, kube-proxy must also have the flag `--config`.
 */
async function whatIsBehind(
  session: KubernetesSession,
  seen: Observation,
  { kubernetes }: Cluster,
  signal: AbortSignal,
): Promise<'all' | 'kube-proxy' | undefined> {
  if (compareVersions(valueOf(seen.kubernetes)?.version ?? kubernetes, kubernetes) !== 0) return 'all';

  const proxy = await getKind(session.objects, DAEMON_SETS, KUBE_PROXY, { signal });
  const containers = proxy?.spec.template.spec?.containers ?? [];
  const running = imageVersion(containers.find(({ image }) => image?.includes('kube-proxy'))?.image ?? '');
  if (running !== undefined && compareVersions(running, kubernetes) !== 0) return 'all';

  const hasDocument = seen.nodes.some(({ facts }) => valueOf(facts.configKinds)?.kinds.includes('KubeProxyConfig'));
  const words = containers.flatMap(({ command, args }) => [command, args].flat());
  const hasFlag = words.some((word) => String(word).includes('--config='));

  return proxy !== undefined && hasDocument && !hasFlag ? 'kube-proxy' : undefined;
}

/** Keeps only kube-proxy, since newer images in other manifests would look like an unfinished Kubernetes upgrade. */
function onlyProxy(statuses: Fact<readonly ManifestStatus[]>): Fact<readonly ManifestStatus[]> {
  if (statuses.kind === 'unread') return statuses;
  return { ...statuses, value: statuses.value.filter(({ object }) => object === 'DaemonSet kube-system/kube-proxy') };
}

async function readManifestStatus(
  { reach }: LiveObserver,
  cluster: Cluster,
  { objects, target }: KubernetesSession,
  signal: AbortSignal,
): Promise<Fact<readonly ManifestStatus[]>> {
  const [plane] = controlPlanes(cluster).flatMap(({ name }) => reach.secureSessionOf(name) ?? []);
  if (plane === undefined) return unread('no control plane is reached directly');

  try {
    const manifests = await readBootstrapManifests(plane, { signal });
    // Some manifests cannot be disabled, so an empty list means that Talos has not generated them yet.
    if (manifests.length === 0) return unread('the control plane has not generated its manifests yet');
    return read(await compareManifests(objects, manifests, { signal }), `Manifests, Kubernetes API at ${target.host}`);
  } catch (reason) {
    signal.throwIfAborted();
    return unread(messageOf(reason));
  }
}
