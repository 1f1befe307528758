import { createClient, type ConnectRouter } from '@connectrpc/connect';
import { createGrpcTransport } from '@connectrpc/connect-node';
import { afterEach, describe, expect, it, vi } from 'vitest';
import { systemRandom, wallClock } from '../../base/system.ts';
import { MachineService } from '../../gen/proto/machine/machine_pb.ts';
import { createAuthority } from '../../pki/authority.ts';
import { issueServerCertificate } from '../../pki/issue.ts';
import { parseTalosVersion } from '../versions.ts';
import { Listener } from './listener.ts';
import { createTalosServer } from './talos-server.ts';

const now = new Date(wallClock.now());
const authority = await createAuthority({ algorithm: 'ed25519', now, random: systemRandom });
const pair = await issueServerCertificate(authority, {
  subject: { commonName: 'node' },
  dnsNames: ['node'],
  ipAddresses: ['127.0.0.1'],
  now,
  random: systemRandom,
});

const BEFORE = {
  key: 'before',
  bootId: 'first',
  addresses: ['10.0.4.151'],
  reached: ['10.0.4.151'],
  port: 50_000,
  keepsOpen: true,
  isSilent: false,
};

afterEach(() => {
  vi.useRealTimers();
});

describe('a listener in a process that stalls for longer than the grace period', () => {
  it.each([
    ['loses its address', { addresses: ['10.0.4.101'], reached: ['10.0.4.101'] }],
    ['boots again', { bootId: 'second' }],
    ['stops its API', { keepsOpen: false }],
  ])('delivers the last reply of a machine that %s, and then ends the open streams', async (_, change) => {
    const listener = new Listener(false);
    const routes = (router: ConnectRouter) =>
      router.service(MachineService, {
        async *events(__, { signal }) {
          yield { id: 'opened' };
          await new Promise((resolve) => signal.addEventListener('abort', resolve));
        },
        async applyConfiguration() {
          vi.useFakeTimers({ toFake: ['setTimeout'] });
          await listener.reconcile({ ...BEFORE, ...change, key: 'after' });
          vi.runAllTimers();
          vi.useRealTimers();
          return { messages: [{ modeDetails: 'applied' }] };
        },
      });
    const version = parseTalosVersion('1.13.9');
    await listener.reconcile({
      ...BEFORE,
      make: async () => createTalosServer({ routes, identity: { pair }, version }),
    });
    const address = listener.address();
    const client = createClient(
      MachineService,
      createGrpcTransport({ baseUrl: `https://${address?.host}:${address?.port}`, nodeOptions: { ca: authority.crt } }),
    );
    const events = client.events({})[Symbol.asyncIterator]();
    await events.next();
    const nextEvent = events.next().catch(() => 'broken');

    const reply = await client.applyConfiguration({});

    expect(reply.messages[0]?.modeDetails).toBe('applied');
    expect(await nextEvent).toBe('broken');
    await listener.close();
  });
});
