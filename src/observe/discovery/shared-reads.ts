/** Lets the sessions of a command that only reads share the nodes' resources, so that several plans cost one reading of the cluster. */
import type { TalosConnector, TalosNodeSession } from '../../talos-api/port.ts';
import { createResourceCache, withResourceCache, type ResourceCache } from './resource-cache.ts';

export class SharedReads {
  readonly #caches = new Map<string, ResourceCache>();

  over(connector: TalosConnector): TalosConnector {
    return {
      maintenance: (...args) => connector.maintenance(...args),
      secure: (...args) => this.#shared(connector.secure(...args)),
      either: (...args) => this.#shared(connector.either(...args)),
      trustd: (...args) => connector.trustd(...args),
    };
  }

  /** A session reads for itself until its own handshake has shown a node of this cluster. */
  #shared(session: TalosNodeSession): TalosNodeSession {
    const { host } = session.target;
    const cache = this.#caches.get(host) ?? createResourceCache();
    this.#caches.set(host, cache);

    const cached = withResourceCache(session, cache);
    const reader = (): TalosNodeSession => (session.mode() === 'secure' ? cached : session);

    return {
      ...session,
      getResource: (key, options) => reader().getResource(key, options),
      listResources: (query, options) => reader().listResources(query, options),
    };
  }
}
