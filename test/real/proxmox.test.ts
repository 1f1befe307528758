/**
 * Two second opinions on Proxmox VE, which no test has: Ichor's calls against fakepve, which checks them against the API schema of version 9,
 * and the client proxmoxer against both fakepve and Ichor's simulator. Where fakepve differs from Proxmox' sources, the sources count.
 */
import { execFile, spawn } from 'node:child_process';
import { once } from 'node:events';
import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { dirname, join } from 'node:path';
import { promisify } from 'node:util';
import { afterAll, beforeAll, describe, expect, test } from 'vitest';
import { wallClock, systemRandom, type Clock } from '../../src/base/system.ts';
import { createAuthority } from '../../src/pki/authority.ts';
import { issueServerCertificate } from '../../src/pki/issue.ts';
import { plannedVm } from '../../src/providers/proxmox/guard.ts';
import { createNodeMachines } from '../../src/providers/proxmox/machines.ts';
import type { ProxmoxSession } from '../../src/providers/proxmox/port.ts';
import { createSocketProxmoxConnector } from '../../src/providers/proxmox/sockets.ts';
import { createPacedClock } from '../../src/sim/clock/paced-clock.ts';
import { createSimulatedProxmox } from '../../src/sim/proxmox/proxmox.ts';
import { createSimulation } from '../../src/sim/simulation.ts';
import { openProxmoxServer } from '../../src/sim/transports/proxmox-server.ts';
import { PROXMOX, TOKEN } from '../contract/providers/proxmox.ts';
import { loadSound } from '../support/cluster-file.ts';
import { real } from '../support/real.ts';

const fakepve = real('fakepve');
const python = join(dirname(fakepve ?? ''), 'python');
const caller = { signal: new AbortController().signal, report: () => undefined };
const FIRST = 'cores: 2, memory: 4GiB, disk: 32GiB';
const LATER =
  'cores: 4, memory: 8GiB, disk: 40GiB, vlan: 4, tpm: true, disks: [{ size: 9GiB }], startup: "order=2,up=30", tags: [k8s]';

const file = (vm: string): string => `ichor: 1
name: small
endpoint: https://10.0.4.101:6443
talos: v1.13.9
kubernetes: v1.36.3
network: { subnet: 10.0.4.0/24, gateway: 10.0.4.1 }
platform: nocloud
nodes:
  cp-1: { role: controlplane, address: 10.0.4.101, proxmox: { url: "https://pve1", token: { env: T }, node: pve1, ${vm} } }
`;

describe.skipIf(fakepve === undefined)('fakepve and proxmoxer', () => {
  const folder = mkdtempSync(join(tmpdir(), 'ichor-pve-'));
  // Short pauses between the looks at a task, and long deadlines: Python loads the schema at the first call.
  const system = wallClock;
  const clock: Clock = {
    now: () => system.now(),
    setTimer: (ms, work) => system.setTimer(ms < 10_000 ? ms / 20 : ms * 6, work),
  };
  let server: ReturnType<typeof spawn>;
  let port = 0;
  let pem = '';
  let session: ProxmoxSession;

  beforeAll(async () => {
    const issue = { now: new Date(), random: systemRandom };
    const authority = await createAuthority({ ...issue, algorithm: 'ecdsa-p256', organization: 'test' });
    const pair = await issueServerCertificate(authority, { ...issue, dnsNames: [], ipAddresses: ['127.0.0.1'] });
    for (const name of ['crt', 'key'] as const) writeFileSync(join(folder, name), pair[name]);
    const args = ['test/real/proxmox/serve.py', join(folder, 'crt'), join(folder, 'key'), TOKEN];
    const started = spawn(python, args, { stdio: ['pipe', 'pipe', 'inherit'] });
    [server, port, pem] = [started, Number(String(await once(started.stdout, 'data'))), authority.crt];
    const connector = createSocketProxmoxConnector({ clock, dialer: { dial: () => ({ host: '127.0.0.1', port }) } });
    const own = connector.connect({ host: '127.0.0.1', port, trust: { kind: 'authority', pem } }, TOKEN);
    session = {
      ...own,
      // fakepve has no answer to these, and its downloads have 1 MiB.
      rights: () => Promise.reject(new Error('not asked')),
      sizeOfUrl: async () => 3e8,
      mappings: async () => ['gpu', 'zigbee'].map((id) => ({ id, faults: [] })),
      volumes: async (...given) => (await own.volumes(...given)).map(({ id }) => ({ id, sizeBytes: 3e8 })),
    };
  }, 60_000);

  afterAll(() => {
    server.stdin?.end();
    rmSync(folder, { recursive: true });
  });

  const managing = async (vm: string) => {
    const cluster = await loadSound(file(vm));
    const [node] = cluster.nodes;
    if (node === undefined) throw new Error('no node');

    const iso = `https://factory.invalid/image/abc/v1.13.9/nocloud-amd64.${node.proxmox?.source ?? 'iso'}`;
    const machines = createNodeMachines({ cluster, clock, open: async () => session, imageOf: () => ({ iso }) });
    const look = async () => {
      const found = await machines.look(node, caller.signal);
      if (found.kind !== 'there') throw new Error('the VM is absent');
      const disk = found.disks.find(({ role }) => role === 'system')?.volume ?? '';
      return { ...found, ...plannedVm(found), system: disk, keys: found.differences.map(({ key }) => key) };
    };

    return { machines, node, look };
  };

  test('Ichor creates a VM on fakepve, changes it, replaces its system disk and deletes it', async () => {
    const first = await managing(`vmid: 301, ${FIRST}`);
    await first.machines.make(first.node, caller);
    expect(await first.look()).toMatchObject({ isOurs: true, isRunning: true, differences: [] });

    const { machines, node, look } = await managing(
      `vmid: 301, ${LATER}, hostpci: [{ mapping: gpu, pcie: true }], usb: [zigbee]`,
    );

    await machines.changeLive(node, await look(), caller);
    await machines.changeNetwork(node, await look(), caller, async () => true);
    await machines.changeCold(node, await look(), caller, {
      clear: async () => undefined,
      shutDown: async () => false,
    });
    const changed = await look();

    // fakepve accepts a resize and a new disk for an existing VM, and carries out neither.
    expect(changed).toMatchObject({ isRunning: true, keys: ['disk', 'disks.data1'] });

    await machines.replaceSystemDisk(node, changed, caller);
    const rebuilt = await look();
    expect(rebuilt.volumes).not.toContain(changed.system);
    expect(rebuilt.volumes.filter((id) => id !== rebuilt.system)).toEqual(
      changed.volumes.filter((id) => id !== changed.system),
    );

    await machines.power(node, 'reset', caller);
    await machines.power(node, 'shutdown', caller);
    await machines.delete(node, rebuilt, caller);
    expect(await machines.look(node, caller.signal)).toMatchObject({ kind: 'absent', load: { guests: [] } });
  }, 60_000);

  test('Ichor creates a VM on fakepve from a qcow2 image', async () => {
    const { machines, node, look } = await managing(`vmid: 302, source: qcow2, ${LATER}`);

    await machines.make(node, caller);

    expect(await look()).toMatchObject({ isRunning: true, keys: ['disk'] });
  }, 60_000);

  test('proxmoxer gets the same answers from the simulator as from fakepve', async () => {
    const fast = createPacedClock(200);
    const simulation = createSimulation({ clock: fast, seed: 'proxmoxer', machines: [] });
    const simulated = await openProxmoxServer(
      createSimulatedProxmox({ ...PROXMOX, host: '127.0.0.1', nodes: ['pve1'] }, simulation),
    );
    const ask = async (at: number, authority: string): Promise<object> => {
      writeFileSync(join(folder, 'ca'), authority);
      const args = ['test/real/proxmox/client.py', String(at), join(folder, 'ca'), TOKEN];
      return JSON.parse((await promisify(execFile)(python, args, { env: {} })).stdout);
    };

    try {
      const own = await ask(simulated.socket.port, simulated.authority);
      const other = await ask(port, pem);

      // fakepve does not carry these out, so they are compared with what qemu-server's source says.
      expect(own).toEqual({
        ...other,
        'new system disk': ['OK', { scsi0: 'local-lvm:vm-400-disk-1', unused0: 'local-lvm:vm-400-disk-0' }],
        'delete the old one': ['OK', { scsi0: 'local-lvm:vm-400-disk-1' }],
        grow: ['OK', true],
        shrink: 'shrinking disks is not supported',
      });
    } finally {
      simulated.close();
      fast.close();
    }
  }, 60_000);
});
