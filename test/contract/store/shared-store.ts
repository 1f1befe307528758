/** Rules for the store in a Kubernetes API, besides those of every store. */
import { randomBytes } from 'node:crypto';
import { describe, expect, test } from 'vitest';
import type { KubernetesRequest, KubernetesTransport } from '../../../src/kubernetes/transport.ts';
import { STORE_RIGHTS } from '../../../src/store/kubernetes/rights.ts';
import type { LockAttempt } from '../../../src/store/lock.ts';
import { poll } from '../../support/poll.ts';
import { LEASE_MS, storeProcesses, type StoreProcesses } from '../../support/store-processes.ts';
import { describeStore } from './store.ts';

export interface StoreServer {
  readonly transport: KubernetesTransport;
  /** An empty one. */
  namespace(): Promise<string>;
}

const OWNER = { pid: 7, host: 'pod-a', since: 1, command: 'ichor watch --apply' };
const CLUSTERS = Array.from({ length: 7 }, (_, index) => `c-${index}`);
const ROUND_MS = 5_000;

export function describeSharedStore(name: string, server: StoreServer): void {
  const requests: KubernetesRequest[] = [];
  const fresh = async (): Promise<StoreProcesses> =>
    storeProcesses(server.transport, await server.namespace(), requests);

  describeStore(name, fresh);

  describe(`journal in objects: ${name}`, () => {
    test('a record whose reply was lost, and one that met no server, are each written once and in order', async () => {
      const { start, run } = await fresh();
      const { journal, link } = start();
      await run(journal.append('home', event('netboot', 1)));

      link.losesReplies = 1;
      await expect(run(journal.append('home', event('netboot', 2)))).rejects.toMatchObject({ code: 'unreachable' });
      link.isCut = true;
      await expect(run(journal.append('home', event('netboot', 3)))).rejects.toThrow('the state store cannot be used');
      await expect(run(journal.read('home', 'netboot'))).rejects.toMatchObject({ code: 'unreachable' });

      link.isCut = false;
      await run(journal.read('home', 'netboot'));

      expect(await run(start().journal.read('home', 'netboot'))).toEqual([1, 2, 3].map((seq) => event('netboot', seq)));
    });

    test('the newest 20 runs stay, with the records of boot servers, and no object of the others', async () => {
      const { start, run } = await fresh();
      const { journal } = start();
      const ids = Array.from({ length: 22 }, (_, index) => index.toString(16).padStart(16, '0'));
      await run(journal.append('home', event('netboot', 0)));
      const long = { ...event(ids[0] ?? '', 0), text: 'x'.repeat(250_000) };
      await run(journal.append('home', long));
      const before = requests.length;

      for (const [index, id] of ids.entries()) await run(journal.append('home', event(id, index + 1)));

      const kept = await run(start().journal.runs('home'));
      expect(kept.map(({ runId }) => runId)).toEqual([...ids.slice(2).toReversed(), 'netboot']);
      expect(await run(journal.read('home', ids[0] ?? ''))).toEqual([]);
      expect(requests.slice(before).filter(({ method }) => method === 'DELETE')).toHaveLength(3 + 1);
    });

    test('the server refuses an object of more than 1 MiB', async () => {
      const path = `/api/v1/namespaces/${await server.namespace()}/secrets`;
      const data = { text: randomBytes(1024 * 1024 + 1).toString('base64') };
      const body = JSON.stringify({ apiVersion: 'v1', kind: 'Secret', metadata: { name: 'large' }, data });

      const reply = await server.transport.send({ method: 'POST', path, body }, new AbortController().signal, () => {});

      expect(reply).toMatchObject({ status: 422, body: expect.stringContaining('Too long') });
    });

    test('simulated machines leave nothing for a real cluster of the same name', async () => {
      const { start, run } = await fresh();
      const simulated = start({ prefix: 'simulated' });
      const real = start();

      await run(simulated.journal.append('home', event('netboot', 1)));
      await run(simulated.locks.acquire('home', OWNER));

      expect(await run(real.journal.runs('home'))).toEqual([]);
      expect(await run(real.locks.acquire('home', OWNER))).toMatchObject({ kind: 'held' });
    });
  });

  describe(`lock as a Lease: ${name}`, () => {
    test.each([0, 3_600_000, -3_600_000])(
      'a holder that is cut off stops well before another takes over, with clocks %i ms apart',
      async (skewMs) => {
        const { start, run, pass, clock } = await fresh();
        const first = start();
        const second = start({ skewMs });
        const { lost } = held(await run(first.locks.acquire('home', OWNER)));
        let lostAt = Infinity;
        lost?.addEventListener('abort', () => (lostAt = clock.now()));
        await pass(LEASE_MS * 1.5);
        expect(await run(second.locks.acquire('home', OWNER))).toEqual({ kind: 'taken', owner: OWNER });
        expect(lost?.aborted).toBe(false);

        first.link.isCut = true;
        await poll(
          'the lock to be taken over',
          async () => {
            if ((await run(second.locks.acquire('home', OWNER))).kind === 'held') return true;
            await pass(2_000);
            return false;
          },
          { intervalMs: 0 },
        );

        expect(clock.now() - lostAt).toBeGreaterThanOrEqual(LEASE_MS / 3);
        expect(lost?.reason.message).toContain('could not be renewed for 20 s');
      },
    );

    test('a short absence of the API server stops no run, and after a long one the same process goes on at once', async () => {
      const { start, run, pass, clock } = await fresh();
      const { locks, link } = start();
      const lock = held(await run(locks.acquire('home', OWNER)));

      link.isCut = true;
      await pass(LEASE_MS / 2);
      link.isCut = false;
      await pass(LEASE_MS / 2);
      expect(lock.lost?.aborted).toBe(false);

      link.isCut = true;
      await pass(LEASE_MS);
      expect(lock.lost?.aborted).toBe(true);

      await run(lock.release());
      await expect(run(locks.acquire('home', OWNER))).rejects.toMatchObject({ code: 'unreachable' });
      link.isCut = false;
      const backAt = clock.now();

      expect(await run(locks.acquire('home', OWNER))).toMatchObject({ kind: 'held' });
      expect(clock.now()).toBe(backAt);
    });
  });

  describe(`replicas: ${name}`, () => {
    async function replicas(count: number) {
      const processes = await fresh();
      const join = async (clusters = CLUSTERS) => {
        const store = processes.start();
        const busy = new Set<string>();
        const problems = [] as (string | undefined)[];
        const needs = {
          clusters,
          isBusyWith: (one: string) => busy.has(one),
          onProblem: (why?: string) => void problems.push(why),
        };
        const division = await processes.run(store.divide(needs));

        return { ...store, division, busy, problems, own: () => CLUSTERS.filter((one) => division.claim(one)) };
      };
      const all: Awaited<ReturnType<typeof join>>[] = [];
      for (let index = 0; index < count; index += 1) all.push(await join());
      const [first, second = first] = all;
      if (first === undefined || second === undefined) throw new Error('no replica');

      await processes.pass(2 * ROUND_MS);
      return { ...processes, join, all, first, second };
    }

    const expectEven = (all: readonly { own(): string[] }[]): void => {
      const counts = all.map(({ own }) => own().length);
      expect(all.flatMap(({ own }) => own()).toSorted()).toEqual(CLUSTERS);
      expect(Math.max(...counts) - Math.min(...counts)).toBeLessThanOrEqual(1);
    };

    test('the shares are even, and those of a replica that ends are taken in the next round', async () => {
      const { all, first, run, pass } = await replicas(3);
      expectEven(all);
      const claim = first.division.claim(first.own()[0] ?? '');

      await run(first.division.close());
      await pass(ROUND_MS);

      expect(claim?.aborted).toBe(true);
      expectEven(all.slice(1));
    });

    test('a silent replica loses its clusters after the time of its Lease, and gets a share again when it is back', async () => {
      const { all, first, second, pass } = await replicas(2);
      const before = second.own();

      first.link.isCut = true;
      await pass(LEASE_MS - ROUND_MS);
      expect(second.own()).toEqual(before);

      await pass(3 * ROUND_MS);
      expect(second.own()).toEqual(CLUSTERS);
      first.link.isCut = false;
      await pass(3 * ROUND_MS);

      expectEven(all);
    });

    test('a cluster in mid-run or mid-backup stays, and moves afterwards', async () => {
      const { first, join, run, pass } = await replicas(1);
      const locks = await run(Promise.all(CLUSTERS.slice(0, 4).map((one) => first.locks.acquire(one, OWNER))));
      for (const one of CLUSTERS.slice(4)) first.busy.add(one);

      const second = await join();
      await pass(2 * ROUND_MS);
      expect([first.own(), second.own()]).toEqual([CLUSTERS, []]);

      await run(Promise.all(locks.map((attempt) => held(attempt).release())));
      await pass(2 * ROUND_MS);

      expectEven([first, second]);
      expect(first.own()).toEqual(expect.arrayContaining(CLUSTERS.slice(4)));
    });

    test('while the API server is away all keep watching, and nothing moves when it is back', async () => {
      const { all, first, pass } = await replicas(2);
      const before = all.map(({ division }) => CLUSTERS.map((one) => division.claim(one)));

      for (const { link } of all) link.isCut = true;
      await pass(3 * LEASE_MS);
      first.link.isCut = false;
      await pass(2 * ROUND_MS);
      for (const { link } of all) link.isCut = false;
      await pass(ROUND_MS);

      expect(before.flat().filter((claim) => claim?.aborted === false)).toHaveLength(CLUSTERS.length);
      expect(first.problems).toEqual([expect.stringContaining('ECONNREFUSED'), undefined]);
    });

    test('a cluster that only one replica knows yet is watched, and one that is in no file any more is let go', async () => {
      const { first, second, pass } = await replicas(2);
      const [gone = ''] = first.own();

      first.division.follow([...CLUSTERS.filter((one) => one !== gone), 'new']);
      await pass(2 * ROUND_MS);

      expect(first.division.claim('new')?.aborted).toBe(false);
      expect([first, second].map(({ division }) => division.claim(gone) !== undefined)).toEqual([false, true]);
    });

    test('the Role names the calls that a store makes, and no other', async () => {
      const { first, run, pass, requests: own } = await replicas(1);
      const lock = held(await run(first.locks.acquire('home', OWNER)));
      for (const value of [1, 2, undefined]) await run(first.records.update('home', 'tried', () => value));
      await pass(ROUND_MS);
      await run(lock.release());

      const verbs = { GET: 'get', POST: 'create', PUT: 'update', DELETE: 'delete', PATCH: 'patch' };
      const made = own.map(
        ({ method, path }) =>
          `${path.includes('?') ? 'list' : verbs[method]} ${/namespaces\/[^/]+\/(\w+)/.exec(path)?.[1]}`,
      );
      const allowed = STORE_RIGHTS.flatMap((rule) => rule.verbs.map((verb) => `${verb} ${rule.resources[0]}`));
      expect(new Set(made)).toEqual(new Set(allowed));
    });
  });
}

function event(runId: string, seq: number) {
  return { v: 1, runId, seq, time: seq, kind: 'observed' };
}

function held(attempt: LockAttempt) {
  if (attempt.kind !== 'held') throw new Error('the lock is taken');
  return attempt.lock;
}
