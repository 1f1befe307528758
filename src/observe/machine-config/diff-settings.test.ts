import * as fc from 'fast-check';
import { describe, expect, test } from 'vitest';
import { encodeDocumentsFor, documentOf } from '../../talos/documents-text.ts';
import { canonicalConfig } from './canonical.ts';
import { settingIdsIn, settingDifferences, withSettings } from './diff.ts';

const TALOS = 'v1.13.9';

interface Wish {
  readonly sysctls?: Readonly<Record<string, string>>;
  readonly sans?: readonly string[];
  readonly mounts?: Readonly<Record<string, string>>;
  readonly maxPods?: number | undefined;
  readonly servers?: readonly string[] | undefined;
}

function configOf({ sysctls = {}, sans = [], mounts = {}, maxPods, servers }: Wish): string {
  const extraMounts = Object.entries(mounts).map(([destination, source]) => ({
    destination,
    type: 'bind',
    source,
    options: ['bind'],
  }));
  const kubelet = { ...(maxPods === undefined ? {} : { extraConfig: { maxPods } }), extraMounts };
  const machine = { type: 'worker', certSANs: sans, kubelet, ...(Object.keys(sysctls).length > 0 ? { sysctls } : {}) };
  const time = { apiVersion: 'v1alpha1', kind: 'TimeSyncConfig', ntp: { servers: servers ?? [] } };
  const documents = [{ version: 'v1alpha1', machine }, ...(servers === undefined ? [] : [time])];

  return encodeDocumentsFor(documents.map(documentOf), TALOS);
}

function paths(running: Wish, wanted: Wish): readonly string[] {
  return settingDifferences(configOf(running), configOf(wanted)).map(({ path, change }) => `${change} ${path}`);
}

describe('listing differences', () => {
  test.each<readonly [string, Wish, Wish, readonly string[]]>([
    [
      'each setting of an added section',
      {},
      { sysctls: { a: '1', b: '2' } },
      ['added machine.sysctls.a', 'added machine.sysctls.b'],
    ],
    ['each setting of a removed section', { sysctls: { a: '1' } }, {}, ['removed machine.sysctls.a']],
    [
      'an entry of a list, at any position',
      { sans: ['a', 'b', 'c'] },
      { sans: ['b', 'd', 'c'] },
      ['added machine.certSANs[1]', 'removed machine.certSANs[0]'],
    ],
    ['the order of a list', { sans: ['a', 'b'] }, { sans: ['b', 'a'] }, ['changed machine.certSANs']],
    [
      'a field of an entry that has a name',
      { mounts: { '/a': '/x', '/b': '/y' } },
      { mounts: { '/b': '/z', '/a': '/x' } },
      ['changed machine.kubelet.extraMounts[0].source', 'changed machine.kubelet.extraMounts'],
    ],
    ['a document', {}, { servers: ['pool.ntp.org'] }, ['added ']],
  ])('%s', (_, running, wanted, expected) => {
    expect(paths(running, wanted)).toEqual(expected);
  });
});

describe('applying selected settings', () => {
  test('only the selected settings are applied, and unchanged documents keep their text', () => {
    const running = `${configOf({ sysctls: { a: '1', mine: '7' }, sans: ['live'] })}---\n# a note\napiVersion: v1alpha1\nkind: TimeSyncConfig\nntp:\n  servers: [a]\n`;
    const wanted = configOf({ sysctls: { a: '2', b: '3' }, sans: ['x'], servers: ['a'] });

    const next = withSettings(running, wanted, { talos: TALOS, takes: ({ change }) => change !== 'removed' });

    expect(next).toContain('# a note\n');
    expect(settingDifferences(next, wanted).map(({ path, change }) => `${change} ${path}`)).toEqual([
      'removed machine.certSANs[1]',
      'removed machine.sysctls.mine',
    ]);
  });

  test('applying all differences gives the wanted config, applying none changes nothing, and no applied difference remains', async () => {
    const names = fc.constantFrom('a', 'b', 'c', 'd');
    const wish = fc.record({
      sysctls: fc.dictionary(names, fc.constantFrom('1', '2')),
      sans: fc.uniqueArray(names),
      mounts: fc.dictionary(names, fc.constantFrom('/x', '/y')),
      maxPods: fc.option(fc.integer({ min: 1, max: 3 }), { nil: undefined }),
      servers: fc.option(fc.uniqueArray(names, { minLength: 1 }), { nil: undefined }),
    });
    await fc.assert(
      fc.property(wish, wish, fc.func(fc.boolean()), (before, after, chooses) => {
        const running = configOf(before);
        const wanted = configOf(after);
        const all = settingDifferences(running, wanted);
        const chosen = new Set(
          all.filter(({ place }) => chooses(place)).map(({ place, change }) => `${place} ${change}`),
        );

        const removed = all.filter(({ change }) => change === 'removed').map(({ place }) => place);
        expect(settingIdsIn(running)).toEqual(expect.arrayContaining(removed));
        expect(all.length === 0).toBe(canonicalConfig(running) === canonicalConfig(wanted));
        expect(canonicalConfig(withSettings(running, wanted, { talos: TALOS, takes: () => true }))).toBe(
          canonicalConfig(wanted),
        );
        expect(withSettings(running, wanted, { talos: TALOS, takes: () => false })).toBe(running);

        const next = withSettings(running, wanted, {
          talos: TALOS,
          takes: ({ place, change }) => chosen.has(`${place} ${change}`),
        });
        const left = settingDifferences(next, wanted).map(({ place, change }) => `${place} ${change}`);
        expect(left.filter((key) => chosen.has(key))).toEqual([]);
      }),
    );
  });

  test("a list entry's setting id does not depend on its position", () => {
    const places = settingIdsIn(configOf({ sans: ['x', 'live'], sysctls: { a: '1' } }));
    const [removed] = settingDifferences(configOf({ sans: ['live'] }), configOf({ sans: [] }));

    expect(places).toContain(removed?.place);
  });

  test('a field removed from a list entry also has a setting id', () => {
    const mount = (fields: string): string =>
      `machine: { kubelet: { extraMounts: [{ destination: /a, source: /x${fields} }] } }`;
    const before = mount(', options: [bind, rw], type: bind');

    const removed = settingDifferences(before, mount(''));

    expect(removed.map(({ path }) => path)).toEqual([
      'machine.kubelet.extraMounts[0].options[0]',
      'machine.kubelet.extraMounts[0].options[1]',
      'machine.kubelet.extraMounts[0].type',
    ]);
    expect(settingIdsIn(before)).toEqual(expect.arrayContaining(removed.map(({ place }) => place)));
  });
});

test.each([
  ['node rbac', 'node deny rbac', 'node deny rbac'],
  ['node rbac', 'rbac node', 'rbac node'],
  ['own node rbac', 'rbac node', 'own rbac node'],
])('running authorizers `%s` and wanted authorizers `%s` give the order `%s`', (running, wanted, expected) => {
  const config = (names: string): string =>
    names
      .split(' ')
      .map((name) => `apiVersion: v1alpha1\nkind: KubeAuthorizerConfig\nname: ${name}\ntype: RBAC\n`)
      .join('---\n');

  const sent = withSettings(config(running), config(wanted), {
    talos: 'v1.14.1',
    takes: ({ change }) => change !== 'removed',
  });

  expect(sent).toBe(config(expected));
});
