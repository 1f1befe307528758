/** The part of `status` in which most controllers report on their objects. */
import * as z from 'zod';
import { once } from '../../base/once.ts';
import type { LiveObject } from '../port.ts';
import { fields, flag, list, metadata, optionalCount, text, time, withDefault } from './fields.ts';

const conditionStatus = withDefault(z.string(), 'Unknown');

/** The fields to spread into a kind's `status`. */
export function reportedStatus() {
  return {
    observedGeneration: optionalCount,
    conditions: list({
      type: text,
      status: conditionStatus,
      reason: text,
      message: text,
      observedGeneration: optionalCount,
      lastTransitionTime: time,
    }),
  };
}

const anyKind = once(() => {
  const word = text.catch('');
  const generation = optionalCount.catch(undefined);
  const conditions = list({
    type: word,
    status: conditionStatus.catch('Unknown'),
    reason: word,
    message: word,
    observedGeneration: generation,
  });

  return z.object({
    apiVersion: text,
    kind: text,
    metadata: metadata().pick({
      name: true,
      namespace: true,
      annotations: true,
      generation: true,
      deletionTimestamp: true,
    }),
    spec: fields({ suspend: flag }).catch({ suspend: false }),
    status: fields({ observedGeneration: generation, conditions: conditions.catch([]) }).catch({
      observedGeneration: undefined,
      conditions: [],
    }),
  });
});

export type AnyObject = z.output<ReturnType<typeof anyKind>>;

/** An object of any kind, or of a declared one whose `status` has the fields of `reportedStatus`. */
export type ReportingObject = Omit<AnyObject, 'spec'>;

export type ReportedCondition = AnyObject['status']['conditions'][number];

/** A foreign CRD may give these fields any type. A value that does not follow the convention counts as absent. */
export function parseAnyKind(live: LiveObject): AnyObject {
  return anyKind().parse(live);
}

/** The condition, unless it describes an earlier generation of the object. */
export function currentCondition(object: ReportingObject, type: string): ReportedCondition | undefined {
  const { generation } = object.metadata;
  const found = reportedCondition(object, type);

  return (found?.observedGeneration ?? generation) === generation ? found : undefined;
}

export function reportedCondition({ status }: ReportingObject, type: string): ReportedCondition | undefined {
  return status.conditions.find((condition) => condition.type === type);
}

export function conditionText({ message, reason, type }: ReportedCondition): string {
  return message || reason || type;
}
