/** Carries comments from the old files into the cluster file, each attached to the value it describes. */
import { isRecord } from '../patch-facts.ts';
import { asText } from './plain-yaml.ts';

export interface Remark {
  /** The path of the commented value. List items are identified by text or name. An empty path means the whole value. */
  readonly path: readonly string[];
  /** Comment lines, including the `#`. */
  readonly above: readonly string[];
  readonly beside?: string;
  readonly below: readonly string[];
}

export interface PlacedRemarks {
  /** Comments on the whole value, or on a child that the value lacks. */
  readonly own: readonly Remark[];
  readonly inner: readonly Remark[];
}

export function placedRemarks(remarks: readonly Remark[], value: unknown): PlacedRemarks {
  const inner = remarks.filter(({ path: [head] }) => head !== undefined && hasChild(value, head));
  return { own: remarks.filter((remark) => !inner.includes(remark)), inner };
}

/** The comments on one child, with paths relative to that child. */
export function remarksWithin(remarks: readonly Remark[], segment: string): readonly Remark[] {
  return remarks.filter(({ path }) => path[0] === segment).map((remark) => ({ ...remark, path: remark.path.slice(1) }));
}

/** Removes duplicates, since nodes that share a value often share its comment. */
export function distinctRemarks(remarks: readonly Remark[]): readonly Remark[] {
  const seen = new Map<string, Remark>();
  for (const remark of remarks) seen.set(JSON.stringify(remark), remark);
  return [...seen.values()];
}

/** Returns the lines with their comments added. */
export function withRemarks(lines: readonly string[], written: readonly Remark[], margin: string): readonly string[] {
  const [first = '', ...others] = lines;
  const remarks = written.map(asParentRemark);
  const beside = remarks.flatMap((remark) => remark.beside ?? []);
  const indentLines = (list: readonly string[]): readonly string[] => list.map((line) => `${margin}${line}`.trimEnd());

  return [
    ...indentLines(remarks.flatMap(({ above }) => above)),
    beside.length === 0 ? first : `${first} ${[...new Set(beside)].join(' ')}`,
    ...others,
    ...indentLines(remarks.flatMap(({ below }) => below)),
  ];
}

/** An inline comment on a child that is not written separately is prefixed with the child's name. */
function asParentRemark({ path, above, beside, below }: Remark): Remark {
  const segment = path.at(-1);
  if (segment === undefined || beside === undefined)
    return { path, above, below, ...(beside !== undefined && { beside }) };
  return { path, above: [...above, `# ${segment}: ${beside.replace(/^#\s*/, '')}`], below };
}

/** The name of a list item in a comment's path. */
export function itemName(item: unknown): string {
  if (!isRecord(item)) return asText(item) ?? '';
  return asText(item['name'] ?? item['vlanId'] ?? item['interface'] ?? item['mac']) ?? '';
}

function hasChild(value: unknown, segment: string): boolean {
  if (Array.isArray(value)) return value.some((item) => itemName(item) === segment);
  return isRecord(value) && value[segment] !== undefined;
}
