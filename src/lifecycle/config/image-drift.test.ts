import { expect, test } from 'vitest';
import type { WantedImage } from '../../images/drift.ts';
import { VANILLA_SCHEMATIC_ID } from '../../talos/schematic/schematic.ts';
import { contentGaps, nodeImageDrift } from '../core/plan/image-drift.ts';
import { read, unread, type NodeFacts, type NodeObservation } from '../../observe/facts/observation.ts';
import { factsUnread } from '../../observe/observer/node-facts.ts';

const WANTED: WantedImage = {
  talos: 'v1.13.9',
  schematicId: 'a'.repeat(64),
  extensions: ['amdgpu', 'tailscale'],
  installer: `factory.talos.dev/metal-installer/${'a'.repeat(64)}:v1.13.9`,
};

function observed(facts: Partial<NodeFacts>, kind: 'secure' | 'maintenance' = 'secure'): NodeObservation {
  return {
    node: 'w-1',
    reached: { kind, address: '10.0.4.111' },
    facts: {
      ...factsUnread('not asked'),
      talos: read('v1.13.9', 'Version'),
      schematic: read('a'.repeat(64), 'ExtensionStatuses'),
      extensions: read(['amdgpu', 'tailscale'], 'ExtensionStatuses'),
      systemDisk: read({ devPath: '/dev/sda' }, 'SystemDisk'),
      ...facts,
    },
  };
}

test('a node that runs the desired image has no drift', () => {
  expect(nodeImageDrift(observed({}), WANTED)).toEqual({ kind: 'same' });
});

test('a different schematic of the same version needs an upgrade, and the changed extensions are listed', () => {
  const other = observed({ schematic: read('b'.repeat(64), 'x'), extensions: read(['amdgpu', 'gvisor'], 'x') });
  const found = nodeImageDrift(other, WANTED);

  expect(found.kind === 'differs' && found.drift.text).toEqual([
    'schematic bbbbbbbbbbbb → aaaaaaaaaaaa',
    'extensions +tailscale −gvisor',
  ]);
});

test('drift is still reported if the config already names the desired installer', () => {
  const config = read({ digest: 'x', wantedDigest: 'x', differences: [] }, 'MachineConfigs');
  const found = nodeImageDrift(observed({ schematic: read('b'.repeat(64), 'x'), config }), WANTED);

  expect(found.kind === 'differs' && found.drift.reasons.map(({ kind }) => kind)).toEqual(['schematic', 'config-only']);
});

test('drift is unknown if the installed image could not be read', () => {
  expect(nodeImageDrift(observed({ extensions: unread('timeout') }), WANTED)).toEqual({
    kind: 'unknown',
    why: 'timeout',
  });
  expect(nodeImageDrift(observed({}, 'maintenance'), WANTED).kind).toBe('unknown');
  expect(nodeImageDrift(observed({ systemDisk: read(null, 'SystemDisk') }), WANTED).kind).toBe('unknown');
});

test('a custom installer with no extensions in the spec is compared by version alone', () => {
  const { extensions: _, ...rest } = WANTED;
  const own = { ...rest, installer: 'registry.example/installer:v1.13.9' };

  expect(nodeImageDrift(observed({ schematic: read('b'.repeat(64), 'x') }), own)).toEqual({ kind: 'same' });
  expect(nodeImageDrift(observed({ talos: read('v1.13.5', 'Version') }), own).kind).toBe('differs');
});

test('a missing or extra extension under the right schematic is reported, but causes no upgrade', () => {
  const seen = observed({ extensions: read(['amdgpu', 'gvisor'], 'x') });

  expect(nodeImageDrift(seen, WANTED)).toEqual({ kind: 'same' });
  expect(contentGaps(seen, WANTED)).toEqual([
    'it does not report the extensions tailscale of its schematic',
    'it reports the extensions gvisor, which are not in its schematic',
  ]);
  expect(contentGaps(observed({}), WANTED)).toEqual([]);
});

test('kernel arguments are compared with the running schematic and with the kernel command line', () => {
  const wanted = { ...WANTED, kernelArgs: ['iommu=pt', '-init_on_alloc'] };
  const started = read({ commandLine: ['talos.platform=metal'], ofSchematic: ['mitigations=off'] }, 'KernelCmdlines');
  const other = nodeImageDrift(observed({ schematic: read('b'.repeat(64), 'x'), kernelArgs: started }), wanted);

  expect(other.kind === 'differs' && other.drift.kernelArgs).toEqual({
    added: ['-init_on_alloc', 'iommu=pt'],
    removed: ['mitigations=off'],
    kept: [],
  });
  expect(contentGaps(observed({ kernelArgs: started }), wanted)).toEqual([
    'it was started without the kernel arguments iommu=pt',
  ]);
});

test('a custom installer is compared with the extensions that the spec lists', () => {
  const own = { ...WANTED, installer: `registry.example/installer@sha256:${'c'.repeat(64)}` };
  const found = nodeImageDrift(observed({ extensions: read(['amdgpu'], 'x'), schematic: unread('none') }), own);

  expect(found.kind === 'differs' && found.drift.reasons).toEqual([
    { kind: 'extensions', added: ['tailscale'], removed: [] },
  ]);
});

test('the stock release image matches the empty schematic', () => {
  const plain = {
    ...WANTED,
    schematicId: VANILLA_SCHEMATIC_ID,
    extensions: [],
    installer: `f.example/metal-installer/${VANILLA_SCHEMATIC_ID}:v1.13.9`,
  };

  expect(nodeImageDrift(observed({ schematic: unread('no factory'), extensions: read([], 'x') }), plain)).toEqual({
    kind: 'same',
  });
});
