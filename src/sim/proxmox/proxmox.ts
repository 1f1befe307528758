/** A simulated Proxmox VE cluster whose VMs are simulated machines. Both the in-process and the socket transport call `answer`. */
import { sleep } from '../../base/system.ts';
import type { CallFault } from '../faults.ts';
import type { Simulation } from '../simulation.ts';
import { routeOf, type ApiRequest } from './api.ts';
import type { ProxmoxDefinition } from './definition.ts';
import { refusal, type ApiReply } from './replies.ts';
import { ProxmoxState } from './state.ts';

export interface SimulatedProxmox {
  readonly definition: ProxmoxDefinition;
  /** If the connection breaks, rejects with the Node.js error code. Never settles if the server is silent. */
  answer(request: ApiRequest): Promise<ApiReply>;
  /** Takes a host down. Its HA-managed VMs restart on another host. */
  failHost(host: string): void;
  close(): void;
}

/** The machine name under which Proxmox calls appear in fault scripts and call counts, as in `proxmox create`. */
const NAME = 'proxmox';

export function createSimulatedProxmox(definition: ProxmoxDefinition, simulation: Simulation): SimulatedProxmox {
  const state = new ProxmoxState(definition, simulation);
  return {
    definition,
    failHost: (host) => state.failHost(host),
    close: () => state.close(),
    async answer(request) {
      const route = routeOf(request);
      const fault = simulation.faults.next(NAME, route.name);
      const early = await applyFaultBeforeCall(fault, simulation);
      if (early !== undefined) return early;

      const reply = route.answer(state);
      if (fault?.kind === 'reply-lost' || fault?.kind === 'reply-held') {
        simulation.faults.announce({ machine: NAME, method: route.name, fault });
        if (fault.kind === 'reply-lost') throw connectionResetError();
        await simulation.faults.untilReleased(new AbortController().signal);
      }

      return reply;
    },
  };
}

async function applyFaultBeforeCall(
  fault: CallFault | undefined,
  { clock }: Simulation,
): Promise<ApiReply | undefined> {
  switch (fault?.kind) {
    case 'slow':
      await sleep(clock, fault.ms);
      return undefined;
    case 'silent':
      return new Promise(() => undefined);
    case 'broken':
      throw connectionResetError();
    case 'refused':
      return refusal(fault.code === 'PermissionDenied' ? 403 : 500, fault.message);
    default:
      return undefined;
  }
}

function connectionResetError(): Error {
  return Object.assign(new Error('socket hang up'), { code: 'ECONNRESET' });
}
