/** The real HAProxy and nginx with the configs that `ichor export balancer` writes, before API servers of which some are missing or wrong. */
import { spawn, spawnSync, type ChildProcess } from 'node:child_process';
import { once } from 'node:events';
import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { createServer, type Server } from 'node:https';
import type { AddressInfo } from 'node:net';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterAll, beforeAll, describe, expect, test } from 'vitest';
import { balancerProblems, inspectBalancer } from '../../src/kubernetes/inspect-balancer.ts';
import { createServerInspector } from '../../src/kubernetes/inspect-server.ts';
import { createAuthority } from '../../src/pki/authority.ts';
import { issueServerCertificate } from '../../src/pki/issue.ts';
import type { PemPair } from '../../src/pki/pem.ts';
import { BALANCERS, renderBalancer, type Balancer } from '../../src/render/balancer.ts';
import { wallClock, systemRandom } from '../../src/base/system.ts';
import { loadSound, SOUND } from '../support/cluster-file.ts';
import { freePort } from '../support/free-port.ts';
import { noteSkip } from '../support/real.ts';

const missing = BALANCERS.filter((program) => spawnSync(program, ['-v']).status !== 0);
if (missing.length > 0) {
  const why = `${missing.join(' and ')} not installed: run \`npm run test:setup\``;
  if (process.env['CI'] === 'true' || process.env['ICHOR_TEST_REAL'] === '1') throw new Error(why);
  noteSkip(`needs a load balancer: ${why}`);
}

const now = new Date();
const PLANES = ['10.0.4.101', '10.0.4.102', '10.0.4.103'].map((address, index) => ({
  name: `cp-${index + 1}`,
  address,
}));
const WORKER = '10.0.4.111';
const BALANCER = 'api.home.example';

for (const program of BALANCERS)
  describe.skipIf(missing.includes(program))(`${program} in front of the Kubernetes API`, () => {
    let folder: string;
    const servers: Server[] = [];
    const ports = new Map<string, number>();
    let authority: PemPair;
    let running: ChildProcess | undefined;

    const serve = async (address: string): Promise<void> => {
      const pair = await issueServerCertificate(authority, {
        now,
        random: systemRandom,
        ttlMs: 3_600_000,
        dnsNames: [BALANCER],
        ipAddresses: [address],
      });
      const server = createServer({ key: pair.key, cert: pair.crt }, (_, response) => response.end('ok'));
      server.listen(0, '127.0.0.1');
      await once(server, 'listening');
      servers.push(server);
      ports.set(address, (server.address() as AddressInfo).port);
    };

    beforeAll(async () => {
      folder = mkdtempSync(join(tmpdir(), 'ichor-balancer-'));
      authority = await createAuthority({
        algorithm: 'ecdsa-p256',
        organization: 'kubernetes',
        now,
        random: systemRandom,
      });
      for (const address of [...PLANES.map((plane) => plane.address), WORKER]) await serve(address);
    });
    afterAll(() => {
      running?.kill();
      for (const server of servers) server.close();
      rmSync(folder, { recursive: true });
    });

    const portOf = (address: string): number => ports.get(address) ?? 1;

    /** Problems with these backends in the place of those of the file. */
    const problemsWith = async (backends: readonly string[]): Promise<readonly string[]> => {
      const cluster = await loadSound(
        SOUND.replace('https://10.0.4.100:6443', `{ url: "https://${BALANCER}:6443", outside: haproxy }`),
      );
      const port = await freePort();
      running?.kill();
      running = start(program, renderBalancer(cluster, program), { folder, port, backends: backends.map(portOf) });
      const inspect = createServerInspector({
        clock: wallClock,
        caPem: authority.crt,
        dialer: {
          dial: (host) => ({ host: '127.0.0.1', port: host === BALANCER ? port : portOf(host) }),
        },
      });
      const { signal } = new AbortController();
      await expect.poll(() => inspect(BALANCER, 6443, signal), { timeout: 10_000 }).toBeDefined();

      const seen = await inspectBalancer(
        { endpoint: { host: BALANCER, port: 6443 }, controlPlanes: PLANES, inspect },
        signal,
      );

      return seen === undefined ? ['nothing to say'] : balancerProblems(seen);
    };

    test('all control planes behind it are no problem', async () => {
      expect(await problemsWith(PLANES.map(({ address }) => address))).toEqual([]);
    });

    test('a control plane that it never reaches and a backend that is none are named', async () => {
      expect(await problemsWith(['10.0.4.101', '10.0.4.102', WORKER])).toEqual([
        'it never reaches cp-3, which does answer',
        `it also forwards to a server named ${WORKER}, which is not a control plane in the file`,
      ]);
    });

    test('with one backend it is said that this may be its way to choose', async () => {
      expect(await problemsWith(['10.0.4.101'])).toEqual([
        expect.stringMatching(/all 24 connections through it reach cp-1, and none reach cp-2 or cp-3: either/),
      ]);
    });
  });

interface Places {
  readonly folder: string;
  readonly port: number;
  readonly backends: readonly number[];
}

/** Only addresses and ports of the written config are changed. */
function start(program: Balancer, written: string, { folder, port, backends }: Places): ChildProcess {
  const file = join(folder, `${program}.cfg`);
  const isHaproxy = program === 'haproxy';
  const lines = backends.map((backend, index) =>
    isHaproxy ? `    server s${index} 127.0.0.1:${backend}` : `        server 127.0.0.1:${backend};`,
  );
  const [before = '', ...rest] = written.split(/^ +server [\w.-]*\s?10\..*\n/m);
  const text = `${before}${lines.join('\n')}\n${rest.join('')}`
    .replace(/bind :::\d+ v4v6/, `bind 127.0.0.1:${port}`)
    .replace(/listen \d+;/, `listen 127.0.0.1:${port};`)
    .replace(/ +listen \[::\]:\d+;\n/, '');
  if (isHaproxy) writeFileSync(file, text);
  else writeFileSync(file, `load_module /usr/lib/nginx/modules/ngx_stream_module.so;\nevents {}\n${text}`);
  const words = isHaproxy
    ? ['-db', '-f', file]
    : ['-g', 'daemon off; error_log stderr; pid nginx.pid;', '-p', folder, '-c', file];

  return spawn(program, words, { stdio: 'ignore' });
}
