/**
 * Lets the scheduler choose the node of a PVC that no pod asks for. A placement pod has the constraints of the PVC's workload, and neither
 * runs its code nor mounts the volume.
 */
import { createHash } from 'node:crypto';
import { listKind } from '../kinds/kind.ts';
import { CLAIMS } from '../kinds/storage.ts';
import {
  claimNamesIn,
  CRON_JOBS,
  DEPLOYMENTS,
  STATEFUL_SETS,
  templateOf,
  type CronJob,
  type WorkloadObject,
} from '../kinds/workloads.ts';
import type { KubernetesCallOptions, ObjectAddress, ObjectServer } from '../port.ts';
import { claimAddress } from './local-path-claims.ts';

const PREFIX = 'ichor-place-';

const CONSTRAINTS = [
  'nodeSelector',
  'affinity',
  'tolerations',
  'topologySpreadConstraints',
  'schedulerName',
  'runtimeClassName',
  'priorityClassName',
];

/** Passes every Pod Security level. */
const UNPRIVILEGED = {
  runAsNonRoot: true,
  runAsUser: 65_534,
  allowPrivilegeEscalation: false,
  capabilities: { drop: ['ALL'] },
  seccompProfile: { type: 'RuntimeDefault' },
};

export function isPlacementPod({ name }: { readonly name: string }): boolean {
  return name.startsWith(PREFIX);
}

/** `image` must have `sleep`. */
export async function createPlacementPod(
  server: ObjectServer,
  { claim, image }: { readonly claim: string; readonly image: string },
  options: KubernetesCallOptions,
): Promise<void> {
  const { namespace = '', name: own = '' } = claimAddress(claim);
  const lists = await Promise.all([
    listKind(server, DEPLOYMENTS, options, { namespace }),
    listKind(server, STATEFUL_SETS, options, { namespace }),
    listKind(server, CRON_JOBS, options, { namespace }),
  ]);
  const workload = lists.flat().find((one) => claimsBeside(one, own).includes(own));
  const template = workload && templateOf(workload);
  const wanted = template?.spec ?? {};

  // Another PVC of the same pod may tie it to a node. One that does not exist would keep it from every node.
  const present = await listKind(server, CLAIMS, options, { namespace });
  const claims = (workload === undefined ? [own] : claimsBeside(workload, own)).filter((name) =>
    present.some(({ metadata }) => metadata.name === name),
  );

  const [first = {}, ...others] = wanted.containers ?? [];
  const spec = {
    ...Object.fromEntries(Object.entries(wanted).filter(([key]) => CONSTRAINTS.includes(key))),
    restartPolicy: 'Never',
    terminationGracePeriodSeconds: 1,
    automountServiceAccountToken: false,
    // It has the workload's labels for the sake of anti-affinity, and must get none of its traffic.
    readinessGates: [{ conditionType: 'never-ready' }],
    containers: [first, ...others].map((container, index) => ({
      name: `wait-${index}`,
      image,
      command: ['sleep', '600'],
      resources: container['resources'] ?? {},
      securityContext: UNPRIVILEGED,
    })),
    volumes: claims.map((claimName, index) => ({ name: `claim-${index}`, persistentVolumeClaim: { claimName } })),
  };

  const address = podAddress(claim);
  const metadata = { name: address.name, namespace, labels: template?.metadata?.labels ?? {} };
  const pod = { apiVersion: 'v1', kind: 'Pod', metadata, spec };
  await server.apply(address, pod, { manager: 'ichor', force: true }, options);
}

export async function removePlacementPods(
  server: ObjectServer,
  claims: readonly string[],
  options: KubernetesCallOptions,
): Promise<void> {
  for (const address of claims.map(podAddress)) {
    const pod = await server.get(address, options);
    if (pod !== undefined) await server.remove(address, pod.metadata.uid, options);
  }
}

function podAddress(claim: string): ObjectAddress {
  const name = PREFIX + createHash('sha256').update(claim).digest('hex').slice(0, 10);

  return { ...claimAddress(claim), plural: 'pods', name };
}

/** The PVCs of the workload's pod. Of a StatefulSet, it is the replica whose number ends `claim`. */
function claimsBeside(workload: WorkloadObject | CronJob, claim: string): readonly string[] {
  const [ordinal] = /\d+$/.exec(claim) ?? ['0'];
  const templates = 'volumeClaimTemplates' in workload.spec ? workload.spec.volumeClaimTemplates : [];
  const numbered = templates.map(({ metadata }) => `${metadata.name}-${workload.metadata.name}-${ordinal}`);

  return [...new Set([...claimNamesIn(templateOf(workload)), ...numbered])];
}
