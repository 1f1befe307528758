/** Parses the repository's files as Kustomize and Helm do. A file that cannot be parsed leaves a trace, so it never counts as absent. */
import type { ScalarTag } from 'yaml';
import { IchorError } from '../../base/errors.ts';
import { fieldsOf, isRecord, listField, withoutUndefined, type Fields } from '../../base/record.ts';
import { KUBERNETES_YAML, OCTAL } from '../../base/yaml-text.ts';
import { readYamlValues, type ValuesOptions } from '../../base/yaml-values.ts';
import { DOCUMENT_START, unreadableText } from './held-chart.ts';
import type { Doubts, GitDocument, GitFiles, UnreadableFile } from './held-chart.ts';
import { withSpellings } from './spelling.ts';

/** Go's parsers also take `1_000`, `0b11` and `-0x1F` as numbers. */
const GO_INTEGER: ScalarTag = {
  tag: 'tag:yaml.org,2002:int',
  default: true,
  test: /^[-+]?(?:[1-9]\d*_[\d_]*|0[bB][01_]+|0[xX][\da-fA-F_]+)$/,
  resolve: (text) => (text.startsWith('-') ? -1 : 1) * Number(text.replaceAll(/^[-+]|_/g, '')),
};

/** A key without any value is `undefined` until `withNulls`, because a merge patch drops it and keeps a written `null`. */
const BLANK: ScalarTag = { tag: 'tag:yaml.org,2002:null', default: true, test: /^$/, resolve: () => undefined };

const DATE: ScalarTag = {
  tag: 'tag:yaml.org,2002:timestamp',
  default: true,
  test: /^\d{4}-(?:0[1-9]|1[0-2])-(?:0[1-9]|[12]\d|3[01])$/,
  resolve: (text) => `${text}T00:00:00Z`,
};

/** How Kustomize reads an object: unlike for Helm, `yes` and `on` are strings, and a date becomes a time. */
export const KUSTOMIZE_YAML: ValuesOptions = {
  merge: true,
  customTags: (tags) => [OCTAL, GO_INTEGER, BLANK, DATE, ...tags],
  convert: withSpellings,
};

/** How Helm reads values, and Flux an object after it has substituted variables. Of a repeated key, the last counts. */
export const HELM_YAML: ValuesOptions = {
  ...KUBERNETES_YAML,
  uniqueKeys: false,
  customTags(tags) {
    const { customTags } = KUBERNETES_YAML;
    return [GO_INTEGER, ...(typeof customTags === 'function' ? customTags(tags) : tags)];
  },
};

export function withNulls(fields: Fields): Fields {
  return fieldsOf(JSON.parse(JSON.stringify(fields, (_, value: unknown) => value ?? null)));
}

export interface ParsedFile {
  readonly values: readonly unknown[];
  readonly problem?: UnreadableFile;
}

/** Parses a text that begins after `linesBefore` lines of `file`. */
export function parseText(file: string, text: string, options: ValuesOptions, linesBefore = 0): ParsedFile {
  const { values, mistake, mayPassInGo } = readYamlValues(text, options);
  if (mistake === undefined) return { values };

  const { line, column, message, hint } = mistake;
  return {
    values,
    problem: { file, line: line + linesBefore, column, why: message, hint, ...(!mayPassInGo && { isInvalid: true }) },
  };
}

export interface Values extends Doubts {
  readonly values: Fields;
}

export function valuesOfParsed({ values, problem }: ParsedFile): Values {
  return { values: values.find(isRecord) ?? {}, ...(problem && { unreadable: [problem] }) };
}

/** Reads a values file or a Chart.yaml. Undefined if the repository has no such file. */
export function valuesOfFile(files: GitFiles, file: string | undefined = ''): Values | undefined {
  const text = files.get(file);
  const problem = files.unreadable?.get(file)?.problem;
  if (text === undefined) return problem && { values: {}, unreadable: [problem] };
  return valuesOfParsed(parseText(file, text, HELM_YAML));
}

/** The text of a file. Of one that cannot be decoded, it is a sketch at best. */
export function sketchOf(files: GitFiles, file: string): string | undefined {
  return files.get(file) ?? files.unreadable?.get(file)?.sketch;
}

/** Every file with its text or sketch, for a search that must not miss an unreadable one. */
export function sketchesOf(files: GitFiles): readonly (readonly [file: string, text: string])[] {
  return [...files.keys(), ...(files.unreadable?.keys() ?? [])].map((file) => [file, sketchOf(files, file) ?? '']);
}

/** Undefined if there is no such file. Throws `invalid-input` if it cannot be read. */
export function textOf(files: GitFiles, file: string): string | undefined {
  const problem = files.unreadable?.get(file)?.problem;
  if (problem !== undefined) throw new IchorError('invalid-input', unreadableText(problem), { hint: problem.hint });
  return files.get(file);
}

/** The kinds that decide how a chart is installed. Other documents, such as CRDs, are most of a repository's bytes and are not parsed. */
const KINDS =
  'HelmRelease|HelmRepository|OCIRepository|Kustomization|Application(?:Set)?|ConfigMap|Secret|Namespace|List';
const ANY_KIND = new RegExp(String.raw`\bkind\W{1,8}(${KINDS})\b`);
const OWN_KIND = /^kind\W{1,8}(\w+)/m;

/** True if the text of an unreadable file still shows that it has no object of these kinds. */
export function isUnrelated(files: GitFiles, file: string): boolean {
  const text = sketchOf(files, file) ?? '';
  return /\w:/.test(text) && !ANY_KIND.test(text);
}

export interface FileObjects {
  readonly objects: readonly GitDocument[];
  readonly problems: readonly UnreadableFile[];
  /** The documents that parse and are not empty, whether they are objects or not. */
  readonly documents: readonly WrittenDocument[];
}

export interface WrittenDocument {
  readonly value: unknown;
  /** Its first line that is no comment. */
  readonly line: number;
}

/** The objects in a file. One that cannot be read is there as far as its kind, name and path show, and names the mistake. */
export function objectsOfFile(files: GitFiles, file: string): FileObjects {
  return parseDocuments(files, file, chartKindOf);
}

/** Published CRDs are megabytes that nobody edits. */
const MAX_CRD_LENGTH = 16 * 1024;

/** The objects that `objectsOfFile` passes over, except for large CRDs. */
export function otherObjectsOfFile(files: GitFiles, file: string): FileObjects {
  return parseDocuments(files, file, (text) => {
    const kind = OWN_KIND.exec(text)?.[1] ?? '';
    const isLargeCrd = kind === 'CustomResourceDefinition' && text.length > MAX_CRD_LENGTH;
    return isLargeCrd || chartKindOf(text) !== undefined ? undefined : kind;
  });
}

function chartKindOf(text: string): string | undefined {
  return ANY_KIND.exec(OWN_KIND.exec(text)?.[0] ?? text)?.[1];
}

/** Parses the documents to which `kindOf` gives a kind. */
function parseDocuments(files: GitFiles, file: string, kindOf: (text: string) => string | undefined): FileObjects {
  const undecoded = files.unreadable?.get(file)?.problem;
  const objects: GitDocument[] = [];
  const problems = undecoded === undefined ? [] : [undecoded];
  const documents: WrittenDocument[] = [];
  let linesBefore = 0;

  for (const part of (sketchOf(files, file) ?? '').split(DOCUMENT_START)) {
    const kind = kindOf(part);
    if (kind !== undefined) {
      // Argo CD reads a plain folder without Kustomize.
      const dialect = kind.startsWith('Application') ? HELM_YAML : KUSTOMIZE_YAML;
      const { values, problem } = parseText(file, part, dialect, linesBefore);
      const isTemplate = /(?:^|\/)templates\//.test(file) && part.includes('{{');
      const mistake = undecoded ?? (isTemplate ? undefined : problem);
      if (mistake !== undefined && mistake !== undecoded) problems.push(mistake);
      if ((undecoded ?? problem) === undefined) documents.push(...writtenIn(part, values, linesBefore));
      const found = problem !== undefined && !isTemplate ? [outlineOf(kind, part)] : values.filter(isRecord);
      for (const fields of kind === 'List' ? found.flatMap((one) => listField(one, 'items').filter(isRecord)) : found)
        objects.push({ file, fields, ...(mistake && { unreadable: [mistake] }) });
    }

    linesBefore += part.split('\n').length - 1;
  }

  return { objects, problems, documents };
}

function writtenIn(text: string, values: readonly unknown[], linesBefore: number): readonly WrittenDocument[] {
  const line = linesBefore + text.slice(0, Math.max(text.search(/^(?!---)[ \t]*[^\s#]/m), 0)).split('\n').length;
  return values.flatMap((value) => (value === null || value === undefined ? [] : { value, line }));
}

function outlineOf(kind: string, text: string): Fields {
  const valueOf = (key: string, within: string): string | undefined =>
    new RegExp(String.raw`(?:^|[\s{,"])${key}["']?\s{0,9}:\s{0,9}(?:&\S+\s)?["']?([\w.][^\s"',}]*)`).exec(within)?.[1];
  const metadata = text.slice(Math.max(text.search(/\bmetadata\b/), 0));

  return {
    apiVersion: valueOf('apiVersion', text),
    kind,
    metadata: withoutUndefined({ name: valueOf('name', metadata) }),
    spec: withoutUndefined({ path: valueOf('path', text) }),
  };
}
