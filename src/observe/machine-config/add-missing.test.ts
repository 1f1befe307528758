import * as fc from 'fast-check';
import { describe, expect, test } from 'vitest';
import { parseAllDocuments, stringify } from 'yaml';
import { withAdditions } from './add-missing.ts';
import { leftoversIn, withoutLeftovers } from './extension-leftovers.ts';

const running = `machine:
  type: worker # as it was written
  kernel:
    modules:
      - name: zfs
  sysctls:
    vm.max_map_count: "1"
  network: {}
`;

const service = { apiVersion: 'v1alpha1', kind: 'ExtensionServiceConfig', name: 'tailscale', environment: ['A=1'] };

function documents(text: string): readonly unknown[] {
  return parseAllDocuments(text).map((document): unknown => document.toJS());
}

describe('withAdditions', () => {
  test('adds missing settings, keeps existing values, and does not duplicate list entries', () => {
    const fragments = [
      { machine: { kernel: { modules: [{ name: 'zfs', parameters: ['a=1'] }, { name: 'drbd' }] } } },
      {
        machine: { sysctls: { 'vm.max_map_count': '2', 'vm.nr_hugepages': '1024' }, network: { nameservers: ['on'] } },
      },
      service,
    ];

    const text = withAdditions(running, running, fragments);

    expect(documents(text)).toEqual([
      {
        machine: {
          type: 'worker',
          kernel: { modules: [{ name: 'zfs' }, { name: 'drbd' }] },
          sysctls: { 'vm.max_map_count': '1', 'vm.nr_hugepages': '1024' },
          network: { nameservers: ['on'] },
        },
      },
      service,
    ]);
    expect(text).toContain('# as it was written');
    expect(text).toContain('"on"');
    expect(withAdditions(text, running, fragments)).toBe(text);
  });

  test("includes the user's patches in the added settings", () => {
    const wanted = `machine: {sysctls: {vm.nr_hugepages: "2048"}}\n---\n${stringify({ ...service, environment: ['A=1', 'B=2'] })}`;

    const text = withAdditions(running, wanted, [{ machine: { sysctls: { 'vm.nr_hugepages': '1024' } } }, service]);

    expect(documents(text)).toMatchObject([
      { machine: { sysctls: { 'vm.nr_hugepages': '2048' } } },
      { environment: ['A=1', 'B=2'] },
    ]);
  });

  test('is idempotent for any fragments', async () => {
    const leaf = fc.oneof(fc.string(), fc.integer(), fc.boolean(), fc.array(fc.string()));
    const fragment = fc.dictionary(fc.constantFrom('a', 'b', 'c'), fc.dictionary(fc.constantFrom('d', 'e'), leaf));

    await fc.assert(
      fc.property(fragment, fc.array(fragment), (own, fragments) => {
        const once = withAdditions(stringify({ machine: {}, ...own }), '{}', fragments);

        expect(withAdditions(once, '{}', fragments)).toBe(once);
      }),
      { numRuns: 30 },
    );
  });
});

describe('leftovers', () => {
  const used = `${running}---\n${stringify(service)}---\n${stringify({ ...service, name: 'own' })}`;

  test('are settings for catalogue extensions that the wanted config no longer names', () => {
    const wanted = running.replace('zfs', 'drbd');

    const found = leftoversIn(used, wanted);

    expect(found.map(({ name, extensions }) => [name, extensions])).toEqual([
      ['kernel module zfs', ['zfs']],
      ['ExtensionServiceConfig/tailscale', ['tailscale']],
    ]);
    expect(leftoversIn(used, used)).toEqual([]);
  });

  test('are removed by name, and all other settings stay', () => {
    const text = withoutLeftovers(used, ['kernel module zfs', 'ExtensionServiceConfig/tailscale']);

    expect(documents(text)).toEqual([
      { machine: { type: 'worker', kernel: {}, sysctls: { 'vm.max_map_count': '1' }, network: {} } },
      { ...service, name: 'own' },
    ]);
  });
});
