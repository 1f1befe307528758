/**
 * Builds document trees from tokens, like go-yaml's parser and composer (`internal/libyaml/{parser,composer}.go`). As in go-yaml, anchors stay
 * valid in later documents.
 */
import { isAtLeastMinor } from '../../catalog/version.ts';
import type { TalosMinor } from '../../catalog/versions.ts';
import { resolvePlain } from './scalar.ts';
import type { Resolved } from './scalar.ts';
import { malformed, beyondLimit } from './malformed.ts';
import type { AliasNode, MapEntry, NodePosition, ScalarNode, YamlNode } from './node.ts';
import type { Directive } from './scan-properties.ts';
import type { SimpleTokenKind, Token, TokenSource } from './scanner.ts';
import { YAML_LIMITS } from '../../base/yaml-text.ts';

/** A document without any content gives a null scalar. */
export function composeDocuments(tokens: TokenSource, minor: TalosMinor): readonly YamlNode[] {
  const composer = new Composer(tokens, minor);
  const roots: YamlNode[] = [];
  for (let root = composer.document(true); root !== undefined; root = composer.document(false)) roots.push(root);
  return roots;
}

/** Composes only the first document, without reading the rest. */
export function composeFirst(tokens: TokenSource, minor: TalosMinor): YamlNode | undefined {
  return new Composer(tokens, minor).document(true);
}

interface Properties {
  readonly anchor: string | undefined;
  readonly tag: string;
  readonly at: NodePosition;
}

const MAX_DEPTH = 1000;
const CORE = 'tag:yaml.org,2002:';

class Composer {
  readonly #tokens: TokenSource;
  readonly #minor: TalosMinor;
  readonly #anchors = new Map<string, YamlNode | 'open'>();
  #at = 0;
  #depth = 0;
  /** The number of values that each anchor expands to, including nested aliases. */
  readonly #sizes = new Map<string, number>();
  #written = 0;
  #aliased = 0;
  /** Maps the current document's tag handles to their prefixes. */
  #handles = new Map<string, string>();

  constructor(tokens: TokenSource, minor: TalosMinor) {
    this.#tokens = tokens;
    this.#minor = minor;
  }

  /** Reads the next document, or returns undefined at the end of the stream. Only the first document may begin without `---`. */
  document(isFirst: boolean): YamlNode | undefined {
    // Skip `...` end markers. A stream may begin with one only from Talos 1.14 on (go-yaml v4 rc.6).
    while (this.#is('document-end') && (!isFirst || isAtLeastMinor(this.#minor, '1.14'))) this.#at += 1;
    if (this.#is('end')) return undefined;

    const begins = this.#peek().kind === 'directive' || this.#is('document-start');
    if (isFirst && !begins) {
      this.#directives();
      return this.#finishDocument(this.#node(true, false));
    }

    this.#directives();
    if (!this.#is('document-start')) this.#fail('a document must begin with ---');
    const { at } = this.#take();
    const isEmpty = this.#peek().kind === 'directive' || this.#is('document-start', 'document-end', 'end');

    return this.#finishDocument(isEmpty ? nullNode(at) : this.#node(true, false));
  }

  #finishDocument(root: YamlNode): YamlNode {
    if (this.#is('document-end')) this.#at += 1;
    // From Talos 1.15 on, text after the root is an error even if only the first document is read.
    else if (isAtLeastMinor(this.#minor, '1.15') && !this.#is('document-start', 'end'))
      this.#fail('a document must begin with ---');

    return root;
  }

  #directives(): void {
    this.#handles = new Map();
    let hasVersion = false;

    for (let token = this.#peek(); token.kind === 'directive'; token = this.#peek()) {
      hasVersion = this.#directive(token.directive, hasVersion);
      this.#at += 1;
    }

    if (!this.#handles.has('!')) this.#handles.set('!', '!');
    if (!this.#handles.has('!!')) this.#handles.set('!!', CORE);
  }

  #directive(directive: Directive, hasVersion: boolean): boolean {
    if (directive.kind === 'tag') {
      if (this.#handles.has(directive.handle)) this.#fail('the same %TAG appears twice');
      this.#handles.set(directive.handle, directive.prefix);
      return hasVersion;
    }

    if (hasVersion) this.#fail('%YAML appears twice');
    if (directive.version !== '1.1') this.#fail(`Talos does not support YAML ${directive.version}, only 1.1`);
    return true;
  }

  #node(isBlock: boolean, mayBeIndentless: boolean): YamlNode {
    const token = this.#peek();
    if (token.kind === 'alias') {
      this.#at += 1;
      return this.#alias(token.name, token.at);
    }

    const properties = this.#properties();
    if (properties.anchor !== undefined) this.#anchors.set(properties.anchor, 'open');
    this.#depth += 1;
    if (this.#depth > MAX_DEPTH) this.#fail('it is nested too deeply');
    const before = this.#written + this.#aliased;
    this.#written += 1;
    const node = this.#content(properties, isBlock, mayBeIndentless);
    this.#depth -= 1;
    if (properties.anchor === undefined) return node;

    this.#anchors.set(properties.anchor, node);
    this.#sizes.set(properties.anchor, this.#written + this.#aliased - before);
    return node;
  }

  #alias(name: string, at: NodePosition): AliasNode {
    const target = this.#anchors.get(name);
    if (target === undefined) throw malformed('an alias (`*`) has no anchor (`&`) before it', at.line);
    if (target === 'open') throw malformed('an anchor contains itself', at.line);

    this.#aliased += this.#sizes.get(name) ?? 1;
    if (this.#aliased > YAML_LIMITS.aliasedValues)
      throw beyondLimit(
        `its aliases add more than ${YAML_LIMITS.aliasedValues.toLocaleString('en')} values, the limit for one file`,
        at.line,
      );

    return { kind: 'alias', at, target };
  }

  /** An anchor, a tag, or both in any order. */
  #properties(): Properties {
    const { at } = this.#peek();
    let anchor: string | undefined;
    let tag: string | undefined;

    for (;;) {
      const token = this.#peek();
      if (token.kind === 'anchor' && anchor === undefined) anchor = token.name;
      else if (token.kind === 'tag' && tag === undefined) tag = this.#tagOf(token.tag.handle, token.tag.suffix);
      else return { anchor, tag: tag ?? '', at };
      this.#at += 1;
    }
  }

  #tagOf(handle: string, suffix: string): string {
    if (handle === '') return suffix;
    const prefix = this.#handles.get(handle);
    if (prefix === undefined) this.#fail('a tag handle is not declared');
    return prefix + suffix;
  }

  #content(properties: Properties, isBlock: boolean, mayBeIndentless: boolean): YamlNode {
    const token = this.#peek();
    const { at } = properties;
    if (mayBeIndentless && token.kind === 'block-entry') return { kind: 'seq', at, items: this.#indentlessItems() };
    if (token.kind === 'scalar') {
      this.#at += 1;
      return scalarNode(token.text, token.isPlain, properties, this.#minor);
    }

    if (token.kind === 'flow-sequence') return { kind: 'seq', at, items: this.#flowItems() };
    if (token.kind === 'flow-map') return { kind: 'map', at, entries: this.#flowEntries() };
    if (isBlock && token.kind === 'block-sequence') return { kind: 'seq', at, items: this.#blockItems() };
    if (isBlock && token.kind === 'block-map') return { kind: 'map', at, entries: this.#blockEntries() };
    if (properties.anchor !== undefined || properties.tag !== '') return scalarNode('', true, properties, this.#minor);

    return this.#fail('a value is missing');
  }

  #blockItems(): readonly YamlNode[] {
    this.#at += 1;
    const items: YamlNode[] = [];

    while (this.#is('block-entry')) {
      const { at } = this.#take();
      items.push(this.#is('block-entry', 'block-end') ? nullNode(at) : this.#node(true, false));
    }

    this.#expect('block-end', "an entry of a list, '-', is missing");
    return items;
  }

  /** A list that is indented as deep as the key that it belongs to. */
  #indentlessItems(): readonly YamlNode[] {
    const items: YamlNode[] = [];
    while (this.#is('block-entry')) {
      const { at } = this.#take();
      items.push(this.#is('block-entry', 'key', 'value', 'block-end') ? nullNode(at) : this.#node(true, false));
    }
    return items;
  }

  #blockEntries(): readonly MapEntry[] {
    this.#at += 1;
    const entries: MapEntry[] = [];

    while (this.#is('key')) {
      const { at } = this.#take();
      const key = this.#is('key', 'value', 'block-end') ? nullNode(at) : this.#node(true, true);
      entries.push({ key, value: this.#blockValue(key.at) });
    }

    this.#expect('block-end', 'a key is missing');
    return entries;
  }

  #blockValue(at: NodePosition): YamlNode {
    if (!this.#is('value')) return nullNode(at);
    this.#at += 1;
    return this.#is('key', 'value', 'block-end') ? nullNode(at) : this.#node(true, true);
  }

  #flowItems(): readonly YamlNode[] {
    this.#at += 1;
    const items: YamlNode[] = [];

    while (!this.#is('flow-sequence-end')) {
      if (items.length > 0) this.#expect('flow-entry', "',' or ']' is missing in a list");
      if (this.#is('flow-sequence-end')) break;
      items.push(this.#is('key') ? this.#pair() : this.#node(false, false));
    }

    this.#at += 1;
    return items;
  }

  /** `[a: b]`: a map of one entry. */
  #pair(): YamlNode {
    const { at } = this.#take();
    const isEmpty = this.#is('value', 'flow-entry', 'flow-sequence-end');
    const key = isEmpty ? nullNode(at) : this.#node(false, false);
    // If the key is empty, go-yaml consumes the ':' as the key, so the next token is not read as its value.
    if (isEmpty) this.#at += 1;
    return { kind: 'map', at, entries: [{ key, value: this.#flowValue(key.at, 'flow-sequence-end') }] };
  }

  #flowEntries(): readonly MapEntry[] {
    this.#at += 1;
    const entries: MapEntry[] = [];

    while (!this.#is('flow-map-end')) {
      if (entries.length > 0) this.#expect('flow-entry', "',' or '}' is missing in a map");
      if (this.#is('flow-map-end')) break;
      entries.push(this.#flowMapEntry());
    }

    this.#at += 1;
    return entries;
  }

  #flowMapEntry(): MapEntry {
    if (!this.#is('key')) {
      const key = this.#node(false, false);
      return { key, value: nullNode(key.at) };
    }

    const { at } = this.#take();
    const key = this.#is('value', 'flow-entry', 'flow-map-end') ? nullNode(at) : this.#node(false, false);
    return { key, value: this.#flowValue(key.at, 'flow-map-end') };
  }

  #flowValue(at: NodePosition, end: SimpleTokenKind): YamlNode {
    if (!this.#is('value')) return nullNode(at);
    this.#at += 1;
    return this.#is('flow-entry', end) ? nullNode(at) : this.#node(false, false);
  }

  #is(...kinds: readonly Token['kind'][]): boolean {
    return kinds.includes(this.#peek().kind);
  }

  #peek(): Token {
    const token = this.#tokens.token(this.#at);
    if (token === undefined) throw malformed('it ends too early', this.#tokens.token(this.#at - 1)?.at.line ?? 1);
    return token;
  }

  #take(): Token {
    const token = this.#peek();
    this.#at += 1;
    return token;
  }

  #expect(kind: SimpleTokenKind, why: string): void {
    if (!this.#is(kind)) this.#fail(why);
    this.#at += 1;
  }

  #fail(why: string): never {
    throw malformed(why, this.#peek().at.line);
  }
}

function nullNode(at: NodePosition): ScalarNode {
  return { kind: 'scalar', at, text: '', resolved: { kind: 'null' } };
}

function scalarNode(text: string, isPlain: boolean, { tag, at }: Properties, minor: TalosMinor): ScalarNode {
  if (tag === '' || tag === '!') {
    // The YAML library of Talos 1.14 follows the specification: a value with the bare tag `!` is always a string.
    const isText = !isPlain || (tag === '!' && isAtLeastMinor(minor, '1.14'));
    const resolved: Resolved = isText ? { kind: 'str' } : resolvedPlain(text, minor);
    return { kind: 'scalar', at, text, resolved, isPlain: isPlain && tag === '' };
  }

  // As in go-yaml, a value that does not match its tag causes an error only when it is read.
  if (tag === `${CORE}binary`) {
    const bytes = decodeBase64(text);
    if (bytes !== undefined) return { kind: 'scalar', at, text: bytes, resolved: { kind: 'str' } };
    return invalidScalarNode(text, at, 'the !!binary value is not base64');
  }

  const resolved = resolveTagged(text, tag);
  if (resolved !== undefined) return { kind: 'scalar', at, text, resolved };

  return invalidScalarNode(text, at, `the tag ${tag} does not fit its value`);
}

function invalidScalarNode(text: string, at: NodePosition, why: string): ScalarNode {
  return {
    kind: 'scalar',
    at,
    text,
    get resolved(): Resolved {
      throw malformed(why, at.line);
    },
  };
}

/** yaml.v3 reads `-0` as an integer. */
function resolvedPlain(text: string, minor: TalosMinor): Resolved {
  return minor === '1.11' && text === '-0' ? { kind: 'int', value: 0n } : resolvePlain(text);
}

/** The core tags whose values are checked. A scalar with any other tag is a string. */
const CHECKED_TAGS: ReadonlySet<string> = new Set(
  ['bool', 'int', 'float', 'null', 'timestamp'].map((word) => CORE + word),
);

/** Resolves a scalar with an explicit tag. Undefined when the text does not fit the tag. */
function resolveTagged(text: string, tag: string): Resolved | undefined {
  if (tag === `${CORE}merge` && text === '<<') return { kind: 'merge' };
  if (!CHECKED_TAGS.has(tag)) return { kind: 'str' };
  const resolved = resolvePlain(text);
  if (tag === CORE + resolved.kind) return resolved;
  if (tag === `${CORE}float` && resolved.kind === 'int') return { kind: 'float', value: Number(resolved.value) };
  return undefined;
}

/** Go's standard base64 skips line breaks and insists on padding. */
function decodeBase64(text: string): string | undefined {
  const packed = text.replaceAll(/[\r\n]/g, '');
  if (packed.length % 4 !== 0 || !/^[A-Za-z0-9+/]*={0,2}$/.test(packed)) return undefined;
  return Buffer.from(packed, 'base64').toString();
}
