import { mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterEach, beforeEach, expect, test } from 'vitest';
import { parse } from 'yaml';
import { runInProcess, type CommandResult } from '../../../../test/support/cli-in-process.ts';
import { generateConfig } from '../../../talos/generate/generate.ts';
import type { SecretsBundle } from '../../../talos/secrets-bundle.ts';
import { validateConfig } from '../../../talos/validate/validate.ts';

const bundle: SecretsBundle = parse(
  readFileSync(new URL('../../../../test/fixtures/secrets/a-contract-1.11.yaml', import.meta.url), 'utf8'),
);

/** A typical patch that users apply to all their machines. */
const FOR_ALL = `machine:
  sysctls: { vm.max_map_count: "262144" }
cluster:
  network: { cni: { name: none } }
  # for people
  apiServer: { certSANs: [a.example] }
  proxy: { disabled: true }
`;

let folder = '';
beforeEach(() => {
  folder = mkdtempSync(join(tmpdir(), 'migrate-'));
});
afterEach(() => {
  rmSync(folder, { recursive: true });
});

function migrate(text: string, ...flags: readonly string[]): Promise<CommandResult> {
  writeFileSync(join(folder, 'all.yaml'), text);
  return runInProcess(['config', 'migrate', '--from', 'v1.13.9', '--to', 'v1.14.1', ...flags, 'all.yaml'], folder);
}

function fileIn(name: string): string {
  return readFileSync(join(folder, name), 'utf8');
}

/** Returns Talos' validation errors for the configs of both roles with these patches. */
function refusals(patches: Readonly<Record<'controlplane' | 'worker', readonly string[]>>): readonly string[] {
  const options = { installDisk: '/dev/sda' };
  const configs = generateConfig({
    clusterName: 'demo',
    endpoint: 'https://10.0.0.1:6443',
    talos: 'v1.14.1',
    bundle,
    options,
    patches,
  });

  return [configs.controlplane, configs.worker].flatMap((config) => {
    const { load, errors } = validateConfig(config, { talos: 'v1.14.1', mode: 'metal' });
    return [...load, ...errors].map(({ message }) => message);
  });
}

test('a patch for all nodes stays valid for workers, and its control plane settings move to a separate file', async () => {
  const { code, stderr } = await migrate(FOR_ALL, '--write');

  expect(code).toBe(0);
  expect(stderr).toContain('KubeAPIServerConfig, KubeProxyConfig: only control planes accept this');
  const all = fileIn('all.yaml');
  const own = fileIn('all.controlplane.yaml');
  expect(own).toContain('# for people');
  expect(refusals({ controlplane: [all, own], worker: [all] })).toEqual([]);
  expect(refusals({ controlplane: [], worker: [own] })).not.toEqual([]);
});

test('a control plane patch is not split, and an existing file is not overwritten', async () => {
  writeFileSync(join(folder, 'all.controlplane.yaml'), 'mine');

  const refused = await migrate(FOR_ALL, '--write');
  expect(refused.code).toBe(1);
  expect([fileIn('all.yaml'), fileIn('all.controlplane.yaml')]).toEqual([FOR_ALL, 'mine']);

  expect((await migrate(FOR_ALL, '--write', '--control-planes')).code).toBe(0);
  expect(refusals({ controlplane: [fileIn('all.yaml')], worker: [] })).toEqual([]);
});

test('a JSON patch becomes a strategic merge that uses the documents of the new Talos version', async () => {
  const { code } = await migrate(
    '[{"op": "replace", "path": "/machine/kubelet/registerWithFQDN", "value": true}]',
    '--write',
  );

  expect(code).toBe(0);
  expect(parse(fileIn('all.yaml'))).toEqual({ apiVersion: 'v1alpha1', kind: 'KubeNodeConfig', registerWithFQDN: true });
});

test('a JSON patch that no merge can express is left unchanged, and the error names the operation', async () => {
  const text = '[{"op": "remove", "path": "/machine/certSANs/0"}]';
  const { code, stderr } = await migrate(text, '--write');

  expect(code).toBe(1);
  expect(stderr).toContain('remove /machine/certSANs/0');
  expect(fileIn('all.yaml')).toBe(text);
});
