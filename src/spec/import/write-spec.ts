/** Serialises an imported cluster file. Short values go on one line, and patches keep their original text. */
import { stringify } from 'yaml';
import { isRecord } from '../patch-facts.ts';
import { SCHEMA_LINE } from '../schema-url.ts';
import { sameJson, type DraftPatch } from './draft.ts';
import type { DraftClass, FactoredSpec } from './factored.ts';
import { plainDocuments } from './plain-yaml.ts';
import { itemName, placedRemarks, remarksWithin, withRemarks, type Remark } from './remarks.ts';

const WIDTH = 118;
/** The top-level keys in output order. A blank line separates the groups. */
const ORDER = [
  ['ichor', 'name', 'endpoint', 'talos', 'kubernetes', 'secrets'],
  ['network'],
  ['scheduling', 'certSANs', 'platform', 'hardware', 'install', 'image', 'limits'],
  ['features', 'bootstrap', 'gitops'],
  ['variables', 'literal'],
];

export function specText(spec: FactoredSpec): string {
  const { remarks = [] } = spec;
  // A comment on a value that the cluster file lacks becomes a file-level comment.
  const { own: general } = placedRemarks(remarks, {
    ...spec.values,
    classes: {},
    nodes: {},
    patches: spec.patches.length > 0 ? {} : undefined,
  });
  const lines = [
    SCHEMA_LINE,
    ...spec.header.map((line) => `# ${line}`.trimEnd()),
    ...general.flatMap(({ above, beside = [], below }) => [above, beside, below].flat()),
  ];
  const heading = (name: string, comment = ''): readonly string[] =>
    withRemarks([`${name}:${comment}`], placedRemarks(remarksWithin(remarks, name), {}).own, '');
  const { values } = spec;

  for (const group of ORDER) {
    const keys = group.filter((key) => values[key] !== undefined);
    if (keys.length > 0 && group !== ORDER[0]) lines.push('');
    for (const key of keys) {
      const entry = { indent: 0, remarks: remarksWithin(remarks, key), comment: spec.comments[key] };
      lines.push(...entryLines(key, values[key], entry));
    }
  }

  if (spec.classes.length > 0) lines.push('', 'classes:');
  for (const one of spec.classes) {
    const classRemarks = remarksWithin(remarksWithin(remarks, 'classes'), one.name);
    lines.push(...machineLines({ ...one, remarks: [...classRemarks, ...one.remarks] }));
  }

  lines.push('', ...heading('nodes', ''));
  for (const { className, ...node } of spec.nodes)
    lines.push(...machineLines({ ...node, values: { class: className, ...node.values } }));
  if (spec.patches.length > 0) lines.push('', ...heading('patches'), ...patchLines(spec.patches, 0));

  return `${lines.join('\n')}\n`;
}

function machineLines({ name, values, patches, remarks }: DraftClass): readonly string[] {
  const { own, inner } = placedRemarks(remarks, values);
  const line = `  ${scalar(name)}: ${flow(values)}`;
  if (patches.length === 0 && inner.length === 0 && line.length <= WIDTH) return withRemarks([line], own, '  ');

  const body = Object.entries(values).flatMap(([key, value]) =>
    entryLines(key, value, { indent: 4, remarks: remarksWithin(inner, key) }),
  );
  const patched = patches.length > 0 ? ['    patches:', ...patchLines(patches, 4)] : [];

  return withRemarks([`  ${scalar(name)}:`, ...body, ...patched], own, '  ');
}

interface Entry {
  readonly indent: number;
  readonly remarks: readonly Remark[];
  readonly comment?: string;
}

function entryLines(key: string, value: unknown, { indent, remarks, comment }: Entry): readonly string[] {
  const margin = ' '.repeat(indent);
  const remark = comment === undefined ? '' : ` # ${comment}`;
  const { own, inner } = placedRemarks(remarks, value);
  const line = `${margin}${scalar(key)}: ${flow(value)}`;
  const isLong = line.length > WIDTH || line.includes('\n');
  const isSmall = !isLong && !(indent === 0 && isRecord(value) && Object.keys(value).length > 2);
  if (isSmall && inner.length === 0) return withRemarks([`${line}${remark}`], own, margin);

  const within = (part: string): Entry => ({ indent: indent + 2, remarks: remarksWithin(inner, part) });
  const head = `${margin}${scalar(key)}:${remark}`;
  if (isRecord(value)) {
    const body = Object.entries(value).flatMap(([part, item]) => entryLines(part, item, within(part)));
    return withRemarks([head, ...body], own, margin);
  }

  if (Array.isArray(value))
    return withRemarks([head, ...value.flatMap((item) => itemLines(item, within(itemName(item))))], own, margin);

  return withRemarks(indented(yamlOf({ [key]: value }), margin, ''), own, margin);
}

/** Serialises a value without the final newline. Multi-line strings are preserved exactly, as block scalars if possible. */
function yamlOf(value: unknown): string {
  const options = { compat: 'yaml-1.1', lineWidth: 0 } as const;
  const text = stringify(value, options);
  // Avoid `|+` blocks, which would absorb the blank lines that follow them in the file.
  return (/[|>]\d?\+/.test(text) ? stringify(value, { ...options, blockQuote: false }) : text).replace(/\n$/, '');
}

function itemLines(item: unknown, { indent, remarks }: Entry): readonly string[] {
  const margin = ' '.repeat(indent);
  const line = `${margin}- ${flow(item)}`;
  const isShort = line.length <= WIDTH && !line.includes('\n');
  return withRemarks(isShort ? [line] : indented(yamlOf(item), margin, '- '), remarks, margin);
}

function patchLines(patches: readonly DraftPatch[], indent: number): readonly string[] {
  const margin = ' '.repeat(indent + 2);
  return patches.flatMap(({ text, reference, comment, remarks = [] }) => {
    const commentLines = comment === undefined ? [] : [`${margin}# ${comment}`];
    if (reference !== undefined)
      return [...commentLines, ...withRemarks([`${margin}- ${JSON.stringify(reference)}`], remarks, margin)];

    // Move an inline comment above the patch, or it would seem to describe only the first line.
    const above = remarks.map(({ beside = [], ...rest }) => ({ ...rest, above: [...rest.above, beside].flat() }));
    const body = documentsOf(text).flatMap((document) => embedPatch(document, margin));
    return [...commentLines, ...withRemarks(body, above, margin)];
  });
}

/** Splits a patch into one patch per document, which is equivalent because Talos applies documents in order. */
function documentsOf(text: string): readonly string[] {
  const parts = text
    .replaceAll('\r\n', '\n')
    .split(/^---(?:[ \t].*)?$/m)
    .filter((part) => part.trim() !== '');
  const whole = tryParseDocuments(text);
  const each = parts.map(tryParseDocuments);
  const isSame = whole !== undefined && each.every((part) => part?.length === 1) && sameJson(each.flat(), whole);

  return isSame ? parts : [text];
}

function tryParseDocuments(text: string): readonly unknown[] | undefined {
  try {
    return plainDocuments(text);
  } catch {
    return undefined;
  }
}

/** Uses the first form that round-trips: inline YAML, a block scalar, or the re-serialised values. */
function embedPatch(text: string, margin: string): readonly string[] {
  const body = text.replace(/^(?:[ \t]*\n)+/, '').replace(/\n(?:[ \t]*\n)*[ \t]*$/, '');
  const values = tryParseDocuments(text);
  const lines = indented(body, margin, '- ');
  const hasReferences = /(^|[\s:,[{])[*&][\w-]/.test(body);
  const isSame = sameJson(tryParseDocuments(`${lines.join('\n')}\n\n`)?.[0], values);
  if (isSame && !hasReferences && !/^\s*["'|>{[]/.test(body)) return lines;
  if (values === undefined || sameJson(tryParseDocuments(`${body}\n`), values))
    return [`${margin}- |`, ...indented(body, `${margin}  `, '')];

  return values.flatMap((value) => indented(yamlOf(value), margin, '- '));
}

/** Keeps trailing spaces, which are significant in a block scalar. */
function indented(text: string, margin: string, lead: string): readonly string[] {
  const inner = ' '.repeat(lead.length);
  return text.split('\n').map((line, index) => (line === '' ? '' : `${margin}${index === 0 ? lead : inner}${line}`));
}

function scalar(text: string): string {
  return stringify(text, { compat: 'yaml-1.1', lineWidth: 0 }).trimEnd();
}

/** Writes flow style (`{ a: b }`, `[a, b]`), with the same spacing as the cluster files in the docs. */
function flow(value: unknown): string {
  if (Array.isArray(value)) return `[${value.map(flow).join(', ')}]`;
  if (isRecord(value)) {
    const entries = Object.entries(value).map(([key, inner]) => `${inFlow(key)}: ${flow(inner)}`);
    return entries.length === 0 ? '{}' : `{ ${entries.join(', ')} }`;
  }
  return inFlow(value);
}

/** In flow style, a string that contains a comma or bracket needs quotes. */
function inFlow(value: unknown): string {
  const [text = ''] =
    stringify([value], { compat: 'yaml-1.1', collectionStyle: 'flow', lineWidth: 0, flowCollectionPadding: false })
      .trimEnd()
      .match(/(?<=^\[).*(?=\]$)/s) ?? [];
  return text;
}
