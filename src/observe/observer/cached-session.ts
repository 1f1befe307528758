/** Caches a node's answers for one observation, so that facts which need the same answer request it once. */
import type { EtcdMemberStatus, ServiceInfo, TalosNodeSession } from '../../talos-api/port.ts';
import type { TalosVersion } from '../../talos-api/port-node.ts';
import { createResourceCache, withResourceCache, type ResourceCache } from '../discovery/resource-cache.ts';

/** Wraps a session to cache its answers, including failures. All callers must pass the same options, since later calls' options are ignored. */
export function withReadCache(
  session: TalosNodeSession,
  resources: ResourceCache = createResourceCache(),
): TalosNodeSession {
  let services: Promise<readonly ServiceInfo[]> | undefined;
  let version: Promise<TalosVersion> | undefined;
  let etcd: Promise<EtcdMemberStatus> | undefined;
  let memory: ReturnType<TalosNodeSession['memory']> | undefined;
  let containers: ReturnType<TalosNodeSession['containers']> | undefined;
  const reads: Pick<TalosNodeSession, 'serviceList' | 'version' | 'etcdStatus' | 'memory' | 'containers'> = {
    serviceList: (options) => (services ??= session.serviceList(options)),
    etcdStatus: (options) => (etcd ??= session.etcdStatus(options)),
    memory: (options) => (memory ??= session.memory(options)),
    containers: (options) => (containers ??= session.containers(options)),
    version: (options) => (version ??= session.version(options)),
  };

  return { ...withResourceCache(session, resources), ...reads };
}
