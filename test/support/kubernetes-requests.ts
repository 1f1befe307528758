/** Watches the Kubernetes requests of a simulated cluster, so that a test can fail each of them in turn. */
import type { CallFault, FaultRule } from '../../src/sim/faults.ts';
import type { Simulation } from '../../src/sim/simulation.ts';
import { isGate } from './gate.ts';

export const SERVER_ERROR: CallFault = { kind: 'refused', code: 'Internal', message: 'etcdserver: leader changed' };

/** The first attempt of a read, and its three retries. */
const WHOLE_READ = 4;

/** The requests that the task makes, in order and without their queries: `GET /api/v1/nodes`. */
export async function requestsDuring({ faults }: Simulation, task: () => Promise<unknown>): Promise<readonly string[]> {
  const { nextRequest } = faults;
  const requests: string[] = [];
  faults.nextRequest = (machine, request) => {
    requests.push(request);
    return nextRequest(machine, request);
  };

  await task().finally(() => (faults.nextRequest = nextRequest));
  return requests;
}

/** One rule for each of these requests. It fails a read with all its retries, and a write once. */
export function failingEach(requests: readonly string[]): readonly FaultRule[] {
  return requests.map((method, index) => ({
    method,
    nth: requests.slice(0, index + 1).filter((other) => other === method).length,
    times: method.startsWith('GET ') ? WHOLE_READ : 1,
    fault: SERVER_ERROR,
  }));
}

/** All rows, except in the gate, which runs `count` that are spread evenly. */
export function gateSample<Row>(rows: readonly Row[], count: number): readonly Row[] {
  const stride = isGate() ? Math.ceil(rows.length / count) : 1;

  return rows.filter((_, index) => index % stride === Math.floor(stride / 2));
}
