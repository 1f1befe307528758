/** A session with longer timeouts, for when the machine is slow or this computer is overloaded. */
import type { CallOptions, TalosNodeSession } from '../../talos-api/port.ts';

const PATIENT_MS = 12_000;

/** Gives each read of an observation more time. Calls that change the node keep their own deadlines. */
export function withLongerTimeouts(session: TalosNodeSession): TalosNodeSession {
  const longer = (options: CallOptions = {}): CallOptions => ({
    ...options,
    timeoutMs: Math.max(options.timeoutMs ?? 0, PATIENT_MS),
  });
  return {
    ...session,
    getResource: (key, options) => session.getResource(key, longer(options)),
    listResources: (query, options) => session.listResources(query, longer(options)),
    serviceList: (options) => session.serviceList(longer(options)),
    version: (options) => session.version(longer(options)),
    memory: (options) => session.memory(longer(options)),
    etcdStatus: (options) => session.etcdStatus(longer(options)),
    etcdMemberList: (request, options) => session.etcdMemberList(request, longer(options)),
  };
}
