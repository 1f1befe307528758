/** Looks up the type of a machine config field. */
import { NEWEST } from '../../catalog/versions.ts';
import { documentTable, type DocumentTable, type TypeRef } from '../../talos/documents/tables.ts';
import { parseDocument } from '../../talos/settings/setting.ts';

export interface Field {
  /** The document that contains the field, such as `v1alpha1` or `LinkConfig/eth0`. */
  readonly document: string;
  /** The field's path, as keys and list indices. */
  readonly steps: readonly string[];
}

/** Returns `any` if Talos passes the value through verbatim or does not know the field. */
export function fieldKind({ document, steps }: Field): 'string' | 'duration' | 'any' | 'other' {
  // Use the schema of the newest Talos minor, which still has the fields of older minors.
  const table = documentTable(NEWEST.minor);
  const root = table.kinds.get(parseDocument(document).kind)?.root;
  const type = root === undefined ? undefined : typeAt(table, { kind: 'named', name: root }, steps);
  if (type === undefined || type.kind === 'any') return 'any';
  if (type.kind === 'scalar') return type.name === 'string' || type.name === 'duration' ? type.name : 'other';
  if (type.kind !== 'named') return 'other';

  const shape = table.types.get(type.name);
  return shape?.go === 'string' || shape?.ownFormat === true ? 'string' : 'other';
}

function typeAt(table: DocumentTable, type: TypeRef, steps: readonly string[]): TypeRef | undefined {
  if (type.kind === 'pointer') return typeAt(table, type.of, steps);

  const [step, ...rest] = steps;
  if (step === undefined) return type;
  if (type.kind === 'any') return type;
  if (type.kind === 'scalar') return undefined;
  if (type.kind !== 'named') return typeAt(table, type.of, rest);

  const shape = table.types.get(type.name);
  if (shape?.element !== undefined) return typeAt(table, shape.element, rest);

  const field = shape?.fields.find(({ key }) => key === step);
  return field === undefined ? undefined : typeAt(table, field.type, rest);
}
