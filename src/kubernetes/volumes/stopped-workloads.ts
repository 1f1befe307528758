/**
 * Stops the workloads that use PVCs, and starts them again. What they had is recorded in the cluster before they are changed, so that any
 * later run can put it back.
 */
import { fieldsOf, listField } from '../../base/record.ts';
import { deploymentOf, map, objects, text } from '../objects.ts';
import { pauseGitOps, resumeGitOps } from '../pause-gitops.ts';
import type { KubernetesCallOptions, LiveObject, ObjectAddress, ObjectServer } from '../port.ts';
import { getRecord, putRecord, RECORDS, removeRecord } from '../records.ts';
import { listClaimUsers } from './local-path-claims.ts';

/** The field of `spec` that stops each kind, and its value then. */
const STOPPABLE = {
  Deployment: { apiVersion: 'apps/v1', plural: 'deployments', field: 'replicas', stopped: 0 },
  StatefulSet: { apiVersion: 'apps/v1', plural: 'statefulsets', field: 'replicas', stopped: 0 },
  CronJob: { apiVersion: 'batch/v1', plural: 'cronjobs', field: 'suspend', stopped: true },
} as const;

export interface StoppedWork {
  /** The run that stopped them. */
  readonly by: string;
  /** The former value of each workload's field, by its title: `Deployment default/notes`. */
  readonly workloads: Readonly<Record<string, unknown>>;
  /** The nodes on which a swap of folders may have been interrupted. */
  readonly nodes: readonly string[];
}

export interface ClaimUse {
  /** The titles of the workloads that `stopWorkloads` can stop. */
  readonly workloads: readonly string[];
  /** Why something else that uses a PVC cannot be stopped, each as a clause. */
  readonly obstacles: readonly string[];
}

export async function readClaimUse(
  server: ObjectServer,
  claims: readonly string[],
  options: KubernetesCallOptions,
): Promise<ClaimUse> {
  const workloads = new Set(await listCronJobsUsing(server, claims, options));
  const obstacles = new Set<string>();

  for (const pod of await listClaimUsers(server, claims, options)) {
    const { kind = 'Pod', name = pod.name } = pod.controller ?? {};
    const title = `${kind} ${pod.namespace}/${name}`;
    if (pod.endsBy !== undefined || workloads.has(title)) continue;

    const address = addressOf(title);
    const workload = address && (await server.get(address, options));
    const why = workload === undefined ? 'cannot be scaled down' : whyNotScalable(workload);

    if (why === undefined) workloads.add(title);
    else obstacles.add(`${title} ${why}`);
  }

  return { workloads: [...workloads].toSorted(), obstacles: [...obstacles] };
}

async function listCronJobsUsing(
  server: ObjectServer,
  claims: readonly string[],
  options: KubernetesCallOptions,
): Promise<readonly string[]> {
  const { apiVersion, plural } = STOPPABLE.CronJob;

  return (await server.list({ apiVersion, plural }, options)).flatMap((job) => {
    const { namespace, name } = job.metadata;
    const pod = map(map(map(map(map(job, 'spec'), 'jobTemplate'), 'spec'), 'template'), 'spec');
    const mounted = objects(pod['volumes']).map((volume) => text(map(volume, 'persistentVolumeClaim'), 'claimName'));

    return mounted.some((claim) => claims.includes(`${namespace}/${claim}`)) ? `CronJob ${namespace}/${name}` : [];
  });
}

function whyNotScalable(workload: LiveObject): string | undefined {
  const retention = map(map(workload, 'spec'), 'persistentVolumeClaimRetentionPolicy');
  if (text(retention, 'whenScaled') === 'Delete') return 'would delete its PVCs if it were scaled down';

  const owner = objects(workload.metadata['ownerReferences']).find((reference) => reference['controller'] === true);
  return owner && `belongs to the ${text(owner, 'kind')} ${text(owner, 'name')}, whose operator would start it again`;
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

  const work = fieldsOf(JSON.parse(text(map(record, 'data'), 'work') ?? '{}'));
  return {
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
    const { desired, ready } = deploymentOf(object);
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
