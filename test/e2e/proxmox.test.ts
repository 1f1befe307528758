/** Virtual machines made by the built program on a simulated Proxmox VE: from nothing to a cluster, through kills at the worst moments. */
import { writeFileSync } from 'node:fs';
import { afterAll, beforeAll, describe, expect, it } from 'vitest';
import { Sandbox, startSimulator, type RunningCli, type Simulator } from '../support/cli.ts';
import { generateIdentity } from '../../src/secrets/age.ts';

const vm = (vmid: number, more = ''): string =>
  `{ url: "https://atlas.example:8006", token: { env: PROXMOX_TOKEN }, node: atlas, vmid: ${vmid}, cores: 4, memory: 8GiB, disk: 64GiB${more} }`;

const FILE = `ichor: 1
name: home
endpoint: https://10.0.4.101:6443
talos: v1.13.9
kubernetes: v1.36.3
secrets: secrets.yaml
network: { subnet: 10.0.4.0/24, gateway: 10.0.4.1, nameservers: [1.1.1.1], timeservers: [time.cloudflare.com] }
scheduling: true
platform: nocloud
hardware: [qemu]
nodes:
  cp-1: { role: controlplane, address: 10.0.4.101, proxmox: ${vm(301)} }
`;

describe('a cluster whose machine is still to be made', () => {
  const sandbox = new Sandbox();
  let simulator: Simulator;
  beforeAll(async () => {
    writeFileSync(sandbox.path('cluster.yaml'), FILE);
    await sandbox.writeSecrets();
    // The simulated host has the mappings that its file names.
    writeFileSync(sandbox.path('host.yaml'), FILE.replace('8GiB', '8GiB, hostpci: [gpu], usb: [zigbee]'));
    simulator = await startSimulator(sandbox, 'host.yaml', { speed: 60 });
  });
  afterAll(async () => {
    await simulator.stop();
    sandbox.remove();
  });

  const apply = (): RunningCli => sandbox.start(['apply', '--yes', '--plaintext', '--world', simulator.world]);
  const calls = async (name: string): Promise<number> => (await simulator.inspect()).calls[`proxmox ${name}`] ?? 0;

  /** Nothing of the program runs after this: no handler, no `finally`. */
  const killedAt = async (method: string): Promise<void> => {
    await simulator.rule({ machine: 'proxmox', method, fault: { kind: 'reply-held' } });
    const running = apply();
    await simulator.hits(1, running);
    running.process.kill('SIGKILL');
    expect((await running.ended).signal).toBe('SIGKILL');
    await simulator.clear();
  };

  it('plan shows what would be made, and why, and makes nothing', async () => {
    const { code, stdout } = await sandbox.run(['plan', '--verbose', '--world', simulator.world]);

    expect(code).toBe(2);
    expect(stdout).toMatch(/create VM 301 for cp-1 on atlas.*no VM in that Proxmox cluster has the ID 301/);
    expect(stdout).toMatch(/cp-1: 4 cores, 8 GiB, disk of 64 GiB on local-lvm, vmbr0, MAC 02:/);
    expect([await calls('create'), await calls('download-url')]).toEqual([0, 0]);
  });

  it('killed while its host downloads the image, while the machine is made, and while it is switched on', async () => {
    await killedAt('download-url');
    expect(await calls('create')).toBe(0);
    await killedAt('create');
    await killedAt('start');

    expect(await calls('create')).toBe(1);
  });

  it('the next run goes on with that very machine, and brings the cluster up', async () => {
    const { code, stderr } = await apply().ended;
    const { machines } = await simulator.inspect();

    expect(code, stderr).toBe(0);
    expect(await calls('create')).toBe(1);
    expect(machines).toMatchObject([{ name: 'cp-1', stage: 'running', nodeReady: true, addresses: ['10.0.4.101'] }]);
  });

  it('a second run finds nothing to do, and makes and starts nothing', async () => {
    const before = [await calls('create'), await calls('start'), await calls('download-url')];

    const plan = await sandbox.run(['plan', '--output', 'json', '--world', simulator.world]);
    const again = await apply().ended;

    expect({ code: plan.code, steps: JSON.parse(plan.stdout).plan.steps }).toEqual({ code: 0, steps: [] });
    expect(again.code, again.stderr).toBe(0);
    expect([await calls('create'), await calls('start'), await calls('download-url')]).toEqual(before);
  });

  it('`import cluster --proxmox` finds the id and the host of the VM', async () => {
    await sandbox.run(['talosconfig', '--to', 'talosconfig']);
    const words = 'import cluster --talosconfig talosconfig --to - --proxmox https://atlas.example:8006'.split(' ');

    const { stdout, stderr } = await sandbox.run([
      ...words,
      '--age',
      (await generateIdentity()).recipient,
      '--world',
      simulator.world,
    ]);

    expect(stdout, stderr).toContain('proxmox: { node: atlas, vmid: 301 }');
  });

  it('other hardware in the file is shown with what it takes', async () => {
    writeFileSync(sandbox.path('cluster.yaml'), FILE.replace('8GiB', '16GiB'));

    const { code, stdout } = await sandbox.run(['plan', '--verbose', '--world', simulator.world]);

    expect(code).toBe(2);
    expect(stdout).toMatch(/--confirm reboot:cp-1[^]*memory: 8192 MiB -> 16384 MiB/);
  });

  it('memory that its host cannot spare is refused', async () => {
    writeFileSync(sandbox.path('cluster.yaml'), FILE.replace('8GiB', '16GiB, hostReserve: 16TiB'));

    const { code, stderr } = await apply().ended;

    expect([code, stderr]).toEqual([4, expect.stringContaining('its guests would get 16 GiB')]);
  });

  it('another image is an upgrade, and no new disk', async () => {
    writeFileSync(sandbox.path('cluster.yaml'), `${FILE}image: { extensions: [iscsi-tools] }\n`);

    const { stdout } = await sandbox.run(['plan', '--output', 'json', '--world', simulator.world]);
    const kinds = JSON.parse(stdout).plan.steps.map(({ kind }: { kind: string }) => kind);

    expect(kinds.filter((kind: string) => /^upgrade$|-vm$|-disk$/.test(kind))).toEqual(['upgrade']);
  });

  it('`apply` gives the VM more memory, a data disk, devices and a TPM, once the reboot is confirmed', async () => {
    writeFileSync(
      sandbox.path('cluster.yaml'),
      FILE.replace('8GiB', '16GiB, tpm: true, hostpci: [gpu], usb: [zigbee], disks: [{ size: 9GiB }]'),
    );

    const { code, stderr } = await sandbox.run([
      'apply',
      '--yes',
      '--plaintext',
      '--confirm',
      'reboot:cp-1',
      '--world',
      simulator.world,
    ]);
    const plan = await sandbox.run(['plan', '--world', simulator.world]);

    expect([code, plan.code, await calls('create')], stderr).toEqual([0, 0, 1]);
  });

  it('a machine that was switched off is switched on, and not made again', async () => {
    writeFileSync(sandbox.path('cluster.yaml'), FILE);
    await simulator.command({ machine: 'cp-1', power: 'off' });

    const { stdout } = await sandbox.run(['plan', '--verbose', '--world', simulator.world]);
    const result = await apply().ended;

    expect(stdout).toContain('start VM 301 of cp-1');
    expect(result.code, result.stderr).toBe(0);
    expect(await calls('create')).toBe(1);
  });

  it('a machine that Ichor has not made for this node is refused in words, and not touched', async () => {
    const other = FILE.replace('name: home', 'name: other').replace('secrets.yaml', 'others.yaml');
    writeFileSync(sandbox.path('other.yaml'), other.replaceAll('10.0.4.101', '10.0.4.109'));
    const before = await calls('start');

    const result = await sandbox.run([
      'apply',
      '--file',
      'other.yaml',
      '--yes',
      '--plaintext',
      '--world',
      simulator.world,
    ]);

    expect(result.code).toBe(4);
    expect(result.stderr).toMatch(
      /cp-1: the virtual machine 301 exists on atlas, called cp-1; Ichor did not create it/,
    );
    expect([await calls('create'), await calls('start')]).toEqual([1, before]);
  });
});
