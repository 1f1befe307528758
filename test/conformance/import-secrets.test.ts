/**
 * No importer writes a secret of the old files into the cluster file, or prints one: each becomes a reference, and the configs stay the
 * same. Only a file or a manifest that the user has written in the clear stays as it is.
 */
import { mkdirSync, mkdtempSync, readdirSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { dirname, join } from 'node:path';
import * as fc from 'fast-check';
import { expect, it } from 'vitest';
import { secretValuesOf } from '../../src/secrets/redact.ts';
import { generateConfig } from '../../src/talos/generate/generate.ts';
import { patchConfig } from '../../src/talos/patch/patch.ts';
import { runInProcess } from '../support/cli-in-process.ts';
import { bundle } from '../support/talhelper-import.ts';
import { SCALE } from './scale.ts';

/** A possible value at a place of a config, with the secret in it. */
type Place = (secret: string) => object;

const wireguard = (privateKey: string): object => ({
  interface: 'wg0',
  wireguard: {
    privateKey,
    peers: [{ publicKey: 'bmXOC+F1FxEMF9dyiK2H5/1SUtzH0JuVo51h2wPfgyo=', allowedIPs: ['10.9.0.0/24'] }],
  },
});
const encryption = (passphrase: string): object => ({
  provider: 'luks2',
  keys: [{ slot: 0, static: { passphrase } }],
});
const secretManifest = (text: string): string =>
  `apiVersion: v1\nkind: Secret\nmetadata: { name: ghcr }\nstringData:\n  login: ${JSON.stringify(text)}\n`;

/** The fields of Talos' own list, and other places where people put secrets. */
const PLACES: Readonly<Record<string, Place>> = {
  password: (password) => ({
    machine: { registries: { config: { 'ghcr.io': { auth: { username: 'me', password } } } } },
  }),
  identityToken: (identityToken) => ({
    machine: { registries: { config: { 'docker.io': { auth: { identityToken } } } } },
  }),
  wireguard: (secret) => ({ machine: { network: { interfaces: [wireguard(secret)] } } }),
  disk: (secret) => ({ machine: { systemDiskEncryption: { state: encryption(secret) } } }),
  environment: (REGISTRY_TOKEN) => ({ machine: { env: { REGISTRY_TOKEN } } }),
  file: (secret) => ({
    machine: {
      files: [
        { path: '/var/etc/a', permissions: 0o600, op: 'create', content: `user = "me"\npassword = "${secret}"\n` },
      ],
    },
  }),
  manifest: (secret) => ({ cluster: { inlineManifests: [{ name: 'ghcr', contents: secretManifest(secret) }] } }),
  tailscale: (secret) => ({
    apiVersion: 'v1alpha1',
    kind: 'ExtensionServiceConfig',
    name: 'tailscale',
    environment: [`TS_AUTHKEY=${secret}`, 'TS_ROUTES=10.0.4.0/24'],
  }),
  siderolink: (secret) => ({
    apiVersion: 'v1alpha1',
    kind: 'SideroLinkConfig',
    apiUrl: `https://link.example/?jointoken=${secret}`,
  }),
};

/** As people choose them: mere digits and words of YAML too. */
const secret = fc.oneof(
  fc.stringMatching(/^[1-9][0-9]{11}$/),
  fc.stringMatching(/^[A-Za-z][A-Za-z0-9+/]{14,30}=$/),
  fc.stringMatching(/^[A-Za-z]{5}[.!~*_-][0-9]{6}[A-Za-z]{5}$/),
);
const secrets = fc.record(Object.fromEntries(Object.keys(PLACES).map((name) => [name, secret])), { requiredKeys: [] });

type Chosen = Readonly<Record<string, string | undefined>>;

function patchesOf(chosen: Chosen): readonly string[] {
  return Object.entries(chosen).flatMap(([name, value]) =>
    value === undefined ? [] : [JSON.stringify(PLACES[name]?.(value))],
  );
}

function configOf(type: 'controlplane' | 'worker', chosen: Chosen): string {
  const made = generateConfig({
    clusterName: 'home',
    endpoint: 'https://10.0.4.11:6443',
    bundle,
    talos: 'v1.13.9',
    kubernetes: 'v1.36.1',
    options: { installDisk: '/dev/sda', installImage: 'ghcr.io/siderolabs/installer:v1.13.9' },
  });
  return patchConfig(made[type], patchesOf(chosen), 'v1.13.9').text;
}

/** With the authority's key starred out, as `os:reader` sees it: such a config gives no bundle. */
function withoutAuthority(config: string): string {
  return config.replace(/^( {4}ca:\n {8}crt: .*\n {8}key: ).*$/m, '$1"******"');
}

/** Each place at least once. */
const EVERYWHERE = Object.fromEntries(Object.keys(PLACES).map((name, index) => [name, `${name}+${index}4711==`]));

type Files = Readonly<Record<string, string>>;
interface Importer {
  readonly args: readonly string[];
  readonly files: (chosen: Chosen) => Files;
  /** The places whose text the user keeps in the clear, and that therefore stay readable. */
  readonly readable?: readonly string[];
  readonly env?: (chosen: Chosen) => Readonly<Record<string, string>>;
}

const talconfig = (patches: readonly string[]): string =>
  JSON.stringify({
    clusterName: 'home',
    talosVersion: 'v1.13.9',
    kubernetesVersion: 'v1.36.1',
    endpoint: 'https://10.0.4.11:6443',
    nodes: [{ hostname: 'cp-1', ipAddress: '10.0.4.11', controlPlane: true, installDisk: '/dev/sda' }],
    patches,
  });

const IMPORTERS: Readonly<Record<string, Importer>> = {
  talosctl: {
    args: ['talosctl', 'configs'],
    files: (chosen) => ({
      'configs/controlplane.yaml': configOf('controlplane', chosen),
      'configs/worker.yaml': configOf('worker', chosen),
    }),
  },
  'talosctl, without an authority': {
    args: ['talosctl', 'configs'],
    files: (chosen) => ({ 'configs/controlplane.yaml': withoutAuthority(configOf('controlplane', chosen)) }),
  },
  matchbox: {
    args: ['matchbox', 'data'],
    files: (chosen) => ({
      'data/groups/cp-1.json': JSON.stringify({
        profile: 'cp',
        selector: { mac: 'bc:24:11:00:01:01' },
        metadata: { password: chosen['password'] ?? 'none' },
      }),
      'data/profiles/cp.json': JSON.stringify({
        boot: {
          kernel: '/assets/talos/v1.13.9/vmlinuz',
          args: [
            `siderolink.api=grpc://link.example?jointoken=${chosen['siderolink'] ?? 'abcdefgh'}`,
            'talos.config=http://10.0.4.2:8080/assets/cp.yaml',
          ],
        },
      }),
      'data/assets/cp.yaml': configOf('controlplane', chosen),
    }),
  },
  terraform: {
    args: ['terraform', 'state.json'],
    files: (chosen) => {
      const values = { node: '10.0.4.11', machine_configuration: configOf('controlplane', chosen) };
      const type = 'talos_machine_configuration_apply';
      const resources = [{ address: `${type}.cp`, mode: 'managed', type, values }];
      return { 'state.json': JSON.stringify({ format_version: '1.0', values: { root_module: { resources } } }) };
    },
  },
  'talhelper, in patches': {
    args: ['talhelper', '.'],
    files: (chosen) => ({ 'talconfig.yaml': talconfig(patchesOf(chosen)) }),
    readable: ['file', 'manifest'],
  },
  'talhelper, in the environment': {
    args: ['talhelper', '.'],
    files: (chosen) => ({
      'talconfig.yaml': talconfig(
        patchesOf(Object.fromEntries(Object.keys(chosen).map((name) => [name, `\${OUR_${name.toUpperCase()}}`]))),
      ),
    }),
    env: (chosen) =>
      Object.fromEntries(
        Object.entries(chosen).map(([name, value = '']) => [`OUR_${name.toUpperCase()}`, value] as const),
      ),
  },
  nodes: {
    args: ['nodes', 'nodes.json'],
    files: (chosen) => ({
      'nodes.json': JSON.stringify({
        controlplanes: [
          { name: 'cp-1', ip: '10.0.4.11', token: chosen['disk'], bmc: { user: 'root', password: chosen['password'] } },
        ],
      }),
    }),
  },
};

async function imported(name: string, chosen: Chosen) {
  const folder = mkdtempSync(join(tmpdir(), 'ichor-import-secrets-'));
  try {
    const importer = IMPORTERS[name];
    if (importer === undefined) throw new Error(`no importer is called ${name}`);

    const { args, files, env } = importer;
    for (const [path, text] of Object.entries(files(chosen))) {
      mkdirSync(dirname(join(folder, path)), { recursive: true });
      writeFileSync(join(folder, path), text);
    }

    const known = new Set(readdirSync(folder));
    const isJson = Object.keys(chosen).length % 2 === 0;
    const output = isJson ? ['--output', 'json'] : [];
    const said = await runInProcess(['import', ...args, '--to', 'cluster.yaml', ...output], folder, env?.(chosen));
    const written = readdirSync(folder).filter((file) => !known.has(file));

    return { said, text: written.map((file) => readFileSync(join(folder, file), 'utf8')).join('\n') };
  } finally {
    rmSync(folder, { recursive: true, force: true });
  }
}

it.each(Object.keys(IMPORTERS))('writes and says no secret: %s', async (name) => {
  await fc.assert(
    fc.property(secrets, async (planted) => {
      const { said, text } = await imported(name, planted);
      const readable = IMPORTERS[name]?.readable ?? [];
      const chosen = Object.fromEntries(Object.entries(planted).filter(([place]) => !readable.includes(place)));
      for (const place of readable) expect(text).toContain(planted[place] ?? '');

      expect(said.code, said.stderr).toBe(text.includes('# Fix:') ? 1 : 0);
      expect(text).toContain('nodes:');
      const all = `${text}\n${said.stdout}\n${said.stderr}`;
      const found = [...Object.values(chosen), ...secretValuesOf(bundle)].filter((value) => all.includes(value ?? '-'));
      expect(found).toEqual([]);
      expect(all).not.toContain('not explained');

      const count = new Set(Object.values(chosen)).size;
      if (name !== 'nodes') expect([...text.matchAll(/^ {2}\w+: \{ env: \w+ \}$/gm)]).toHaveLength(count);
    }),
    { numRuns: 3 * SCALE, seed: 12, endOnFailure: true, examples: [[EVERYWHERE]] },
  );
});
