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
  optionalText,
  text,
  textMap,
  withDefault,
  labelSelector,
} from './fields.ts';
import { defineKind, type ListOnce, type ObjectOf } from './kind.ts';

/** The template keeps all its fields and gets no defaults, since a dry run sends it back to the API server. */
function podTemplate() {
  const words = z.record(z.string(), z.string());
  const container = z.looseObject({
    name: z.string().optional(),
    image: z.string().optional(),
    env: z.array(z.looseObject({ name: z.string(), value: z.string().nullish() })).nullish(),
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
        volumes: z.array(z.unknown()).nullish(),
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
      selector: fields({ matchLabels: textMap }),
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

export const CRON_JOBS = defineKind('batch/v1', 'cronJobs', () => {
  const pod = fields({ volumes: list({ persistentVolumeClaim: fields({ claimName: optionalText }) }) });

  return {
    metadata: metadata(),
    spec: fields({ suspend: flag, jobTemplate: fields({ spec: fields({ template: fields({ spec: pod }) }) }) }),
  };
});

export type WorkloadObject = ObjectOf<typeof DEPLOYMENTS>;

/** Parses a Deployment, a DaemonSet or a StatefulSet, which share one schema. */
export function parseWorkload(object: Manifest): WorkloadObject {
  return DEPLOYMENTS.parse(object);
}

/** The Deployments, DaemonSets and StatefulSets of all namespaces. */
export async function allWorkloads(listOnce: ListOnce): Promise<readonly WorkloadObject[]> {
  return (await Promise.all([listOnce(DEPLOYMENTS), listOnce(DAEMON_SETS), listOnce(STATEFUL_SETS)])).flat();
}

type Container = NonNullable<NonNullable<WorkloadObject['spec']['template']['spec']>['containers']>[number];

export function containersOf({ spec }: WorkloadObject): readonly Container[] {
  return spec.template.spec?.containers ?? [];
}

/** Undefined if the container lacks the environment variable, or takes its value from another object. */
export function variableOf({ env }: Container, name: string): string | undefined {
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
