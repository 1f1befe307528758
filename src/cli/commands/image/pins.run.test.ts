/** Extensions pinned by digest, against a simulated factory on loopback. */
import { writeFileSync } from 'node:fs';
import { createServer } from 'node:http';
import { getRequestListener } from '@hono/node-server';
import { afterAll, expect, it } from 'vitest';
import { CommandFolder } from '../../../../test/support/cli-in-process.ts';
import { listenOnLoopback } from '../../../../test/support/http-proxy.ts';
import { wallClock } from '../../../base/system.ts';
import { createFactoryClient } from '../../../images/factory/client.ts';
import { createSimFactory } from '../../../sim/factory/factory.ts';

const clock = wallClock;
const listener = getRequestListener(createSimFactory({ clock }).app.fetch);
// Client and server share this process. Under load, a short timeout would close an idle socket just as the client reuses it.
const server = createServer({ keepAliveTimeout: 600_000 }, (request, response) => void listener(request, response));
const base = `http://127.0.0.1:${await listenOnLoopback(server)}`;
const offered = await createFactoryClient({ base, fetch, clock }).extensions('v1.13.9');
const digest = offered.find(({ name }) => name === 'siderolabs/iscsi-tools')?.digest ?? '';
const folder = new CommandFolder();

afterAll(() => {
  server.closeAllConnections();
  server.close();
  folder.remove();
});

function run(command: string, extensions: readonly string[], { talos = 'v1.13.9', more = '' } = {}) {
  const text = `ichor: 1
name: lab
endpoint: https://10.0.4.101:6443
talos: ${talos}
kubernetes: v1.36.3
network: { subnet: 10.0.4.0/24, gateway: 10.0.4.1 }
image: { factory: "${base}", extensions: ${JSON.stringify(extensions)}${more} }
nodes:
  cp-1: { role: controlplane, address: 10.0.4.101, mac: "00:23:24:00:00:01", install: { disk: { serial: S1 } } }
`;
  writeFileSync(folder.path('cluster.yaml'), text);

  return folder.run(command.split(' '));
}

it.each([
  [[`iscsi-tools@${digest}`]],
  [[`ghcr.io/siderolabs/iscsi-tools:v0.2.0@${digest}`]],
  [['iscsi-tools', `siderolabs/iscsi-tools@${digest}`]],
])('the pin %j leaves the schematic as it is, and passes', async (extensions) => {
  const plain = await run('image id', ['iscsi-tools']);

  expect(await run('image id', extensions)).toEqual(plain);
  expect(await run('image submit', extensions)).toMatchObject({ code: 0 });
});

it("a pin from another Talos version is refused, and the error gives the factory's digest", async () => {
  const { code, stderr } = await run('image submit', [`iscsi-tools@${digest}`], { talos: 'v1.13.8' });

  expect(code).toBe(4);
  expect(stderr.replaceAll(/\s+/g, ' ')).toMatch(
    /cp-1 pins the extension iscsi-tools to sha256:\w+, but \S+ has sha256:\w+ for Talos v1.13.8/,
  );
});

it('a malformed pin is an error, and an unverifiable pin is a warning', async () => {
  const more = ', installer: "registry.example/own:v1.13.9"';
  const own = await run('check', [`iscsi-tools@${digest}`], { more });

  expect(await run('check', ['iscsi-tools@sha256:abc'])).toMatchObject({ code: 1 });
  expect(`${own.stdout}${own.stderr}`).toContain('is not verified');
});
