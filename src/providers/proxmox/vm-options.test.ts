import { expect, test } from 'vitest';
import { load } from '../../../test/support/cluster-file.ts';
import type { VmOptions } from './port.ts';
import { describeVm, vmOptions } from './vm-options.ts';

const FILE = (node: string, vm = ''): string => `ichor: 1
name: home
endpoint: https://10.0.4.101:6443
talos: v1.13.9
kubernetes: v1.36.3
network: { subnet: 10.0.4.0/24, gateway: 10.0.4.1, nameservers: [1.1.1.1, 9.9.9.9] }
nodes:
  cp-1:
    role: controlplane
    ${node}
    proxmox: { url: "https://atlas:8006", token: { env: T }, vmid: 301, node: atlas, memory: 8GiB, disk: 64GB${vm} }
`;

async function optionsOf(node: string, vm?: string): Promise<VmOptions> {
  const { cluster } = await load(FILE(node, vm));
  const [spec] = cluster?.nodes ?? [];
  if (cluster === undefined || spec?.proxmox === undefined) throw new Error('does not load');
  const wish = { cluster, node: spec, vm: spec.proxmox, iso: 'local:iso/t.iso', hasGuestAgent: true, uuid: 'u-u' };
  return vmOptions(wish);
}

test('a nocloud VM gets q35, UEFI without pre-enrolled keys, a virtio NIC, its address at first boot, and boots disk before ISO', async () => {
  expect(await optionsOf('platform: nocloud\n    address: 10.0.4.101')).toEqual({
    name: 'cp-1',
    description: expect.stringContaining('ichor/1 cluster=home node=cp-1'),
    tags: 'ichor',
    ostype: 'l26',
    machine: 'q35',
    bios: 'ovmf',
    efidisk0: 'local-lvm:1,efitype=4m,pre-enrolled-keys=0',
    cpu: 'x86-64-v2-AES',
    cores: 2,
    sockets: 1,
    memory: 8192,
    balloon: 0,
    scsihw: 'virtio-scsi-pci',
    // 64 GB is 59.6 GiB, and sizes are rounded up.
    scsi0: 'local-lvm:60,discard=on,ssd=1',
    ide0: 'local:iso/t.iso,media=cdrom',
    ide2: 'local-lvm:cloudinit',
    ipconfig0: 'ip=10.0.4.101/24,gw=10.0.4.1',
    nameserver: '1.1.1.1 9.9.9.9',
    net0: expect.stringMatching(/^virtio=02(:[0-9a-f]{2}){5},bridge=vmbr0$/),
    boot: 'order=scsi0;ide0',
    smbios1: 'uuid=u-u',
    serial0: 'socket',
    agent: 'enabled=1',
    onboot: 1,
  });
});

test('a VM with a metal image gets no cloud-init drive, and settings in the file override the defaults', async () => {
  const options = await optionsOf(
    'address: dhcp',
    ', bios: seabios, scsihw: virtio-scsi-single, storage: tank, vlan: 4, agent: false, tags: [lab], pool: k8s, onboot: false',
  );

  expect(options).toMatchObject({
    bios: 'seabios',
    scsi0: 'tank:60,discard=on,ssd=1,iothread=1',
    net0: expect.stringContaining(',bridge=vmbr0,tag=4'),
    tags: 'ichor;lab',
    agent: 'enabled=0',
    onboot: 0,
    pool: 'k8s',
  });
  for (const key of ['efidisk0', 'ide2', 'ipconfig0', 'nameserver']) expect(options).not.toHaveProperty(key);
});

test('a planned VM is described in one line', async () => {
  const { cluster } = await load(FILE('mac: "00:23:24:00:00:01"'));
  const [node] = cluster?.nodes ?? [];

  expect(node?.proxmox && describeVm(node, node.proxmox)).toBe(
    '2 cores, 8 GiB, disk of 60 GiB on local-lvm, vmbr0, MAC 00:23:24:00:00:01',
  );
});
