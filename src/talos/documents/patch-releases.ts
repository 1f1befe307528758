/**
 * Schema differences between patch releases. Each table comes from one release, but a node on an earlier one rejects later fields. Sources:
 * Talos' history of `pkg/machinery/config`, and of `siderolabs/gen` for argument lists.
 */
import { isAtLeastMinor } from '../../catalog/version.ts';
import { isBeyondTables, type TalosMinor } from '../../catalog/versions.ts';
import { documentTable } from './tables.ts';
import type { DocumentTable, FieldShape, TypeShape } from './tables.ts';

interface Change {
  readonly minor: TalosMinor;
  /** The first patch release with the change. */
  readonly since: number;
  readonly type: string;
  /** `after` and `before` adapt the table's shape to releases with and without the change. */
  readonly after?: (shape: TypeShape) => TypeShape;
  readonly before?: (shape: TypeShape) => TypeShape;
}

const STRICT_ORDERING: FieldShape = {
  key: 'strictCgroupClassOrdering',
  type: { kind: 'pointer', of: { kind: 'scalar', name: 'bool' } },
  omitEmpty: true,
  replace: false,
};

const HEALTH_PORT: FieldShape = {
  key: 'healthzPort',
  type: { kind: 'scalar', name: 'uint16' },
  omitEmpty: true,
  replace: false,
};

const CHANGES: readonly Change[] = [
  // Earlier releases accept only the number, not names such as `active`.
  {
    minor: '1.12',
    since: 2,
    type: 'network.BondConfigV1Alpha1',
    before: withType('failOverMac', { kind: 'pointer', of: { kind: 'scalar', name: 'uint8' } }),
  },
  { minor: '1.12', since: 4, type: 'v1alpha1.KubeSpanFilters', before: withoutField('excludeAdvertisedNetworks') },
  {
    minor: '1.12',
    since: 9,
    type: 'runtime.OOMV1Alpha1',
    after: withField(STRICT_ORDERING, 'cgroupRankingExpression'),
  },
  { minor: '1.13', since: 4, type: 'runtime.OOMV1Alpha1', before: withoutField('strictCgroupClassOrdering') },
  { minor: '1.13', since: 6, type: 'v1alpha1.ArgValue', before: (shape) => ({ ...shape, refusesLists: true }) },
  // The table comes from the release candidate, which lacks this key.
  {
    minor: '1.15',
    since: 0,
    type: 'k8s.KubeFlannelCNIConfigV1Alpha1',
    after: withField(HEALTH_PORT, 'kubeNetworkPoliciesArgs'),
  },
];

/** A version's patch number. Infinity if it has none or is newer than the tables. */
export function patchNumber(talos: string): number {
  const patch = /^v?[0-9]+\.[0-9]+\.([0-9]+)/.exec(talos)?.[1];
  return patch === undefined || isBeyondTables(talos) ? Number.POSITIVE_INFINITY : Number(patch);
}

/** The first patch release with a change, for each minor that got it as a backport. */
export type Backports = Readonly<Partial<Record<TalosMinor, number>>>;

/** True if the release has a change that came with these patch releases. Every later minor has it from the start. */
export function hasBackport(minor: TalosMinor, patch: number, backports: Backports): boolean {
  const first = backports[minor];
  return first === undefined ? Object.keys(backports).every((other) => isAtLeastMinor(minor, other)) : patch >= first;
}

const adaptedTables = new Map<string, DocumentTable>();

/** The document table, adapted to one patch release. */
export function documentTableOf(minor: TalosMinor, patch: number): DocumentTable {
  const edits = CHANGES.flatMap((change) => {
    const edit = patch >= change.since ? change.after : change.before;
    return change.minor === minor && edit !== undefined ? [{ type: change.type, edit }] : [];
  });
  const table = documentTable(minor);
  if (edits.length === 0) return table;

  const key = `${minor} ${edits.map(({ type }) => type).join(' ')}`;
  const known = adaptedTables.get(key);
  if (known !== undefined) return known;

  const edited = new Map<string, TypeShape>();
  const types = { get: (name: string): TypeShape | undefined => edited.get(name) ?? table.types.get(name) };

  for (const { type, edit } of edits) {
    const shape = types.get(type);
    if (shape !== undefined) edited.set(type, edit(shape));
  }

  const adaptedTable = { ...table, types };
  adaptedTables.set(key, adaptedTable);
  return adaptedTable;
}

function withoutField(key: string): (shape: TypeShape) => TypeShape {
  return (shape) => ({ ...shape, fields: shape.fields.filter((field) => field.key !== key) });
}

function withField(field: FieldShape, after: string): (shape: TypeShape) => TypeShape {
  return (shape) => {
    const at = shape.fields.findIndex(({ key }) => key === after) + 1;
    return { ...shape, fields: shape.fields.toSpliced(at, 0, field) };
  };
}

function withType(key: string, type: FieldShape['type']): (shape: TypeShape) => TypeShape {
  return (shape) => ({
    ...shape,
    fields: shape.fields.map((field) => (field.key === key ? { ...field, type } : field)),
  });
}
