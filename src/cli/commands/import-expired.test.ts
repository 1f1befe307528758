import { once } from 'node:events';
import { writeFileSync } from 'node:fs';
import { createServer, type AddressInfo } from 'node:net';
import { expect, onTestFinished, test } from 'vitest';
import { CommandFolder } from '../../../test/support/cli-in-process.ts';
import { systemRandom as random } from '../../base/system.ts';
import { generateBundle } from '../../secrets/bundle.ts';
import { createTalosContext, renderTalosconfig } from '../../secrets/talosconfig.ts';

const RECIPIENT = 'age1ql3z7hjy54pw3hyww5ayyfg7zqgvc7w3j2elw8zmrj2kg5sfn9aqmcac8p';
const CONFIG = 'version: v1alpha1\nmachine:\n  type: controlplane\n';
const LONG_AGO = new Date('2023-01-01T12:00:00Z');

test.each<[string, Date, Record<string, string>, RegExp]>([
  [
    'has expired, beside a config',
    LONG_AGO,
    { 'cp.yaml': CONFIG },
    /expired on 2024-01-01[^]*`ichor import talosctl cp\.yaml /,
  ],
  ['has expired, alone', LONG_AGO, {}, /expired on 2024-01-01[^]*machine config or the secrets bundle/],
  ['is valid', new Date(), { 'cp.yaml': CONFIG }, /no endpoint is reachable/],
])('`import cluster` names the reason if no node accepts a talosconfig that %s', async (_, now, files, expected) => {
  const node = createServer((socket) => socket.destroy()).listen(0, '127.0.0.1');
  const folder = new CommandFolder();
  onTestFinished(() => {
    node.close();
    folder.remove();
  });
  await once(node, 'listening');
  const endpoints = [`127.0.0.1:${(node.address() as AddressInfo).port}`];
  const bundle = await generateBundle({ talos: 'v1.6.0', now, random });
  const talosconfig = renderTalosconfig(
    'home',
    await createTalosContext(bundle, { endpoints, roles: ['os:admin'], now, random }),
  );
  for (const [name, text] of Object.entries({ ...files, talosconfig })) writeFileSync(folder.path(name), text);

  const { stderr } = await folder.run(['import', 'cluster', '--talosconfig', 'talosconfig', '--age', RECIPIENT]);

  expect(stderr).toMatch(expected);
});
