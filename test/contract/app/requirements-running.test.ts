/** What operators asked for, seen by the commands that they type on simulated machines. */
import { expect, test } from 'vitest';
import { editNode } from '../../../src/sim/cluster/node-edit.ts';
import { fileOf } from '../../support/cluster-shape.ts';
import { operatorShell } from '../../support/operator-shell.ts';

const ONE = { controlPlanes: 1, network: { nameservers: ['1.1.1.1'] } };
const ARGO = 'scheduling: true\ngitops: { argocd: { repo: https://git.example/home/ops, path: clusters/home } }\n';

test('three control planes come up with Cilium, then Argo CD, behind a VIP that fails over', async () => {
  const { ichor } = await operatorShell(fileOf({ controlPlanes: 3, cni: 'cilium' }) + ARGO);

  const run = await ichor('apply --yes --verbose');
  const status = await ichor('status --evidence');
  const { observation } = JSON.parse((await ichor('status --output json')).replace(/^[^{]*/, ''));

  expect(run).toMatch(/Kubernetes \S+ is up at 10\.0\.4\.101.*install Cilium.*pods reach one another.*install Argo CD/);
  expect(run).toMatch(/first sync was simulated.*argocd-initial-admin-secret/);

  for (const seen of [
    /10\.0\.4\.100 \(held by cp-\d\) answers/,
    /cilium is ready/i,
    /static pods are running/,
    /GitOps is in sync/,
  ])
    expect(status).toMatch(seen);

  for (const [index, { facts }] of observation.nodes.entries()) {
    const own = `10.0.4.${101 + index}`;
    expect(facts.addresses.value.filter((one: string) => !one.endsWith('/32'))).toEqual([`${own}/24`]);
    expect(facts.etcd.value.self.peerUrls).toEqual([`https://${own}:2380`]);
    expect(facts.apiServer.value).toEqual({ isReady: true });
  }

  expect(await ichor('plan')).toContain('Nothing to do');
  expect(await ichor('drill vip --yes')).toMatch(/10\.0\.4\.100 moved from cp-\d to cp-\d/);
});

test('a running cluster gets a worker, a setting and a static address, and shows what others have changed', async () => {
  const text = fileOf({
    ...ONE,
    workers: 1,
    nodes: { 'w-1': { address: 'dhcp', image: { extensions: ['iscsi-tools'] } } },
  });
  const { ichor, edit, simulation, witness } = await operatorShell(text);
  const worker = text.slice(text.indexOf('  w-1:'));
  await edit(worker, '#worker');
  await ichor('apply --yes');

  await edit('#worker', `${worker}patches: [{ machine: { certSANs: [once.example] } }]\n`);
  expect(await ichor('apply --yes')).toMatch(/✓ w-1 +Node Ready.*2 of 2 nodes Ready/);
  await edit('address: dhcp', 'address: 10.0.4.120');
  await ichor('apply --yes --confirm move:w-1');
  editNode(simulation, 'w-1', { metadata: { labels: { tier: 'db' } } }, 'kubectl-label');
  const pinned = { type: 'LoadBalancer', loadBalancerIP: '10.0.4.9' };
  const service = { apiVersion: 'v1', kind: 'Service', metadata: { name: 'web', namespace: 'default' }, spec: pinned };
  await witness.put('/api/v1/namespaces/default/services/web', service);

  const status = await ichor('status --evidence');
  expect(status).toContain('10.0.4.120');
  expect(status).toContain('label tier was set by hand');
  expect(status).toMatch(/Service default\/web has no address/);
  expect(await ichor('plan')).toContain('Nothing to do');
  expect(simulation.view('cp-1').machine.installation?.config?.match(/once\.example/g)).toHaveLength(1);
});

test('features are installed in stages, tried by use, checked by status, and removed again', async () => {
  const vm = (vmid: number): object => ({ proxmox: { node: 'atlas', vmid } });
  const { ichor, edit, witness } =
    await operatorShell(`${fileOf({ ...ONE, workers: 1, talos: 'v1.12.11', nodes: { 'cp-1': vm(301), 'w-1': vm(302) } })}
scheduling: true
features:
  watchdog: {}
  nvidia: { nodes: [w-1], install: true }
  tailscale: { authKey: { env: KEY } }
  proxmox-csi: { install: true, url: "https://10.0.4.9:8006", tokenId: a@pve!csi, token: { env: TOKEN }, storage: data }
`);

  const run = await ichor('apply --yes');
  const status = await ichor('status --evidence');
  await edit('  tailscale: { authKey: { env: KEY } }\n', '');
  const removal = await ichor('plan --verbose', 2);

  expect(run).toMatch(/nvidia\S* passed its test/i);
  for (const seen of [/ext-tailscale/, /tailscale0/, /nvidia\.com\/gpu/, /nvidia-container-toolkit/, /watchdog0/])
    expect(status).toMatch(seen);
  expect(await witness.get('/api/v1/nodes/w-1')).toMatchObject({
    metadata: { labels: { 'topology.kubernetes.io/zone': 'atlas' } },
  });
  expect(removal).toMatch(/tailscale/);
  expect(await ichor('explain tailscale')).toContain('delete the devices in the tailnet');
});

test("Firecracker from one's own installer gets containerd's config only after its scratch file, by a reboot", async () => {
  const installer = `registry.example/own/installer:v1.13.9@sha256:${'ab'.repeat(32)}`;
  const image = { installer, extensions: ['kata-containers', 'firecracker'] };
  const node = { image, volumes: { 'blockfile-scratch': { size: '500GB', disk: 'nvme' } } };
  const { ichor, simulation } = await operatorShell(`${fileOf({ ...ONE, nodes: { 'cp-1': node } })}
scheduling: true
features: { kata-firecracker: { after: blockfile-scratch, install: true } }
`);

  const run = await ichor('apply --yes --verbose --confirm reboot:cp-1');
  const status = await ichor('status --evidence');

  expect(run).toMatch(/install Kata.*reboot.*tried on cp-1/i);
  expect(simulation.faults.calls.get('cp-1 Reboot')).toBe(1);
  expect(status).toMatch(/\/var\/mnt\/blockfile-scratch/);
  expect(status).toMatch(/kata-containers/);
});

test('an upgrade stops before it changes anything, and after a lost reply asks the node what it runs', async () => {
  const { ichor, edit, simulation } = await operatorShell(fileOf({ ...ONE, talos: 'v1.13.8' }));
  await ichor('apply --yes');
  await edit('talos: v1.13.8', 'talos: v1.13.9');
  const upgrade = 'apply --yes --confirm reboot:cp-1';
  const upgrades = (): number => simulation.faults.calls.get('cp-1 Upgrade') ?? 0;

  simulation.faults.add({ method: 'Pull', fault: { kind: 'refused', code: 'NotFound', message: 'no such image' } });
  expect(await ichor(upgrade, 3)).toContain('no such image');
  expect(upgrades()).toBe(0);

  simulation.faults.clear();
  simulation.faults.add({ method: 'Upgrade', nth: 1, fault: { kind: 'reply-lost' } });
  expect(await ichor(upgrade)).toContain('Talos v1.13.9');
  expect(upgrades()).toBe(1);
});

test('volumes get the disks that were meant, EPHEMERAL shrinks by a wipe, and a volume without a disk is refused', async () => {
  const volumes = {
    EPHEMERAL: { size: '100GB', disk: 'system' },
    'local-path-provisioner': { size: '20GB', disk: { serial: 'D1' } },
    other: { size: '30GB', disk: { serial: 'D2' } },
  };
  const text = `${fileOf({ ...ONE, workers: 1, nodes: { 'w-1': { volumes } } })}features: { local-path: { nodes: [w-1], install: true } }\n`;
  const { ichor, edit, simulation } = await operatorShell(text);

  const run = await ichor('apply --yes --verbose');
  const on = (serial: string): string =>
    simulation.view('w-1').machine.definition.disks.find((disk) => disk.serial === serial)?.name ?? '';
  expect(run).toMatch(new RegExp(`u-local-path-provisioner is ready on /dev/${on('D1')}.*mounted.*install local-path`));
  expect(run).toContain(`u-other is ready on /dev/${on('D2')}`);

  await edit('size: 100GB', 'size: 50GB');
  expect(await ichor('apply --yes --confirm erase:w-1/EPHEMERAL')).toMatch(/EPHEMERAL.*50\.0 GB/);

  await edit('serial: D2', 'serial: D2\n      third: { size: 1GB, disk: { serial: NONE } }');
  expect(await ichor('apply --yes', 4)).toContain('w-1: u-third cannot be created: no disk matches serial NONE');

  await edit('talos: v1.13.9', 'talos: v1.14.1');
  await edit('      disk: /dev/sda\n    volumes', '      disk: /dev/sdb\n    volumes');
  expect(await ichor('apply --yes', 4)).toContain('`install.disk` matches /dev/sdb, but Talos runs from /dev/sda');
});

test('a link that the values of the CNI name must be on every node', async () => {
  const { ichor } = await operatorShell(
    fileOf({ ...ONE, network: { cni: { cilium: { values: { devices: ['bond7'] } } } } }),
  );

  expect(await ichor('apply --yes', 4)).toContain('`devices` lists bond7, and cp-1 has');
});

test('a VM that hangs has a link to its console, and is restarted through Proxmox VE', async () => {
  const proxmox = {
    url: 'https://atlas.example:8006',
    token: { env: 'PVE' },
    node: 'atlas',
    storage: 'local-zfs',
    bridge: 'vmbr0',
    vmid: 301,
  };
  const vm = {
    platform: 'nocloud',
    install: { disk: 'virtio' },
    proxmox: { ...proxmox, cores: 2, memory: '4GiB', disk: '40GiB' },
  };
  const { ichor, simulation } = await operatorShell(fileOf({ ...ONE, workers: 1, nodes: { 'w-1': vm } }));
  await ichor('apply --yes');
  const machine = simulation.names.find((name) => name !== 'cp-1') ?? '';
  const before = simulation.view(machine).machine.boots;

  expect(await ichor('power status w-1')).toMatch(/https:\/\/atlas\.example:8006\S*console/);
  await ichor('power cycle w-1 --yes --confirm reboot:w-1');

  expect(simulation.view(machine).machine.boots).toBe(before + 1);
  expect(simulation.faults.calls.get(`${machine} Reboot`)).toBeUndefined();
});
