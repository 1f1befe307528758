/** The building blocks of a kind's schema. Kubernetes omits an empty value or sends null, so each block has a value for that case. */
import * as z from 'zod';

export function withDefault<T, const D>(schema: z.ZodType<T>, absent: D): z.ZodType<T | D> {
  return schema.nullish().transform((value) => value ?? absent);
}

export const text: z.ZodType<string> = withDefault(z.string(), '');
export const optionalText: z.ZodType<string | undefined> = withDefault(z.string(), undefined);
export const count: z.ZodType<number> = withDefault(z.number(), 0);
export const optionalCount: z.ZodType<number | undefined> = withDefault(z.number(), undefined);
export const flag: z.ZodType<boolean> = withDefault(z.boolean(), false);
export const texts: z.ZodType<readonly string[]> = withDefault(z.array(z.string()), []);
export const textMap: z.ZodType<Readonly<Record<string, string>>> = withDefault(z.record(z.string(), z.string()), {});

/** Milliseconds since the epoch, or 0 if the field is absent. */
export const time: z.ZodType<number> = text.transform((value) => Date.parse(value) || 0);

/** An object that is passed on as it is. */
export const anyFields: z.ZodType<Readonly<Record<string, unknown>> | undefined> = withDefault(
  z.record(z.string(), z.unknown()),
  undefined,
);

type Fields<Shape extends z.ZodRawShape> = Readonly<z.output<z.ZodObject<Shape>>>;

/** A nested object. If it is absent, each of its fields has its own default. */
export function fields<Shape extends z.ZodRawShape>(shape: Shape): z.ZodType<Fields<Shape>> {
  const schema = z.object(shape);

  return schema.nullish().transform((value) => value ?? schema.parse({}));
}

/** A nested object whose absence has a meaning. */
export function optionalFields<Shape extends z.ZodRawShape>(shape: Shape): z.ZodType<Fields<Shape> | undefined> {
  return withDefault(z.object(shape), undefined);
}

export function list<Shape extends z.ZodRawShape>(shape: Shape): z.ZodType<readonly Fields<Shape>[]> {
  return withDefault(z.array(z.object(shape)), []);
}

/** Nested objects by their names. */
export function byName<Shape extends z.ZodRawShape>(shape: Shape): z.ZodType<Readonly<Record<string, Fields<Shape>>>> {
  return withDefault(z.record(z.string(), fields(shape)), {});
}

export function requirements() {
  return list({ key: text, operator: text, values: texts });
}

export function labelSelector() {
  return optionalFields({ matchLabels: textMap, matchExpressions: requirements() });
}

export type LabelSelector = z.output<ReturnType<typeof labelSelector>>;

export function conditions() {
  return list({ type: text, status: text, reason: text, message: text, lastTransitionTime: time });
}

export type ObjectCondition = z.output<ReturnType<typeof conditions>>[number];

/** All the metadata that Ichor uses. A kind that a health rule needs directly does without it, since a doctor report stores its objects. */
export function metadata() {
  return z.object({
    name: z.string(),
    namespace: z.string().optional(),
    uid: text,
    generation: count,
    labels: textMap,
    annotations: textMap,
    creationTimestamp: time,
    deletionTimestamp: time,
    deletionGracePeriodSeconds: optionalCount,
    finalizers: texts,
    ownerReferences: list({ kind: text, name: text, uid: text, controller: flag }),
    managedFields: list({
      manager: text,
      subresource: text,
      time,
      fieldsV1: fields({
        'f:metadata': fields({ 'f:labels': anyFields, 'f:annotations': anyFields }),
        'f:spec': anyFields,
        'f:data': anyFields,
      }),
    }),
  });
}

export interface KubernetesObject {
  readonly kind: string;
  readonly metadata: z.output<ReturnType<typeof metadata>>;
}

interface Named {
  readonly metadata: { readonly name: string; readonly namespace?: string | undefined };
}

/** `kube-system/coredns`, or only the name of an object without a namespace. */
export function namespacedName({ metadata: { namespace, name } }: Named): string {
  return namespace === undefined ? name : `${namespace}/${name}`;
}

/** `Deployment kube-system/coredns` */
export function titleOf(object: Named & { readonly kind: string }): string {
  return `${object.kind} ${namespacedName(object)}`;
}

export function conditionOf(
  { status }: { readonly status: { readonly conditions: readonly ObjectCondition[] } },
  type: string,
): ObjectCondition | undefined {
  return status.conditions.find((condition) => condition.type === type);
}

export function isBeingDeleted({ metadata: { deletionTimestamp } }: KubernetesObject): boolean {
  return deletionTimestamp > 0;
}

/** When the object was last written, by the API server's clock. Updates of its status do not count. */
export function writtenAt({ metadata: { creationTimestamp, managedFields } }: KubernetesObject): number {
  const writes = managedFields.filter(({ subresource }) => subresource !== 'status');

  return Math.max(creationTimestamp, ...writes.map((write) => write.time));
}
