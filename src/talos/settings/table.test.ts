import { describe, expect, test } from 'vitest';
import { TALOS_MINORS } from '../../catalog/versions.ts';
import { documentTable, type DocumentTable, type TypeRef } from '../documents/tables.ts';
import * as controlPlane from './rows/control-plane.ts';
import * as host from './rows/host.ts';
import * as keys from './rows/keys.ts';
import * as kubelet from './rows/kubelet.ts';
import * as manifests from './rows/manifests.ts';
import * as network from './rows/network.ts';
import * as registries from './rows/registries.ts';
import * as storage from './rows/storage.ts';
import { legacyField, nameOfSpelling, parseSetting, type SettingMatcher } from './setting.ts';
import { SUCCESSORS } from './successors.ts';
import { ROWS, visibilityOf } from './table.ts';

const TABLES = TALOS_MINORS.map(documentTable);

/** True if the schema has a field at these steps. */
function hasField(table: DocumentTable, type: TypeRef, steps: readonly string[]): boolean {
  const [step, ...rest] = steps;
  if (step === undefined || type.kind === 'any') return true;
  if (type.kind === 'scalar') return false;
  if (type.kind === 'map') return hasField(table, type.of, rest) || hasField(table, type, rest);
  if (type.kind !== 'named') return hasField(table, type.of, steps);

  const shape = table.types.get(type.name);
  if (shape === undefined) return false;
  if (shape.ownFormat || shape.rest !== undefined) return true;
  if (shape.element !== undefined)
    return hasField(table, { kind: shape.go === 'map' ? 'map' : 'list', of: shape.element }, steps);

  return shape.fields.some((field) => field.key === step && hasField(table, field.type, rest));
}

function existsInTalos(spelling: string): boolean {
  const { kind, steps } = parseSetting(nameOfSpelling(spelling));

  return TABLES.some((table) => {
    const root = table.kinds.get(kind)?.root;
    return root !== undefined && hasField(table, { kind: 'named', name: root }, steps);
  });
}

describe.each(TALOS_MINORS)('Talos %s', (minor) => {
  const { kinds, types } = documentTable(minor);

  const hasOwnVisibility = (spelling: string): boolean =>
    ROWS.some(({ setting, visibility }) => visibility !== undefined && setting.has(nameOfSpelling(spelling)));

  test('every kind of document has a row with its visibility', () => {
    const withoutRow = [...kinds.keys()].filter((kind) => kind !== 'v1alpha1' && !hasOwnVisibility(kind));

    expect(withoutRow).toEqual([]);
  });

  test('every section of the old form has a row with its visibility', () => {
    const sections = ['machine', 'cluster'].flatMap((half) => {
      const root = types.get(kinds.get('v1alpha1')?.root ?? '');
      const type = root?.fields.find(({ key }) => key === half)?.type;
      const named = type?.kind === 'pointer' ? type.of : type;
      const fields = named?.kind === 'named' ? (types.get(named.name)?.fields ?? []) : [];
      return fields.map(({ key }) => `${half}.${key}`);
    });

    expect(sections.length).toBeGreaterThan(40);
    expect(sections.filter((section) => !hasOwnVisibility(section))).toEqual([]);
  });
});

test('every spelling in a row, and in a named setting, exists in a version of Talos', () => {
  const named = [controlPlane, host, keys, kubelet, manifests, network, registries, storage]
    .flatMap((file): unknown[] => Object.values(file))
    .filter((value): value is SettingMatcher => typeof value === 'object' && value !== null && 'spellings' in value);
  const spellings = [...ROWS.map(({ setting }) => setting), ...named].flatMap((setting) => setting.spellings);

  const unknown = [...new Set(spellings)].filter((spelling) => !existsInTalos(spelling));

  expect(named.length).toBeGreaterThan(60);
  expect(unknown).toEqual([]);
});

test('no two rows fill the same column for one spelling', () => {
  const cells = ROWS.flatMap(({ setting, ...columns }) =>
    setting.spellings.flatMap((spelling) => Object.keys(columns).map((column) => `${column} of ${spelling}`)),
  );

  expect(cells.filter((cell, index) => cells.indexOf(cell) !== index)).toEqual([]);
});

test('a field of the old form is as visible as its successor', () => {
  const unlike = SUCCESSORS.filter(({ field, kind, path }) => {
    const old = legacyField(field.replace('[NAME]', '[0]'));
    return visibilityOf(old) !== visibilityOf({ document: kind, path });
  });

  expect(unlike).toEqual([]);
});

test.each([
  ['machine.sysctls.vm.max_map_count', 'public'],
  ['machine.sysctls.net.ipv6.conf.all.forwarding', 'public'],
  ['machine.sysctls.net.ipv6.conf.default.stable_secret', 'secret'],
  ['SysctlConfig.params.net/ipv6/conf/eth0.100/stable_secret', 'secret'],
  ['SysctlConfig.params.net.ipv4.tcp_fastopen_key', 'secret'],
  ['machine.files[0].path', 'public'],
  ['machine.files[0].content', 'text'],
  ['machine.registries.mirrors.ghcr.io.endpoints[0]', 'public'],
  ['machine.registries.config.ghcr.io.auth.username', 'text'],
  ['machine.registries.config.ghcr.io.auth.password', 'secret'],
  ['machine.pods[0].spec.containers[0].image', 'public'],
  ['machine.pods[0].spec.containers[0].args[1]', 'text'],
  ['machine.pods[0].spec.aFieldOfTomorrow', 'text'],
  ['machine.aFieldOfTomorrow', 'text'],
  ['AKindOfTomorrow.setting', 'text'],
  ['AKindOfTomorrow.name', 'public'],
  ['WireguardConfig.peers[0].publicKey', 'public'],
  ['WireguardConfig.peers[0].presharedKey', 'secret'],
])('%s is %s', (spelling, visibility) => {
  expect(visibilityOf(nameOfSpelling(spelling))).toBe(visibility);
});
