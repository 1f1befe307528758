import { expect, test } from 'vitest';
import { configValues } from '../config-values.ts';
import { documentOf } from '../documents-text.ts';
import { applyPatches, patchConfig } from './patch.ts';
import { PatchRefused } from './refusal.ts';
import { NEXT_TALOS } from '../../../test/support/next-release.ts';

const VOLUME = `apiVersion: v1alpha1
kind: UserVolumeConfig
name: data
provisioning:
    diskSelector:
        match: disk.transport == "nvme"
    minSize: 10GB
    maxSize: 100GB
`;
const ENCRYPTED = `apiVersion: v1alpha1
kind: UserVolumeConfig
name: data
encryption:
    provider: luks2
    keys:
        - slot: 0
          nodeID: {}
`;
const SANS =
  'machine: {certSANs: [10.5.0.2], network: {interfaces: [{deviceSelector: {physical: true}, dhcp: true}]}}\n';

test('patching a volume drops its selector and size as in Talos, with warnings', () => {
  const { text, warnings } = patchConfig(VOLUME, [ENCRYPTED], '1.13');

  expect(text).not.toContain('nvme');
  expect(warnings.map(({ kind, path }) => `${kind} ${path}`)).toEqual([
    'lost UserVolumeConfig data.provisioning.diskSelector.match',
    'lost UserVolumeConfig data.provisioning.minSize',
  ]);
});

test('with keepSelectors, a volume keeps the fields that a patch omits, and a percentage replaces bytes', () => {
  const percentage = 'apiVersion: v1alpha1\nkind: UserVolumeConfig\nname: data\nprovisioning: {maxSize: 80%}\n';

  const { text, warnings } = patchConfig(VOLUME, [ENCRYPTED, percentage], '1.13', { keepSelectors: true });

  expect(text).toContain('match: disk.transport == "nvme"\n');
  expect(text).toContain('minSize: 10GB\n    maxSize: 80%\n');
  expect(warnings).toEqual([]);
});

test('applying a patch twice gives warnings about the duplicated list elements', () => {
  const once = patchConfig('version: v1alpha1\nmachine: {type: worker}\n', [SANS], '1.13');
  const twice = patchConfig(once.text, [SANS], '1.13');

  expect(once.warnings).toEqual([]);
  expect(twice.warnings.map(({ kind, path }) => `${kind} ${path}`)).toEqual([
    'repeated machine.certSANs',
    'repeated machine.network.interfaces',
  ]);
});

test('deleting a missing document is refused before 1.14, where Talos crashes, and is a no-op from 1.14 on', () => {
  const removal = 'apiVersion: v1alpha1\nkind: KmsgLogConfig\nname: x\n$patch: delete\n';

  expect(() => patchConfig(VOLUME, [removal], '1.13')).toThrow(PatchRefused);
  expect(patchConfig(VOLUME, [removal], '1.14').text).toBe(VOLUME);
});

test('in-memory documents are patched in the same way as text', () => {
  const documents = [documentOf({ version: 'v1alpha1', machine: { type: 'worker' } })];
  const hostname = 'apiVersion: v1alpha1\nkind: HostnameConfig\nauto: off\nhostname: node-1\n';

  const patched = applyPatches(
    documents,
    [hostname, 'machine: {sysctls: {vm.max_map_count: "262144"}}'],
    '1.13',
  ).documents;

  expect(patched.map(({ kind, value }) => [kind, value])).toEqual([
    [
      undefined,
      {
        version: 'v1alpha1',
        machine: { type: 'worker', token: '', certSANs: [], sysctls: { 'vm.max_map_count': '262144' } },
        cluster: null,
      },
    ],
    ['HostnameConfig', { apiVersion: 'v1alpha1', kind: 'HostnameConfig', auto: 'off', hostname: 'node-1' }],
  ]);
});

test('documents and fields of a Talos newer than the tables are carried through, and merged by key', () => {
  const config = `version: v1alpha1
machine:
    type: worker
    token: ""
    certSANs: []
    quantum: "off"
cluster: null
---
apiVersion: v1beta1
kind: FluxConfig
name: a
zeta: 1
alpha: {b: 2}
`;

  const { text } = patchConfig(config, ['apiVersion: v1beta1\nkind: FluxConfig\nname: a\nalpha: {c: 3}\n'], NEXT_TALOS);

  expect(text).toContain(
    '    quantum: "off"\ncluster: null\n---\napiVersion: v1beta1\nkind: FluxConfig\nname: a\nzeta: 1\nalpha:\n    b: 2\n    c: 3\n',
  );
  expect(() => patchConfig(config, ['machine: {}'], 'v1.14.1')).toThrow(/FluxConfig|quantum/);
});

test('a value that only a Talos newer than the tables understands is carried through', () => {
  const config = 'apiVersion: v1alpha1\nkind: BondConfig\nname: bond0\nlinks: [a]\nbondMode: balance-quantum\n';

  const { text } = patchConfig(
    config,
    ['apiVersion: v1alpha1\nkind: BondConfig\nname: bond0\nmtu: 9000\n'],
    NEXT_TALOS,
  );

  expect(text).toContain('bondMode: balance-quantum\n');
  expect(text).toContain('mtu: 9000\n');
  expect(() => patchConfig(config, ['apiVersion: v1alpha1\nkind: BondConfig\nname: bond0\n'], 'v1.14.1')).toThrow(
    /one of balance-rr/,
  );
});

test('a patch error describes the problem without quoting the value', () => {
  const secret = 'machine: {token: [swordfish]}\n';

  expect(() => patchConfig(VOLUME, [secret], '1.13')).toThrow(
    /^(?!.*swordfish)the patch: line 1: expected a string, got a list$/s,
  );
});

test('a JSON patch is refused if earlier patches added documents, and the error names those patches', () => {
  const config = 'version: v1alpha1\nmachine:\n    type: worker\n';
  const json = '[{"op": "replace", "path": "/machine/type", "value": "controlplane"}]';
  const hostname = 'apiVersion: v1alpha1\nkind: HostnameConfig\nauto: stable\n';

  expect(patchConfig(config, [json, hostname], '1.13').text).toContain('type: controlplane');
  expect(() => patchConfig(config, [hostname, json], '1.13')).toThrow(
    expect.objectContaining({
      message: expect.stringMatching(
        /^patch 2: .*single-document config.*earlier patches added HostnameConfig \(patch 1\)$/,
      ),
      hint: expect.stringContaining('Put the patch before patch 1'),
    }),
  );
  expect(() => patchConfig(`${config}---\n${hostname}`, [json], '1.13')).toThrow(/the config holds 2 documents$/);
});

test('with several patches, the error names the patch that failed', () => {
  const patches = ['machine: {token: a.b}\n', 'machine: {kubelet: {extraArgs: {a: {$patch: delete}}}}\n'];

  expect(() => patchConfig('version: v1alpha1\nmachine: {}\n', ['machine: {}\n', ...patches], '1.13')).toThrow(
    /^patch 3: /,
  );
});

test('kinds, keys and values from a newer Talos pass through with a notice', () => {
  const config =
    'apiVersion: v1alpha1\nkind: BondConfig\nname: bond0\nlinks: [a]\nbondMode: balance-quantum\nfuture: {a: 1}\n';
  const patch = 'apiVersion: v1alpha1\nkind: QuantumConfig\nname: q\n';

  const { notices } = patchConfig(config, [patch], NEXT_TALOS);

  expect(notices.map(({ document, path }) => [document?.kind, path.join('.')].join(' '))).toEqual([
    'BondConfig bondMode',
    'BondConfig future',
    'QuantumConfig ',
  ]);
  expect(notices.every(({ severity }) => severity === 'notice')).toBe(true);
});

test.each([
  ['maps merge by key', 'future: { a: 1 }', 'future: { b: 2 }', { future: { a: 1, b: 2 } }],
  ['a part is deleted', 'future: { a: 1, b: 2 }', 'future: { a: { $patch: delete } }', { future: { b: 2 } }],
  ['a new value replaces a known one', 'port: 1', 'port: auto', { port: 'auto' }],
  ['a known value replaces a new one', 'port: auto', 'port: 1', { port: 1 }],
])('unknown fields and values of a later minor: %s', (_, base, patch, wanted) => {
  const head = 'apiVersion: v1alpha1\nkind: KubePrismConfig\n';

  const { text } = patchConfig(head + base, [head + patch], NEXT_TALOS);

  expect(configValues(text)).toEqual([expect.objectContaining(wanted)]);
});
