/** Formats a Talos event as one line: time, kind and details. */
import type { EventPayload, NodeEvent } from '../../talos-api/port-node.ts';
import { renderTime } from './time.ts';

/** Event ids are xids (github.com/rs/xid), which start with a base-32 timestamp in seconds. */
export function eventTime(id: string): number | undefined {
  return /^[0-9a-v]{20}$/.test(id) ? Math.floor(Number.parseInt(id.slice(0, 7), 32) / 8) * 1000 : undefined;
}

export function renderEvent({ id, payload }: NodeEvent): string {
  const at = eventTime(id);
  return [at === undefined ? '-' : renderTime(at), payload.kind.padEnd(14), describePayload(payload)].join('  ');
}

function describePayload(payload: EventPayload): string {
  switch (payload.kind) {
    case 'hello':
    case 'restart':
      return '';
    case 'sequence': {
      const { sequence, action, error } = payload;
      return error === undefined ? `${sequence} ${action}` : `${sequence} ${error.code}: ${error.message}`;
    }
    case 'phase':
      return `${payload.phase} ${payload.action}`;
    case 'task':
      return `${payload.task} ${payload.action}`;
    case 'service':
      return `${payload.service} ${payload.state}${payload.message === '' ? '' : `: ${payload.message}`}`;
    case 'machine-status': {
      const unmet = payload.unmet.map(({ name, reason }) => `${name} (${reason})`);
      return `${payload.stage}, ${payload.ready ? 'ready' : `not ready${unmet.length === 0 ? '' : `: ${unmet.join(', ')}`}`}`;
    }
    case 'address':
      return `${payload.hostname} ${payload.addresses.join(', ')}`;
    case 'config-load-error':
    case 'config-validation-error':
      return payload.error;
    case 'unknown':
      return payload.typeUrl;
  }
}
