/** Several processes on one Kubernetes store, on a clock that moves only while no request is under way: the same for a simulated and a real API server. */
import type { KubernetesRequest, KubernetesTransport } from '../../src/kubernetes/transport.ts';
import { createKubernetesStore } from '../../src/store/kubernetes/store.ts';
import { createManualClock } from './manual-clock.ts';

export const LEASE_MS = 30_000;

export type StoreProcesses = ReturnType<typeof storeProcesses>;

export function storeProcesses(transport: KubernetesTransport, namespace: string, seen: KubernetesRequest[] = []) {
  const clock = createManualClock();
  const open = new Set<Promise<unknown>>();
  let count = 0;

  async function idle(): Promise<void> {
    do {
      await Promise.allSettled(open);
      await clock.advance(0);
    } while (open.size > 0);
  }

  return {
    clock,
    requests: seen,
    /** `skewMs`: how far its clock is ahead. */
    start({ skewMs = 0, prefix = 'ichor' as 'ichor' | 'simulated' } = {}) {
      const link = { isCut: false, losesReplies: 0 };
      const send: KubernetesTransport['send'] = async (request, ...rest) => {
        if (link.isCut) throw Object.assign(new Error('connect ECONNREFUSED'), { code: 'ECONNREFUSED' });

        seen.push(request);
        const reply = transport.send(request, ...rest);
        open.add(reply);
        await reply.finally(() => open.delete(reply));
        if (request.method === 'GET' || link.losesReplies === 0) return reply;

        link.losesReplies -= 1;
        throw Object.assign(new Error('read ECONNRESET'), { code: 'ECONNRESET' });
      };
      const store = createKubernetesStore({
        clock: { now: () => clock.now() + skewMs, setTimer: clock.setTimer },
        transport: { send, close() {} },
        server: '127.0.0.1:6443',
        namespace,
        prefix,
        id: `replica-${(count += 1)}`,
        leaseMs: LEASE_MS,
      });

      return { ...store, link };
    },
    async pass(ms: number): Promise<void> {
      for (let left = ms; left > 0; left -= 1_000) await idle().then(() => clock.advance(Math.min(left, 1_000)));
      await idle();
    },
    async run<Result>(task: Promise<Result>): Promise<Result> {
      let isDone = false;
      void task.then(
        () => (isDone = true),
        () => (isDone = true),
      );

      for (await idle(); ; await idle()) {
        if (isDone) return task;
        await clock.advance(250);
      }
    },
  };
}
