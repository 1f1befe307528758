/** The lives of two operators' clusters, by the commands that they type: up, change a VM, rebuild, destroy. */
import { existsSync } from 'node:fs';
import { join } from 'node:path';
import { expect, test } from 'vitest';
import { example } from '../support/example-world.ts';
import { operatorShell } from '../support/operator-shell.ts';
import { proxmoxAdmin } from '../support/proxmox-admin.ts';

type Shell = Awaited<ReturnType<typeof operatorShell>>;

const CONFIG_MAP = '/api/v1/namespaces/default/configmaps/old';
const OLD = { apiVersion: 'v1', kind: 'ConfigMap', metadata: { name: 'old', namespace: 'default' } };

const fileOf = (name: string): string => example(name).text.replace('secrets.sops.yaml', 'secrets.yaml');
const erase = (nodes: readonly string[]): string => nodes.map((node) => `erase:${node}`).join(',');
const ready = ({ simulation }: Shell): readonly string[] =>
  simulation.inspect().flatMap(({ name, nodeReady, power }) => (nodeReady && power ? name : []));

test('a cluster of VMs on three hosts and bare metal comes up, gets a larger VM, is rebuilt and is destroyed', async () => {
  const api = 'url: "https://nuc:8006", token: { env: PROXMOX_TOKEN }, disk: 32GiB';
  const shell = await operatorShell(
    fileOf('0-bare-metal-and-vms').replace('{ bridge: vmbr0 }', `{ bridge: vmbr0, ${api} }`),
  );
  const { ichor, simulation, witness } = shell;
  const vm = () => proxmoxAdmin(shell.proxmox, 'nuc-g2p-1').config(7221);
  const vms = ['cp', 'wk'].flatMap((role) => [1, 2, 3].map((number) => `tiles-${role}-${number}`));
  const all = [...vms, 'lancer', 'acebase'];
  const bootOf = (node: string) => simulation.inspect().find(({ name }) => name === node);

  await ichor('apply --yes');
  await shell.edit('vmid: 7221, memory: 4096MiB', 'vmid: 7221, memory: 6144MiB');
  await ichor('apply --yes --confirm reboot:tiles-wk-1');
  const before = await vm();
  expect(before['memory']).toBe('6144');

  const plane = () => proxmoxAdmin(shell.proxmox, 'nuc-g2p-2').config(7212);
  const oldDisk = (await plane())['scsi0'];
  await witness.put(CONFIG_MAP, OLD);
  await shell.edit(
    'mac: "bc:24:11:5a:10:12"',
    'mac: "bc:24:11:5a:10:12"\n    volumes: { EPHEMERAL: { maxSize: 20GiB } }',
  );
  expect(await ichor('rebuild --node tiles-cp-2 --yes --confirm erase:tiles-cp-2')).toContain('before-wipe');

  await ichor('plan');
  expect((await plane())['scsi0']).not.toBe(oldDisk);
  expect(bootOf('tiles-cp-2')?.isVoter).toBe(true);
  expect(await witness.get(CONFIG_MAP)).toBeDefined();

  const words = `destroy:tiles,${erase(vms)},erase:lancer/nvme0n1`;
  const flags = '--keep acebase --wipe-disk';
  const { plan } = JSON.parse(/\{ "v".*/.exec(await ichor(`rebuild ${flags} --dry-run --output json`, 2))?.[0] ?? '');
  const waits = (id: string) => plan.steps.find((step: { id: string }) => step.id === id).waitsFor;
  expect(waits('replace-system-disk/tiles-cp-1')).toEqual(
    expect.arrayContaining(['reset-node/lancer', 'reach-node/tiles-wk-3']),
  );
  expect(waits('replace-system-disk/tiles-cp-2')).toContain('reach-node/tiles-cp-1');

  const said = await ichor(`rebuild ${flags} --yes --confirm ${words}`);

  expect(said).toContain('tiles is rebuilt');
  expect(ready(shell).toSorted()).toEqual(all.toSorted());
  expect(await witness.get(CONFIG_MAP)).toBeUndefined();
  expect(await vm()).toMatchObject({ memory: '6144', net0: before['net0'], smbios1: before['smbios1'] });
  expect([...simulation.faults.calls].filter(([call]) => /^(lancer|acebase) (Reset|Reboot)$/.test(call))).toEqual([
    ['lancer Reset', 1],
    ['acebase Reboot', 1],
  ]);

  await ichor('plan');

  await ichor(`destroy --yes --confirm destroy:tiles,${erase(all)}`);

  expect(await vm()).toBeNull();
  expect([bootOf('lancer')?.stage, bootOf('acebase')?.stage]).toEqual(['maintenance', 'maintenance']);
  expect(await ichor('destroy --yes')).toContain('tiles has nothing left to wipe');
}, 600_000);

test('a cluster of five VMs comes up, gets a data disk, keeps that and its Secrets through a rebuild, and is destroyed', async () => {
  const shell = await operatorShell(`${fileOf('2-proxmox')}keep: { secrets: [default/sealing-key] }\n`);
  const { ichor, witness } = shell;
  const admin = proxmoxAdmin(shell.proxmox);
  const all = ['controlplane0', 'controlplane1', 'controlplane2', 'worker0', 'worker1'];
  const confirm = `--yes --confirm destroy:talos-cluster,${erase(all)}`;
  const secret = '/api/v1/namespaces/default/secrets/sealing-key';

  await ichor('apply --yes');
  await shell.edit('{ vmid: 2000 }', '{ vmid: 2000, disks: [{ size: 100GiB }] }');
  await ichor('apply --yes --confirm reboot:worker0');
  const before = await admin.config(2000);
  await witness.put(secret, {
    ...OLD,
    kind: 'Secret',
    metadata: { name: 'sealing-key', namespace: 'default' },
    data: { key: 'c2VhbA==' },
  });
  const csi = { driver: 'csi.proxmox.sinextra.dev', volumeHandle: 'cluster/atlas/local-zfs/vm-9999-pvc-1' };
  await witness.put('/api/v1/persistentvolumes/pvc-1', {
    apiVersion: 'v1',
    kind: 'PersistentVolume',
    metadata: { name: 'pvc-1' },
    spec: { csi, claimRef: { namespace: 'default', name: 'photos' }, persistentVolumeReclaimPolicy: 'Retain' },
  });

  const said = await ichor(`rebuild ${confirm}`);

  const after = await admin.config(2000);
  expect(said).toContain('default/photos (csi.proxmox.sinextra.dev: cluster/atlas/local-zfs/vm-9999-pvc-1)');
  expect(said).toMatch(/etcd-\S+\.(db|tar)/);
  expect(ready(shell)).toEqual(all);
  expect(after['scsi0']).not.toBe(before['scsi0']);
  expect(after['scsi1']).toMatch(/size=100G/);
  expect(after['scsi1']).toBe(before['scsi1']);
  expect(await witness.get(secret)).toMatchObject({ data: { key: 'c2VhbA==' } });

  await ichor('plan');

  // Simulated Secrets must never replace the real cluster's file.
  expect(await ichor('secrets save')).toContain('world.json.state/kept.sops.yaml');
  expect(existsSync(join(shell.folder, 'kept.sops.yaml'))).toBe(false);

  expect(await ichor(`destroy ${confirm}`, 4)).toContain('--confirm erase:worker0/scsi1');
  expect(ready(shell)).toEqual(all);
  await ichor(`destroy ${confirm},erase:worker0/scsi1`);

  expect(await admin.call('GET', '/cluster/resources?type=vm')).toEqual([]);
  expect(await admin.call('GET', '/nodes/atlas/storage/local/content?content=iso')).toEqual([
    expect.objectContaining({ volid: expect.stringMatching(/\.iso$/) }),
  ]);
  expect(await ichor('plan --output json', 2)).toContain(
    /=([\dA-F:]{17})/i.exec(before['net0'] ?? '')?.[1]?.toLowerCase(),
  );
}, 600_000);
