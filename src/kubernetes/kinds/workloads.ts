/** The controllers of pods, and their disruption budgets. */
import * as z from 'zod';
import type { Manifest } from '../port.ts';
import {
  conditions,
  count,
  fields,
  flag,
  list,
  metadata,
  optionalCount,
  requirements,
  text,
  textMap,
  time,
  withDefault,
  labelSelector,
} from './fields.ts';
import { defineKind, type ListOnce, type ObjectOf } from './kind.ts';

/** The template keeps all its fields and gets no defaults, since dry runs and pods are made from it. */
function podTemplate() {
  const words = z.record(z.string(), z.string());
  const container = z.looseObject({
    name: z.string().optional(),
    image: z.string().optional(),
    env: z.array(z.looseObject({ name: z.string(), value: z.string().nullish() })).nullish(),
  });
  const volume = z.looseObject({
    persistentVolumeClaim: z.looseObject({ claimName: z.string().nullish() }).nullish(),
    projected: z.looseObject({ sources: z.array(z.looseObject({})).nullish() }).nullish(),
  });

  return fields({
    metadata: withDefault(z.looseObject({ labels: words.optional(), annotations: words.optional() }), undefined),
    spec: withDefault(
      z.looseObject({
        serviceAccountName: z.string().optional(),
        automountServiceAccountToken: z.boolean().nullish(),
        runtimeClassName: z.string().optional(),
        hostNetwork: z.boolean().nullish(),
        imagePullSecrets: z.array(z.looseObject({ name: z.string().optional() })).nullish(),
        containers: z.array(container).nullish(),
        nodeSelector: z.looseObject({}).nullish(),
        volumes: z.array(volume).nullish(),
      }),
      undefined,
    ),
  });
}

/** Each kind has only some of these fields. */
function workload() {
  return {
    metadata: metadata(),
    spec: fields({
      replicas: withDefault(z.number(), 1),
      paused: flag,
      updateStrategy: fields({ type: text }),
      persistentVolumeClaimRetentionPolicy: fields({ whenScaled: text }),
      selector: fields({ matchLabels: textMap, matchExpressions: requirements() }),
      template: podTemplate(),
      volumeClaimTemplates: list({ metadata: fields({ name: text }) }),
    }),
    status: fields({
      observedGeneration: count,
      conditions: conditions(),
      replicas: count,
      readyReplicas: count,
      updatedReplicas: count,
      availableReplicas: count,
      currentRevision: text,
      updateRevision: text,
      desiredNumberScheduled: optionalCount,
      currentNumberScheduled: count,
      updatedNumberScheduled: count,
      numberReady: count,
      numberAvailable: count,
      active: count,
      succeeded: count,
    }),
  };
}

export const DEPLOYMENTS = defineKind('apps/v1', 'deployments', workload);
export const DAEMON_SETS = defineKind('apps/v1', 'daemonSets', workload);
export const STATEFUL_SETS = defineKind('apps/v1', 'statefulSets', workload);
export const REPLICA_SETS = defineKind('apps/v1', 'replicaSets', workload);
export const JOBS = defineKind('batch/v1', 'jobs', workload);

export const CRON_JOBS = defineKind('batch/v1', 'cronJobs', () => ({
  metadata: metadata(),
  spec: fields({ suspend: flag, jobTemplate: fields({ spec: fields({ template: podTemplate() }) }) }),
  status: fields({ lastScheduleTime: time }),
}));

export type CronJob = ObjectOf<typeof CRON_JOBS>;
export type WorkloadObject = ObjectOf<typeof DEPLOYMENTS>;

/** Parses a Deployment, a DaemonSet or a StatefulSet, which share one schema. */
export function parseWorkload(object: Manifest): WorkloadObject {
  return DEPLOYMENTS.parse(object);
}

/** The Deployments, DaemonSets and StatefulSets of all namespaces. */
export async function allWorkloads(listOnce: ListOnce): Promise<readonly WorkloadObject[]> {
  return (await Promise.all([listOnce(DEPLOYMENTS), listOnce(DAEMON_SETS), listOnce(STATEFUL_SETS)])).flat();
}

export type PodTemplate = WorkloadObject['spec']['template'];
export type TemplateSpec = NonNullable<PodTemplate['spec']>;
type Container = NonNullable<TemplateSpec['containers']>[number];

export function templateOf({ spec }: WorkloadObject | CronJob): PodTemplate {
  return 'jobTemplate' in spec ? spec.jobTemplate.spec.template : spec.template;
}

/** The names of the PVCs among the template's volumes. */
export function claimNamesIn({ spec }: PodTemplate): readonly string[] {
  return spec?.volumes?.flatMap(({ persistentVolumeClaim }) => persistentVolumeClaim?.claimName ?? []) ?? [];
}

export function containersOf(object: WorkloadObject | CronJob): readonly Container[] {
  return templateOf(object).spec?.containers ?? [];
}

export interface WithVariables {
  readonly env?: readonly { readonly name: string; readonly value?: string | null }[] | null;
}

/** Undefined if the container lacks the environment variable, or takes its value from another object. */
export function variableOf({ env }: WithVariables, name: string): string | undefined {
  return env?.findLast((variable) => variable.name === name)?.value ?? undefined;
}

/** False if a new pod template replaces no pods by itself. */
export function rollsOut({ spec }: WorkloadObject): boolean {
  return !spec.paused && spec.updateStrategy.type !== 'OnDelete';
}

export function wantedPods({ spec, status }: WorkloadObject): number {
  return status.desiredNumberScheduled ?? spec.replicas;
}

export function podCounts({ kind, spec, status }: WorkloadObject): { desired: number; ready: number } {
  return kind === 'DaemonSet'
    ? { desired: status.desiredNumberScheduled ?? 0, ready: status.numberReady }
    : { desired: spec.replicas, ready: status.readyReplicas };
}

/** True if the workload's controller still has pods to create. */
export function lacksPods(object: WorkloadObject): boolean {
  const { kind, status } = object;
  if (kind === 'Job') return status.active + status.succeeded === 0;

  const created = { DaemonSet: status.currentNumberScheduled, Deployment: status.updatedReplicas }[kind];

  return (created ?? status.replicas) < wantedPods(object);
}

export const DISRUPTION_BUDGETS = defineKind('policy/v1', 'podDisruptionBudgets', () => ({
  metadata: metadata().pick({ name: true, namespace: true, generation: true, ownerReferences: true }),
  spec: fields({ selector: labelSelector(), unhealthyPodEvictionPolicy: text }),
  status: fields({
    observedGeneration: count,
    conditions: conditions(),
    expectedPods: count,
    desiredHealthy: count,
    currentHealthy: count,
    disruptionsAllowed: count,
  }),
}));

export type DisruptionBudget = ObjectOf<typeof DISRUPTION_BUDGETS>;
