/** Virtual machines as a run makes them, on a simulated Proxmox VE and a virtual clock: what they are, and what is refused in words. */
import { describe, expect, test } from 'vitest';
import { operatorWorld, type OperatorWorld, type WorldOptions } from '../../../support/example-world.ts';

const file = (nodes: string, vm = ''): string => `ichor: 1
name: small
endpoint: https://10.0.4.101:6443
talos: v1.13.9
kubernetes: v1.36.3
network: { subnet: 10.0.4.0/24, gateway: 10.0.4.1 }
platform: nocloud
proxmox: { url: "https://atlas:8006", token: { env: T }, node: atlas, memory: 4GiB, disk: 32GiB${vm} }
nodes:
${nodes}
`;
const CP = '  cp-1: { role: controlplane, address: 10.0.4.101, hardware: [qemu], proxmox: { vmid: 301 } }';

/** As Proxmox reads it back. */
async function configOf({ proxmox }: OperatorWorld, vmid: number): Promise<Readonly<Record<string, string>>> {
  const reply = await proxmox?.answer({
    method: 'GET',
    path: `/nodes/atlas/qemu/${vmid}/config`,
    authorization: 'PVEAPIToken=a@pve!b=00000000-0000-4000-8000-000000000000',
  });
  return JSON.parse(reply?.body ?? '{}').data;
}

const withMachine = (config: Readonly<Record<string, string>>): WorldOptions => ({
  proxmox: (definition) => ({ ...definition, machines: [{ vmid: 301, node: 'atlas', config }] }),
});

test('machines are made, one at its fixed address from the first moment, the other with a lease that is learned by its MAC; each has the device of the guest agent if its image has the agent', async () => {
  const world = await operatorWorld(file(`${CP}\n  w-1: { role: worker, address: dhcp, proxmox: { vmid: 311 } }`));

  const result = await world.apply();
  const plane = await configOf(world, 301);
  const worker = await configOf(world, 311);

  expect(result, result.message).toMatchObject({ exit: 0 });
  expect([plane['agent'], worker['agent']]).toEqual(['enabled=1', 'enabled=0']);
  expect(plane).toMatchObject({
    machine: 'q35',
    bios: 'ovmf',
    onboot: '1',
    net0: expect.stringMatching(/^virtio=02:/),
  });
  expect(
    world.events.flatMap((event) =>
      event.kind === 'step-done' && event.step?.startsWith('reach-node/') ? event.evidence : [],
    ),
  ).toEqual([
    'reachable in maintenance mode at 10.0.4.101',
    expect.stringMatching(/^reachable in maintenance mode at 10\.0\.4\.2\d\d$/),
  ]);
  expect(worker['ipconfig0']).toBeUndefined();
  expect(world.simulation.inspect().map(({ name, nodeReady }) => [name, nodeReady])).toEqual([
    ['cp-1', true],
    ['w-1', true],
  ]);
  expect((await world.plan()).plan).toMatchObject({ steps: [], differences: [] });
});

test('a machine that is made again has its MAC address, UUID and number again', async () => {
  const made = async (): Promise<readonly (string | undefined)[]> => {
    const world = await operatorWorld(file(CP));
    // It need not come up for that.
    const fault = { kind: 'refused', code: 'Internal', message: 'start failed: QEMU exited with code 1' } as const;
    world.simulation.faults.add({ machine: 'proxmox', method: 'start', fault });
    expect(await world.apply()).toMatchObject({ exit: 3, message: expect.stringContaining(fault.message) });

    const { net0, smbios1 } = await configOf(world, 301);
    return [net0, smbios1];
  };

  expect(await made()).toEqual(await made());
});

describe('refused in words, and nothing made', () => {
  test('a storage that takes no such content: with the command that makes it', async () => {
    const world = await operatorWorld(file(CP), {
      proxmox: (definition) => ({
        ...definition,
        storages: [
          { name: 'local', content: ['vztmpl', 'backup'] },
          { name: 'local-lvm', content: ['images'] },
          { name: 'nas', content: ['iso'] },
        ],
      }),
    });

    const result = await world.apply();

    expect(result).toMatchObject({
      exit: 3,
      message: expect.stringContaining('the storage local (`proxmox.isoStorage`) on atlas does not accept ISO images'),
      hint: 'Suitable storages: nas. To allow this content on local, run on that host: pvesm set local --content vztmpl,backup,iso',
    });
    expect(world.simulation.faults.calls.get('proxmox create')).toBeUndefined();
  });

  test('a token that lacks privileges: all of them at once, each with its path', async () => {
    const world = await operatorWorld(file(CP), {
      proxmox: (definition) => ({ ...definition, lacks: ['VM.Config.CPU', 'Datastore.AllocateSpace'] }),
    });

    const result = await world.apply();

    expect(result).toMatchObject({
      exit: 3,
      message: 'Proxmox: the token lacks VM.Config.CPU on /vms/301, Datastore.AllocateSpace on /storage/local-lvm',
    });
    expect(world.simulation.faults.calls.get('proxmox download-url')).toBeUndefined();
  });

  test('the network and the images are among them: without these rights the host refuses the machine', async () => {
    const lacks = ['SDN.Use', 'Datastore.Audit', 'Datastore.AllocateSpace'];
    const world = await operatorWorld(file(CP), { proxmox: (definition) => ({ ...definition, lacks }) });

    expect(await world.apply()).toMatchObject({
      exit: 3,
      message:
        'Proxmox: the token lacks Datastore.AllocateSpace on /storage/local-lvm, Datastore.Audit on /storage/local, SDN.Use on /sdn/zones/localnetwork/vmbr0',
    });
    expect(world.simulation.faults.calls.get('proxmox create')).toBeUndefined();
  });

  test('a download that is no image: nine bytes are noticed before a machine boots them', async () => {
    const world = await operatorWorld(file(CP), {
      proxmox: (definition) => ({ ...definition, isoAt: () => ({ sizeBytes: 9 }) }),
    });

    const result = await world.apply();

    expect(result).toMatchObject({
      exit: 3,
      message: expect.stringContaining('is not a complete image: it has 9 bytes'),
    });
    expect(world.simulation.faults.calls.get('proxmox create')).toBeUndefined();
  });

  test('a number that another machine has', async () => {
    const world = await operatorWorld(
      file(CP),
      withMachine({ name: 'web', net0: 'virtio=BC:24:11:00:00:01,bridge=vmbr0' }),
    );

    const result = await world.apply();

    expect(result).toMatchObject({
      exit: 4,
      message: expect.stringContaining('the virtual machine 301 exists on atlas, called web; Ichor did not create it'),
    });
    expect(world.simulation.faults.calls.get('proxmox start')).toBeUndefined();
  });
});

test('a machine that somebody else has made, and that the file means by its MAC address, is waited for like metal', async () => {
  const mac = 'bc:24:11:00:00:01';
  const world = await operatorWorld(
    file(CP.replace('hardware', `mac: "${mac}", hardware`)),
    withMachine({ name: 'cp-1', memory: '4096', net0: `virtio=${mac.toUpperCase()},bridge=vmbr0` }),
  );

  const { plan } = await world.plan();

  expect(plan.findings.filter(({ severity }) => severity === 'error')).toEqual([]);
  expect(plan.steps.map(({ id }) => id).slice(0, 2)).toEqual(['reach-node/cp-1', 'apply-config/cp-1']);
});

test('a control plane on a snapshot is warned of: rolled back, its etcd would remember what the others have changed', async () => {
  const world = await operatorWorld(
    file(CP),
    withMachine({ name: 'cp-1', description: 'ichor/1 cluster=small node=cp-1\n', parent: 'before-upgrade' }),
  );

  const { plan } = await world.plan();

  expect(plan.findings).toContainEqual(expect.objectContaining({ rule: 'vm-snapshot', severity: 'warning' }));
  expect(plan.steps[0]?.id).toBe('start-vm/cp-1');
});
