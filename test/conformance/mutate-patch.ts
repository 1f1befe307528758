/**
 * Patches as people write them wrong: recorded ones with `$patch` at odd places, operations that miss, other orders, other targets, and
 * all that can be done to YAML.
 */
import { parseAllDocuments, stringify, visit } from 'yaml';
import type { Document, YAMLMap } from 'yaml';
import { mutated } from './mutate.ts';
import type { Draw, Material } from './mutate.ts';
import { rewritten } from './mutate-text.ts';

export interface PatchCase {
  readonly config: string;
  readonly patches: readonly string[];
}

export function mutatedPatch(cases: readonly PatchCase[], material: Material, draw: Draw): PatchCase {
  const chosen = draw.from(cases);
  try {
    return spoilt(chosen, cases, material, draw);
  } catch {
    // Some hold references that lead nowhere, which no YAML library writes again.
    return chosen;
  }
}

function spoilt(
  { config, patches }: PatchCase,
  cases: readonly PatchCase[],
  material: Material,
  draw: Draw,
): PatchCase {
  const at = draw.below(Math.max(1, patches.length));
  const patch = patches[at] ?? '';
  const withPatch = (text: string): PatchCase => ({ config, patches: patches.toSpliced(at, 1, text) });

  switch (draw.below(11)) {
    case 0:
      return { config, patches: patches.toReversed() };
    case 1:
      return { config, patches: [...patches, ...draw.from(cases).patches] };
    case 2:
      return { config: draw.from(cases).config, patches };
    case 3:
      return { config, patches: [...patches, patch] };
    case 4:
      return withPatch(mutated(patch, material, draw));
    case 5:
      return { config: mutated(config, material, draw), patches };
    case 6:
    case 7:
      return withPatch(rewritten(patch, material.bases, draw));
    case 8:
      return withPatch(operations(config, draw));
    default:
      return withPatch(withDirective(patch, draw));
  }
}

const DIRECTIVES: readonly (readonly [string, unknown])[] = [
  ['$patch', 'delete'],
  ['$patch', 'delete'],
  ['$patch', 'delete'],
  ['$patch', 'replace'],
  ['$patch', 'merge'],
  ['$patch', ''],
  ['$patch', null],
  ['$patch', true],
  ['$patch', { a: 'delete' }],
  ['$retainKeys', ['a']],
  ['$setElementOrder', []],
];

/** In any map of the patch, alone or beside what is there. */
function withDirective(patch: string, draw: Draw): string {
  const documents = parseAllDocuments(patch, { uniqueKeys: false }).filter(
    (one): one is Document.Parsed => 'contents' in one,
  );
  const maps: YAMLMap[] = [];

  for (const document of documents) {
    visit(document, {
      Map(_, map) {
        maps.push(map);
      },
    });
  }

  if (maps.length === 0) return patch;

  const map = draw.from(maps);
  const [key, value] = draw.from(DIRECTIVES);
  if (draw.below(3) === 0) map.items.splice(0, draw.below(map.items.length + 1));
  map.set(key, value);
  if (draw.below(8) === 0) for (const other of maps) if (other !== map && draw.below(6) === 0) other.set(key, value);

  return documents.map((document) => stringify(document.contents, { lineWidth: 0 })).join('---\n');
}

const OPERATIONS = ['add', 'add', 'remove', 'replace', 'move', 'copy', 'test', 'Add', 'delete', '', null, 1];
const VALUES: readonly unknown[] = ['x', '', null, 1, 1.5, true, [], {}, ['a'], { a: 1 }, 'off', '10.0.0.0/8'];
const TAILS = [
  '',
  '',
  '',
  '/x',
  '/-',
  '/0',
  '/1',
  '/-1',
  '/00',
  '/1e0',
  '/9',
  '/',
  '//',
  '/~',
  '/~0',
  '/~1',
  '/~2',
  '/a b',
  '/%20',
];

/** RFC 6902, as JSON or YAML: pointers that fit and such that do not, members that are missing, wrong or too many. */
function operations(config: string, draw: Draw): string {
  const pointers = pointersOf(plainOf(config));
  const pointer = (): unknown =>
    draw.below(14) === 0
      ? draw.from<unknown>(['', 'machine', '/', null, 1, '#/machine', 'machine/type'])
      : draw.from(pointers) + draw.from(TAILS);
  const list = Array.from({ length: 1 + draw.below(3) }, () => {
    const operation: Record<string, unknown> = { op: draw.from<unknown>(OPERATIONS), path: pointer() };
    if (draw.below(6) > 0) operation['value'] = draw.from(VALUES);
    if (draw.below(3) === 0) operation['from'] = pointer();
    if (draw.below(20) === 0) operation['more'] = 1;
    if (draw.below(25) === 0) delete operation[draw.from(['op', 'path'])];
    return operation;
  });
  const whole: unknown = draw.below(25) === 0 ? draw.from<unknown>([[null], [1], [[]], {}, [list], list[0]]) : list;

  return draw.below(2) === 0 ? JSON.stringify(whole) : stringify(whole, { lineWidth: 0 });
}

function pointersOf(value: unknown, path = ''): readonly string[] {
  if (typeof value !== 'object' || value === null) return [path];
  const inner = Object.entries(value).flatMap(([key, child]: [string, unknown]) =>
    pointersOf(child, `${path}/${key.replaceAll('~', '~0').replaceAll('/', '~1')}`),
  );
  return [path, ...inner];
}

function plainOf(config: string): unknown {
  const [document] = parseAllDocuments(config, { uniqueKeys: false });
  return document !== undefined && 'contents' in document ? document.toJS() : {};
}
