import { fileURLToPath } from 'node:url';
import { describe, expect, it } from 'vitest';
import { loadPath, loadSound, SOUND } from '../../test/support/cluster-file.ts';
import type { NodeSpec } from './model.ts';
import { createPatchReader, isRecord, type PatchDocument } from './patch-facts.ts';
import type { Path } from './tree.ts';
import { exampleClusters } from '../../test/support/example-names.ts';

const EXAMPLES = fileURLToPath(new URL('../../examples', import.meta.url));

const PATCHES = `patches:
  - machine: { sysctls: { a: "1", 'b.c': 0x10 }, certSANs: [one, two] }
  - # a remark
    machine:
      files:
        - path: /var/a
          permissions: 0o644
          content: |
            two
              lines
      kubelet: { extraArgs: &args { v: 4 } }
  - - { op: add, path: /machine/sysctls/d, value: "1" }
  - { apiVersion: v1alpha1, kind: UserVolumeConfig, name: data }
  - |
    machine: { sysctls: { e: "1" } }
    ---
    { apiVersion: v1alpha1, kind: HostnameConfig, auto: off }
`;

/** Lists every path within a value. */
function pathsIn(value: unknown, path: Path = []): readonly Path[] {
  if (Array.isArray(value)) return [path, ...value.flatMap((item, index) => pathsIn(item, [...path, index]))];
  if (!isRecord(value)) return [path];
  return [path, ...Object.entries(value).flatMap(([key, item]) => pathsIn(item, [...path, key]))];
}

function told(documents: readonly PatchDocument[]): unknown {
  return documents.map(({ kind, name, value, place }) => [
    kind,
    name,
    value,
    pathsIn(value).map((path) => [path, place(path)]),
  ]);
}

/** Returns the node as if each of its patches came from a separate file. */
function asText(node: NodeSpec): NodeSpec {
  return { ...node, patches: node.patches.map(({ text, origin }) => ({ text, origin })) };
}

describe('parsing a patch', () => {
  it('gives the same values and positions whether it is parsed with the cluster file or from its own text', async () => {
    const names = exampleClusters();
    const examples = await Promise.all(names.map((name) => loadPath(`${EXAMPLES}/${name}/cluster.yaml`)));
    const sound = await loadSound(`${SOUND}${PATCHES}`);
    const nodes = [sound, ...examples.flatMap(({ cluster }) => cluster ?? [])].flatMap(
      ({ nodes: [first, ...others] }) => [first, others.at(-1)].flatMap((node) => node ?? []),
    );

    expect(nodes.some(({ patches }) => patches.some(({ written }) => written !== undefined))).toBe(true);
    for (const node of nodes) {
      const read = createPatchReader()(node);
      const fromText = createPatchReader()(asText(node));
      expect(told(read.documents)).toEqual(told(fromText.documents));
      expect(read.broken).toEqual(fromText.broken);
    }
  });
});
