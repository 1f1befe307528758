import { expect, test } from 'vitest';
import { SOUND } from '../../../test/support/cluster-file.ts';
import { systemRandom } from '../../base/system.ts';
import { generateBundle } from '../../secrets/bundle.ts';
import { hasErrors, loadCluster, planImage, renderCluster, renderNode, type Finding } from './files.ts';

const load = () => loadCluster({ path: 'cluster.yaml', readFile: () => SOUND });

test.each(['error', 'warning'] as const)("a caller's own %s gets a code frame", async (severity) => {
  const where = { file: 'cluster.yaml', line: 2, column: 1 };
  const own: Finding = { severity, rule: 'our-policy', message: 'against our policy', where };

  const findings = (await load()).framed([own]);

  expect(findings).toEqual([{ ...own, frame: expect.stringContaining('name:') }]);
  expect(hasErrors(findings)).toBe(severity === 'error');
});

test('the promised fields are enough to render a node, but not to make up a cluster', async () => {
  const { cluster } = await load();
  const [node] = cluster?.nodes ?? [];
  if (cluster === undefined || node === undefined) throw new Error('the file does not load');

  const { talos } = cluster;
  const bundle = await generateBundle({ talos, now: new Date(), random: systemRandom });
  const { urls, modules, sysctls } = planImage({ talos, arch: 'amd64', platform: 'metal' });
  const image = { installer: urls.installer, modules, sysctls };

  expect(renderNode({ cluster, node, bundle, image, features: [] }).config).toContain(urls.installer);
  expect([...(await renderCluster(cluster, { bundle })).keys()]).toContain(node.name);
  await expect(renderCluster(JSON.parse(JSON.stringify(cluster)), { bundle })).rejects.toMatchObject({
    code: 'invalid-input',
  });
});
