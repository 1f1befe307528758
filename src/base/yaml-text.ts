/**
 * Parses YAML in linear time. Duplicate keys are found with a set, and pathological input (nested aliases, thousands of levels) gives an error
 * that names the limit.
 */
import {
  CST,
  Lexer,
  isAlias,
  isMap,
  isPair,
  isScalar,
  isSeq,
  parseAllDocuments,
  parseDocument,
  YAMLParseError,
} from 'yaml';
import type { Document, DocumentOptions, Node, ParseOptions, ScalarTag, SchemaOptions, Tags, YAMLMap } from 'yaml';
import { causeOf } from './yaml-mistakes.ts';

/** The limits for one YAML file. Stated in docs/reference/behaviour/files-and-plans.md. */
export const YAML_LIMITS = {
  /** The nesting depth of maps and lists. */
  levels: 200,
  /** The number of values that aliases (`*name`) may add. */
  aliasedValues: 200_000,
  /** The number of values in a cluster file or a file of credentials. A cluster file with a thousand nodes has a tenth of that. */
  values: 500_000,
} as const;

export type YamlOptions = ParseOptions & DocumentOptions & SchemaOptions;

/** The library's search for duplicate keys is quadratic, and the warnings that it prints quote the text. */
const OWN_REPORTS = { uniqueKeys: false, logLevel: 'error' } as const;

/** Like the yaml library's `parseDocument`: errors are returned in `errors`, not thrown. They quote nothing of the text. */
export function readYamlDocument(text: string, options: YamlOptions = {}): Document.Parsed {
  return withStructureErrors(parseDocument(text, { ...options, ...OWN_REPORTS }), options);
}

/** Like the yaml library's `parseAllDocuments`; an empty text has no documents. */
export function readYamlDocuments(text: string, options: YamlOptions = {}): readonly Document.Parsed[] {
  const documents = parseAllDocuments(text, { ...options, ...OWN_REPORTS });
  return [...documents].map((document) => withStructureErrors(document, options));
}

/**
 * The limit that a file of settings exceeds, if any. The parser needs several hundred bytes for each value, so a list of some megabytes would
 * exhaust the heap. The lexer keeps nothing, and counts a long text, such as a manifest, as one value.
 */
export function sizeMistake(text: string): { readonly message: string; readonly hint: string } | undefined {
  if (text.length < YAML_LIMITS.values) return undefined;

  let count = 0;
  for (const token of new Lexer().lex(text)) {
    if (token === CST.SCALAR || /^(?:["'[{*,]|[-?]$)/.test(token)) count += 1;
    if (count <= YAML_LIMITS.values) continue;

    const limit = YAML_LIMITS.values.toLocaleString('en');
    return {
      message: `has more than ${limit} YAML values, the limit for one file`,
      hint: 'Is that the file you mean?',
    };
  }

  return undefined;
}

/** Converts an error-free document, or one of its nodes, to plain values. An anchor may be used as often as `YAML_LIMITS` allows. */
export function plainYaml(document: Document, part?: Node): unknown {
  return part === undefined ? document.toJS({ maxAliasCount: -1 }) : part.toJS(document, { maxAliasCount: -1 });
}

/** Reads a number with a leading zero (`0600`) as octal, as Talos, Helm and Kubernetes do. */
export const OCTAL: ScalarTag = {
  tag: 'tag:yaml.org,2002:int',
  default: true,
  test: /^[-+]?0o?[0-7]+$/,
  resolve: (text) => (text.startsWith('-') ? -1 : 1) * Number.parseInt(text.replace(/^[-+]?0o?/, ''), 8),
};

const YAML_1_1_BOOLEAN: ScalarTag = {
  tag: 'tag:yaml.org,2002:bool',
  default: true,
  test: /^(?:[yYnN]|yes|Yes|YES|no|No|NO|on|On|ON|off|Off|OFF)$/,
  resolve: (text) => /^(?:y|on)/i.test(text),
};

/** YAML as Kubernetes and Helm read it: `0400` is octal, and `yes` and `on` are true. */
export const KUBERNETES_YAML: YamlOptions = { merge: true, customTags: (tags) => [OCTAL, YAML_1_1_BOOLEAN, ...tags] };

/** Writes the key `*name:` as `*name :`. Go's parsers end an alias at the colon, while YAML 1.2 takes the colon as a part of its name. */
export function withGoAliasKeys(text: string): string {
  if (!/\*[\w-]+:(\s|$)/.test(text)) return text;

  let result = text;
  // Each key changes how the lines below it are read, so the search starts again.
  for (let count = 0; count < MAX_ALIAS_KEYS; count += 1) {
    const colon = colonOfAliasKey(result);
    if (colon === undefined) break;
    result = `${result.slice(0, colon)} ${result.slice(colon)}`;
  }

  return result;
}

const MAX_ALIAS_KEYS = 200;

function colonOfAliasKey(text: string): number | undefined {
  let end = 0;
  let previous = '';

  for (const token of new Lexer().lex(text)) {
    if (![CST.DOCUMENT, CST.FLOW_END, CST.SCALAR].includes(token)) end += token.length;
    if (previous !== CST.SCALAR && /^\*[\w-]+:$/.test(token)) return end - 1;
    previous = token;
  }

  return undefined;
}

/**
 * `customTags` that preserve the spelling of unquoted scalars when a file is edited. Talos reads `0600` as octal and `yes` as true. The
 * library would write 600 and, in YAML 1.1 mode, "yes", which changes their meaning.
 */
export function scalarsAsWritten(tags: Tags): Tags {
  return tags.map((tag) =>
    typeof tag === 'object' && isScalarTag(tag) ? { ...tag, stringify: stringifyAsWritten(tag) } : tag,
  );
}

function isScalarTag(tag: Exclude<Tags[number], string>): tag is ScalarTag {
  return tag.collection === undefined && /:(?:int|float|str)$/.test(tag.tag);
}

function stringifyAsWritten({ resolve, stringify }: ScalarTag): NonNullable<ScalarTag['stringify']> {
  return (item, ...others) => {
    const { source, type, value } = item;
    // A modified scalar still carries its old source text.
    const isSame = source !== undefined && type === 'PLAIN' && resolve(source, () => undefined, {}) === value;
    return isSame && !source.includes('\n') ? source : (stringify?.(item, ...others) ?? String(value));
  };
}

/** Whether a text has no content: only blank lines, comments and document markers. Such a patch changes nothing. */
export function isEmptyYaml(text: string): boolean {
  return text.split(/\r?\n/).every((line) => /^(?:---|\.\.\.)?\s*(?:#.*)?$/.test(line));
}

function withStructureErrors(document: Document.Parsed, options: YamlOptions): Document.Parsed {
  const overflow = document.errors.findIndex(({ message }) => message.startsWith('Maximum call stack size'));
  if (overflow !== -1) {
    document.errors = [tooDeepError(document.errors[overflow]?.pos ?? [0, 0])];
    return document;
  }

  const walk = new StructureChecker(options.uniqueKeys !== false);
  walk.sizeOf(document.contents, 1);
  document.errors.push(...walk.errors);
  for (const error of document.errors) error.message = causeOf(error);
  document.errors.sort((left, right) => left.pos[0] - right.pos[0]);

  return document;
}

class StructureChecker {
  readonly errors: YAMLParseError[] = [];
  readonly #requiresUniqueKeys: boolean;
  /** The number of values under each anchor; undefined while that anchor is being walked. */
  readonly #anchors = new Map<string, number | undefined>();
  #aliasedValueCount = 0;
  #isLimitExceeded = false;

  constructor(isUnique: boolean) {
    this.#requiresUniqueKeys = isUnique;
  }

  /** Counts the node and its descendants, with aliases expanded. */
  sizeOf(node: unknown, level: number): number {
    if (this.#isLimitExceeded) return 0;
    if (isAlias(node)) return this.#aliasSize(node);
    if (!isScalar(node) && !isMap(node) && !isSeq(node)) return 0;

    if (node.anchor !== undefined) this.#anchors.set(node.anchor, undefined);
    let size = 1;

    if (!isScalar(node)) {
      if (level > YAML_LIMITS.levels) return this.#stop(tooDeepError(sourceRange(node)));

      if (isMap(node) && this.#requiresUniqueKeys) this.#findDuplicateKeys(node);
      for (const item of node.items) {
        size += isPair(item)
          ? this.sizeOf(item.key, level + 1) + this.sizeOf(item.value, level + 1)
          : this.sizeOf(item, level + 1);
      }
    }

    if (node.anchor !== undefined) this.#anchors.set(node.anchor, size);
    return size;
  }

  #aliasSize(alias: Node & { readonly source: string }): number {
    const at = sourceRange(alias);
    const size = this.#anchors.get(alias.source);
    if (size === undefined) return this.#stop(new YAMLParseError(at, 'BAD_ALIAS', 'no complete anchor'));

    this.#aliasedValueCount += size;
    if (this.#aliasedValueCount <= YAML_LIMITS.aliasedValues) return size;

    const limitText = YAML_LIMITS.aliasedValues.toLocaleString('en');
    const message = `the YAML aliases up to this point expand to more than ${limitText} values, the limit for one file`;
    return this.#stop(new YAMLParseError(at, 'RESOURCE_EXHAUSTION', message));
  }

  #findDuplicateKeys(map: YAMLMap): void {
    const seen = new Set<unknown>();
    for (const { key } of map.items) {
      if (!isScalar(key)) continue;
      if (seen.has(key.value))
        this.errors.push(new YAMLParseError(sourceRange(key), 'DUPLICATE_KEY', 'Map keys must be unique'));
      seen.add(key.value);
    }
  }

  #stop(error: YAMLParseError): number {
    this.errors.push(error);
    this.#isLimitExceeded = true;
    return 0;
  }
}

function sourceRange(node: Node): [number, number] {
  const [start = 0, end = start] = node.range ?? [];
  return [start, end];
}

function tooDeepError(place: readonly [number, number]): YAMLParseError {
  const message = `this is nested deeper than ${YAML_LIMITS.levels} levels, the maximum depth`;
  return new YAMLParseError([...place], 'RESOURCE_EXHAUSTION', message);
}
