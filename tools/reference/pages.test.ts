import { readFileSync } from 'node:fs';
import { describe, expect, it } from 'vitest';
import * as library from '../../src/index.ts';
import { EXPORTS, FIELDS, OPERATIONS } from '../../src/reference/library.ts';
import * as simulator from '../../src/sim/index.ts';
import { load, SOUND } from '../../test/support/cluster-file.ts';
import { exportsOf } from './library-page.ts';
import { referencePages } from './pages.ts';

const pages = await referencePages();

describe('the library page', () => {
  it('has a sentence in src/reference/library.ts for every export and operation', () => {
    expect(Object.keys(EXPORTS).toSorted()).toEqual(Object.keys({ ...library, ...simulator }).toSorted());
    expect(Object.keys(OPERATIONS).toSorted()).toEqual(Object.keys(library.operations).toSorted());
  });

  it.each(Object.entries(FIELDS))('names only fields that %s has', (type, fields) => {
    const report = readFileSync('api/ichor.api.md', 'utf8');
    const [declaration] = new RegExp(`interface ${type}\\b[^]*?^\\}`, 'm').exec(report) ?? [];

    for (const field of fields.split('; ')) expect(declaration).toContain(` ${/^\w+\??[:(]/.exec(field)?.[0]}`);
  });

  it('has the signature of every function', () => {
    const listed = [...exportsOf('src/index.ts'), ...exportsOf('src/sim/index.ts')];
    const functions = Object.entries({ ...library, ...simulator }).filter(
      ([name, value]) => typeof value === 'function' && /^[a-z]/.test(name),
    );

    for (const [name] of functions)
      expect(listed.find((one) => one.name === name)?.signature, name).toMatch(/^\([^;]*\): [^;]+$/);
  });
});

it('every link between the generated pages leads to a heading', () => {
  const anchorsOf = (text = '') =>
    [...text.matchAll(/^#+ (.*)$/gm)].map(([, title = '']) =>
      title
        .toLowerCase()
        .replaceAll(/[^\w -]/g, '')
        .replaceAll(' ', '-'),
    );
  const broken = Object.entries(pages).flatMap(([name, text]) =>
    [...text.matchAll(/\]\(([\w.-]*)#([^)]*)\)/g)]
      .filter(([, file, anchor = '']) => !anchorsOf(pages[file || name]).includes(anchor))
      .map(([found]) => `${name}: ${found}`),
  );

  expect(broken).toEqual([]);
});

it('the example of layers gives what its comments say', async () => {
  const [, example] = /## Layers[^]*?```yaml\n([^]*?)```/.exec(pages['cluster-file.md'] ?? '') ?? [];

  const { cluster } = await load(`${SOUND.replace('w-1: { ', 'w-1: { class: storage, ')}${example}`);

  expect(cluster?.nodes[0]).toMatchObject({ image: { extensions: ['iscsi-tools'] }, labels: { tier: 'general' } });
  expect(cluster?.nodes[3]?.image.extensions).toEqual(['iscsi-tools', 'zfs']);
  expect(cluster?.nodes[3]?.labels).toEqual({});
});
