/** A dead node is installed again without hands: the built program as boot server and as command, real packets, and a simulated BMC. */
import { expect, it, onTestFinished } from 'vitest';
import { whyNoLan } from '../support/lan.ts';
import { netbooted } from '../support/netbooted.ts';
import { noteSkip } from '../support/real.ts';

const reason = whyNoLan();
if (reason !== undefined) {
  if (process.env['CI'] === 'true') throw new Error(reason);
  noteSkip(reason);
}

const SPEC = `ichor: 1
name: lab
endpoint: https://10.0.4.101:6443
talos: v1.13.9
kubernetes: v1.36.3
secrets: secrets.yaml
network: { subnet: 10.0.4.0/24, gateway: 10.0.4.1, nameservers: [10.0.4.1] }
boot: { primary: pxe, server: "http://10.0.4.2:8080" }
nodes:
  cp-1: { role: controlplane, address: 10.0.4.101, mac: "00:23:24:00:00:01", install: { disk: { serial: S1 } } }
  w-1:
    role: worker
    address: 10.0.4.111
    mac: "00:23:24:00:00:11"
    install: { disk: { serial: S2 } }
    power: { shelly: { address: 10.0.9.5, acRestore: true }, netboot: true }
`;

it.skipIf(reason !== undefined)(
  'a dead node gets the wiping boot once and joins again, by `power boot --wipe` and `apply`, and by `rebuild --node`',
  async () => {
    const leases = [
      { mac: '00:23:24:00:00:01', ip: '10.0.4.61' },
      { mac: '00:23:24:00:00:11', ip: '10.0.4.62' },
    ];
    const { sandbox, simulator, close } = await netbooted({ spec: SPEC, leases });
    const env = { ICHOR_WORLD: simulator.world };
    const server = sandbox.start(['serve', 'netboot', '--ipxe', 'ipxe', '--output', 'json'], env);
    onTestFinished(async () => {
      server.process.kill('SIGINT');
      await server.ended;
      await close();
    });
    const ichor = (line: string) => sandbox.run([...line.split(' '), '--yes', '--world', simulator.world]);
    const succeeds = async (line: string): Promise<void> => {
      const { code, stderr } = await ichor(line);
      expect(code, stderr + server.output()).toBe(0);
    };
    await succeeds('apply');
    await server.waitFor('"stage":"installed"', 2);
    const planned = await ichor('rebuild --node w-1 --wipe-disk --dry-run');
    expect(planned.code, planned.stderr).toBe(2);
    expect(planned.stdout + planned.stderr).not.toContain('--standalone');

    const kill = async (): Promise<void> => {
      await simulator.command({ machine: 'w-1', fault: { kind: 'dead' } });
      await expect
        .poll(async () => (await ichor('power boot w-1 --wipe')).stderr, { timeout: 60_000, interval: 1_000 })
        .toContain('--confirm erase:w-1');
    };
    await kill();

    await succeeds('power boot w-1 --wipe --confirm erase:w-1');

    const worker = async () => (await simulator.inspect()).machines.find(({ name }) => name === 'w-1');
    expect(await worker()).toMatchObject({ stage: 'maintenance' });
    expect(await worker()).not.toHaveProperty('installedOn');

    await succeeds('power boot w-1 --wipe --confirm erase:w-1');
    await succeeds('apply');
    expect(await worker()).toMatchObject({ nodeReady: true });

    await server.waitFor('"stage":"installed"', 3);
    await kill();
    await succeeds('rebuild --node w-1 --confirm erase:w-1,forget:w-1');
    expect(await worker()).toMatchObject({ nodeReady: true });

    const wipes = server
      .output()
      .split('\n')
      .filter((line) => line.includes('"kind":"script"') && line.includes('will be reinstalled'));
    expect(wipes.map((line) => JSON.parse(line).node)).toEqual(['w-1', 'w-1']);
  },
);
