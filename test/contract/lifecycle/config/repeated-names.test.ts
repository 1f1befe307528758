/** Ichor 0.3 rendered the endpoint's host twice if a patch named it too. Its plans and clusters keep working. */
import { expect, test } from 'vitest';
import { renderAll } from '../../../../src/observe/machine-config/render-nodes.ts';
import { canonicalJson, createDigest } from '../../../../src/observe/machine-config/digest.ts';
import { parseBundle } from '../../../../src/secrets/bundle.ts';
import { readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { variedFile } from '../../../support/checked.ts';
import { loadSound } from '../../../support/cluster-file.ts';
import { operatorShell } from '../../../support/operator-shell.ts';
import { sleep } from '../../../../src/base/system.ts';

const FILE = variedFile(
  'secrets: secrets.yaml, scheduling: true, nodes: { w: null }',
  'patches: [{ machine: { certSANs: [10.0.4.101] }, cluster: { apiServer: { certSANs: [10.0.4.101] } } }]',
);

test('a plan that was saved with repeated certificate names runs, and its cluster then needs no change', async () => {
  const { folder, ichor, simulation } = await operatorShell(FILE);
  const bundle = parseBundle(readFileSync(join(folder, 'secrets.yaml'), 'utf8'));
  const cluster = { ...(await loadSound(FILE)), repeatsCertificateNames: true };
  const config = renderAll(cluster, { bundle, features: [] }).get('cp')?.config;
  expect(config?.match(/- 10\.0\.4\.101$/gm)).toHaveLength(4);

  await sleep(simulation.clock, 120_000);
  await ichor('plan --out plan.json', 2);
  const { hasUniqueNames: _, ...plan } = JSON.parse(readFileSync(join(folder, 'plan.json'), 'utf8'));
  const specDigest = createDigest(bundle.cluster.secret)(canonicalJson([['cp', config]]));
  writeFileSync(join(folder, 'plan.json'), JSON.stringify({ ...plan, specDigest }));

  await ichor('apply --plan plan.json');

  expect(await ichor('plan --prune')).toContain('Nothing to do');
});
