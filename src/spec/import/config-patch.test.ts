import * as fc from 'fast-check';
import { expect, it } from 'vitest';
import { documentOf } from '../../talos/documents-text.ts';
import { applyPatches } from '../../talos/patch/patch.ts';
import { configChanges, patchesOf } from './config-patch.ts';
import { configDifferences } from './differences.ts';

const text = fc.stringMatching(/^[a-z]{1,4}$/);
const map = fc.dictionary(text, text, { maxKeys: 4 });
const config = fc
  .record({
    sysctls: map,
    nodeLabels: map,
    certSANs: fc.uniqueArray(text, { maxLength: 3 }),
    disks: fc.uniqueArray(text, { maxLength: 3 }),
    link: fc.option(fc.integer({ min: 1000, max: 9000 }), { nil: undefined }),
  })
  .map(({ sysctls, nodeLabels, certSANs, disks, link }) => [
    documentOf({
      version: 'v1alpha1',
      machine: {
        type: 'worker',
        token: 'abc',
        sysctls,
        nodeLabels,
        certSANs,
        disks: disks.map((device) => ({ device: `/dev/${device}` })),
      },
    }),
    ...(link === undefined
      ? []
      : [documentOf({ apiVersion: 'v1alpha1', kind: 'LinkConfig', name: 'eno1', mtu: link })]),
  ]);

it('computes a patch that turns any config into any other', async () => {
  await fc.assert(
    fc.property(config, config, (from, to) => {
      const patches = patchesOf(configChanges(from, to)).map((patch) => JSON.stringify(patch));

      expect(configDifferences('n', to, applyPatches(from, patches, 'v1.13.9').documents)).toEqual([]);
    }),
  );
});

const policy = (level: string) => ({ apiVersion: 'audit.k8s.io/v1', kind: 'Policy', rules: [{ level }] });

it.each([
  [{ apiServer: { auditPolicy: policy('Metadata') } }, { apiServer: { auditPolicy: policy('None') } }],
  [{ network: { podSubnets: ['10.244.0.0/16'] } }, { network: { podSubnets: ['10.244.0.0/16', 'fd00::/48'] } }],
])('writes a field whole if Talos replaces it with a patch’s value (%#)', (before, after) => {
  const from = [documentOf({ version: 'v1alpha1', cluster: before })];
  const to = [documentOf({ version: 'v1alpha1', cluster: after })];

  const patches = patchesOf(configChanges(from, to)).map((patch) => JSON.stringify(patch));

  expect(applyPatches(from, patches, 'v1.13.9').documents[0]?.value['cluster']).toMatchObject(after);
});
