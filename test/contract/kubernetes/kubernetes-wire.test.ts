/** The client over sockets against the simulated API server, directly and through a proxy. */
import { createServer } from 'node:net';
import { afterAll, describe, expect, onTestFinished, test } from 'vitest';
import { networkDialer } from '../../../src/base/proxy-routes.ts';
import { createScaledClock, sleep, systemRandom, wallClock, type Clock } from '../../../src/base/system.ts';
import { createServerInspector } from '../../../src/kubernetes/inspect-server.ts';
import { createSocketKubernetesConnector } from '../../../src/kubernetes/sockets.ts';
import { issueServerCertificate } from '../../../src/pki/issue.ts';
import { createKubernetesServer } from '../../../src/sim/transports/kubernetes-server.ts';
import { listenOnLoopback, startProxy, startSocksProxy } from '../../support/http-proxy.ts';
import { operatorWorld } from '../../support/example-world.ts';
import { describeWire } from './kubernetes-wire.ts';
import { kubernetesCredentials, makeCluster } from '../sim/sim-support.ts';
import { connectDirectly } from '../../../src/base/tunnel.ts';
import { createTcpProbe } from '../../../src/observe/discovery/tcp-probe.ts';

const home = await operatorWorld({ controlPlanes: 1 });
await home.apply();
const ipAddresses = ['127.0.0.1', '10.0.4.101'];
const secrets = await makeCluster('https://10.0.4.101:6443');
const authority = secrets.kubernetes;
const pair = await issueServerCertificate(authority, {
  now: new Date(),
  random: systemRandom,
  dnsNames: ['kubernetes'],
  ipAddresses,
});
const identity = { pair, clientAuthorities: [authority.crt] };
const server = createKubernetesServer({ simulation: home.simulation, machine: 'cp-1', identity });
const listener = createServer((socket) => server.take(socket));
const port = await listenOnLoopback(listener);
const credentials = await kubernetesCredentials(secrets);

afterAll(() => {
  server.destroy();
  listener.close();
});

/** Pauses pass on the clock of the simulation, deadlines in slowed real time: the server works in this process. */
const real = createScaledClock(0.1);
const clock: Clock = {
  now: () => real.now(),
  setTimer(ms, callback) {
    if (ms > 1_000) return real.setTimer(ms, callback);
    void home.clock.run(sleep(home.clock, ms)).then(callback);
    return () => undefined;
  },
};

describeWire('simulator', { port, credentials, clock });

const DIRECT = {
  open: (_, signal) => connectDirectly({ host: '127.0.0.1', port }, signal),
  unrouted: () => Promise.reject(Object.assign(new Error('no route'), { code: 'ENETUNREACH' })),
  silent: (_, signal) => new Promise((_resolve, reject) => signal.addEventListener('abort', reject)),
} satisfies Record<string, typeof connectDirectly>;

describe.each([
  ['http', startProxy, 'filtered'],
  ['socks5', startSocksProxy, 'refused'],
])('a proxy for %s', (scheme, start, closedPort) => {
  const { signal } = new AbortController();

  async function through(direct: keyof typeof DIRECT, env: Record<string, string>, host = '10.0.4.101') {
    const mute = createServer((socket) => socket.destroy());
    const proxy = await start({ [`${host}:6443`]: port, [`${host}:1`]: await listenOnLoopback(mute) }, 'me:secret');
    const filled = Object.entries(env).map(([name, value]) => [
      name,
      value.replace(/^me:.*/, `${scheme}://$&@${proxy.address}`),
    ]);
    const parts = {
      clock: real,
      dialer: networkDialer(Object.fromEntries(filled), direct === 'silent' ? wallClock : real, DIRECT[direct]),
    };
    const session = createSocketKubernetesConnector(parts).connect({ host, port: 6443 }, credentials);
    onTestFinished(() => [session, proxy, mute].forEach((one) => one.close()));

    return { proxy, session, parts };
  }

  test.each([
    ['unrouted', { HTTPS_PROXY: 'me:secret' }, 1],
    ['silent', { https_proxy: 'me:secret' }, 1],
    ['open', { HTTPS_PROXY: 'me:wrong' }, 0],
    ['open', { HTTPS_PROXY: 'ftp://nonsense' }, 0],
    ['open', { ICHOR_PROXY: 'me:secret' }, 1],
    ['open', { ICHOR_PROXY: 'me:secret', NO_PROXY: '10.0.4.0/24' }, 0],
  ] as const)('where the direct way is %s, calls with %j take %i tunnels', async (direct, env, tunnels) => {
    const { proxy, session, parts } = await through(direct, env);

    await session.ready();

    expect(await session.nodes()).toMatchObject([{ name: 'cp-1' }]);
    expect(proxy.asked).toHaveLength(tunnels);
    expect(await createServerInspector({ ...parts, caPem: authority.crt })('10.0.4.101', 6443, signal)).toMatchObject({
      isOurs: true,
    });
  });

  test('a probe tells an open port from a closed one, and from a tunnel that leads nowhere', async () => {
    const { parts } = await through('unrouted', { HTTPS_PROXY: 'me:secret' }, 'cp-1.test');
    const look = (at: number) => createTcpProbe(parts.dialer, real).look('cp-1.test', at, signal);

    expect([await look(6443), await look(2), await look(1)]).toEqual(['open', closedPort, 'filtered']);
  });

  test("the server's certificate is checked inside the tunnel", async () => {
    const { session } = await through('unrouted', { HTTPS_PROXY: 'me:secret' }, '10.0.4.102');

    await expect(session.ready()).rejects.toMatchObject({ code: 'identity-mismatch' });
  });

  test('each refusal names the proxy without its login', async () => {
    const { proxy, session } = await through('unrouted', { HTTPS_PROXY: 'me:wrong' });

    const failures = await Promise.all(Array.from({ length: 9 }, () => session.ready().catch(String)));

    for (const failure of failures) expect(failure).toContain(`is not reachable (proxy ${scheme}://${proxy.address}: `);
  });
});
