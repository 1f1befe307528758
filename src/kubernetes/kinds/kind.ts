/** Declares Kubernetes kinds and lists their objects as typed values. Fields that a kind does not declare are dropped. */
import * as z from 'zod';
import { IchorError } from '../../base/errors.ts';
import { once } from '../../base/once.ts';
import type { KubernetesCallOptions, Manifest, ObjectAddress, ObjectSelection, ObjectServer } from '../port.ts';
import { namespacedName, text } from './fields.ts';

export interface Kind<T = unknown, Name extends string = string> {
  readonly apiVersion: string;
  /** The plural in camel case, such as `externalSecrets`. A health rule gets the objects under this name. */
  readonly name: Name;
  readonly plural: string;
  /** Throws if a declared field has another type. The error has the field's path, and never its value. */
  parse(object: Manifest): T;
}

/** The type of a kind's objects. */
export type ObjectOf<K> = K extends Kind<infer T> ? T : never;

export type Selector = Omit<ObjectSelection, 'apiVersion' | 'plural'>;

/** Every object has these fields. They include no annotation, since `kubectl apply` copies the whole object into one. */
function identity() {
  return {
    apiVersion: text,
    kind: text,
    metadata: z.object({ name: z.string(), namespace: z.string().optional() }),
  };
}

type Identity = ReturnType<typeof identity>;
type Parsed<Shape extends z.ZodRawShape> = z.output<z.ZodObject<Omit<Identity, keyof Shape> & Shape>>;

/** `shape` is called for the first object, so a command pays nothing for the kinds that it does not read. */
export function defineKind<const Name extends string, Shape extends z.ZodRawShape>(
  apiVersion: string,
  name: Name,
  shape: () => Shape,
): Kind<Parsed<Shape>, Name> {
  const schema = once(() => z.object({ ...identity(), ...shape() }));

  return {
    apiVersion,
    name,
    plural: name.toLowerCase(),
    parse(object) {
      const parsed = schema().safeParse(object);
      if (parsed.success) return parsed.data as Parsed<Shape>;

      const problems = parsed.error.issues.map(({ path, message }) => `${path.join('.')}: ${message}`);
      throw new IchorError(
        'failed',
        `${object.kind} ${namespacedName(object)} has a format that Ichor does not know (${problems.join('; ')})`,
      );
    },
  };
}

/**
 * Lists the objects of a kind. The list is empty if discovery shows that the cluster lacks the kind. It rejects if a request fails or
 * one object does not parse, since the rest of the list would look complete.
 */
export async function listKind<T>(
  server: Pick<ObjectServer, 'list'>,
  { apiVersion, plural, parse }: Kind<T>,
  options: KubernetesCallOptions,
  selector: Selector = {},
): Promise<readonly T[]> {
  const objects = await server.list({ apiVersion, plural, ...selector }, options);

  return objects.map((object) => parse(object));
}

/** Undefined if the object does not exist. Rejects if the request fails, or if the object does not parse. */
export async function getKind<T>(
  server: Pick<ObjectServer, 'get'>,
  { apiVersion, plural, parse }: Kind<T>,
  place: Pick<ObjectAddress, 'namespace' | 'name'>,
  options: KubernetesCallOptions,
): Promise<T | undefined> {
  const object = await server.get({ apiVersion, plural, namespace: place.namespace, name: place.name }, options);

  return object && parse(object);
}

/** Lists a kind in all namespaces. */
export type ListOnce = <T>(kind: Kind<T>) => Promise<readonly T[]>;

/** Lets several readers share one request, and one failure, for each kind. */
export function listingOnce(server: Pick<ObjectServer, 'list'>, options: KubernetesCallOptions): ListOnce {
  const lists = new Map<Kind, Promise<readonly unknown[]>>();

  return <T>(kind: Kind<T>) =>
    lists.getOrInsertComputed(kind, () => listKind(server, kind, options)) as Promise<readonly T[]>;
}
