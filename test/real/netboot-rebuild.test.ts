/** A machine that Ichor wipes boots from Ichor's boot server again: the built program as server and as command, and real packets. */
import { readFileSync, writeFileSync } from 'node:fs';
import { expect, it, onTestFinished } from 'vitest';
import { whyNoLan } from '../support/lan.ts';
import { netbooted } from '../support/netbooted.ts';
import { noteSkip } from '../support/real.ts';

const reason = whyNoLan();
if (reason !== undefined) {
  if (process.env['CI'] === 'true') throw new Error(reason);
  noteSkip(reason);
}

const NODE = 'controlplane3';
const BY_LABEL = 'install: { disk: /dev/disk/by-label/TALOS_INSTALL }';
/** The example, with one disk selected by its label, as its operator once did. Its CNI would only make the test slower. */
const SPEC = readFileSync(new URL('../../examples/4-pxe-vip/cluster.yaml', import.meta.url), 'utf8')
  .replace('secrets.sops.yaml', 'secrets.yaml')
  .replace(/ {2}cni: cilium.*\n {2}kubeProxy: false\n/, '')
  .replace('install: { disk: { serial: S4X1NF0M300103 } }', BY_LABEL);
const LEASES = [1, 2, 3].map((number) => ({ mac: `00:23:24:a1:0c:1${number}`, ip: `10.0.4.6${number}` }));

it.skipIf(reason !== undefined)(
  'a wiped node is installed again by following the printed advice, also if the boot server starts after the wipe',
  async () => {
    const { sandbox, simulator, close } = await netbooted({ spec: SPEC, leases: LEASES });
    const env = { ICHOR_WORLD: simulator.world };
    const serve = () => sandbox.start(['serve', 'netboot', '--ipxe', 'ipxe', '--output', 'json'], env);
    let server = serve();
    const stopServer = async (): Promise<void> => {
      server.process.kill('SIGINT');
      await server.ended;
    };
    onTestFinished(async () => {
      await stopServer();
      await close();
    });
    const ichor = (line: string) => sandbox.run([...line.split(' '), '--yes', '--world', simulator.world]);
    const succeeds = async (line: string): Promise<string> => {
      const { code, stdout, stderr } = await ichor(line);
      expect(code, stderr + server.output()).toBe(0);
      return stdout + stderr;
    };
    const machine = async () => (await simulator.inspect()).machines.find(({ name }) => name === NODE);
    await succeeds('apply');
    await server.waitFor('"stage":"installed"', 3);
    const rebuild = `rebuild --node ${NODE} --wipe-disk`;

    const refused = await ichor(rebuild);
    const [, cure = ''] = /`(install: .*?)`/.exec(refused.stderr.replaceAll(/\s+/g, ' ')) ?? [];
    expect(refused.stderr).toContain('no disk has that link after the wipe');
    expect(await machine()).toMatchObject({ nodeReady: true });

    writeFileSync(sandbox.path('cluster.yaml'), SPEC.replace(BY_LABEL, cure));
    const [consent] = /--confirm [\w:/,-]+/.exec((await ichor(rebuild)).stderr) ?? [];

    expect(await succeeds(`${rebuild} ${consent} --output json`)).toContain('; the boot server ');
    expect(await machine()).toMatchObject({ nodeReady: true });

    await server.waitFor('"stage":"installed"', 4);

    // A wipe that Talos refuses must not leave the node marked for a network boot.
    const fault = { kind: 'refused', code: 'PermissionDenied', message: 'not authorized' } as const;
    await simulator.rule({ machine: NODE, method: 'Reset', nth: 1, fault });
    expect((await ichor(`reset ${NODE} system-disk ${consent}`)).stderr).toContain('not authorized');

    await server.waitFor('"stage":"installed"', 5);

    await stopServer();
    await succeeds(`reset ${NODE} system-disk --off ${consent}`);
    server = serve();
    await server.waitFor('"kind":"listening"');
    await simulator.command({ machine: NODE, power: 'on' });
    await expect.poll(machine, { timeout: 60_000, interval: 500 }).toMatchObject({ stage: 'maintenance' });
  },
);
