/** Ichor 0.3 rendered the endpoint's host twice if a patch named it too. */
import { readFileSync } from 'node:fs';
import { expect, test } from 'vitest';
import { parse } from 'yaml';
import { variedFile } from '../../../support/checked.ts';
import { activeText, operatorWorld } from '../../../support/example-world.ts';

const FILE = variedFile(
  'secrets: secrets.yaml, scheduling: true, nodes: { w: null }',
  'patches: [{ machine: { certSANs: [10.0.4.101] }, cluster: { apiServer: { certSANs: [10.0.4.101] } } }]',
);

test('a cluster that runs with repeated certificate names needs no change', async () => {
  const bundle = parse(readFileSync('test/fixtures/secrets/a-contract-1.11.yaml', 'utf8'));
  const current = await operatorWorld({ text: FILE }, { bundle });
  await current.apply();
  const repeated = (await activeText(current, 'cp')).replaceAll(/^ *- 10\.0\.4\.101\n/gm, '$&$&');
  const earlier = await operatorWorld({ text: FILE }, { bundle, configs: new Map([['cp', repeated]]) });
  await earlier.apply();

  const { plan } = await (await operatorWorld({ text: FILE }, { bundle, inside: earlier, prunes: true })).plan();

  expect((await activeText(earlier, 'cp')).match(/- 10\.0\.4\.101$/gm)).toHaveLength(4);
  expect(plan).toMatchObject({ steps: [], differences: [] });
});
