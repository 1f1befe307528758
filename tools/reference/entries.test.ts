/** Every key, rule and consent has its entry in `src/reference/`, and no entry outlives its subject. */
import { readdirSync, readFileSync } from 'node:fs';
import { describe, expect, it } from 'vitest';
import { parse, stringify } from 'yaml';
import * as z from 'zod';
import { FEATURES } from '../../src/catalog/features/features.ts';
import { CONSENT_ACTIONS } from '../../src/lifecycle/core/consent/consent.ts';
import { CONSENTS } from '../../src/reference/consents.ts';
import { VARIABLES } from '../../src/reference/computer.ts';
import { FEATURE_OPTIONS } from '../../src/reference/keys/feature-options.ts';
import { KEYS } from '../../src/reference/keys/keys.ts';
import { RULE_GROUPS, RULES } from '../../src/reference/rules/rules.ts';
import { schemaKeys } from '../../src/spec/schema/keys.ts';
import { load, SOUND } from '../../test/support/cluster-file.ts';

describe('the keys of the cluster file', () => {
  const keys = schemaKeys();
  const documented = keys.filter(({ entry }) => entry in KEYS).filter(({ path, entry }) => path === entry);

  it('each have an entry in src/reference/keys/, and each entry has a key', () => {
    expect([...new Set(keys.map(({ entry }) => entry))].toSorted()).toEqual(Object.keys(KEYS).toSorted());
  });

  it('have examples and defaults that the schema accepts', () => {
    const refused = documented.flatMap(({ entry, schema }) => {
      const [, byDefault, example] = KEYS[entry] ?? [];
      const values = [example ?? '', ...(/^`([^`]*)`/.exec(byDefault ?? '')?.slice(1) ?? [])];
      return values.filter((text) => !z.safeParse(schema, parse(text)).success).map((text) => `${entry}: ${text}`);
    });

    expect(documented).toHaveLength(Object.keys(KEYS).length);
    expect(refused).toEqual([]);
  });

  it('have a description that is a sentence', () => {
    expect(Object.keys(KEYS).filter((key) => !/^[A-Z`].*\.$/.test(KEYS[key]?.[0] ?? ''))).toEqual([]);
  });
});

describe('the options of features', () => {
  const options = FEATURES.flatMap(({ name, options: own }) => Object.keys(own).map((option) => `${name}.${option}`));

  it('each have an entry in src/reference/keys/feature-options.ts', () => {
    expect(options.toSorted()).toEqual(Object.keys(FEATURE_OPTIONS).toSorted());
  });

  it('have examples that the loader accepts', async () => {
    const features: Record<string, object> = {};
    for (const [name, [, example]] of Object.entries(FEATURE_OPTIONS)) {
      const [feature = '', option = ''] = name.split('.');
      features[feature] = { ...features[feature], [option]: parse(example) };
    }

    const { findings } = await load(`${SOUND}${stringify({ features })}`);

    expect(
      findings
        .filter(({ rule }) => /option|invalid|secret-as-text|unknown-key/.test(rule))
        .map(({ message }) => message),
    ).toEqual([]);
  });
});

const src = new URL('../../src/', import.meta.url);
const source = readdirSync(src, { recursive: true, encoding: 'utf8' })
  .filter((file) => /(?<!\.test)\.ts$/.test(file) && !/^(gen|reference|sim)\b/.test(file))
  .map((file) => readFileSync(new URL(file, src), 'utf8'))
  .join('\n');

describe('the rules of findings', () => {
  it('each have one entry in src/reference/rules/', () => {
    const named = [...source.matchAll(/\brule(?::| =) '([a-z0-9-]+)'/g)].map(([, name = '']) => name);

    expect([...new Set(named)].filter((name) => !RULES.has(name))).toEqual([]);
    expect(RULE_GROUPS.flatMap(({ rules }) => Object.keys(rules))).toEqual([...RULES.keys()]);
  });

  it('are all still in the source', () => {
    const words = new Set(source.match(/(?<=')[a-z0-9-]+(?=')/g));
    // `drain-${kind}` and `extension-${kind}`
    const isUsed = (name: string) => words.has(name) || words.has(name.replace(/^(drain|extension)-/, ''));

    expect([...RULES.keys()].filter((name) => !isUsed(name))).toEqual([]);
  });

  it('get a severity in the source only where the table leaves a choice', () => {
    const pairs = [...source.matchAll(/severity: ([^,;{}]*),\s+rule: '([a-z0-9-]+)'/g)].flatMap(
      ([, how = '', name = '']) =>
        (how.match(/(?<=')(error|warning|notice)(?=')/g) ?? []).map((severity) => ({ name, severity })),
    );
    const wrong = pairs.filter(
      ({ name, severity }) =>
        RULES.get(name)?.severity === severity ||
        !new RegExp(`any|${severity}`).test(RULES.get(name)?.severity ?? 'any'),
    );

    expect(pairs.length).toBeGreaterThan(50);
    expect(wrong).toEqual([]);
  });
});

it('every action of --confirm has an entry in src/reference/consents.ts', () => {
  expect(new Set(Object.keys(CONSENTS).map((word) => word.split(':')[0]))).toEqual(new Set(CONSENT_ACTIONS));
});

it('every environment variable that the source reads has an entry in src/reference/computer.ts', () => {
  const read = [...source.matchAll(/\benv\['([A-Z_]+)'\]/g)].map(([, name = '']) => name);
  const listed = Object.keys(VARIABLES).flatMap((names) => names.split(', '));

  expect(read.filter((name) => !listed.includes(name))).toEqual([]);
});
