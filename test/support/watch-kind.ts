/** Changes of one kind of Talos resources, decoded. */
import type { CallOptions, ResourceCalls } from '../../src/talos-api/port.ts';
import type { ResourceKind } from '../../src/talos-api/resources/kind.ts';

type Watched<T> =
  | { readonly kind: 'present'; readonly id: string; readonly value: T }
  | { readonly kind: 'gone'; readonly id: string }
  | { readonly kind: 'bootstrapped' };

/** Follows one id (the kind's only one by itself) or all of a kind; the present state comes first. */
export async function* watch<T>(
  session: ResourceCalls,
  kind: ResourceKind<T>,
  id?: string,
  options?: CallOptions,
): AsyncGenerator<Watched<T>, void, undefined> {
  const { namespace, type } = kind;
  const wanted = id ?? kind.id;
  const query = wanted === undefined ? { namespace, type } : { namespace, type, id: wanted };

  for await (const event of session.watchResources(query, options)) {
    switch (event.kind) {
      case 'created':
      case 'updated':
        yield { kind: 'present', id: event.resource.metadata.id, value: kind.decode(event.resource) };
        break;
      case 'destroyed':
        yield { kind: 'gone', id: event.id };
        break;
      case 'bootstrapped':
        yield { kind: 'bootstrapped' };
        break;
    }
  }
}
