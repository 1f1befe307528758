/** The client over sockets against the simulated API server, directly and through a proxy. */
import { createServer } from 'node:net';
import { afterAll, describe, expect, onTestFinished, test } from 'vitest';
import { proxiesOf } from '../../src/base/proxy.ts';
import { createScaledClock, sleep, systemRandom, type Clock } from '../../src/base/system.ts';
import { createServerLook } from '../../src/kubernetes/server-look.ts';
import { createSocketKubernetesConnector } from '../../src/kubernetes/sockets.ts';
import { issueServerCertificate } from '../../src/pki/issue.ts';
import { createKubernetesServer } from '../../src/sim/transports/kubernetes-server.ts';
import { listenOnLoopback, startProxy } from '../support/http-proxy.ts';
import { operatorWorld } from '../support/example-world.ts';
import { describeWire } from './kubernetes-wire.ts';
import { kubernetesCredentials, makeCluster } from './sim-support.ts';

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

describe('HTTPS_PROXY', () => {
  const dialled = `127.0.0.1:${port}`;

  async function through(env: (proxy: string) => Record<string, string>, host = '10.0.4.101') {
    const proxy = await startProxy({ [dialled]: port }, 'me:secret');
    const parts = {
      clock: real,
      dialer: { dial: () => ({ host: '127.0.0.1', port }) },
      proxyFor: proxiesOf(env(proxy.address)),
    };
    const session = createSocketKubernetesConnector(parts).connect({ host, port: 6443 }, credentials);
    onTestFinished(() => {
      session.close();
      proxy.close();
    });
    return { proxy, session, look: createServerLook({ ...parts, caPem: authority.crt }) };
  }
  const withLogin = (proxy: string) => ({ HTTPS_PROXY: `http://me:secret@${proxy}` });

  test('calls share one tunnel, and the look at a certificate takes its own', async () => {
    const { proxy, session, look } = await through(withLogin);

    await session.ready();
    expect(await session.nodes()).toMatchObject([{ name: 'cp-1' }]);
    expect(await look('10.0.4.101', 6443, new AbortController().signal)).toMatchObject({ isOurs: true });
    expect(proxy.asked).toEqual([`CONNECT ${dialled}`, `CONNECT ${dialled}`]);
  });

  test("the server's certificate is checked inside the tunnel", async () => {
    const { session } = await through(withLogin, '10.0.4.102');

    await expect(session.ready()).rejects.toMatchObject({ code: 'identity-mismatch' });
  });

  test('a subnet in NO_PROXY is reached directly', async () => {
    const { proxy, session } = await through((address) => ({ ...withLogin(address), NO_PROXY: '10.0.4.0/24' }));

    await session.ready();
    expect(proxy.asked).toEqual([]);
  });

  test('each refusal names the proxy without its login', async () => {
    const { proxy, session } = await through((address) => ({ HTTPS_PROXY: `http://me:wrong@${address}` }));

    const failures = await Promise.all(
      Array.from({ length: 9 }, () => session.ready().catch((reason: unknown) => reason)),
    );

    for (const failure of failures)
      expect(failure).toMatchObject({
        code: 'unreachable',
        message: `Kubernetes API at ${dialled}, through the proxy http://${proxy.address}: the proxy answered 407`,
        hint: expect.stringContaining('NO_PROXY'),
      });
  });
});
