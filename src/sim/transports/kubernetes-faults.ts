/** Applies the fault rules to a Kubernetes request, for both transports. */
import { sleep } from '../../base/system.ts';
import { answerKubernetes } from '../cluster/api-server.ts';
import type { RefusalCode } from '../machine/refusal.ts';
import type { Simulation } from '../simulation.ts';

type Request = Parameters<typeof answerKubernetes>[2];
type Reply = ReturnType<typeof answerKubernetes>;

const STATUSES: Partial<Record<RefusalCode, number>> = {
  InvalidArgument: 400,
  PermissionDenied: 403,
  NotFound: 404,
  AlreadyExists: 409,
  ResourceExhausted: 429,
  Unavailable: 503,
};

/** Rejects if the connection breaks. Without a fault, it answers at once. */
export function answerWithFaults(simulation: Simulation, machine: string, request: Request): Reply | Promise<Reply> {
  const { clock, faults } = simulation;
  const method = `${request.method ?? 'GET'} ${request.path.replace(/\?.*/, '')}`;
  const fault = faults.nextRequest(machine, method);
  const answer = (): Reply => answerKubernetes(simulation, machine, request);

  switch (fault?.kind) {
    case undefined:
      return answer();
    case 'slow':
      return sleep(clock, fault.ms).then(answer);
    case 'silent':
      return new Promise(() => undefined);
    case 'refused':
      return refusal(STATUSES[fault.code] ?? 500, fault.message);
    case 'broken':
      return Promise.reject(connectionReset());
    case 'reply-held': {
      const reply = answer();
      faults.announce({ machine, method, fault });
      return faults.untilReleased(new AbortController().signal).then(() => reply);
    }
    case 'reply-lost':
    case 'cut-stream':
    case 'end-stream':
      answer();
      if (fault.kind === 'reply-lost') faults.announce({ machine, method, fault });
      return Promise.reject(connectionReset());
  }
}

function refusal(status: number, message: string): Reply {
  const body = JSON.stringify({ kind: 'Status', apiVersion: 'v1', status: 'Failure', message, code: status });

  return { status, contentType: 'application/json', body };
}

function connectionReset(): Error {
  return Object.assign(new Error('read ECONNRESET'), { code: 'ECONNRESET' });
}
