/**
 * Stops the workloads that use PVCs, and starts them again. What they had is recorded in the cluster before they are changed, so that any
 * later run can put it back.
 */
import { fieldsOf, listField } from '../../base/record.ts';
import { podName, listPlacedPods, type PlacedPod } from '../drain/pods.ts';
import { listKind } from '../kinds/kind.ts';
import { map, text } from '../objects.ts';
import { pauseGitOps, resumeGitOps } from '../pause-gitops.ts';
import type { KubernetesCallOptions, LiveObject, ObjectAddress, ObjectServer } from '../port.ts';
import { getRecord, putRecord, RECORDS, removeRecord } from '../records.ts';
import { claimAddress, listClaimUsers } from './local-path-claims.ts';
import { isPlacementPod } from './placement-pods.ts';
import { claimNamesIn, CRON_JOBS, parseWorkload, podCounts, templateOf } from '../kinds/workloads.ts';

/** The field of `spec` that stops each kind, and its value then. */
const STOPPABLE = {
  Deployment: { apiVersion: 'apps/v1', plural: 'deployments', field: 'replicas', stopped: 0 },
  StatefulSet: { apiVersion: 'apps/v1', plural: 'statefulsets', field: 'replicas', stopped: 0 },
  CronJob: { apiVersion: 'batch/v1', plural: 'cronjobs', field: 'suspend', stopped: true },
} as const;

/** The title of a pod that has no controller, or one of Kubernetes' own. */
const BUILT_IN = /^(Pod|Node|DaemonSet|ReplicaSet|ReplicationController|Deployment|StatefulSet) /;

export interface StoppedWork {
  /** The run that stopped them. */
  readonly by: string;
  /** The former value of each workload's field, by its title: `Deployment default/notes`. */
  readonly workloads: Readonly<Record<string, unknown>>;
  /** The nodes on which a swap of folders may have been interrupted. */
  readonly nodes: readonly string[];
  /** The PVCs that are deleted to be created again, each with its old UID and its new manifest as JSON. */
  readonly claims?: Readonly<Record<string, { readonly uid: string; readonly manifest: string }>>;
}

/** A workload or a pod that uses PVCs. */
export interface ClaimUse {
  readonly title: string;
  readonly claims: readonly string[];
  /** Why it can be neither stopped nor awaited. */
  readonly obstacle?: UseObstacle;
}

export interface UseObstacle {
  readonly why: string;
  readonly hint: string;
  /** An operator runs the pods, and is expected to give them their data back. */
  readonly isOperated?: boolean;
}

/** A workload with several pods has an entry for each. */
export async function readClaimUses(
  server: ObjectServer,
  claims: readonly string[],
  options: KubernetesCallOptions,
): Promise<readonly ClaimUse[]> {
  const uses = [...(await listCronJobsUsing(server, claims, options))];

  for (const pod of await listClaimUsers(server, claims, options)) {
    if (pod.endsBy !== undefined || isPlacementPod(pod)) continue;

    const title = workloadTitle(pod);
    const address = addressOf(title);
    const obstacle = isJob({ title }) ? undefined : obstacleOf(title, address && (await server.get(address, options)));
    uses.push({ title, claims: pod.claims.map((name) => `${pod.namespace}/${name}`), obstacle });
  }

  return uses;
}

/** A Job is not stopped. It ends by itself. */
export function isJob({ title }: Pick<ClaimUse, 'title'>): boolean {
  return title.startsWith('Job ');
}

/** The titles for `stopWorkloads`. */
export function stoppableTitles(uses: readonly ClaimUse[]): readonly string[] {
  return [...new Set(uses.map(({ title }) => title).filter(stoppableKind))].toSorted();
}

/** `Deployment default/notes`, or the pod itself if it has no controller. */
export function workloadTitle(pod: PlacedPod): string {
  const { kind = 'Pod', name = pod.name } = pod.controller ?? {};

  return `${kind} ${pod.namespace}/${name}`;
}

async function listCronJobsUsing(
  server: ObjectServer,
  claims: readonly string[],
  options: KubernetesCallOptions,
): Promise<readonly ClaimUse[]> {
  return (await listKind(server, CRON_JOBS, options)).flatMap((job) => {
    const { namespace, name } = job.metadata;
    const mounted = claimNamesIn(templateOf(job))
      .map((claimName) => `${namespace}/${claimName}`)
      .filter((claim) => claims.includes(claim));

    return mounted.length > 0 ? { title: `CronJob ${namespace}/${name}`, claims: mounted } : [];
  });
}

function obstacleOf(title: string, workload: LiveObject | undefined): UseObstacle | undefined {
  const hint = 'Stop its pods yourself, and keep the PVC. Then run this again.';
  if (workload === undefined) return { why: `${title} cannot be scaled down`, hint, isOperated: !BUILT_IN.test(title) };

  const { metadata, spec } = parseWorkload(workload);
  if (spec.persistentVolumeClaimRetentionPolicy.whenScaled === 'Delete')
    return {
      why: `${title} would delete its PVCs if it were scaled down`,
      hint: 'Set its `persistentVolumeClaimRetentionPolicy.whenScaled` to `Retain`, and run this again.',
    };

  const owner = metadata.ownerReferences.find(({ controller }) => controller);
  if (owner === undefined) return undefined;

  const operator = `${owner.kind} ${owner.name}`;
  return { why: `${title} belongs to the ${operator}, whose operator would start it again`, hint, isOperated: true };
}

/** Pauses the GitOps objects that manage the workloads, and stops them. Calling it again keeps the values from before the first call. */
export async function stopWorkloads(
  server: ObjectServer,
  { by, titles, nodes }: { readonly by: string; readonly titles: readonly string[]; readonly nodes: readonly string[] },
  options: KubernetesCallOptions,
): Promise<void> {
  const earlier = await readStoppedWork(server, options);
  const found = await findWorkloads(server, titles, options);
  const present = found.map(({ title, field, object }) => [title, map(object, 'spec')[field] ?? null]);
  const work: StoppedWork = {
    ...earlier,
    by,
    workloads: { ...Object.fromEntries(present), ...earlier?.workloads },
    nodes: [...new Set([...nodes, ...(earlier?.nodes ?? [])])],
  };
  await putRecord(server, RECORDS.stopped, { data: { work: JSON.stringify(work) } }, options);

  for (const { address, field, stopped, object } of found) {
    await pauseGitOps(server, object, by, options);
    await server.merge(address, { spec: { [field]: stopped } }, options);
  }
}

/** Call it before the PVC is deleted, so that any later run can create it again. */
export async function noteDeletedClaim(
  server: ObjectServer,
  { by, claim, uid, manifest }: Readonly<Record<'by' | 'claim' | 'uid' | 'manifest', string>>,
  options: KubernetesCallOptions,
): Promise<void> {
  const earlier = await readStoppedWork(server, options);
  const claims = { ...earlier?.claims, [claim]: { uid, manifest } };
  const work: StoppedWork = { workloads: {}, nodes: [], ...earlier, by, claims };

  await putRecord(server, RECORDS.stopped, { data: { work: JSON.stringify(work) } }, options);
}

/** Creates the noted PVCs, unless GitOps or a StatefulSet was faster. Resolves with those whose deletion has not ended. */
export async function recreateClaims(server: ObjectServer, options: KubernetesCallOptions): Promise<readonly string[]> {
  const { claims = {} } = (await readStoppedWork(server, options)) ?? {};
  const ending: string[] = [];

  for (const [claim, { uid, manifest }] of Object.entries(claims)) {
    const address = claimAddress(claim);
    const present = await server.get(address, options);

    if (present === undefined)
      await server.apply(address, JSON.parse(manifest), { manager: 'ichor', force: true }, options);
    else if (present.metadata.uid === uid && present.metadata['deletionTimestamp'] !== undefined) ending.push(claim);
  }

  return ending;
}

/** The ready pods of these workloads, whichever PVCs they mount. */
export async function listLiveReplicas(
  server: ObjectServer,
  uses: readonly ClaimUse[],
  options: KubernetesCallOptions,
): Promise<readonly { readonly title: string; readonly pod: PlacedPod }[]> {
  const titles = stoppableTitles(uses);
  const namespaces = new Set(titles.map((title) => addressOf(title)?.namespace ?? ''));
  const lists = [...namespaces].map((namespace) => listPlacedPods(server, options, { namespace }));

  return (await Promise.all(lists))
    .flat()
    .map((pod) => ({ title: workloadTitle(pod), pod }))
    .filter(({ title, pod }) => titles.includes(title) && pod.isReady && pod.endsBy === undefined);
}

/** Those of the `lost` PVCs that their application refills: an operator runs it, or it has a ready replica that has lost nothing. */
export async function listRefilledClaims(
  server: ObjectServer,
  lost: readonly string[],
  options: KubernetesCallOptions,
): Promise<readonly string[]> {
  const uses = await readClaimUses(server, lost, options);
  const survivors = (await listLiveReplicas(server, uses, options)).filter(
    ({ pod }) => !pod.claims.some((name) => lost.includes(`${pod.namespace}/${name}`)),
  );

  return uses
    .filter(({ title, obstacle }) => obstacle?.isOperated || survivors.some((replica) => replica.title === title))
    .flatMap(({ claims }) => claims.filter((claim) => lost.includes(claim)));
}

/**
 * The pods of stopped Deployments that have not ended, on these Nodes. A Deployment would start their successors beside them, even with
 * `Recreate`. A StatefulSet waits by itself.
 */
export async function listLingeringPods(
  server: ObjectServer,
  hosts: readonly string[],
  options: KubernetesCallOptions,
): Promise<readonly string[]> {
  const { workloads = {} } = (await readStoppedWork(server, options)) ?? {};
  const titles = Object.keys(workloads).filter((title) => stoppableKind(title) === STOPPABLE.Deployment);

  const lists = (await findWorkloads(server, titles, options))
    .filter(({ object }) => parseWorkload(object).spec.replicas === 0)
    .map(async ({ title, address: { namespace = '' } }) =>
      (await listPlacedPods(server, options, { namespace }))
        .filter((pod) => workloadTitle(pod) === title && hosts.includes(pod.node ?? ''))
        .filter(({ phase }) => phase !== 'Succeeded' && phase !== 'Failed'),
    );

  return (await Promise.all(lists)).flat().map(podName);
}

/** Gives each workload its former value, unless somebody has started it meanwhile. Then it resumes GitOps, and removes the record. */
export async function startWorkloads(server: ObjectServer, options: KubernetesCallOptions): Promise<void> {
  const { workloads = {} } = (await readStoppedWork(server, options)) ?? {};

  for (const { title, address, field, stopped, object } of await findWorkloads(server, Object.keys(workloads), options))
    if (map(object, 'spec')[field] === stopped)
      await server.merge(address, { spec: { [field]: workloads[title] } }, options);

  await resumeGitOps(server, options);
  await removeRecord(server, RECORDS.stopped, options);
}

export async function readStoppedWork(
  server: ObjectServer,
  options: KubernetesCallOptions,
): Promise<StoppedWork | undefined> {
  const record = await getRecord(server, RECORDS.stopped, options);
  if (record === undefined) return undefined;

  const work = fieldsOf(JSON.parse(record.data['work'] ?? '{}'));
  const claims = Object.entries(map(work, 'claims')).map(([claim, entry]) => {
    const fields = fieldsOf(entry);
    return [claim, { uid: text(fields, 'uid') ?? '', manifest: text(fields, 'manifest') ?? '{}' }] as const;
  });

  return {
    claims: claims.length > 0 ? Object.fromEntries(claims) : undefined,
    by: text(work, 'by') ?? 'somebody',
    workloads: map(work, 'workloads'),
    nodes: listField(work, 'nodes').map(String),
  };
}

/** The Deployments and StatefulSets among these that lack a ready pod. */
export async function listUnreadyWorkloads(
  server: ObjectServer,
  titles: readonly string[],
  options: KubernetesCallOptions,
): Promise<readonly string[]> {
  return (await findWorkloads(server, titles, options)).flatMap(({ title, field, object }) => {
    const { desired, ready } = podCounts(parseWorkload(object));
    return field === 'replicas' && ready < desired ? title : [];
  });
}

async function findWorkloads(server: ObjectServer, titles: readonly string[], options: KubernetesCallOptions) {
  const found = titles.map(async (title) => {
    const address = addressOf(title);
    const kind = stoppableKind(title);
    const object = address && (await server.get(address, options));

    return address && kind && object ? [{ title, address, object, field: kind.field, stopped: kind.stopped }] : [];
  });

  return (await Promise.all(found)).flat();
}

function stoppableKind(title: string) {
  return Object.entries(STOPPABLE).find(([kind]) => title.startsWith(`${kind} `))?.[1];
}

function addressOf(title: string): ObjectAddress | undefined {
  const kind = stoppableKind(title);
  const [, namespace = '', name = ''] = title.split(/[ /]/);

  return kind && { apiVersion: kind.apiVersion, plural: kind.plural, namespace, name };
}
