/**
 * Services of a simulated machine: their states, the notes that ServiceList shows, and the events that each change sends.
 * Texts are those that real nodes sent (recordings 05, 09).
 */
import type { Service, ServiceState } from './state.ts';
import { emit, machineNow, runOf, updateRun, type Turn } from './turn.ts';

export interface HealthChange {
  readonly healthy?: boolean;
  readonly message?: string;
}

/** The condition that the etcd service waits for before it enters the Preparing state. */
export const ETCD_WAITING_MESSAGE =
  'Waiting for volumes /var/lib, ETCD to be mounted, service "cri" to be "up", time sync, network, etcd spec';

/** Sets a service's state, resets its health and emits an event. */
export function setService(turn: Turn, id: string, state: ServiceState, message: string): void {
  const before = runOf(turn).services[id];
  const at = machineNow(turn);
  const startsRunning = state === 'Running';
  const service: Service = {
    state,
    healthMessage: startsRunning ? 'Unknown' : '',
    healthChanged: startsRunning ? at : 0,
    notes: [...(before?.notes ?? []), { message, state, at }].slice(-MAX_SERVICE_NOTES),
  };
  store(turn, id, service, message);
}

/** Reports a health check of a running service. */
export function setHealth(turn: Turn, id: string, change: HealthChange): void {
  const before = runOf(turn).services[id];
  if (before === undefined) return;

  const at = machineNow(turn);
  const message = change.healthy === true ? 'Health check successful' : `Health check failed: ${change.message ?? ''}`;
  const { healthy: _, ...rest } = before;
  const service: Service = {
    ...rest,
    healthMessage: change.message ?? '',
    healthChanged: at,
    healthy: change.healthy,
    notes: [...before.notes, { message, state: before.state, at }].slice(-MAX_SERVICE_NOTES),
  };
  store(turn, id, service, message);
}

export function isHealthy(turn: Turn, id: string): boolean {
  const service = runOf(turn).services[id];
  return service?.state === 'Running' && service.healthy === true;
}

/** Starts one of the services that precede the API. It is healthy at once. */
export function startBaseService(turn: Turn, id: string): void {
  setService(turn, id, 'Starting', 'Starting service');
  setService(turn, id, 'Running', `Service started as goroutine`);
  setHealth(turn, id, { healthy: true });
}

const MAX_SERVICE_NOTES = 64;

function store(turn: Turn, id: string, service: Service, message: string): void {
  updateRun(turn, { services: { ...runOf(turn).services, [id]: service } });
  emit(turn, {
    kind: 'service',
    service: id,
    state: service.state,
    message,
    healthMessage: service.healthMessage,
    healthChanged: service.healthChanged,
    healthy: service.healthy,
  });
}
