import * as fc from 'fast-check';
import { afterAll, describe, expect, test } from 'vitest';
import { TALOS_MINORS, type TalosMinor } from '../../src/catalog/versions.ts';
import { documentTable } from '../../src/talos/documents/tables.ts';
import { contextOfMinor, encodeTyped, readDocuments } from '../../src/talos/values/document.ts';
import { leavesOf, ODD_VALUES } from './odd-values.ts';
import { openOracle } from './oracle.ts';
import { SCALE } from './scale.ts';

/** What a config says after Talos has read it, or that Talos does not. */
function recoded(config: string, minor: TalosMinor): string {
  const context = contextOfMinor(minor);
  try {
    return encodeTyped(readDocuments(config, context), context);
  } catch {
    return 'refused';
  }
}

const SCHEMES = ['http', 'https', 'tcp', 'HTTPS', 'a+b', '1a', '', ':'];
const USERS = ['', '', '', 'a@', 'a:b@', ':@', '@', 'a%40b:c!@', 'a b@', 'a/b@', 'ä@'];
const HOSTS = [
  'h',
  '10.5.0.1',
  '[fd00::1]',
  '[fe80::1%25eth0]',
  '[fe80::1%eth0]',
  '[1.2.3.4]',
  '[::ffff:1.2.3.4]',
  '[a',
  'a]',
  'a[b]',
];
const MORE_HOSTS = [
  '[]',
  'fd00::1',
  'a:b',
  'a:1:2',
  'ä',
  '%C3%A4',
  'a%20b',
  'a%25b',
  '<a>',
  '"a"',
  'a b',
  'a\\b',
  'a{b',
  '',
  'UP',
  'a_b',
  '[::1]x',
];
const PORTS = ['', '', ':6443', ':', ':x', ':-1', ':1:2', ':99999'];
const PATHS = [
  '',
  '/',
  '/a',
  '/a b',
  '/a%20b',
  '/a%2Fb',
  '/%zz',
  '//a',
  '/ä',
  '/a:b',
  '/[a]',
  "/a'b",
  '/*',
  'a',
  'a:b',
  '*',
  '/a%C3%A4%2f',
];
const QUERIES = ['', '', '?', '?a=b', '?a?', '#', '#f', '#f#g', '#a%20b', '#ä', '?a b', '?a#b', '\u0001', '#%'];

const url = fc
  .tuple(
    fc.constantFrom(...SCHEMES),
    fc.constantFrom('://', '://', '://', ':', ':/', ':///', '//'),
    fc.constantFrom(...USERS),
    fc.constantFrom(...HOSTS, ...MORE_HOSTS),
    fc.constantFrom(...PORTS),
    fc.constantFrom(...PATHS),
    fc.constantFrom(...QUERIES),
  )
  .map((parts) => parts.join(''));

const RUNS = 1000 * SCALE;

describe.each(TALOS_MINORS)('Talos %s', (minor) => {
  const oracle = openOracle(`oracle-${minor}`);
  afterAll(async () => oracle?.close());

  test.skipIf(oracle === undefined)(`${RUNS} odd URLs are read and written as its Go does`, async () => {
    await fc.assert(
      fc.property(url, async (text) => {
        const config = `${JSON.stringify({ version: 'v1alpha1', cluster: { controlPlane: { endpoint: text } } })}\n`;
        const answer = await oracle?.ask({ op: 'canonicalise', config });

        expect(recoded(config, minor)).toBe(answer?.stage === undefined ? answer?.text : 'refused');
      }),
      { numRuns: RUNS },
    );
  });

  test.skipIf(oracle === undefined)(
    `odd values at the place of every type are taken and written as Talos does`,
    async () => {
      const stride = Math.max(1, Math.round(10 / SCALE));
      const configs = leavesOf(documentTable(minor)).flatMap((leaf) => ODD_VALUES.map((value) => leaf.write(value)));

      const wrong: string[] = [];
      for (const config of configs.filter((_, index) => index % stride === 0)) {
        const answer = await oracle?.ask({ op: 'canonicalise', config });
        const wanted = answer?.stage === undefined ? answer?.text : 'refused';
        if (recoded(config, minor) !== wanted) wrong.push(config);
      }

      expect(configs.length).toBeGreaterThan(20_000);
      expect(wrong).toEqual([]);
    },
  );
});
