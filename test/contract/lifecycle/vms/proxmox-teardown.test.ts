/** Stopping and deleting a VM and replacing its system disk, on a simulated Proxmox VE: the guards, and every lost answer. */
import { describe, expect, test } from 'vitest';
import { plannedVm } from '../../../../src/providers/proxmox/guard.ts';
import { createNodeMachines } from '../../../../src/providers/proxmox/machines.ts';
import { createVirtualClock } from '../../../../src/sim/virtual-clock.ts';
import type { ProxmoxDefinition } from '../../../../src/sim/proxmox/definition.ts';
import { createSimulatedProxmox } from '../../../../src/sim/proxmox/proxmox.ts';
import { createSimulation } from '../../../../src/sim/simulation.ts';
import { loadSound } from '../../../support/cluster-file.ts';
import { proxmoxAdmin } from '../../../support/proxmox-admin.ts';
import { createInProcessProxmoxConnector } from '../../../support/proxmox-in-process.ts';
import { PROXMOX, TOKEN } from '../../providers/proxmox.ts';

const cluster = await loadSound(`ichor: 1
name: small
endpoint: https://10.0.4.101:6443
talos: v1.13.9
kubernetes: v1.36.3
network: { subnet: 10.0.4.0/24 }
platform: nocloud
proxmox: { url: "https://atlas:8006", token: { env: T }, node: atlas, memory: 4GiB, disk: 32GiB }
nodes:
  cp-1: { role: controlplane, address: 10.0.4.101, proxmox: { vmid: 301, tpm: true, disks: [{ size: 100GiB }] } }
`);
const [node] = cluster.nodes;
if (node === undefined) throw new Error('no node');
const caller = { signal: new AbortController().signal, report: () => undefined };

const runningVm = async (more: Partial<ProxmoxDefinition> = {}) => {
  const clock = createVirtualClock();
  const simulation = createSimulation({ clock, seed: 'teardown', machines: [] });
  const definition = { ...PROXMOX, takesMs: { download: 1_000 }, isoAt: () => ({ sizeBytes: 3e8 }), ...more };
  const proxmox = createSimulatedProxmox(definition, simulation);
  const session = createInProcessProxmoxConnector(clock, proxmox).connect(
    { ...PROXMOX, trust: { kind: 'system' } },
    TOKEN,
  );
  const machines = createNodeMachines({
    cluster,
    clock,
    open: async () => session,
    imageOf: () => ({ iso: 'https://f/a/b/c.iso' }),
  });
  await clock.run(machines.make(node, caller));
  const look = async () => {
    const found = await machines.look(node, caller.signal);
    return found.kind === 'there' ? found : undefined;
  };
  const first = await look();
  if (first === undefined) throw new Error('no VM');

  const planned = { ...plannedVm(first), system: 'local-lvm:vm-301-disk-1' };
  const act = (call: 'stop' | 'delete' | 'replaceSystemDisk', uuid = planned.uuid) =>
    clock.run(machines[call](node, { ...planned, uuid }, caller));
  return { act, planned, look, simulation, admin: proxmoxAdmin(proxmox) };
};

describe.each(['stop', 'delete', 'replaceSystemDisk'] as const)(
  '`%s` refuses a VM that has changed since the plan',
  (call) => {
    test.each([
      [{ description: 'mine now' }, 'lacks the ownership marker'],
      [{ scsi5: 'local-lvm:10' }, 'it has the new disk local-lvm:vm-301-disk-4'],
      [{ ide3: 'local-lvm:10' }, 'it has the new disk local-lvm:vm-301-disk-4'],
      [{}, 'its UUID is'],
    ])('%j', async (change, why) => {
      const { act, planned, look, admin } = await runningVm();
      await admin.set(301, change);
      const uuid = Object.keys(change).length === 0 ? 'of-another-vm' : planned.uuid;

      await expect(act(call, uuid)).rejects.toThrow(why);
      expect(await look()).toMatchObject({ isRunning: true });
    });
  },
);

test.each([
  ['delete', 'protection', 'is protected'],
  ['replaceSystemDisk', 'protection', 'is protected'],
  ['delete', 'HA', 'is an HA resource'],
  ['delete', 'replication', 'has the replication job 301-0'],
  ['replaceSystemDisk', 'snapshots', 'has the snapshots one, two'],
] as const)('`%s` leaves a VM with %s running', async (call, what, why) => {
  const { act, look, admin } = await runningVm();
  await {
    HA: () => admin.manage(301),
    protection: () => admin.set(301, { protection: '1' }),
    replication: () => admin.replicate(301),
    snapshots: () => admin.snapshot(301, 'one').then(() => admin.snapshot(301, 'two')),
  }[what]();

  await expect(act(call)).rejects.toThrow(why);
  expect(await look()).toMatchObject({ isRunning: true });
});

test('a VM is deleted although the CSI driver has attached a volume since the plan', async () => {
  const { act, look, admin } = await runningVm();
  await admin.set(301, { scsi2: 'local-lvm:vm-9999-pvc-a,size=1G' });

  await act('delete');

  expect(await look()).toBeUndefined();
});

test('a volume that Proxmox could not delete is named', async () => {
  const { act } = await runningVm({ stuckVolumes: ['local-lvm:vm-301-disk-1'] });

  await expect(act('delete')).rejects.toThrow('could not delete local-lvm:vm-301-disk-1');
});

test.each(['none', 'stop', 'update', 'start'])('a new system disk keeps all else; lost answers: %s', async (method) => {
  const { act, simulation, admin } = await runningVm();
  const { digest: _, scsi0: old, ...before } = await admin.config(301);
  for (const nth of [1, 2]) simulation.faults.add({ machine: 'proxmox', method, nth, fault: { kind: 'reply-lost' } });

  let isDone = false;
  for (let run = 0; run < 4 && !isDone; run += 1) isDone = await act('replaceSystemDisk').then(Boolean, () => false);

  const { digest: __, scsi0, ...after } = await admin.config(301);
  expect([isDone, old, scsi0]).toEqual([true, expect.stringContaining('disk-1,'), expect.stringContaining('disk-4,')]);
  expect(after).toEqual(before);
});
