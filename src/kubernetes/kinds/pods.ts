/** Pods and their events. */
import {
  anyFields,
  conditions,
  count,
  fields,
  flag,
  isBeingDeleted,
  labelSelector,
  list,
  metadata,
  optionalCount,
  optionalFields,
  optionalText,
  text,
  textMap,
  texts,
  time,
  requirements,
} from './fields.ts';
import { defineKind, type ObjectOf } from './kind.ts';

export function nodeSelectorTerms() {
  return list({ matchExpressions: requirements(), matchFields: requirements() });
}

function podSpec() {
  const containers = list({
    image: text,
    command: texts,
    args: texts,
    restartPolicy: text,
    ports: list({ name: optionalText, containerPort: optionalCount }),
    resources: fields({ requests: textMap }),
    volumeMounts: list({ name: text, subPath: text, subPathExpr: text }),
  });

  return fields({
    nodeName: optionalText,
    hostNetwork: flag,
    schedulerName: text,
    nodeSelector: textMap,
    terminationGracePeriodSeconds: optionalCount,
    overhead: textMap,
    containers,
    initContainers: containers,
    tolerations: list({ key: optionalText, operator: optionalText, value: optionalText, effect: optionalText }),
    affinity: fields({
      nodeAffinity: fields({
        requiredDuringSchedulingIgnoredDuringExecution: fields({ nodeSelectorTerms: nodeSelectorTerms() }),
      }),
      podAntiAffinity: fields({
        requiredDuringSchedulingIgnoredDuringExecution: list({ topologyKey: text, labelSelector: labelSelector() }),
      }),
    }),
    volumes: list({
      name: text,
      persistentVolumeClaim: optionalFields({ claimName: text }),
      hostPath: optionalFields({ path: text }),
      emptyDir: optionalFields({ medium: text }),
      ephemeral: anyFields,
      projected: optionalFields({ sources: list({ serviceAccountToken: anyFields }) }),
    }),
  });
}

function podStatus() {
  const stop = { reason: optionalText, message: optionalText, exitCode: optionalCount };
  const state = fields({
    waiting: optionalFields(stop),
    terminated: optionalFields({ ...stop, startedAt: time }),
    running: optionalFields({ startedAt: time }),
  });
  const containerStatuses = list({ name: optionalText, ready: flag, restartCount: count, state, lastState: state });

  return fields({
    phase: text,
    hostIP: optionalText,
    podIP: optionalText,
    reason: optionalText,
    message: text,
    conditions: conditions(),
    containerStatuses,
    initContainerStatuses: containerStatuses,
  });
}

/** Declares no `env`, whose values may be secret. */
export const PODS = defineKind('v1', 'pods', () => ({ metadata: metadata(), spec: podSpec(), status: podStatus() }));

export type Pod = ObjectOf<typeof PODS>;

export function hasEnded({ status }: Pod): boolean {
  return status.phase === 'Succeeded' || status.phase === 'Failed';
}

/** False for a pod that has ended or is being deleted. */
export function isActive(pod: Pod): boolean {
  return !hasEnded(pod) && !isBeingDeleted(pod);
}

/** When the pod was created, or one of its running containers last started. */
export function startedAt({ metadata: { creationTimestamp }, status }: Pod): number {
  return Math.max(creationTimestamp, ...status.containerStatuses.map(({ state }) => state.running?.startedAt ?? 0));
}

/** The names of the PVCs that the pod mounts. */
export function claimNamesOf({ spec }: Pod): readonly string[] {
  return spec.volumes.flatMap(({ persistentVolumeClaim }) => persistentVolumeClaim?.claimName ?? []);
}

export const EVENTS = defineKind('v1', 'events', () => ({
  type: text,
  reason: text,
  message: text,
  involvedObject: fields({ kind: text, namespace: optionalText, name: text, uid: optionalText }),
  source: fields({ component: text, host: optionalText }),
  reportingInstance: optionalText,
  count: optionalCount,
  series: fields({ count: optionalCount, lastObservedTime: optionalText }),
  lastTimestamp: optionalText,
  eventTime: optionalText,
}));

export type ObjectEvent = ObjectOf<typeof EVENTS>;

/** The event's last occurrence in RFC 3339, or an empty text. */
export function lastSeen({ series, lastTimestamp, eventTime }: ObjectEvent): string {
  return series.lastObservedTime ?? lastTimestamp ?? eventTime ?? '';
}
