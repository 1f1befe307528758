/** Resources about a node's Kubernetes state. */
import * as z from 'zod';
import { defineKind, text, type ResourceKind } from './kind.ts';

export interface StaticPodStatus {
  /** `kube-system/kube-apiserver-cp-1` */
  readonly id: string;
  readonly phase: string;
  readonly isReady: boolean;
  /**
   * The container's start time in epoch milliseconds, with one-second precision. The pod's `startTime` is useless, because the kubelet keeps
   * it when it replaces a static pod.
   */
  readonly startedMs?: number;
  /** The container's image, as the kubelet reports it. Absent until the container exists. */
  readonly image?: string;
  /** The container has ended, and the kubelet has yet to report its back-off. */
  readonly hasEnded?: true;
  /** The reasons why containers are waiting. */
  readonly waiting: readonly string[];
}

const condition = z.object({ type: text, status: text });
const container = z.object({
  image: text,
  state: z
    .object({
      running: z.object({ startedAt: text }).nullish(),
      waiting: z.object({ reason: text, message: text }).nullish(),
      terminated: z.object({}).nullish(),
    })
    .nullish(),
});

export const staticPodStatusKind: ResourceKind<StaticPodStatus> = defineKind({
  namespace: 'k8s',
  type: 'StaticPodStatuses.kubernetes.talos.dev',
  schema: z.object({
    phase: text,

    conditions: z.array(condition).nullish(),
    containerStatuses: z.array(container).nullish(),
  }),
  map: ({ phase, conditions, containerStatuses }, { id }) => ({
    id,
    phase,
    ...startTimeField(containerStatuses?.[0]?.state?.running?.startedAt),
    isReady: (conditions ?? []).some(({ type, status }) => type === 'Ready' && status === 'True'),
    ...imageField(containerStatuses?.[0]?.image),
    hasEnded: containerStatuses?.[0]?.state?.terminated ? (true as const) : undefined,
    waiting: (containerStatuses ?? []).flatMap(({ state }) => {
      const waiting = state?.waiting;
      return waiting === undefined || waiting === null
        ? []
        : [[waiting.reason, waiting.message].filter((part) => part !== '').join(': ')];
    }),
  }),
});

function startTimeField(startedAt = ''): Pick<StaticPodStatus, 'startedMs'> {
  return startedAt === '' ? {} : { startedMs: Date.parse(startedAt) };
}

function imageField(image = ''): Pick<StaticPodStatus, 'image'> {
  return image === '' ? {} : { image };
}

/** A label, annotation or taint that the machine means to write to its Node: from its config, its role and its extensions. */
export interface NodeKeySpec {
  readonly key: string;
  readonly value: string;
  /** Set only for taints. */
  readonly effect: string;
}

function nodeKeyKind(type: string): ResourceKind<NodeKeySpec> {
  return defineKind({
    namespace: 'k8s',
    type: `${type}.k8s.talos.dev`,
    schema: z.object({ key: text, value: text, effect: text }),
    map: (spec) => spec,
  });
}

export const nodeLabelKind = nodeKeyKind('NodeLabelSpecs');
export const nodeAnnotationKind = nodeKeyKind('NodeAnnotationSpecs');
export const nodeTaintKind = nodeKeyKind('NodeTaintSpecs');
