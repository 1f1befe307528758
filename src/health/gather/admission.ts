/** Asks the API server what it would refuse. Dry runs and access reviews store nothing. */
import { messageOf, ReplyError, IchorError } from '../../base/errors.ts';
import { groupBy } from '../../base/node-names.ts';
import type { AccessQuery, KubernetesSession, Manifest } from '../../kubernetes/port.ts';
import type { Refusal } from '../object-evidence.ts';
import { isSystem } from '../object-facts.ts';
import { readWarnings, type KubernetesSource } from './kubernetes.ts';
import { listingOnce, type ListOnce } from '../../kubernetes/kinds/kind.ts';
import { namespacedName, titleOf, conditionOf } from '../../kubernetes/kinds/fields.ts';
import { WEBHOOK_KINDS } from '../../kubernetes/kinds/services.ts';
import { allWorkloads, wantedPods, lacksPods, type WorkloadObject } from '../../kubernetes/kinds/workloads.ts';

const MAX_DRY_RUNS = 30;
/** The dry-run timeout. It outlasts a webhook's 30 s timeout, after which the API server's error names the webhook. */
const DRY_RUN_MS = 33_000;
const SAMPLE = { name: 'ichor-dry-run', namespace: 'default' };
const SAMPLES: readonly Manifest[] = [
  { apiVersion: 'v1', kind: 'ConfigMap', metadata: SAMPLE },
  { apiVersion: 'v1', kind: 'Pod', metadata: SAMPLE, spec: { containers: [{ name: 'test', image: 'busybox' }] } },
];

/** A dry run that fails for another reason than admission goes to `onUnread`. */
interface DryRunner {
  readonly session: KubernetesSession;
  readonly signal: AbortSignal;
  readonly onUnread: (what: string, reason: unknown) => void;
}

/** Dry-runs a pod for every workload in kube-system, and for one workload in each other namespace. */
export async function readRefusals(source: KubernetesSource): Promise<readonly Refusal[]> {
  const { session, signal, log } = source;
  const [workloads, reported, ended] = await Promise.all([
    workloadsWithPods(source.list),
    readReportedRefusals(source),
    readEndedRefusals(source),
  ]);

  // The API server may find a template invalid as a pod. That is an answer, and leaves nothing unknown.
  function onUnread(what: string, reason: unknown): void {
    const isAnswer = reason instanceof IchorError && reason.code === 'failed';
    log.notesFor('Kubernetes')(what, reason);
    if (!isAnswer) log.mark('refusals', messageOf(reason));
  }

  const runner = { session, signal, onUnread };
  const candidates = workloads.filter((one) => !reported.some(({ object }) => object === titleOf(one)));
  const tried = [...groupBy(candidates, ({ metadata }) => metadata.namespace)]
    .flatMap(([namespace, own]) => (namespace === 'kube-system' ? own : own[0]))
    .toSorted((left, right) => Number(isSystem(namespacedName(right))) - Number(isSystem(namespacedName(left))))
    .slice(0, MAX_DRY_RUNS);
  const answers = await Promise.all([
    ...tried.map((workload) => dryRunWorkload(runner, workload)),
    ...SAMPLES.map((sample) => dryRun(runner, sample, { object: `a new ${sample.kind}`, by: 'sample' })),
  ]);

  return [...reported.filter((one) => !ended.some(({ object }) => object === one.object)), ...answers.flat()];
}

async function workloadsWithPods(list: ListOnce): Promise<readonly WorkloadObject[]> {
  return (await allWorkloads(list)).filter((workload) => wantedPods(workload) > 0);
}

/** The refusals that the workloads' controllers report. */
async function readReportedRefusals(source: KubernetesSource): Promise<readonly Refusal[]> {
  const [workloads, warnings] = await Promise.all([workloadsWithPods(source.list), readWarnings(source)]);
  const failures = warnings.filter(({ reason }) => reason === 'FailedCreate');

  return workloads.filter(lacksPods).flatMap((workload) => {
    const object = titleOf(workload);
    const { message } =
      conditionOf(workload, 'ReplicaFailure') ?? failures.findLast((event) => event.object === object) ?? {};

    return message === undefined ? [] : { object, message, by: 'controller' };
  });
}

/** Dry-runs a pod for every workload that wants one, and resolves with those that admission refuses. */
export async function dryRunWorkloads(runner: DryRunner): Promise<readonly Refusal[]> {
  const workloads = await workloadsWithPods(listingOnce(runner.session.objects, { signal: runner.signal }));
  const refusals: Refusal[] = [];

  for (let start = 0; start < workloads.length; start += MAX_DRY_RUNS) {
    const answers = workloads.slice(start, start + MAX_DRY_RUNS).map((workload) => dryRunWorkload(runner, workload));
    refusals.push(...(await Promise.all(answers)).flat());
  }

  return refusals;
}

/** The refusals by webhooks that no longer exist. A controller keeps its last error until it tries again, which may take a quarter of an hour. */
export async function readEndedRefusals(source: KubernetesSource): Promise<readonly Refusal[]> {
  const webhookOf = ({ message }: Refusal): string | undefined => /\bwebhook "([^"]+)"/.exec(message)?.[1];
  const named = (await readReportedRefusals(source)).filter((one) => webhookOf(one) !== undefined);
  if (named.length === 0) return [];

  const configurations = (await Promise.all(WEBHOOK_KINDS.map((kind) => source.list(kind)))).flat();
  const present = configurations.flatMap(({ webhooks }) => webhooks);

  return named.filter((one) => !present.some(({ name }) => name === webhookOf(one)));
}

function dryRunWorkload(runner: DryRunner, workload: WorkloadObject): Promise<readonly Refusal[]> {
  return dryRun(runner, dryRunPodFor(workload), { object: titleOf(workload), by: 'dry-run' });
}

/** Builds a pod from the workload's template, for a dry run. The pod gets an owner reference, since some policies refuse pods without one. */
function dryRunPodFor({
  apiVersion,
  kind,
  metadata: { name, namespace = 'default', uid },
  spec: { template, volumeClaimTemplates },
}: WorkloadObject): Manifest {
  const ownerReferences = [
    { apiVersion, kind: kind === 'Deployment' ? 'ReplicaSet' : kind, name, uid, controller: true },
  ];
  const metadata = { ...template.metadata, name: `${name}-${SAMPLE.name}`, namespace, ownerReferences };

  // A StatefulSet adds a volume for each of its claims, without which its template is invalid.
  const claimed = volumeClaimTemplates.map(({ metadata: { name: claimName } }) => ({
    name: claimName,
    persistentVolumeClaim: { claimName },
  }));
  const volumes = claimed.length > 0 && { volumes: [...(template.spec?.volumes ?? []), ...claimed] };

  return { apiVersion: 'v1', kind: 'Pod', metadata, spec: { ...template.spec, ...volumes } };
}

const BY_ADMISSION = /failed calling webhook|is forbidden|denied (the )?request/;
/** The caller may not make the request, which says nothing about the workload. */
const BY_RBAC = /is forbidden: User ".*" cannot /;

async function dryRun(
  { session, signal, onUnread }: DryRunner,
  manifest: Manifest,
  about: Omit<Refusal, 'message'>,
): Promise<readonly Refusal[]> {
  const { name, namespace = 'default' } = manifest.metadata;
  const place = { apiVersion: 'v1', plural: `${manifest.kind.toLowerCase()}s`, namespace, name };

  try {
    await session.objects.apply(
      place,
      manifest,
      { manager: 'ichor', force: true, dryRun: true },
      { signal, timeoutMs: DRY_RUN_MS },
    );
  } catch (reason) {
    const message = reason instanceof ReplyError ? reason.reply.text : messageOf(reason);
    if (BY_ADMISSION.test(message) && !BY_RBAC.test(message)) return [{ ...about, message }];
    onUnread(`a dry run for ${about.object}`, reason);
  }

  return [];
}

const ACCOUNT = 'system:serviceaccount:kube-system:';
const SERVICE_NEEDS = [
  'list services',
  'watch services',
  'list endpointslices.discovery.k8s.io',
  'watch endpointslices.discovery.k8s.io',
];

/** Required permissions, keyed by user. */
const CONTROL_PLANE_NEEDS = {
  'system:kube-scheduler': ['watch pods', 'watch nodes', 'create pods/binding'],
  'system:kube-controller-manager': ['watch pods', 'create serviceaccounts/token'],
  [`${ACCOUNT}deployment-controller`]: ['create replicasets.apps'],
  [`${ACCOUNT}replicaset-controller`]: ['create pods'],
  [`${ACCOUNT}daemon-set-controller`]: ['create pods'],
  [`${ACCOUNT}statefulset-controller`]: ['create pods'],
  [`${ACCOUNT}job-controller`]: ['create pods'],
  [`${ACCOUNT}endpointslice-controller`]: ['create endpointslices.discovery.k8s.io'],
};

const WORKLOAD_NEEDS: Readonly<Record<string, readonly string[]>> = {
  'kube-system/coredns': [...SERVICE_NEEDS, 'list namespaces'],
  'kube-system/kube-proxy': [...SERVICE_NEEDS, 'list nodes'],
  'kube-system/kube-flannel': ['list nodes'],
};

/**
 * Checks system components' permissions with access reviews. Logs can lag by minutes, because an open watch keeps working after its permission
 * is revoked.
 */
export async function readDenials({ list, session, signal }: KubernetesSource): Promise<readonly string[]> {
  const ofWorkloads = (await allWorkloads(list)).map((workload) => {
    const account = workload.spec.template.spec?.serviceAccountName ?? 'default';
    return [`${ACCOUNT}${account}`, WORKLOAD_NEEDS[namespacedName(workload)] ?? []] as const;
  });
  const answers = [...Object.entries(CONTROL_PLANE_NEEDS), ...ofWorkloads].map(async ([user, needs]) => {
    const denied: string[] = [];
    for (const need of needs) if (!(await session.isAllowed(accessQueryFor(user, need), { signal }))) denied.push(need);
    return denied.length === 0 ? [] : [`${user} may not ${denied.join(', ')}`];
  });

  return (await Promise.all(answers)).flat();
}

function accessQueryFor(user: string, need: string): AccessQuery {
  const [, verb = '', resource = '', group = '', subresource = ''] =
    /^(\w+) (\w+)(?:\.([^/]+))?(?:\/(\w+))?$/.exec(need) ?? [];
  const groups = user.startsWith(ACCOUNT) ? ['system:serviceaccounts', 'system:serviceaccounts:kube-system'] : [];

  return {
    user,
    groups: ['system:authenticated', ...groups],
    resourceAttributes: { verb, group, resource, subresource },
  };
}
