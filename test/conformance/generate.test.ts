import { readFileSync } from 'node:fs';
import * as fc from 'fast-check';
import { afterAll, expect, test } from 'vitest';
import { parse } from 'yaml';
import { isAtLeastMinor } from '../../src/catalog/version.ts';
import { TALOS_MINORS } from '../../src/catalog/versions.ts';
import { generateConfig } from '../../src/talos/generate/generate.ts';
import type { GenerateOptions } from '../../src/talos/generate/input.ts';
import type { SecretsBundle } from '../../src/talos/secrets-bundle.ts';
import { openOracle } from './oracle.ts';
import { SCALE } from './scale.ts';
import { clusterName, contract, endpoint, generateOptions } from './random-config.ts';

const RUNS = 300 * SCALE;
const secrets = ['a-contract-1.11', 'b-contract-1.14', 'c-contract-1.2', 'd-contract-1.14'].map((name) =>
  readFileSync(new URL(`../fixtures/secrets/${name}.yaml`, import.meta.url), 'utf8'),
);
const bundles: ReadonlyMap<string, SecretsBundle> = new Map(secrets.map((text) => [text, parse(text)]));

/** The names under which the oracle knows our options. */
function asked({ certSANs, cni, ...options }: GenerateOptions): Readonly<Record<string, unknown>> {
  return {
    ...options,
    ...(certSANs !== undefined && { additionalSANs: certSANs }),
    ...(cni !== undefined && { cniName: cni.name, cniURLs: cni.urls }),
  };
}

for (const minor of TALOS_MINORS) {
  const oracle = openOracle(`oracle-${minor}`);
  afterAll(async () => oracle?.close());

  test.skipIf(oracle === undefined)(
    `${RUNS} random clusters are generated as Talos ${minor} generates them`,
    async () => {
      const input = fc.record({
        contract,
        clusterName,
        endpoint,
        kubernetesVersion: fc.constantFrom('1.34.1', 'v1.33.0', ...(isAtLeastMinor(minor, '1.14') ? [] : [''])),
        options: generateOptions,
        secrets: fc.constantFrom(...secrets),
      });

      await fc.assert(
        fc.property(input, async (drawn) => {
          const bundle = bundles.get(drawn.secrets);
          if (bundle === undefined) throw new Error('the bundle was not read');

          const theirs = await oracle?.ask({
            op: 'generate',
            ...drawn,
            options: asked(drawn.options),
          });

          const ours = generateConfig({ ...drawn, bundle, talos: `v${minor}.0`, kubernetes: drawn.kubernetesVersion });

          expect(theirs?.error).toBeUndefined();
          expect(ours.controlplane).toBe(theirs?.controlplane);
          expect(ours.worker).toBe(theirs?.worker);
        }),
        { numRuns: RUNS },
      );
    },
  );
}
