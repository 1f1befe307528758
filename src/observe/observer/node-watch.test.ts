import { Code, ConnectError } from '@connectrpc/connect';
import { describe, expect, test } from 'vitest';
import { sessionOver } from '../../../test/support/router-session.ts';
import { createManualClock } from '../../../test/support/manual-clock.ts';
import { smallCluster } from '../../../test/support/small-cluster.ts';
import { EventType, State, type WatchRequest } from '../../gen/proto/cosi/state_pb.ts';
import type { TalosNodeSession } from '../../talos-api/port.ts';
import { NodeWatch } from './node-watch.ts';

const cluster = smallCluster({ controlPlanes: 1, workers: 1 });
const [plane, worker] = cluster.nodes;
if (plane === undefined || worker === undefined) throw new Error('the cluster has two nodes');

/** A fake node. The test sends events on its streams, and ends them. */
function createNode(): {
  readonly session: TalosNodeSession;
  readonly watched: string[];
  change(): void;
  end(): void;
} {
  const watched: string[] = [];
  const wakers: (() => void)[] = [];
  let isEnding = false;
  const wake = (): void => {
    const due = wakers.splice(0);
    for (const waker of due) waker();
  };
  const session = sessionOver((router) =>
    router.service(State, {
      async *watch(request: WatchRequest) {
        watched.push(request.type);
        const { namespace, type, id = '' } = request;

        for (;;) {
          const metadata = { namespace, type, id, version: '1', phase: 'running' };
          yield { event: [{ eventType: EventType.CREATED, resource: { metadata, spec: { yamlSpec: 'a: 1' } } }] };
          await new Promise<void>((resolve) => {
            wakers.push(resolve);
          });
          if (isEnding) throw new ConnectError('graceful_stop', Code.Unavailable);
        }
      },
    }),
  );

  return {
    session,
    watched,
    change: wake,
    end: () => {
      isEnding = true;
      wake();
    },
  };
}

function nextSign(watch: NodeWatch, node: string): Promise<void> {
  return new Promise((resolve) => {
    watch.onNextEvent(node, resolve);
  });
}

describe('NodeWatch', () => {
  const clock = createManualClock();
  test('notifies all listeners of the initial state and every change, using one stream', async () => {
    const node = createNode();
    const watch = new NodeWatch({ clock, sessionOf: () => node.session });
    expect(watch.follow(worker)).toBe(false);

    await nextSign(watch, worker.name);
    expect(watch.follow(worker)).toBe(true);

    const waits = [nextSign(watch, worker.name), nextSign(watch, worker.name)];
    node.change();
    await Promise.all(waits);

    expect(node.watched).toEqual(['MachineStatuses.runtime.talos.dev']);
    watch.close();
  });

  test('also watches etcd on a control plane', async () => {
    const node = createNode();
    const watch = new NodeWatch({ clock, sessionOf: () => node.session });
    watch.follow(plane);
    await nextSign(watch, plane.name);

    expect(node.watched.toSorted()).toEqual(['MachineStatuses.runtime.talos.dev', 'Services.v1alpha1.talos.dev']);
    watch.close();
  });

  test('notifies listeners when a stream ends, and watches the node again', async () => {
    const before = createNode();
    const after = createNode();
    let session = before.session;
    const watch = new NodeWatch({ clock, sessionOf: () => session });
    watch.follow(worker);
    await nextSign(watch, worker.name);

    const sign = nextSign(watch, worker.name);
    before.end();
    await sign;
    session = after.session;

    // The watch restarts after a delay, to avoid a busy loop if the node ends its streams immediately.
    expect(watch.follow(worker)).toBe(false);
    expect(after.watched).toEqual([]);
    await clock.advance(5_000);
    expect(watch.follow(worker)).toBe(false);

    await nextSign(watch, worker.name);
    expect(watch.follow(worker)).toBe(true);
    expect(after.watched).toHaveLength(1);
    watch.close();
  });

  test('does not notify listeners if the node does not support the stream', async () => {
    let refusals = 0;
    const session = sessionOver((router) =>
      router.service(State, {
        watch: () => {
          refusals += 1;
          throw new ConnectError('method Watch not implemented', Code.Unimplemented);
        },
      }),
    );
    const watch = new NodeWatch({ clock: createManualClock(), sessionOf: () => session });
    let told = 0;
    watch.onNextEvent(worker.name, () => {
      told += 1;
    });

    for (let look = 0; look < 5; look += 1) {
      expect(watch.follow(worker)).toBe(false);
      await new Promise((resolve) => setImmediate(() => setImmediate(resolve)));
    }

    expect({ refusals, told }).toEqual({ refusals: 1, told: 0 });
    watch.close();
  });

  test('does not watch a node without a session, or call a listener that has unsubscribed', async () => {
    const node = createNode();
    const nowhere = new NodeWatch({ clock, sessionOf: () => undefined });
    expect(nowhere.follow(worker)).toBe(false);
    expect(nowhere.follow(worker)).toBe(false);

    const watch = new NodeWatch({ clock, sessionOf: () => node.session });
    let told = 0;
    watch.onNextEvent(worker.name, () => {
      told += 1;
    })();
    watch.follow(worker);
    await nextSign(watch, worker.name);

    expect(told).toBe(0);
    watch.close();
    expect(watch.follow(worker)).toBe(false);
  });
});
