import { readFileSync } from 'node:fs';
import { afterAll, expect, test } from 'vitest';
import { TALOS_MINORS } from '../../src/catalog/versions.ts';
import { parseBundle } from '../../src/secrets/bundle.ts';
import { assertTalosAcceptsBundle } from '../../src/secrets/bundle-check.ts';
import { generateConfig } from '../../src/talos/generate/generate.ts';
import { openOracle } from './oracle.ts';

const BUNDLE = readFileSync('test/fixtures/secrets/a-contract-1.11.yaml', 'utf8');
const OTHER = readFileSync('test/fixtures/secrets/b-contract-1.14.yaml', 'utf8');
const keyOf = (text: string): string => /k8s:\n +crt: .*\n +key: (.*)/.exec(text)?.[1] ?? '';

const BUNDLES: readonly (readonly [string, string])[] = [
  ['as it is', BUNDLE],
  ['with an aescbc secret', BUNDLE.replace('secretboxencryptionsecret', 'aescbcencryptionsecret')],
  [
    'with both secrets',
    BUNDLE.replace(/( +)secretboxencryptionsecret: .*/, '$&\n$1aescbcencryptionsecret: Zm9vYmFyYmF6Zm9v'),
  ],
  ['with neither', BUNDLE.replace(/ +secretboxencryptionsecret: .*\n/, '')],
  ['with a short secret', BUNDLE.replace(/(secretboxencryptionsecret: ).*/, '$1Zm9v')],
  ['with the key of another authority', BUNDLE.replace(keyOf(BUNDLE), keyOf(OTHER))],
];

function isRefused(text: string): boolean {
  try {
    assertTalosAcceptsBundle(parseBundle(text), 'secrets.yaml');
    return false;
  } catch {
    return true;
  }
}

for (const minor of TALOS_MINORS) {
  const oracle = openOracle(`oracle-${minor}`);
  afterAll(async () => oracle?.close());

  test.skipIf(oracle === undefined).each(BUNDLES)(
    `Talos ${minor} judges a bundle %s as Ichor does, and makes the same of it`,
    async (_, text) => {
      for (const contract of ['v1.2', `v${minor}`]) {
        const judged = await oracle?.ask({ op: 'secrets', secrets: text, contract });
        const made = await oracle?.ask({
          op: 'generate',
          contract,
          clusterName: 'a',
          endpoint: 'https://a:6443',
          kubernetesVersion: '1.33.0',
          secrets: text,
          options: {},
        });

        const ours = generateConfig({
          clusterName: 'a',
          endpoint: 'https://a:6443',
          bundle: parseBundle(text),
          talos: `v${minor}`,
          contract,
          kubernetes: 'v1.33.0',
        });

        expect(isRefused(text)).toBe(judged?.stage !== undefined);
        expect(ours.controlplane).toBe(made?.controlplane);
        expect(ours.worker).toBe(made?.worker);
      }
    },
  );
}
