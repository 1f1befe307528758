/** Downloads behind a proxy. Only the proxy can resolve the factory's host name. */
import { writeFileSync } from 'node:fs';
import { createServer } from 'node:http';
import { getRequestListener } from '@hono/node-server';
import { afterAll, beforeEach, expect, it } from 'vitest';
import { CommandFolder } from '../../../../test/support/cli-in-process.ts';
import { listenOnLoopback, startProxy } from '../../../../test/support/http-proxy.ts';
import { wallClock } from '../../../base/system.ts';
import { createSimFactory } from '../../../sim/factory/factory.ts';

const listener = getRequestListener(createSimFactory({ clock: wallClock }).app.fetch);
// Client and server share this process. Under load, a short timeout would close an idle socket just as the client reuses it.
const server = createServer({ keepAliveTimeout: 600_000 }, (request, response) => void listener(request, response));
const port = await listenOnLoopback(server);
const proxy = await startProxy({ 'factory.invalid': port }, 'me:secret');
const address = `http://me:secret@${proxy.address}`;
const folder = new CommandFolder();

beforeEach(() => void proxy.asked.splice(0));

afterAll(() => {
  proxy.close();
  server.closeAllConnections();
  server.close();
  folder.remove();
});

function submit(factory: string, env: Readonly<Record<string, string>>) {
  writeFileSync(
    folder.path('cluster.yaml'),
    `ichor: 1
name: lab
endpoint: https://10.0.4.101:6443
talos: v1.13.9
kubernetes: v1.36.3
network: { subnet: 10.0.4.0/24, gateway: 10.0.4.1 }
image: { factory: "${factory}", extensions: [iscsi-tools] }
nodes:
  cp-1: { role: controlplane, address: 10.0.4.101, mac: "00:23:24:00:00:01", install: { disk: { serial: S1 } } }
`,
  );
  return folder.run(['image', 'submit'], env);
}

it("a factory is reached through HTTP_PROXY, with the proxy's credentials", async () => {
  const result = await submit('http://factory.invalid', { HTTP_PROXY: address });

  expect(result, result.stderr).toMatchObject({ code: 0 });
  expect(proxy.asked).toContain('POST http://factory.invalid/schematics');
});

it('HTTPS is tunnelled through HTTPS_PROXY, and a refusal names the proxy without its credentials', async () => {
  const { stderr } = await submit('https://factory.invalid', { HTTPS_PROXY: address });

  expect(proxy.asked).toContain('CONNECT factory.invalid:443');
  expect(stderr).toContain(`http://${proxy.address}`);
  expect(stderr).toContain('403');
  expect(stderr).not.toContain('secret');
});

it('a factory on this computer is reached directly', async () => {
  expect(await submit(`http://127.0.0.1:${port}`, { HTTP_PROXY: address })).toMatchObject({ code: 0 });
  expect(proxy.asked).toEqual([]);
});
