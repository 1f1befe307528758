/** Resolves objects to API paths through discovery, which gives each kind's plural and scope. */
import { isBuiltIn } from '../built-in.ts';
import { catchCodes } from '../errors.ts';
import type { KubernetesCallOptions, LiveObject, ObjectAddress, ObjectKind, ObjectServer } from '../port.ts';
import type { ObjectReference } from './manifests.ts';

/** Every served `group/version` and `group/version/Kind`, in the form that Helm passes to a chart. */
export async function servedApis(server: ObjectServer, options?: KubernetesCallOptions): Promise<readonly string[]> {
  const names = new Set<string>();
  for (const version of await server.apiVersions(options)) {
    const kindsRequest = server.kinds(version, options);
    // An aggregated API without a backend answers 503. The metrics API does so until the pod network is up.
    const kinds = await (isBuiltIn(version) ? kindsRequest : catchCodes(['unreachable', 'deadline'], kindsRequest, []));
    for (const name of [version, ...kinds.map(({ kind }) => `${version}/${kind}`)]) names.add(name);
  }

  return [...names];
}

export interface FoundObject {
  /** Has a namespace only if the kind is namespaced. */
  readonly reference: ObjectReference;
  /** The object's API address. Undefined while the API server does not serve its kind. */
  readonly address: ObjectAddress | undefined;
  readonly live: LiveObject | undefined;
}

export class KindResolver {
  readonly #server: ObjectServer;
  readonly #known = new Map<string, Promise<readonly ObjectKind[]>>();

  constructor(server: ObjectServer) {
    this.#server = server;
  }

  /** Resolves the object's API address. Undefined while its kind is not served, for example because its CRD was only just created. */
  async addressOf(object: ObjectReference, options?: KubernetesCallOptions): Promise<ObjectAddress | undefined> {
    const kind = (await this.#kindsOf(object, options)).find((candidate) => candidate.kind === object.kind);
    if (kind === undefined) {
      this.#known.delete(object.apiVersion);
      return undefined;
    }

    const { apiVersion, name, namespace = 'default' } = object;
    return { apiVersion, plural: kind.plural, name, ...(kind.isNamespaced ? { namespace } : {}) };
  }

  async find(object: ObjectReference, options?: KubernetesCallOptions): Promise<FoundObject> {
    const address = await this.addressOf(object, options);
    const { namespace: _, ...unplaced } = object;
    const reference = address !== undefined && address.namespace === undefined ? unplaced : object;
    return { reference, address, live: address && (await this.#server.get(address, options)) };
  }

  #kindsOf({ apiVersion }: ObjectReference, options?: KubernetesCallOptions): Promise<readonly ObjectKind[]> {
    const known = this.#known.get(apiVersion);
    if (known !== undefined) return known;

    const kindsRequest = this.#server.kinds(apiVersion, options);
    this.#known.set(apiVersion, kindsRequest);

    // Do not cache a failed request.
    kindsRequest.catch(() => this.#known.delete(apiVersion));
    return kindsRequest;
  }
}
