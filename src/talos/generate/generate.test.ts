import { existsSync, readdirSync, readFileSync } from 'node:fs';
import { expect, test } from 'vitest';
import { fixtures, inputOf } from '../../../test/support/generate-fixtures.ts';
import { isAtLeastMinor } from '../../catalog/version.ts';
import { TALOS_MINORS, type TalosMinor } from '../../catalog/versions.ts';
import { generateConfig } from './generate.ts';
import type { GenerateInput } from './input.ts';

function isRefused(input: GenerateInput): boolean {
  try {
    generateConfig(input);
    return false;
  } catch {
    return true;
  }
}

function expected(minor: TalosMinor, name: string, file: string): string {
  return readFileSync(new URL(`${minor}/${name}/${file}`, fixtures), 'utf8');
}

for (const minor of TALOS_MINORS) {
  const names = readdirSync(new URL(`${minor}/`, fixtures));

  test(`control plane and worker configs match the output of Talos ${minor} byte for byte`, () => {
    const wrong = names.filter((name) => {
      const { input } = inputOf(minor, name);
      if (existsSync(new URL(`${minor}/${name}/error.txt`, fixtures))) return !isRefused(input);
      const { controlplane, worker } = generateConfig(input);
      return (
        controlplane !== expected(minor, name, 'controlplane.yaml') || worker !== expected(minor, name, 'worker.yaml')
      );
    });

    expect(names.length).toBe(isAtLeastMinor(minor, '1.14') ? 55 : 39);
    expect(wrong).toEqual([]);
  });

  test(`the talosconfig is the one that Talos ${minor} writes`, () => {
    const withTalosconfig = names.filter((name) => existsSync(new URL(`${minor}/${name}/talosconfig.yaml`, fixtures)));

    const wrong = withTalosconfig.filter((name) => {
      const { input, asked } = inputOf(minor, name);
      const text = generateConfig(input).talosconfig({ crt: 'FRESH', key: 'FRESH' }, asked.endpointList);
      return text !== expected(minor, name, 'talosconfig.yaml');
    });

    expect(withTalosconfig.length).toBe(5);
    expect(wrong).toEqual([]);
  });
}

test('skipKubernetes is refused for a contract that requires Kubernetes', () => {
  const { input } = inputOf('1.14', 'api-port');
  const options = { skipKubernetes: true };

  expect(() => generateConfig({ ...input, contract: 'v1.12', options })).toThrow(
    'Talos 1.12 cannot be configured without Kubernetes',
  );
  expect(generateConfig({ ...input, contract: 'v1.14', options }).controlplane).not.toContain('KubeClusterConfig');
});

test('the result of a JSON patch is reloaded as in talosctl, which refuses unknown keys and restores the key order', () => {
  const { input } = inputOf('1.11', readdirSync(new URL('1.11/', fixtures))[0] ?? '');
  const plain = { ...input, talos: 'v1.11.6', options: { installDisk: '/dev/sda' } };
  const patched = (path: string): string =>
    generateConfig({ ...plain, patches: { all: [JSON.stringify([{ op: 'add', path, value: { a: 'b' } }])] } }).worker;

  expect(() => patched('/machine/sysctl')).toThrow('sysctl');
  expect(patched('/machine/sysctls')).toBe(
    generateConfig({ ...plain, patches: { all: ['machine: { sysctls: { a: b } }'] } }).worker,
  );
});

test('with findsLinks, a symlinked install disk is selected through disk.symlinks', () => {
  const { input } = inputOf('1.14', 'api-port');
  const disk = (findsLinks: boolean): string =>
    generateConfig({ ...input, patches: {}, options: { installDisk: '/dev/disk/by-id/a', findsLinks } }).worker;

  expect(disk(true)).toContain('"/dev/disk/by-id/a" in disk.symlinks');
  expect(disk(false)).toContain('disk.dev_path == "/dev/disk/by-id/a"');
});
