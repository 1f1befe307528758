/** Runs that are killed, and calls that fail on the way: what a property tries on a running cluster. */
import * as fc from 'fast-check';
import type { CallFault, FaultRule } from '../../src/sim/faults.ts';
import type { OperatorWorld } from './example-world.ts';
import { SERVER_ERROR } from './kubernetes-requests.ts';

export interface Interruption {
  readonly rules: readonly FaultRule[];
  /** After so many calls that change something. */
  readonly killAfter: number;
}

/** Requests of the drain, the gates, the Lease and the health checks. */
const REQUESTS = [
  'GET /api/v1/nodes',
  'GET /api/v1/pods',
  'GET /api/v1/persistentvolumes',
  'GET /api/v1/persistentvolumeclaims',
  'GET /apis',
  'GET /apis/apps/v1/daemonsets',
  'GET /apis/policy/v1/poddisruptionbudgets',
  'GET /apis/coordination.k8s.io/v1/namespaces/kube-system/leases/ichor',
  'PUT /apis/coordination.k8s.io/v1/namespaces/kube-system/leases/ichor',
];

export function interruptions(
  nodes: readonly string[],
  methods: readonly string[],
  mostCalls = 25,
): fc.Arbitrary<Interruption> {
  const fault = fc.constantFrom<CallFault>({ kind: 'reply-lost' }, { kind: 'broken' }, { kind: 'slow', ms: 5_000 });
  const rule = fc.record({
    machine: fc.constantFrom(...nodes),
    method: fc.constantFrom(...methods),
    nth: fc.integer({ min: 1, max: 6 }),
    fault,
  });

  // The client repeats a read three times, so only four failures in a row fail it.
  const request = fc.record({
    method: fc.constantFrom(...REQUESTS, ...nodes.map((node) => `PATCH /api/v1/nodes/${node}`)),
    nth: fc.integer({ min: 1, max: 12 }),
    times: fc.constantFrom(1, 4),
    fault: fc.constantFrom<CallFault>(SERVER_ERROR, { kind: 'reply-lost' }, { kind: 'broken' }),
  });
  const rules = fc.tuple(fc.array(rule, { maxLength: 4 }), fc.array(request, { maxLength: 2 }));

  return fc.record({ rules: rules.map((both) => both.flat()), killAfter: fc.integer({ min: 1, max: mostCalls }) });
}

export async function runInterrupted(world: OperatorWorld, { rules, killAfter }: Interruption): Promise<void> {
  const { simulation, clock } = world;
  for (const rule of rules) simulation.faults.add(rule);
  const stop = new AbortController();
  const count = (): number =>
    [...simulation.faults.calls].reduce(
      (sum, [call, calls]) => sum + (/ (Apply|Reboot|Upgrade|Reset|Shutdown|Rollback)/.test(call) ? calls : 0),
      0,
    );
  const begun = count();
  const unwatch = simulation.onChange(() => {
    if (count() - begun >= killAfter) stop.abort();
  });
  const cancel = clock.setTimer(20 * 60_000, () => stop.abort());
  await world.apply(stop.signal);
  cancel();
  unwatch();
  simulation.faults.clear();
}
