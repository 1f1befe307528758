/** Simulated machines that ask a real network what to boot, and a place for the boot servers that answer them. */
import { spawnSync } from 'node:child_process';
import { mkdirSync, writeFileSync } from 'node:fs';
import { Sandbox, startSimulator, type Simulator } from './cli.ts';
import { makeLan, type Lan } from './lan.ts';

export interface NetbootedSetup {
  readonly spec: string;
  /** What the router gives them while they boot. */
  readonly leases: readonly { readonly mac: string; readonly ip: string }[];
  /** Of the boot server's computer, besides 10.0.4.2. */
  readonly addresses?: readonly string[];
}

export interface Netbooted {
  readonly lan: Lan;
  readonly sandbox: Sandbox;
  readonly simulator: Simulator;
  powerCycle(machine: string): Promise<void>;
  close(): Promise<void>;
}

export async function netbooted({ spec, leases, addresses = [] }: NetbootedSetup): Promise<Netbooted> {
  const lan = await makeLan(leases.map(({ mac, ip }) => `--dhcp-host=${mac},${ip}`));
  const [program = '', ...before] = lan.bootServer;
  const add = (address: string, device: string): void => {
    spawnSync(program, [...before, 'ip', 'address', 'add', address, 'dev', device]);
  };

  // The machines are on the boot server's computer, and so are their addresses.
  for (const { ip } of leases) add(`${ip}/32`, 'lo');
  const sandbox = new Sandbox(lan.bootServer);
  writeFileSync(sandbox.path('cluster.yaml'), spec);
  await sandbox.writeSecrets();

  // Simulated firmware runs no binary: any file is iPXE to it.
  mkdirSync(sandbox.path('ipxe', 'arm64'), { recursive: true });
  for (const file of ['snponly.efi', 'arm64/snponly.efi'])
    writeFileSync(sandbox.path('ipxe', file), Buffer.alloc(100_000, 'iPXE'));
  const simulator = await startSimulator(sandbox, 'cluster.yaml', { speed: 40, args: ['--netboot'] });

  // Not before: the simulator takes the only interface that there is.
  for (const address of addresses) add(`${address}/24`, 'eth0');
  return {
    lan,
    sandbox,
    simulator,
    async powerCycle(machine) {
      await simulator.command({ machine, power: 'off' });
      await simulator.command({ machine, power: 'on' });
    },
    async close() {
      await simulator.stop();
      lan.close();
      sandbox.remove();
    },
  };
}
