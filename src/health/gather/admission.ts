/** Asks the API server what it would refuse. Dry runs and access reviews store nothing. */
import { messageOf, ReplyError } from '../../base/errors.ts';
import { groupBy } from '../../base/node-names.ts';
import type { AccessQuery, LiveObject, Manifest } from '../../kubernetes/port.ts';
import { listAt, mapAt, textAt } from '../../talos/effective/accessors.ts';
import type { ObjectReadings, Refusal } from '../object-evidence.ts';
import { isSystem } from '../object-facts.ts';
import { warningOf, type KubernetesSource } from './kubernetes.ts';
import { conditionOf, nameOf, titleOf, lacksPods, wantedPods } from './object-fields.ts';
import type { KubernetesReading } from './system-workloads.ts';

const MAX_DRY_RUNS = 30;
/** The dry-run timeout. It outlasts a webhook's 30 s timeout, after which the API server's error names the webhook. */
const DRY_RUN_MS = 33_000;
const SAMPLE = { name: 'ichor-dry-run', namespace: 'default' };
const SAMPLES: readonly Manifest[] = [
  { apiVersion: 'v1', kind: 'ConfigMap', metadata: SAMPLE },
  { apiVersion: 'v1', kind: 'Pod', metadata: SAMPLE, spec: { containers: [{ name: 'test', image: 'busybox' }] } },
];

/** Dry-runs a pod for every workload in kube-system, and for one workload in each other namespace. */
export async function readRefusals(source: KubernetesSource): Promise<Partial<ObjectReadings>> {
  const [all, events] = await Promise.all([
    source.list('deployments', 'daemonsets', 'statefulsets'),
    source.list('events'),
  ]);
  const workloads = all.filter((workload) => wantedPods(workload) > 0);
  const failures = events
    .flatMap((event) => warningOf(event, source.now) ?? [])
    .filter(({ reason }) => reason === 'FailedCreate');
  const reported = workloads.filter(lacksPods).flatMap((workload): readonly Refusal[] => {
    const object = titleOf(workload);
    const message =
      textAt(conditionOf(workload, 'ReplicaFailure'), 'message') ??
      failures.findLast((event) => event.object === object)?.message;
    return message === undefined ? [] : [{ object, message, by: 'controller' }];
  });

  const candidates = workloads.filter((one) => !reported.some(({ object }) => object === titleOf(one)));
  const tried = [...groupBy(candidates, ({ metadata }) => metadata.namespace)]
    .flatMap(([namespace, own]) => (namespace === 'kube-system' ? own : own[0]))
    .toSorted((left, right) => Number(isSystem(nameOf(right))) - Number(isSystem(nameOf(left))))
    .slice(0, MAX_DRY_RUNS);
  const answers = await Promise.all([
    ...tried.map((workload) => dryRun(source, dryRunPodFor(workload), { object: titleOf(workload), by: 'dry-run' })),
    ...SAMPLES.map((sample) => dryRun(source, sample, { object: `a new ${sample.kind}`, by: 'sample' })),
  ]);
  const ended = await ofDeletedWebhooks(source, reported);

  return {
    refusals: [...reported.filter((one) => !ended.includes(one)), ...answers.flat()],
    ...(ended.length > 0 && { endedRefusals: ended }),
  };
}

/** Dry-runs a pod for every workload that wants one, and resolves with those that admission refuses. */
export async function dryRunWorkloads(reading: KubernetesReading): Promise<readonly Refusal[]> {
  const { session, signal } = reading;
  const lists = ['deployments', 'daemonsets', 'statefulsets'].map((plural) =>
    session.objects.list({ apiVersion: 'apps/v1', plural }, { signal }),
  );
  const workloads = (await Promise.all(lists)).flat().filter((workload) => wantedPods(workload) > 0);
  const refusals: Refusal[] = [];

  for (let start = 0; start < workloads.length; start += MAX_DRY_RUNS) {
    const answers = workloads
      .slice(start, start + MAX_DRY_RUNS)
      .map((workload) => dryRun(reading, dryRunPodFor(workload), { object: titleOf(workload), by: 'dry-run' }));
    refusals.push(...(await Promise.all(answers)).flat());
  }

  return refusals;
}

/** A controller keeps its last error until it tries again, which may take a quarter of an hour. */
async function ofDeletedWebhooks(
  { list }: KubernetesSource,
  refusals: readonly Refusal[],
): Promise<readonly Refusal[]> {
  const webhookOf = ({ message }: Refusal): string | undefined => /\bwebhook "([^"]+)"/.exec(message)?.[1];
  const named = refusals.filter((one) => webhookOf(one) !== undefined);
  if (named.length === 0) return [];
  const all = await list('validatingwebhookconfigurations', 'mutatingwebhookconfigurations').catch(() => undefined);
  const present = all?.flatMap((one) => listAt(one, 'webhooks')).map((webhook) => textAt(webhook, 'name'));
  return named.filter((one) => present?.includes(webhookOf(one)) === false);
}

/** Builds a pod from the workload's template, for a dry run. The pod gets an owner reference, since some policies refuse pods without one. */
function dryRunPodFor({
  apiVersion,
  kind,
  metadata: { name, namespace = 'default', uid },
  spec,
}: LiveObject): Manifest {
  const ownerReferences = [
    { apiVersion, kind: kind === 'Deployment' ? 'ReplicaSet' : kind, name, uid, controller: true },
  ];
  const metadata = {
    ...mapAt(spec, 'template', 'metadata'),
    name: `${name}-${SAMPLE.name}`,
    namespace,
    ownerReferences,
  };

  // A StatefulSet adds a volume for each of its claims, without which its template is invalid.
  const template = mapAt(spec, 'template', 'spec');
  const claimed = listAt(spec, 'volumeClaimTemplates')
    .flatMap((claim) => textAt(claim, 'metadata', 'name') ?? [])
    .map((claimName) => ({ name: claimName, persistentVolumeClaim: { claimName } }));
  const volumes = [...listAt(template, 'volumes'), ...claimed];

  return { apiVersion: 'v1', kind: 'Pod', metadata, spec: claimed.length === 0 ? template : { ...template, volumes } };
}

const BY_ADMISSION = /failed calling webhook|is forbidden|denied (the )?request/;

async function dryRun(
  { session, signal, onUnread }: KubernetesReading,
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
    if (BY_ADMISSION.test(message)) return [{ ...about, message }];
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
export async function readDenials({ list, session, signal }: KubernetesSource): Promise<Partial<ObjectReadings>> {
  const ofWorkloads = (await list('deployments', 'daemonsets')).map((workload) => {
    const account = textAt(workload, 'spec', 'template', 'spec', 'serviceAccountName') ?? 'default';
    return [`${ACCOUNT}${account}`, WORKLOAD_NEEDS[nameOf(workload)] ?? []] as const;
  });
  const answers = [...Object.entries(CONTROL_PLANE_NEEDS), ...ofWorkloads].map(async ([user, needs]) => {
    const denied: string[] = [];
    for (const need of needs) if (!(await session.isAllowed(accessQueryFor(user, need), { signal }))) denied.push(need);
    return denied.length === 0 ? [] : [`${user} may not ${denied.join(', ')}`];
  });

  return { denials: (await Promise.all(answers)).flat() };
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
