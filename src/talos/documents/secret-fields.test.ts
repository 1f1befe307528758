import { expect, it } from 'vitest';
import { TALOS_MINORS } from '../../catalog/versions.ts';
import { isEtcdKind } from '../etcd-documents.ts';
import { isBundleField, secretFieldPaths, secretFieldsIn } from './secret-fields.ts';
import { documentTable, type DocumentTable, type TypeRef } from './tables.ts';

/** True if the table has a field at this path. */
function exists(table: DocumentTable, type: TypeRef, path: readonly string[]): boolean {
  const [step, ...rest] = path;
  // Keys below `**` are defined by Kubernetes, not by Talos.
  if (step === undefined || step === '**' || type.kind === 'any') return true;
  if (type.kind === 'scalar') return false;
  if (type.kind === 'pointer') return exists(table, type.of, path);
  if (type.kind !== 'named') return step.startsWith('*') && exists(table, type.of, rest);
  const shape = table.types.get(type.name);
  if (shape === undefined) return false;
  if (shape.ownFormat) return true;
  if (shape.element !== undefined) return exists(table, { kind: 'list', of: shape.element }, path);
  const fields = shape.fields.filter(({ key }) => key === step || step === '*');
  return fields.some((field) => exists(table, field.type, rest));
}

it.each(
  secretFieldPaths()
    .filter(({ kind }) => !isEtcdKind(kind))
    .map(({ kind, path }) => [kind, path.join('.'), path] as const),
)('the secret field %s %s exists in Talos', (kind, _, path) => {
  const found = TALOS_MINORS.map(documentTable).some((table) => {
    const root = table.kinds.get(kind)?.root;
    return root !== undefined && exists(table, { kind: 'named', name: root }, path);
  });

  expect(found).toBe(true);
});

it('the values of secret fields are found inside nested lists and maps', () => {
  const document = {
    machine: {
      token: 'p0',
      registries: { config: { 'ghcr.io': { auth: { username: 'me', password: 'p1' } } } },
      network: { interfaces: [{ interface: 'wg0', wireguard: { privateKey: 'p2' } }] },
      systemDiskEncryption: { state: { keys: [{ slot: 0, static: { passphrase: 12_345 } }] } },
    },
  };

  expect(secretFieldsIn('v1alpha1', document).map(({ text }) => text)).toEqual(['p1', 'p2', '12345', 'p0']);
  expect(isBundleField('v1alpha1', ['machine', 'token'])).toBe(true);
  expect(isBundleField('v1alpha1', ['machine', 'ca', 'key'])).toBe(true);
  expect(isBundleField('v1alpha1', ['machine', 'type'])).toBe(false);
});
