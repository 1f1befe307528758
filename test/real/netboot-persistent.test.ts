/**
 * A node whose disk does not boot: `ichor serve netboot` gives it at every start what its disk has, through an upgrade and a rollback. It is an
 * arm64 machine with Talos 1.12, whose reboots all go through the firmware. Machines are simulated from the firmware on; packets are real.
 */
import { readFileSync, writeFileSync } from 'node:fs';
import { afterAll, beforeAll, describe, expect, it } from 'vitest';
import type { RunningCli } from '../support/cli.ts';
import { whyNoLan } from '../support/lan.ts';
import { netbooted, type Netbooted } from '../support/netbooted.ts';
import { noteSkip } from '../support/real.ts';

const reason = whyNoLan();
if (reason !== undefined) {
  if (process.env['CI'] === 'true') throw new Error(reason);
  noteSkip(reason);
}

const OLD = 'v1.12.4';
const NEW = 'v1.12.5';
const spec = (talos: string): string => `ichor: 1
name: edge
endpoint: https://10.0.4.101:6443
talos: ${talos}
kubernetes: v1.35.0
secrets: secrets.yaml
network: { subnet: 10.0.4.0/24, gateway: 10.0.4.1, nameservers: [10.0.4.1] }
nodes:
  cp-1:
    role: controlplane
    address: 10.0.4.101
    mac: "00:23:24:00:00:01"
    image: { arch: arm64 }
    install: { disk: { serial: S1 } }
    boot: { primary: pxe, persistent: true, server: "http://10.0.4.2:8080" }
`;

describe.skipIf(reason !== undefined)('a node that boots from the network at every start', () => {
  let world: Netbooted;
  let server: RunningCli;

  beforeAll(async () => {
    world = await netbooted({ spec: spec(OLD), leases: [{ mac: '00:23:24:00:00:01', ip: '10.0.4.61' }] });
    server = world.sandbox.start(['serve', 'netboot', '--ipxe', 'ipxe', '--output', 'json'], {
      ICHOR_WORLD: world.simulator.world,
    });
  });

  afterAll(async () => {
    server?.process.kill('SIGINT');
    await server?.ended;
    await world?.close();
  });

  const apply = async (...words: readonly string[]): Promise<void> => {
    const { code, stderr } = await world.sandbox.run([...words, '--yes', '--world', world.simulator.world]);
    expect(code, stderr + server.output()).toBe(0);
  };
  const given = (): readonly string[] =>
    server
      .output()
      .split('\n')
      .filter((line) => line.includes('"kind":"script"'))
      .map((line): string => JSON.parse(line).why);

  /** DHCP names the same reason before: only the script says that the machine has it. */
  const hasGiven = (scripts: number): Promise<void> => server.waitFor('"kind":"script"', scripts);
  const runs = async (): Promise<string | undefined> => (await world.simulator.inspect()).machines[0]?.talos;

  it('it runs from the network what was installed, with the config of its disk', async () => {
    await apply('apply');
    await server.waitFor('"stage":"installed"');
    await world.powerCycle('cp-1');
    await hasGiven(3);

    // The second is the start after the install.
    expect(given()).toEqual(['it is cp-1', 'it is cp-1', `cp-1 has ${OLD} on its disk`]);
    await apply('apply');
    expect(await runs()).toBe(OLD);
  });

  it('it gets the new version when an upgrade has written that, and not when the file names it', async () => {
    writeFileSync(world.sandbox.path('cluster.yaml'), spec(NEW));
    await server.waitFor('from the new version');
    await world.powerCycle('cp-1');
    await hasGiven(4);

    await apply('apply', '--confirm', 'reboot:cp-1');

    expect(given().slice(3)).toEqual([`cp-1 has ${OLD} on its disk`, `cp-1 has ${NEW} on its disk`]);
    expect(await runs()).toBe(NEW);
  });

  it('it gets the version before after a rollback', async () => {
    await apply('rollback', 'cp-1', '--confirm', 'reboot:cp-1');

    expect(given().at(-1)).toBe(`cp-1 has ${OLD} on its disk`);
    expect(await runs()).toBe(OLD);
    expect(readFileSync(world.sandbox.path('cluster.yaml'), 'utf8')).toContain(NEW);
  });
});
