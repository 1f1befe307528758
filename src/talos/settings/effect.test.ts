import { describe, expect, test } from 'vitest';
import { effectOf } from './table.ts';
import { effectText } from './effect.ts';
import { TALOS_MINORS } from '../../catalog/versions.ts';
import { documentTable, shapeOf, type DocumentTable } from '../documents/tables.ts';

function textOf(document: string, path: string, talos: string, change: 'added' | 'changed' | 'removed' = 'changed') {
  return effectText(effectOf({ document, path, change }, talos));
}

test.each([
  ['v1alpha1', 'machine.sysctls.vm.max_map_count', 'live', 'live'],
  ['v1alpha1', 'machine.kubelet.extraArgs.max-pods', 'restarts kubelet', 'restarts kubelet'],
  [
    'v1alpha1',
    'machine.kubelet.image',
    'with an upgrade of Kubernetes, or on request',
    'with an upgrade of Kubernetes, or on request',
  ],
  ['v1alpha1', 'cluster.apiServer.extraArgs.v', 'restarts kube-apiserver', 'restarts kube-apiserver'],
  ['v1alpha1', 'cluster.etcd.extraArgs.quota-backend-bytes', 'needs a reboot', 'needs a reboot'],
  ['v1alpha1', 'cluster.etcd.advertisedSubnets[0]', 'needs a reboot', 'needs a reboot'],
  ['v1alpha1', 'machine.udev.rules[0]', 'needs a reboot', 'live'],
  ['v1alpha1', 'machine.baseRuntimeSpecOverrides.process', 'needs a reboot', 'restarts cri'],
  ['v1alpha1', 'machine.files[0].content', 'needs a reboot', 'needs a reboot'],
  ['v1alpha1', 'machine.registries.mirrors.docker.io.endpoints[0]', 'live', 'live'],
  ['v1alpha1', 'machine.registries.config.my.registry.tls.ca', 'live', 'live'],
  ['v1alpha1', 'machine.registries.config.my.registry.auth.password', 'needs a reboot', 'restarts cri'],
  ['v1alpha1', 'machine.network.interfaces[0].addresses[0]', 'changes its network', 'changes its network'],
  ['v1alpha1', 'machine.install.image', 'with its next upgrade', 'with its next upgrade'],
  ['v1alpha1', 'machine.type', 'needs a reset', 'needs a reset'],
  ['VLANConfig/enp1s0.10', 'vlanID', 'changes its network', 'changes its network'],
  ['ExtensionServiceConfig/tailscale', 'environment[0]', 'restarts ext-tailscale', 'restarts ext-tailscale'],
  ['RegistryAuthConfig/my.registry', 'password', 'needs a reboot', 'restarts cri'],
  ['UserVolumeConfig/data', '', 'changes its volumes', 'changes its volumes'],
  ['NewerThanThisConfig', 'anything', 'effect unknown', 'effect unknown'],
])('%s %s: %s up to 1.13, %s from 1.14 on', (document, path, before, after) => {
  expect(['v1.11.6', 'v1.12.11', 'v1.13.9'].map((talos) => textOf(document, path, talos))).toEqual([
    before,
    before,
    before,
  ]);
  expect(textOf(document, path, 'v1.14.1')).toBe(after);
});

test('adding a kernel module applies live, and removing it needs a reboot', () => {
  for (const [document, path] of [
    ['v1alpha1', 'machine.kernel.modules[0]'],
    ['KernelModuleConfig/zfs', ''],
  ] as const) {
    expect(textOf(document, path, 'v1.14.1', 'added')).toBe('live');
    expect(textOf(document, path, 'v1.14.1', 'removed')).toBe('needs a reboot');
  }
});

describe.each(TALOS_MINORS)('Talos %s', (minor) => {
  const table = documentTable(minor);

  test('every document kind has a known effect', () => {
    const kinds = [...table.kinds.keys()].filter((kind) => kind !== 'v1alpha1');

    expect(
      kinds.filter((kind) => effectOf({ document: kind, path: '', change: 'added' }, minor).kind === 'unknown'),
    ).toEqual([]);
  });

  test('every v1alpha1 field has a known effect', () => {
    const root = table.types.get(table.kinds.get('v1alpha1')?.root ?? '');
    const paths = (root?.fields ?? []).flatMap(({ key, type }) =>
      ['machine', 'cluster'].includes(key) ? fieldsOf(table, type).map((inner) => `${key}.${inner}`) : [key],
    );

    expect(paths.length).toBeGreaterThan(40);
    expect(
      paths.filter((path) => effectOf({ document: 'v1alpha1', path, change: 'changed' }, minor).kind === 'unknown'),
    ).toEqual([]);
  });
});

function fieldsOf(table: DocumentTable, type: Parameters<typeof shapeOf>[1]): readonly string[] {
  return (shapeOf(table, type)?.fields ?? []).map(({ key }) => key);
}
