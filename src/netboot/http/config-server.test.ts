import { beforeEach, describe, expect, it } from 'vitest';
import { createManualClock, type ManualClock } from '../../../test/support/manual-clock.ts';
import { createMemoryJournal } from '../../../test/support/memory-store.ts';
import { systemRandom as random } from '../../base/system.ts';
import { createConfigServer, type ConfigServer, type ConfigSource } from './config-server.ts';
import type { Answer } from './exchange.ts';
import type { ConfigServerEvent } from './event.ts';
import { openServerJournal } from './journal.ts';

const MINUTE = 60_000;
const MACS: Readonly<Record<string, string>> = { '00:23:24:00:00:01': 'cp-1', '00:23:24:00:00:11': 'w-1' };
const W_1 = { mac: '00:23:24:00:00:11', uuid: 'u-11', address: '10.0.4.250' };

let clock: ManualClock;
let events: ConfigServerEvent[];
let source: ConfigSource;
const journal = createMemoryJournal();

beforeEach(() => {
  clock = createManualClock();
  events = [];
  source = {
    async find({ mac = '' }) {
      const node = MACS[mac];
      return node === undefined
        ? { kind: 'none', why: 'no node is this machine' }
        : { kind: 'node', node, macs: [mac] };
    },
    render: async (node) => `config of ${node}`,
  };
});

async function start(cluster: string, tracksInstalls = false): Promise<ConfigServer> {
  const kept = await openServerJournal(journal, { name: cluster, id: 'id' });
  return createConfigServer({
    source: { find: (asking) => source.find(asking), render: (node) => source.render(node) },
    clock,
    random,
    maintenance: 'nothing secret',
    deliveries: kept.deliveries,
    latest: kept.latest,
    tracksInstalls,
    async emit(event) {
      events.push(event);
      await kept.keep(event);
    },
  });
}

interface Asking {
  readonly mac: string;
  readonly uuid?: string;
  readonly address: string;
  readonly neighbour?: string;
  readonly neighbourError?: string;
}

/** Simulates one machine, with a method for each step of the device flow. */
function machine(server: ConfigServer, { mac, uuid = '', address, ...seen }: Asking) {
  const ask = (
    method: string,
    path: string,
    fields: Readonly<Record<string, string>>,
    bearer?: string,
  ): Promise<Answer> =>
    server.answer({
      method,
      path,
      origin: 'https://10.0.4.2:8443',
      form: new URLSearchParams(fields),
      address,
      ...(bearer !== undefined && { bearer }),
      ...seen,
    });
  return {
    async begin(): Promise<{ readonly device_code: string; readonly user_code: string }> {
      return JSON.parse((await ask('POST', '/device/code', { client_id: 'ichor', mac, uuid })).body ?? '');
    },
    async poll(code: string): Promise<{ readonly access_token?: string; readonly error?: string }> {
      return JSON.parse((await ask('POST', '/token', { device_code: code })).body ?? '');
    },
    fetch: (token?: string) => ask('GET', '/config', {}, token),
    async token(): Promise<string | undefined> {
      return (await this.poll((await this.begin()).device_code)).access_token;
    },
  };
}

describe('the config server', () => {
  it("serves an armed machine's config exactly once", async () => {
    const server = await start('once');
    const w1 = machine(server, W_1);
    await server.arm('w-1', 30 * MINUTE);

    const token = await w1.token();
    const first = await w1.fetch(token);
    await first.settled?.(true);
    const second = await w1.fetch(token);

    expect(first).toMatchObject({ status: 200, body: 'config of w-1' });
    expect(second).toEqual({ status: 204 });
    expect(await w1.token()).toBeUndefined();
    expect(events.map(({ kind }) => kind)).toEqual([
      'armed',
      'approved',
      'sending',
      'served',
      'turned-away',
      'waiting',
    ]);
  });

  it('with install tracking, lets only the same machine refetch its config until it is installed, even after a restart', async () => {
    const first = await start('installs', true);
    await first.arm('w-1', 30 * MINUTE);
    const given = async (server: ConfigServer, asking: Asking): Promise<string | undefined> => {
      const token = await machine(server, asking).token();
      const answer = token === undefined ? undefined : await machine(server, asking).fetch(token);
      await answer?.settled?.(true);
      return answer?.body;
    };

    expect(await given(first, W_1)).toBe('config of w-1');
    const second = await start('installs', true);
    expect(await given(second, { ...W_1, address: '10.0.4.66' })).toBeUndefined();
    expect(await given(second, W_1)).toBe('config of w-1');

    await second.installed('w-1');

    expect(await given(second, W_1)).toBeUndefined();
    expect(await given(await start('installs', true), W_1)).toBeUndefined();
  });

  it('recognises a machine with a new IP address by its MAC, if ARP shows the MAC', async () => {
    const server = await start('address', true);
    await server.arm('w-1', 30 * MINUTE);
    const has = async (asking: Asking): Promise<boolean> => {
      const token = await machine(server, asking).token();
      const answer = token === undefined ? undefined : await machine(server, asking).fetch(token);
      await answer?.settled?.(true);
      return answer?.status === 200;
    };
    const seen = { ...W_1, neighbour: W_1.mac };

    expect(await has(seen)).toBe(true);

    expect(await has({ ...seen, address: '10.0.4.251' })).toBe(true);
    // Another machine now has the old address, and claims the same identity.
    expect(await has({ ...seen, neighbour: '02:00:00:00:00:66' })).toBe(false);

    // A request through a router, so ARP shows no MAC.
    expect(await has({ ...W_1, address: '10.0.4.252' })).toBe(false);
    expect(await has({ ...seen, address: '10.0.4.252' })).toBe(true);
  });

  it('serves only one of two machines that claim to be the same node', async () => {
    const server = await start('two');
    await server.arm('w-1', 30 * MINUTE);
    const tokens = [
      await machine(server, W_1).token(),
      await machine(server, { ...W_1, address: '10.0.4.66' }).token(),
    ];

    const answers = await Promise.all(tokens.map((token) => machine(server, W_1).fetch(token)));

    expect(answers.map(({ status }) => status).toSorted()).toEqual([200, 204]);
  });

  it('serves the config again if the connection broke during the download', async () => {
    const server = await start('broken');
    const w1 = machine(server, W_1);
    await server.arm('w-1', 30 * MINUTE);
    const token = await w1.token();

    await (await w1.fetch(token)).settled?.(false);

    expect(await w1.fetch(token)).toMatchObject({ status: 200, body: 'config of w-1' });
  });

  it('does not auto-approve an armed node if its NIC cannot be checked, and reports why', async () => {
    const server = await start('unchecked');
    await server.arm('w-1', 30 * MINUTE);

    expect(await machine(server, { ...W_1, neighbourError: 'no arp' }).token()).toBeUndefined();

    expect(events.at(-1)).toMatchObject({ kind: 'waiting', why: expect.stringContaining('ARP table cannot be read') });
  });

  it('keeps a machine waiting if it is not armed, its window has expired, or its request comes from the wrong NIC', async () => {
    const server = await start('waiting');
    expect(await machine(server, W_1).token()).toBeUndefined();
    await server.arm('w-1', 30 * MINUTE);
    const foreign = { ...W_1, neighbour: '02:00:00:00:00:66' };
    expect(await machine(server, foreign).token()).toBeUndefined();

    await clock.advance(30 * MINUTE);
    expect(await machine(server, W_1).token()).toBeUndefined();

    expect(events.flatMap((event) => (event.kind === 'waiting' ? event.why : []))).toEqual([
      'w-1 is not armed',
      'its request comes from the MAC 02:00:00:00:00:66, but w-1 has 00:23:24:00:00:11',
      'w-1 is not armed',
    ]);
  });

  it("serves a control plane's config once its console code is entered, ignoring case and separators", async () => {
    const server = await start('code');
    const cp1 = machine(server, { ...W_1, mac: '00:23:24:00:00:01' });
    const { device_code, user_code } = await cp1.begin();
    expect(await cp1.poll(device_code)).toEqual({ error: 'authorization_pending' });

    expect(server.approve('BCDF-BCDF', 'config')).toBe(false);
    expect(server.approve(user_code.toLowerCase().replace('-', ' '), 'config')).toBe(true);

    const { access_token } = await cp1.poll(device_code);
    expect(await cp1.fetch(access_token)).toMatchObject({ status: 200, body: 'config of cp-1' });
    expect(await cp1.poll(device_code)).toEqual({ error: 'expired_token' });
  });

  it('serves no config to an unknown machine until it is in the cluster file, even if its code is entered', async () => {
    const server = await start('unknown');
    const stranger = machine(server, { mac: '02:00:00:00:00:99', address: '10.0.4.66' });
    const { device_code, user_code } = await stranger.begin();
    server.approve(user_code, 'config');
    expect(await stranger.poll(device_code)).toEqual({ error: 'authorization_pending' });

    expect(await stranger.fetch('guess')).toEqual({ status: 204 });
    expect(await stranger.fetch()).toMatchObject({ status: 401 });

    source = { ...source, find: async () => ({ kind: 'node', node: 'w-2', macs: [] }) };

    expect((await stranger.poll(device_code)).access_token).toBeDefined();
  });

  it('puts a machine in maintenance mode with a document that holds no secrets', async () => {
    const server = await start('maintenance');
    const stranger = machine(server, { mac: '02:00:00:00:00:99', address: '10.0.4.66' });
    const { device_code, user_code } = await stranger.begin();

    server.approve(user_code, 'maintenance');

    const { access_token } = await stranger.poll(device_code);
    expect(await stranger.fetch(access_token)).toMatchObject({ status: 200, body: 'nothing secret' });
  });

  it('keeps a machine waiting while its config fails to render, and reports the reason once', async () => {
    const server = await start('faulty');
    await server.arm('w-1', 30 * MINUTE);
    const whole = source;
    source = { ...whole, render: async () => Promise.reject(new Error('cluster.yaml has errors')) };
    const w1 = machine(server, W_1);
    const { device_code } = await w1.begin();

    await w1.poll(device_code);
    await w1.poll(device_code);
    source = whole;

    expect((await w1.poll(device_code)).access_token).toBeDefined();
    expect(events.filter(({ kind }) => kind === 'waiting')).toHaveLength(1);
  });

  it('remembers armed and served nodes after a restart', async () => {
    const before = await start('restart');
    await before.arm('w-1', 30 * MINUTE);
    await before.arm('cp-1', 30 * MINUTE);

    // The server is killed while sending, so it is unknown whether w-1 got its config.
    await machine(before, W_1).fetch(await machine(before, W_1).token());

    const after = await start('restart');

    expect(await machine(after, W_1).token()).toBeUndefined();
    expect(await machine(after, { ...W_1, mac: '00:23:24:00:00:01' }).token()).toBeDefined();
  });

  describe('alongside a second server', () => {
    const thief = { ...W_1, address: '10.0.4.66' };

    it('knows which nodes the other server has armed, served or recorded as installed', async () => {
      const one = await start('beside', true);
      const other = await start('beside', true);
      await one.arm('w-1', 30 * MINUTE);
      const answer = await machine(one, W_1).fetch(await machine(one, W_1).token());
      await answer.settled?.(true);

      expect(await machine(other, thief).token()).toBeUndefined();
      const again = await machine(other, W_1).token();
      expect(await machine(other, W_1).fetch(again)).toMatchObject({ status: 200 });

      await clock.advance(MINUTE);
      const late = await machine(other, W_1).token();
      await one.installed('w-1');

      expect(await machine(other, W_1).fetch(late)).toEqual({ status: 204 });
      expect(await machine(other, W_1).token()).toBeUndefined();
      expect([one.isArmed('w-1'), other.isArmed('w-1')]).toEqual([false, false]);
    });

    it('serves only one of two machines that claim the same node at the same moment, one on each server', async () => {
      const one = await start('moment', true);
      const other = await start('moment', true);
      await one.arm('w-1', 30 * MINUTE);
      const tokens = [await machine(one, W_1).token(), await machine(other, thief).token()];

      const answers = await Promise.all([machine(one, W_1).fetch(tokens[0]), machine(other, thief).fetch(tokens[1])]);

      expect(tokens).not.toContain(undefined);
      expect(answers.map(({ status }) => status).toSorted()).toEqual([200, 204]);
    });
  });

  it('never logs or stores a code, token or config', async () => {
    const server = await start('silent');
    await server.arm('w-1', 30 * MINUTE);
    const w1 = machine(server, W_1);
    const { device_code, user_code } = await w1.begin();
    const { access_token = '' } = await w1.poll(device_code);
    await (await w1.fetch(access_token)).settled?.(true);

    const told = JSON.stringify([events, await journal.read('silent', 'config-server')]);

    for (const secret of [device_code, user_code, access_token, 'config of']) expect(told).not.toContain(secret);
  });
});
