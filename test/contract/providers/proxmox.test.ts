import { afterAll, beforeAll, describe, expect, test } from 'vitest';
import { openMachines } from '../../../src/app/runs/proxmox.ts';
import { loadUndici } from '../../../src/base/http-client.ts';
import { createInProcessProxmoxConnector } from '../../support/proxmox-in-process.ts';
import type { ProxmoxSession, ProxmoxTrust } from '../../../src/providers/proxmox/port.ts';
import { createSocketProxmoxConnector } from '../../../src/providers/proxmox/sockets.ts';
import { createPacedClock } from '../../../src/sim/clock/paced-clock.ts';
import { openProxmoxServer, type ProxmoxServer } from '../../../src/sim/transports/proxmox-server.ts';
import { createSimulatedProxmox, type SimulatedProxmox } from '../../../src/sim/proxmox/proxmox.ts';
import { createSimulation, type Simulation } from '../../../src/sim/simulation.ts';
import { loadSound } from '../../support/cluster-file.ts';
import { describeProxmox, PROXMOX, TOKEN, type ProxmoxUnderTest } from './proxmox.ts';
import { createRedactor } from '../../../src/secrets/redact.ts';

// The clock cannot see the work of an import, and would run into a request's deadline.
beforeAll(async () => void (await loadUndici()));
const clock = createPacedClock(100);
afterAll(() => clock.close());
const target = { host: PROXMOX.host, port: PROXMOX.port };

interface World {
  readonly simulation: Simulation;
  readonly proxmox: SimulatedProxmox;
}

function makeWorld(): World {
  const simulation = createSimulation({ clock, seed: 'proxmox', machines: [] });
  return { simulation, proxmox: createSimulatedProxmox(PROXMOX, simulation) };
}

function underTest(
  { simulation, proxmox }: World,
  session: (token: string) => ProxmoxSession,
  close: () => void = () => undefined,
): ProxmoxUnderTest {
  return {
    clock,
    session: (token = TOKEN) => session(token),
    fault: (method, fault) => simulation.faults.add({ machine: 'proxmox', method, fault }),
    clear: () => simulation.faults.clear(),
    async close() {
      proxmox.close();
      simulation.close();
      close();
    },
  };
}

describeProxmox('in process', async () => {
  const world = makeWorld();
  const connector = createInProcessProxmoxConnector(clock, world.proxmox);
  return underTest(world, (token) => connector.connect({ ...target, trust: { kind: 'system' } }, token));
});

describeProxmox('sockets', async () => {
  const world = makeWorld();
  const server = await openProxmoxServer(world.proxmox);
  const connector = createSocketProxmoxConnector({ clock, dialer: { dial: () => server.socket } });
  const trust: ProxmoxTrust = { kind: 'fingerprint', sha256: server.fingerprint };

  return underTest(
    world,
    (token) => connector.connect({ ...target, trust }, token),
    () => server.close(),
  );
});

describe('who gets the token', () => {
  const world = makeWorld();
  let server: ProxmoxServer;
  beforeAll(async () => {
    server = await openProxmoxServer(world.proxmox);
  });
  afterAll(() => {
    server.close();
    world.simulation.close();
  });

  const ask = (trust: ProxmoxTrust, host = PROXMOX.host): Promise<unknown> =>
    createSocketProxmoxConnector({ clock, dialer: { dial: () => server.socket } })
      .connect({ host, port: 8006, trust }, TOKEN)
      .storages('atlas', { timeoutMs: 100_000 });

  test('a server with the authority that is named, under the name that is meant', async () => {
    await expect(ask({ kind: 'authority', pem: server.authority })).resolves.toHaveLength(2);
    await expect(ask({ kind: 'authority', pem: server.authority }, 'other.example')).rejects.toMatchObject({
      code: 'identity-mismatch',
    });
  });

  test('nobody else: a certificate that is not known ends it before anything is sent, and its fingerprint is shown for comparison', async () => {
    const before = world.simulation.faults.calls.get('proxmox storage');
    const shown = server.fingerprint.toUpperCase().match(/../g)?.join(':');

    await expect(ask({ kind: 'system' })).rejects.toMatchObject({
      code: 'identity-mismatch',
      hint: expect.stringContaining(shown ?? 'a fingerprint'),
    });
    await expect(ask({ kind: 'fingerprint', sha256: 'a'.repeat(64) })).rejects.toMatchObject({
      code: 'identity-mismatch',
      message: expect.stringContaining('the token was not sent'),
    });
    expect(world.simulation.faults.calls.get('proxmox storage')).toBe(before);
  });

  test('the token comes from where the reference in the file points, and the certificate is the one that the file names', async () => {
    const cluster = await loadSound(`ichor: 1
name: home
endpoint: https://10.0.4.101:6443
talos: v1.13.9
kubernetes: v1.36.3
network: { subnet: 10.0.4.0/24 }
platform: nocloud
proxmox: { url: "https://atlas.example", fingerprint: "${server.fingerprint}", tokenId: ichor@pve!cli, token: { env: PVE } }
nodes:
  cp-1: { role: controlplane, address: 10.0.4.101, proxmox: { vmid: 200, node: atlas, memory: 4GiB, disk: 32GiB } }
`);
    const look = (env: Readonly<Record<string, string>>): Promise<unknown> => {
      const { signal } = new AbortController();
      const machines = openMachines({ cwd: '/', env, signal, redactor: createRedactor() }, cluster, {
        clock,
        dialer: { dial: () => server.socket },
      });
      const [node] = cluster.nodes;

      return machines === undefined || node === undefined ? Promise.reject() : machines.look(node, signal);
    };

    await expect(look({ PVE: TOKEN.split('=')[1] ?? '' })).resolves.toMatchObject({
      kind: 'there',
      host: 'helios',
      isOurs: false,
    });
    await expect(look({})).rejects.toMatchObject({ code: 'secret-unavailable' });
    await expect(look({ PVE: TOKEN })).rejects.toMatchObject({ message: expect.not.stringContaining('11111111') });
  });

  test('nothing there is unreachable', async () => {
    const connector = createSocketProxmoxConnector({ clock, dialer: { dial: () => undefined } });

    await expect(
      connector.connect({ ...target, trust: { kind: 'system' } }, TOKEN).storages('atlas'),
    ).rejects.toMatchObject({ code: 'unreachable' });
  });
});
