import { readFileSync } from 'node:fs';
import { fileURLToPath } from 'node:url';
import { describe, expect, test } from 'vitest';
import { parse } from 'yaml';
import { SOUND, loadSound } from '../../test/support/cluster-file.ts';
import type { SecretsBundle } from '../talos/secrets-bundle.ts';
import { renderNode } from './render.ts';
import { createRenderer } from './renderer.ts';
import { NEXT_TALOS } from '../../test/support/next-release.ts';

const BUNDLE: SecretsBundle = parse(
  readFileSync(fileURLToPath(new URL('../../test/fixtures/secrets/a-contract-1.11.yaml', import.meta.url)), 'utf8'),
);
const PATCHES = `patches:
  - machine: { sysctls: { a: "1" }, udev: { rules: [a] } }
  - { apiVersion: v1alpha1, kind: UserVolumeConfig, name: data, provisioning: { diskSelector: { match: "!system_disk" }, minSize: 1GB } }
  - { apiVersion: v1alpha1, kind: UserVolumeConfig, name: data, provisioning: { maxSize: 2GB } }
  - machine: { udev: { rules: [a] } }
`;
const IMAGE = { installer: 'factory.example/x:1', modules: [{ name: 'nbd' }], sysctls: { b: '2' } };

describe('one renderer for all nodes', () => {
  test.each(['v1.11.6', 'v1.12.11', 'v1.13.9', 'v1.14.0'])(
    'gives each node the same config as rendering it alone, in any order, on Talos %s',
    async (talos) => {
      const text = SOUND.replace('v1.13.9', talos).replace('v1.36.3', 'v1.34.1');
      const cluster = await loadSound(`${text}${PATCHES}`);
      const shared = { cluster, bundle: BUNDLE, features: [] };
      const alone = cluster.nodes.map((node) => renderNode({ ...shared, node, image: IMAGE }));

      for (const nodes of [cluster.nodes, cluster.nodes.toReversed(), [...cluster.nodes, ...cluster.nodes]]) {
        const renderer = createRenderer(shared);
        for (const node of nodes) {
          const rendered = renderer.render(node, IMAGE);
          const expected = alone.find((one) => one.node === node.name);
          expect(rendered.config).toBe(expected?.config);
          expect(rendered.warnings).toEqual(expected?.warnings);
          expect(rendered.documents.map(({ value }) => value)).toEqual(expected?.documents.map(({ value }) => value));
        }
      }
    },
  );

  test('warns on each node about duplicates from a patch, and reports an invalid patch with its position and node', async () => {
    const cluster = await loadSound(`${SOUND}${PATCHES}`);
    const [first, second] = cluster.nodes;
    if (first === undefined || second === undefined) throw new Error('two nodes are needed');

    const renderer = createRenderer({ cluster, bundle: BUNDLE, features: [] });
    const broken = {
      text: 'machine: { sysctls: [1] }\n',
      origin: { layer: { kind: 'cluster' }, where: { file: 'c.yaml', line: 7, column: 3 } },
    } as const;

    expect(renderer.render(first, IMAGE).warnings).toEqual([
      expect.stringContaining('rules now holds the same element'),
    ]);
    expect(renderer.render(second, IMAGE).warnings).toHaveLength(1);

    for (const node of [first, second])
      expect(() => renderer.render({ ...node, patches: [broken] }, IMAGE)).toThrow(
        expect.objectContaining({
          where: broken.origin.where,
          message: expect.stringContaining(`the config of ${node.name}`),
        }),
      );
  });

  test('names the documents that keep a JSON patch from being applied, and where they come from', async () => {
    const cluster = await loadSound(SOUND);
    const [node] = cluster.nodes;
    if (node === undefined) throw new Error('a node is needed');

    const renderer = createRenderer({ cluster, bundle: BUNDLE, features: [] });
    const patch = (text: string, line: number) =>
      ({ text, origin: { layer: { kind: 'cluster' }, where: { file: 'c.yaml', line, column: 3 } } }) as const;
    const patches = [
      patch('apiVersion: v1alpha1\nkind: OOMConfig\nsampleInterval: 1s\n', 7),
      patch('[{"op": "remove", "path": "/machine/token"}]', 8),
    ];

    expect(() => renderer.render({ ...node, patches }, IMAGE)).toThrow(
      expect.objectContaining({
        message: expect.stringMatching(/HostnameConfig.* from Talos itself; .*OOMConfig from the patch at c\.yaml:7$/),
        where: expect.objectContaining({ line: 8 }),
        hint: expect.stringContaining('strategic merge'),
      }),
    );
  });

  test('renders a document kind that is newer than this Ichor, and reports a notice', async () => {
    const cluster = await loadSound(SOUND.replace('v1.13.9', NEXT_TALOS));
    const [node] = cluster.nodes;
    if (node === undefined) throw new Error('a node is needed');

    const text = 'apiVersion: v1alpha1\nkind: QuantumConfig\nname: q\n';
    const patches = [{ text, origin: { layer: { kind: 'cluster' } } } as const];

    const rendered = createRenderer({ cluster, bundle: BUNDLE, features: [] }).render({ ...node, patches }, IMAGE);

    expect(rendered.config).toContain('kind: QuantumConfig');
    expect(rendered.notices.map(({ document }) => document?.kind)).toEqual(['QuantumConfig']);
  });
});
