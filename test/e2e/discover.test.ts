/** Leases that a router handed out, found by what the machines are and written into the cluster file. */
import { chmodSync, readFileSync, readdirSync, statSync, writeFileSync } from 'node:fs';
import { afterAll, beforeAll, describe, expect, it } from 'vitest';
import { Sandbox, startSimulator, type Simulator } from '../support/cli.ts';

const FILE = `# The cellar.
ichor: 1
name: home
endpoint: https://10.0.4.101:6443
talos: v1.13.9
kubernetes: v1.36.3
network: { subnet: 10.0.4.0/24, gateway: 10.0.4.1 }
classes:
  metal: { platform: metal, install: { disk: { serial: S1 } } } # all alike
nodes:
  cp-1: { role: controlplane, class: metal, address: 10.0.4.101, mac: "00:23:24:00:00:01" }
  w-1: { role: worker, class: metal, address: dhcp, mac: "00:23:24:00:00:02" } # under the stairs
  w-2:
    role: worker
    class: metal
    hardware: [amd-strix-halo]
    mac: "00:23:24:00:00:03"
`;

describe('discover --write', () => {
  const sandbox = new Sandbox();
  let simulator: Simulator;

  beforeAll(async () => {
    writeFileSync(sandbox.path('cluster.yaml'), FILE);
    chmodSync(sandbox.path('cluster.yaml'), 0o640);
    simulator = await startSimulator(sandbox, 'cluster.yaml', { speed: 60 });
  });
  afterAll(async () => {
    await simulator.stop();
    sandbox.remove();
  });

  async function discover(...more: readonly string[]) {
    return sandbox.run(['discover', '--world', simulator.world, ...more]);
  }

  it('finds nodes by MAC on the network and writes their leases in place: shown first, nothing else touched, written whole', async () => {
    let found: readonly { readonly node?: string; readonly address: string; readonly hardware: readonly string[] }[] =
      [];
    for (let look = 0; look < 40 && found.length < 3; look += 1)
      found = JSON.parse((await discover('--output', 'json')).stdout).machines;
    const addressOf = (node: string): string => found.find((machine) => machine.node === node)?.address ?? 'nowhere';
    const expected = FILE.replace('address: dhcp', `address: { reserved: ${addressOf('w-1')} }`).replace(
      '  w-2:\n    role',
      `  w-2:\n    address: { reserved: ${addressOf('w-2')} }\n    role`,
    );
    const names = readdirSync(sandbox.folder);

    const dry = await discover('--write', '--dry-run');
    const untouched = readFileSync(sandbox.path('cluster.yaml'), 'utf8');
    const written = await discover('--write');
    const again = await discover('--write');

    // What the machine reports is matched with the catalogue.
    expect(found.find(({ node }) => node === 'w-2')?.hardware).toEqual(['amd-strix-halo']);
    expect(dry.stdout).toContain(`+  w-1: { role: worker, class: metal, address: { reserved: ${addressOf('w-1')} }`);
    expect(untouched).toBe(FILE);
    expect(written.code, written.stderr).toBe(0);
    expect(written.stdout).toContain('under the stairs');
    expect(readFileSync(sandbox.path('cluster.yaml'), 'utf8')).toBe(expected);
    expect(statSync(sandbox.path('cluster.yaml')).mode & 0o777).toBe(0o640);
    expect(again.stderr).toContain('all DHCP addresses are up to date');
    expect(readdirSync(sandbox.folder)).toEqual(names);
    expect((await sandbox.run(['check'])).code).toBe(0);
  });
});

it('knows a node without an identity by its address, and shows the link of a disk without a serial number', async () => {
  const sandbox = new Sandbox();
  const link = '/dev/disk/by-id/scsi-0QEMU_QEMU_HARDDISK_drive-scsi0';
  writeFileSync(
    sandbox.path('cluster.yaml'),
    `${FILE}  w-3: { role: worker, address: 10.0.4.123, install: { disk: ${link} } }\n`,
  );
  const simulator = await startSimulator(sandbox, 'cluster.yaml', { speed: 60 });

  try {
    await simulator.command({ do: 'settle' });

    const { stdout } = await sandbox.run(['discover', '--world', simulator.world]);

    expect(stdout).toMatch(new RegExp(`10.0.4.123 +maintenance +w-3 .*\\n  .*${link}`));
    expect(stdout).toContain('{ serial: "S1" }');
  } finally {
    await simulator.stop();
    sandbox.remove();
  }
});
