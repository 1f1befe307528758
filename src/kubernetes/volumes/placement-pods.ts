/**
 * Lets the scheduler choose the node of a PVC that no pod asks for. A placement pod has the constraints of the PVC's workload, and neither
 * runs its code nor mounts the volume.
 */
import { createHash } from 'node:crypto';
import type { Fields } from '../../base/record.ts';
import { listKind } from '../kinds/kind.ts';
import { CLAIMS } from '../kinds/storage.ts';
import { map, objects, text } from '../objects.ts';
import type { KubernetesCallOptions, LiveObject, ObjectAddress, ObjectServer } from '../port.ts';
import { claimAddress } from './local-path-claims.ts';

const PREFIX = 'ichor-place-';

const WORKLOADS = [
  { apiVersion: 'apps/v1', plural: 'deployments' },
  { apiVersion: 'apps/v1', plural: 'statefulsets' },
  { apiVersion: 'batch/v1', plural: 'cronjobs' },
] as const;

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
  const lists = await Promise.all(WORKLOADS.map((kind) => server.list({ ...kind, namespace }, options)));
  const workload = lists.flat().find((one) => claimsBeside(one, own).includes(own));
  const template = workload === undefined ? {} : templateOf(workload);
  const wanted = map(template, 'spec');

  // Another PVC of the same pod may tie it to a node. One that does not exist would keep it from every node.
  const present = await listKind(server, CLAIMS, options, { namespace });
  const claims = (workload === undefined ? [own] : claimsBeside(workload, own)).filter((name) =>
    present.some(({ metadata }) => metadata.name === name),
  );

  const [first = {}, ...others] = objects(wanted['containers']);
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
      resources: map(container, 'resources'),
      securityContext: UNPRIVILEGED,
    })),
    volumes: claims.map((claimName, index) => ({ name: `claim-${index}`, persistentVolumeClaim: { claimName } })),
  };

  const address = podAddress(claim);
  const labels = Object.entries(map(map(template, 'metadata'), 'labels')).map(([key, value]) => [key, String(value)]);
  const metadata = { name: address.name, namespace, labels: Object.fromEntries(labels) };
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

function templateOf(workload: LiveObject): Fields {
  const spec = map(workload, 'spec');

  return map('jobTemplate' in spec ? map(map(spec, 'jobTemplate'), 'spec') : spec, 'template');
}

/** The PVCs of the workload's pod. Of a StatefulSet, it is the replica whose number ends `claim`. */
function claimsBeside(workload: LiveObject, claim: string): readonly string[] {
  const [ordinal] = /\d+$/.exec(claim) ?? ['0'];
  const named = objects(map(templateOf(workload), 'spec')['volumes']).flatMap(
    (volume) => text(map(volume, 'persistentVolumeClaim'), 'claimName') ?? [],
  );
  const numbered = objects(map(workload, 'spec')['volumeClaimTemplates']).map(
    (one) => `${text(map(one, 'metadata'), 'name')}-${workload.metadata.name}-${ordinal}`,
  );

  return [...new Set([...named, ...numbered])];
}
