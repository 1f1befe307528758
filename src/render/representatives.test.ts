import { expect, test } from 'vitest';
import { smallCluster } from '../../test/support/small-cluster.ts';
import type { NodeSpec, Patch } from '../spec/model.ts';
import { representatives } from './representatives.ts';

function chosen(changes: Readonly<Record<string, Partial<NodeSpec>>>): readonly string[] {
  return representatives(smallCluster({ controlPlanes: 3, workers: 3, nodes: changes }).nodes).map(({ name }) => name);
}

function ownPatch(text: string): Patch {
  return {
    text,
    origin: { layer: { kind: 'node', name: 'any' }, where: { file: 'cluster.yaml', line: 1, column: 1 } },
  };
}

test('one control plane and one worker represent all nodes that differ only in names, addresses and numbers', () => {
  const patches = Object.fromEntries(
    ['w-1', 'w-2', 'w-3'].map((name, index) => [
      name,
      { patches: [ownPatch(`machine: { nodeAnnotations: { asset: A${index}, host: ${name} } }`)] },
    ]),
  );

  expect(chosen({})).toEqual(['cp-1', 'w-1']);
  expect(chosen(patches)).toEqual(['cp-1', 'w-1']);
});

test('a node with a patch, a volume, a class or a platform of its own represents only itself', () => {
  const volume = { name: 'data', minSizeBytes: 1n, grow: false, disk: {}, kind: 'user' } as const;

  expect(chosen({ 'w-2': { patches: [ownPatch('machine: {}')] } })).toEqual(['cp-1', 'w-1', 'w-2']);
  expect(
    chosen({ 'cp-3': { volumes: [volume] }, 'w-2': { classes: ['big'] }, 'w-3': { platform: 'nocloud' } }),
  ).toEqual(['cp-1', 'cp-3', 'w-1', 'w-2', 'w-3']);
});

test('VMs that differ only in size share one representative', () => {
  const sized = (gib: bigint): Partial<NodeSpec> => ({
    proxmox: { memoryBytes: gib * 2n ** 30n, hasMoreDisks: false, tags: [] },
  });

  expect(chosen({ 'w-1': sized(4n), 'w-2': sized(8n), 'w-3': sized(16n) })).toEqual(['cp-1', 'w-1']);
});
