/** The built program as a boot server with its own state folder, no terminal and no age key, and real packets. */
import { symlinkSync } from 'node:fs';
import { resolve } from 'node:path';
import { expect, it, onTestFinished } from 'vitest';
import { writeKeylessCheckout } from '../support/keyless-checkout.ts';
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
boot: { primary: pxe }
scheduling: true
nodes:
  cp-1: { role: controlplane, address: 10.0.4.101, mac: "00:23:24:00:00:01", install: { disk: { serial: S1 } } }
  w-1: { role: worker, address: 10.0.4.111, mac: "00:23:24:00:00:02", install: { disk: { serial: S2 } } }
`;
const LEASES = [1, 2].map((number) => ({ mac: `00:23:24:00:00:0${number}`, ip: `10.0.4.6${number}` }));

it.skipIf(reason !== undefined)('a standalone server brings a cluster up, and a wiped node back', async () => {
  const { sandbox, simulator, close } = await netbooted({ spec: SPEC, leases: LEASES });
  await writeKeylessCheckout(sandbox.folder, sandbox.path('nas'));

  // A simulation keeps its state folder beside the world file.
  symlinkSync(resolve(sandbox.folder, simulator.world), sandbox.path('nas', 'world.json'));
  const env = { ICHOR_WORLD: sandbox.path('nas', 'world.json'), HOME: sandbox.path('nas') };
  const serve = ['serve', 'netboot', '--file', 'nas/cluster.yaml', '--ipxe', 'ipxe'];
  const ordinary = await sandbox.start(serve, env).ended;
  const server = sandbox.start([...serve, '--standalone'], env);
  onTestFinished(async () => {
    server.process.kill('SIGINT');
    await server.ended;
    await close();
  });
  expect(ordinary.stderr).toMatch(/no key to decrypt[^]*--standalone/);

  server.process.stdin?.end('reinstall w-1\n');
  await server.waitFor('this boot server has no secrets');

  for (const line of ['apply', 'rebuild --node w-1 --wipe-disk --confirm erase:w-1,erase:w-1/sda']) {
    const { code, stderr } = await sandbox.run([...line.split(' '), '--yes', '--world', simulator.world]);
    expect(code, stderr + server.output()).toBe(0);
  }

  await server.waitFor('w-1: starts Talos in memory, unless its disk boots', 2);
  expect((await simulator.inspect()).machines).toMatchObject([{ nodeReady: true }, { nodeReady: true }]);
});
