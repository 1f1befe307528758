/** Restarts the pods that may use the Kubernetes API, as `kubectl rollout restart` does: each workload follows its own update strategy. */
import type { Fields } from '../base/record.ts';
import { stateOf } from './addons/state.ts';
import { catchCodes } from './errors.ts';
import { isBeingDeleted, namespacedName } from './kinds/fields.ts';
import { listKind } from './kinds/kind.ts';
import { PODS } from './kinds/pods.ts';
import { DAEMON_SETS, DEPLOYMENTS, rollsOut, STATEFUL_SETS, type WorkloadObject } from './kinds/workloads.ts';
import type { KubernetesCallOptions, ObjectServer } from './port.ts';
import { RECORDS } from './records.ts';

/** The pod network first, then DNS and the rest of `kube-system`, then all others: each tier needs the one before. */
export const TIERS = ['network', 'system', 'others'] as const;
export type Tier = (typeof TIERS)[number];

/** Restarts each workload of the tier at most once per `mark`. Returns the workloads that are still rolling out, such as `kube-system/coredns`. */
export async function restartTier(
  objects: ObjectServer,
  { tier, mark }: { readonly tier: Tier; readonly mark: string },
  options: KubernetesCallOptions,
): Promise<readonly string[]> {
  const pendingRollouts: string[] = [];
  for (const { apiVersion, plural, parse } of [DAEMON_SETS, DEPLOYMENTS, STATEFUL_SETS])
    for (const live of await objects.list({ apiVersion, plural }, options)) {
      const workload = parse(live);
      if (!isRestartable(workload) || tierOf(workload) !== tier) continue;

      const { name, namespace = 'default' } = workload.metadata;
      const isMarked = workload.spec.template.metadata?.annotations?.[RECORDS.restartedFor.name] === mark;

      if (!isMarked) {
        const patch = { spec: { template: { metadata: { annotations: { [RECORDS.restartedFor.name]: mark } } } } };
        // A workload that was deleted meanwhile needs no restart.
        await catchCodes(
          ['not-found'],
          objects.merge({ apiVersion, plural, namespace, name }, patch, options),
          undefined,
        );
      }

      if (!isMarked || stateOf(live).kind !== 'current') pendingRollouts.push(`${namespace}/${name}`);
    }

  return pendingRollouts;
}

/**
 * Lists running pods that have a service account token and were not restarted: bare pods, operator and Job pods, and pods with the OnDelete
 * strategy.
 */
export async function podsNotRestarted(
  objects: ObjectServer,
  mark: string,
  options: KubernetesCallOptions,
): Promise<readonly string[]> {
  const pods = await listKind(objects, PODS, options, { fieldSelector: 'status.phase=Running' });

  return pods
    .filter((pod) => pod.metadata.annotations[RECORDS.restartedFor.name] !== mark && !isBeingDeleted(pod))
    .filter(({ spec }) => spec.volumes.some(({ projected }) => projected?.sources.some(isToken)))
    .map(namespacedName);
}

function isToken(source: Fields): boolean {
  return source['serviceAccountToken'] !== undefined;
}

function isRestartable(workload: WorkloadObject): boolean {
  const pod = workload.spec.template.spec;
  const hasToken =
    pod?.automountServiceAccountToken !== false ||
    (pod.volumes ?? []).some(({ projected }) => projected?.sources?.some(isToken));

  return hasToken && rollsOut(workload);
}

function tierOf({ kind, metadata, spec }: WorkloadObject): Tier {
  if (kind === 'DaemonSet' && spec.template.spec?.hostNetwork === true) return 'network';
  return metadata.namespace === 'kube-system' ? 'system' : 'others';
}
