/** The fields of Talos' machine config that hold text, read from the generated tables. */
import type { TalosMinor } from '../../../src/catalog/versions.ts';
import { documentTable, type DocumentTable, type TypeRef } from '../../../src/talos/documents/tables.ts';
import type { Canary } from './planting.ts';

/**
 * Returns each text field as `Kind:key.key`, where `[]` stands for a list's entry and `*` for any key of a map. Enumerations and durations
 * are left out, since Talos' decoder accepts no free text there.
 */
export function textFields(minor: TalosMinor): readonly string[] {
  const table = documentTable(minor);

  return [...table.kinds.values()].flatMap(({ kind, root }) =>
    pathsOfTexts(table, { kind: 'named', name: root }, '')
      .filter((path) => !['apiVersion', 'kind'].includes(path))
      .map((path) => `${kind}:${path}`),
  );
}

/** Whether the canary is the value of this field of `textFields`, or a part of it. */
export function liesInField({ document, path }: Canary, field: string): boolean {
  const pattern = field.replaceAll('.', '\\.').replaceAll('[]', '\\[\\d+]').replaceAll('*', '.+');

  return new RegExp(`^${pattern}(?:$|[.[])`).test(`${document.split('/')[0]}:${path}`);
}

function pathsOfTexts(table: DocumentTable, type: TypeRef, path: string): readonly string[] {
  const below = (key: string): string => (path === '' ? key : `${path}.${key}`);

  if (type.kind === 'any') return [path];
  if (type.kind === 'scalar') return type.name === 'string' || type.name === 'bytes' ? [path] : [];
  if (type.kind === 'pointer') return pathsOfTexts(table, type.of, path);
  if (type.kind === 'list') return pathsOfTexts(table, type.of, `${path}[]`);
  if (type.kind !== 'named') return pathsOfTexts(table, type.of, below('*'));

  const shape = table.types.get(type.name);
  if (shape === undefined || shape.values.length > 0) return [];
  if (shape.ownFormat) return [path];
  if (shape.go === 'string') return [path];
  if (shape.element !== undefined)
    return pathsOfTexts(table, shape.element, shape.go === 'map' ? below('*') : `${path}[]`);

  return [
    ...shape.fields.flatMap((field) => pathsOfTexts(table, field.type, below(field.key))),
    ...(shape.rest === undefined ? [] : pathsOfTexts(table, shape.rest, below('*'))),
  ];
}
