/** A simulated Proxmox VE cluster whose virtual machines are simulated machines. Both of its transports, in process and over a socket, ask `answer`. */
import { sleep } from '../../base/system.ts';
import type { CallFault } from '../faults.ts';
import type { Simulation } from '../simulation.ts';
import { routeOf, type ApiRequest } from './api.ts';
import type { ProxmoxDefinition } from './definition.ts';
import { refusal, type ApiReply } from './replies.ts';
import { ProxmoxState } from './state.ts';

export interface SimulatedProxmox {
  readonly definition: ProxmoxDefinition;
  /** Rejects with Node's code where a socket would break; a silent server never settles. */
  answer(request: ApiRequest): Promise<ApiReply>;
  /** Takes a host down. Its VMs under HA start on another one. */
  failHost(host: string): void;
  close(): void;
}

/** The machine of its calls in fault scripts and counts: `proxmox create`. */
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
      const early = await before(fault, simulation);
      if (early !== undefined) return early;
      const reply = route.answer(state);
      if (fault?.kind === 'reply-lost' || fault?.kind === 'reply-held') {
        simulation.faults.announce({ machine: NAME, method: route.name, fault });
        if (fault.kind === 'reply-lost') throw broken();
        await simulation.faults.untilReleased(new AbortController().signal);
      }
      return reply;
    },
  };
}

async function before(fault: CallFault | undefined, { clock }: Simulation): Promise<ApiReply | undefined> {
  switch (fault?.kind) {
    case 'slow':
      await sleep(clock, fault.ms);
      return undefined;
    case 'silent':
      return new Promise(() => undefined);
    case 'broken':
      throw broken();
    case 'refused':
      return refusal(fault.code === 'PermissionDenied' ? 403 : 500, fault.message);
    default:
      return undefined;
  }
}

function broken(): Error {
  return Object.assign(new Error('socket hang up'), { code: 'ECONNRESET' });
}
