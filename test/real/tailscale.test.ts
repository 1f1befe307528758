/**
 * Each key of the feature `tailscale`, added, changed and removed, against Tailscale's own containerboot and tailscaled. An edit takes effect, or
 * the plan says that it does not, and its hint then makes it. The environment is the one that `apply` leaves on a simulated node.
 *
 * It runs on request, as root: the programs get a network namespace without a way out, and Tailscale's test server. That server accepts any
 * key, so the tests assert that a restart presents none. It keeps no tags after the first login, so they read what the node asks for.
 */
import { execFile, spawn, type ChildProcess } from 'node:child_process';
import { once } from 'node:events';
import { mkdirSync, mkdtempSync, rmSync, symlinkSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { promisify } from 'node:util';
import { afterAll, afterEach, beforeAll, describe, expect, test } from 'vitest';
import { TAILSCALE } from '../../src/catalog/features/tailscale.ts';
import type { Finding } from '../../src/spec/finding.ts';
import { fileOf } from '../support/cluster-shape.ts';
import { activeDocument, operatorWorld, valueAt, type OperatorWorld } from '../support/example-world.ts';
import { poll } from '../support/poll.ts';
import { buildReal } from '../support/real.ts';

const NAMES = ['containerboot', 'tailscale', 'tailscaled', 'tailnet-control'];

const SERVER = 'http://127.0.0.1:9911';
const OTHER_SERVER = 'http://127.0.0.1:9912';

type Options = Record<string, unknown>;

/** What the daemon runs with. */
interface Running {
  readonly prefs: Record<string, unknown>;
  readonly log: string;
  readonly ports: string;
}

/** Per key: two values, what to read, and what that is without the key, with the first value and with the second. */
const KEYS: Record<string, [values: unknown[], read: (running: Running) => unknown, expected: unknown[]]> = {
  hostname: [['one', 'two'], ({ prefs }) => prefs['Hostname'], ['cp-1', 'one', 'two']],
  routes: [
    [['10.8.0.0/24'], 'cluster'],
    ({ prefs }) => [prefs['AdvertiseRoutes'] ?? []].flat().toSorted().join(),
    ['', '10.8.0.0/24', '10.244.0.0/16,10.96.0.0/12'],
  ],
  acceptDNS: [[true, false], ({ prefs }) => prefs['CorpDNS'], [false, true, false]],
  acceptRoutes: [[false, true], ({ prefs }) => prefs['RouteAll'], [false, false, true]],
  tags: [[['tag:a'], ['tag:b']], ({ prefs }) => String(prefs['AdvertiseTags'] ?? ''), ['', 'tag:a', 'tag:b']],
  extraArgs: [
    [['--shields-up'], ['--snat-subnet-routes=false']],
    ({ prefs }) => [prefs['ShieldsUp'], prefs['NoSNAT']].join(),
    ['false,false', 'true,false', 'false,true'],
  ],
  // Without the key the node would turn to Tailscale's own server, so "removed" is the way back to the first.
  loginServer: [[OTHER_SERVER, SERVER], ({ prefs }) => prefs['ControlURL'], [SERVER, OTHER_SERVER, SERVER]],
  port: [[4141, 4142], ({ ports }) => /:(414[12]) /.exec(ports)?.[1], [undefined, '4141', '4142']],
  environment: [
    [{ TS_DEBUG_MTU: '1300' }, { TS_DEBUG_MTU: '1310' }],
    ({ log }) => /TS_DEBUG_MTU="(\d+)"/.exec(log)?.[1],
    [undefined, '1300', '1310'],
  ],
};

test('every key has a case, or reaches no node', () => {
  const others = ['authKey', 'authOnce', 'oauth', 'expires', 'operator'];
  expect([...Object.keys(KEYS), ...others].toSorted()).toEqual(Object.keys(TAILSCALE.options).toSorted());
});

describe.runIf(process.env['ICHOR_TEST_TAILSCALE'] === '1')('real Tailscale 1.102.5', { timeout: 600_000 }, () => {
  let folder: string;
  let namespace: ChildProcess;
  let world: OperatorWorld | undefined;
  let boot: ChildProcess | undefined;
  const servers: ChildProcess[] = [];

  /** The log of both coordination servers. */
  let registrations = '';

  const inside = (...words: string[]): string[] => [`--net=/proc/${namespace.pid}/ns/net`, ...words];
  const output = async (...words: string[]): Promise<string> =>
    (await promisify(execFile)('nsenter', inside(...words))).stdout;
  const program = (name: string): string => join(folder, 'bin', name);

  beforeAll(async () => {
    folder = mkdtempSync(join(tmpdir(), 'ichor-tailscale-'));
    mkdirSync(join(folder, 'bin'));
    for (const name of NAMES) symlinkSync(await buildReal(`${name}-1.102.5`), program(name));

    // The default route only tells tailscaled that it is online.
    const script = 'ip link set lo up && ip link add out type veth && ip addr add 192.0.2.2/24 dev out';
    const route = 'ip link set veth0 up && ip link set out up && ip route add default via 192.0.2.1';
    const holder = spawn('unshare', ['--net', 'sh', '-c', `${script} && ${route} && echo up && exec cat`]);
    namespace = holder;
    await once(holder.stdout, 'data');

    for (const url of [SERVER, OTHER_SERVER]) {
      const server = spawn('nsenter', inside(program('tailnet-control'), new URL(url).host));
      servers.push(server);
      server.stderr.on('data', (text) => (registrations += String(text)));
      await once(server.stderr, 'data');
    }
  }, 3_600_000);

  afterEach(async () => {
    await stop();
    rmSync(join(folder, 'state'), { recursive: true, force: true });
    world = undefined;
  });

  afterAll(() => {
    for (const child of [...servers, namespace]) child.kill();
    rmSync(folder, { recursive: true, force: true });
  });

  async function stop(): Promise<void> {
    if (boot?.exitCode === null && boot.kill('SIGKILL')) await once(boot, 'close');
    boot = undefined;
  }

  /** Restarts the service with the node's environment, as Talos does. Undefined if it does not start. */
  async function restart(): Promise<Running | undefined> {
    await stop();
    const document = await activeDocument(world as OperatorWorld, 'cp-1', 'ExtensionServiceConfig', 'tailscale');
    const socket = join(folder, 'socket');
    rmSync(socket, { force: true });
    const env = [`PATH=${join(folder, 'bin')}`, `TS_STATE_DIR=${join(folder, 'state')}`, `TS_SOCKET=${socket}`];
    const own = [
      ...env,
      'TS_NO_LOGS_NO_SUPPORT=true',
      `TS_LOGS_DIR=${folder}`,
      ...(valueAt(document, 'environment') as string[]),
    ];
    registrations = '';

    // The PID namespace ends tailscaled with containerboot, as a container does. /run is private, since containerboot links its socket there.
    const contained = ['unshare', '--pid', '--fork', '--kill-child=SIGKILL', '--mount', 'sh', '-c'];
    const script = 'mount -t tmpfs run /run && exec env -i "$@"';
    const child = spawn('nsenter', inside(...contained, script, 'sh', ...own, program('containerboot')));
    boot = child;
    let log = '';
    for (const stream of [child.stdout, child.stderr]) stream.on('data', (text) => (log += String(text)));
    const state = await poll(
      'containerboot to finish its start',
      () => (log.includes('Startup complete') ? 'up' : child.exitCode === null ? undefined : 'ended'),
      { timeoutMs: 90_000 },
    ).catch((cause: unknown) => {
      throw new Error(`containerboot hangs with ${own.join(' ')}:\n${log.slice(-6000)}`, { cause });
    });
    if (state === 'ended') return undefined;

    const prefs = JSON.parse(await output(program('tailscale'), `--socket=${socket}`, 'debug', 'prefs'));
    return { prefs, log, ports: await output('ss', '-uln') };
  }

  /** Applies the options, and gives what the plan said of Tailscale, and the daemon after its restart. */
  async function apply(options: Options, key = 'first'): Promise<[readonly Finding[], Running | undefined]> {
    const tailscale = { authKey: { env: 'TS_KEY' }, loginServer: SERVER, ...options };
    const text = `${fileOf({ controlPlanes: 1, talos: 'v1.14.1' })}features: ${JSON.stringify({ tailscale })}\n`;
    const isNew = world === undefined;
    world = await operatorWorld(text, { ...(world && { inside: world }), secretOf: () => `hskey-auth-${key}` });
    const findings = isNew ? [] : (await world.plan()).plan.findings;
    expect((await world.apply()).exit).toBe(0);

    return [findings.filter(({ rule }) => /^ts-(edit|key-unused)/.test(rule)), await restart()];
  }

  const hasLoggedIn = (): boolean => /"AuthKey": "[^"]/.test(registrations);

  /** Does what the hint says, to the letter. */
  async function follow({ hint = '' }: Finding, options: Options): Promise<Running | undefined> {
    const flags = /`(--[^`]+)` to `extraArgs`/.exec(hint)?.[1]?.split(', ') ?? [];
    const extraArgs = [...((options['extraArgs'] as string[] | undefined) ?? []), ...flags];
    const keyless = hint.includes('`environment: { TS_AUTHKEY: "" }`') ? { environment: { TS_AUTHKEY: '' } } : {};
    expect(hint).toContain('`authOnce: false`');
    expect((await apply({ ...options, authOnce: false, extraArgs, ...keyless }))[0]).toEqual([]);
    expect(hasLoggedIn()).toBe(hint.includes('logs in once more'));

    const [findings, running] = await apply(options);
    expect(findings).toEqual([]);
    return running;
  }

  test.each(Object.entries(KEYS))('`%s` is added, changed and removed', async (key, [values, read, expected]) => {
    let [, running] = await apply({});
    expect([running && read(running), hasLoggedIn()]).toEqual([expected[0], true]);

    for (const state of [1, 2, 0]) {
      const options = state === 0 ? {} : { [key]: values[state - 1] };
      const before = running && read(running);
      const [[finding], after] = await apply(options);
      expect([after !== undefined, hasLoggedIn()]).toEqual([true, false]);

      // A warning of an edit that takes effect would be a false alarm.
      if (finding !== undefined) expect(after && read(after), finding.message).toEqual(before);
      running = finding === undefined ? after : await follow(finding, options);

      expect([running && read(running), hasLoggedIn()], `state ${state}`).toEqual([expected[state], false]);
    }
  });

  test('`routes: []` withdraws routes that the config no longer has', async () => {
    await apply({ routes: ['10.8.0.0/24'] });
    // Another node's config has never had the routes, as after their removal by an earlier release.
    world = undefined;
    expect((await apply({}))[1]?.prefs['AdvertiseRoutes']).toEqual(['10.8.0.0/24']);

    expect((await apply({ routes: [] }))[1]?.prefs['AdvertiseRoutes'] ?? []).toEqual([]);
  });

  test('a new `authKey` is not used, and the plan says so', async () => {
    await apply({});

    const [findings, running] = await apply({}, 'second');

    expect([findings.map(({ rule }) => rule), running !== undefined, hasLoggedIn()]).toEqual([
      ['ts-key-unused'],
      true,
      false,
    ]);
  });

  test('with `authOnce: false` a flag comes at once, and goes only with the flag of the hint', async () => {
    await apply({});
    const [none, added] = await apply({ authOnce: false, acceptRoutes: true });
    expect([none, added?.prefs['RouteAll'], hasLoggedIn()]).toEqual([[], true, true]);

    const [[finding], refused] = await apply({ authOnce: false });
    expect([finding?.rule, finding?.hint, refused]).toEqual([
      'ts-edit-refused',
      expect.stringContaining('`--reset`'),
      undefined,
    ]);

    expect((await apply({ authOnce: false, extraArgs: ['--reset'] }))[1]?.prefs['RouteAll']).toBe(false);
    const [findings, last] = await apply({});
    expect([findings, last !== undefined, hasLoggedIn()]).toEqual([[], true, false]);
  });
});
