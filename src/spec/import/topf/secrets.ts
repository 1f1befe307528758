/**
 * Converts a topf project's secrets (encrypted values, vals `ref+…`, `env`) to references. Each template is run again with markers instead of
 * secrets. Any scalar that differs contains a secret, however the template transformed it.
 */
import { isScalar, visit, type Document, type Scalar } from 'yaml';
import { readYamlDocuments, scalarsAsWritten } from '../../../base/yaml-text.ts';
import { isRecord } from '../../patch-facts.ts';
import type { SecretVariable } from '../secret-variables.ts';

const VALS = /^ref\+[a-z0-9]+:\/\//;

export class TopfSecrets {
  /** The secret variables, keyed by the marker string that replaces each secret in a template run. */
  readonly #variablesByMarker = new Map<string, SecretVariable>();
  readonly #file: string | undefined;

  /** `file` is the encrypted file that will store the values. Without it, they come from the environment. */
  constructor(file: string | undefined) {
    this.#file = file;
  }

  /** A copy whose new variables do not reach the cluster file. */
  copy(): TopfSecrets {
    const copy = new TopfSecrets(this.#file);
    for (const [marker, variable] of this.#variablesByMarker) copy.#variablesByMarker.set(marker, variable);
    return copy;
  }

  variables(): readonly SecretVariable[] {
    return [...this.#variablesByMarker.values()];
  }

  /**
   * Returns two copies of `value`: one with real secrets for the config comparison, and one with markers. `encrypted` is the value as stored
   * in the file.
   */
  split(
    value: unknown,
    encrypted: unknown,
    words: readonly string[],
  ): { readonly open: unknown; readonly marked: unknown } {
    if (Array.isArray(value) || isRecord(value)) {
      const parts = Object.entries(value).map(([key, inner]) => {
        const other = Array.isArray(encrypted) || isRecord(encrypted) ? Reflect.get(encrypted, key) : undefined;
        return [key, this.split(inner, other, Array.isArray(value) ? words : [...words, key])] as const;
      });
      const side = (name: 'open' | 'marked'): unknown =>
        Array.isArray(value)
          ? parts.map(([, part]) => part[name])
          : Object.fromEntries(parts.map(([key, part]) => [key, part[name]]));

      return { open: side('open'), marked: side('marked') };
    }

    if (typeof value !== 'string' || !(VALS.test(value) || isCiphertext(encrypted)))
      return { open: value, marked: value };

    return this.#valueAndMarker(this.#variableFor(value, words));
  }

  /** Implements the template function `env`. */
  environment(name: string, value: string | undefined): { readonly open: string; readonly marked: string } {
    const known = this.variables().find((one) => one.reference?.['env'] === name);
    return this.#valueAndMarker(
      known ??
        this.#add({ name: this.#freeName([name]), reference: { env: name }, isOwn: true, value: value || undefined }),
    );
  }

  /** Puts `${NAME}` in each scalar that differs between `open` and `marked`. Returns undefined if their structures differ. */
  referring(open: string, marked: string): string | undefined {
    if (open === marked) return open;

    const documents = documentsOf(open);
    const others = documentsOf(marked);
    const scalars = scalarsOf(documents);
    const markers = scalarsOf(others);
    if (documents.length === 0 || scalars.length !== markers.length) return undefined;

    for (const [index, { scalar, keys }] of scalars.entries()) {
      const own = String(scalar.value);
      const other = String(markers[index]?.scalar.value);
      if (own === other) continue;

      const filled = (part: (variable: SecretVariable) => string): string =>
        other.replaceAll(/ichorsecret\d+x/g, (marker) => part(this.#variablesByMarker.get(marker) ?? { name: marker }));
      const isPlain = filled((variable) => this.#valueAndMarker(variable).open) === own;
      setScalarValue(
        scalar,
        isPlain ? filled(({ name }) => `\${${name}}`) : `\${${this.#variableFor(own, keys).name}}`,
      );
    }

    return textOf(documents);
  }

  /** Returns two forms of a non-template patch: one for comparison, and one with `${NAME}` for each encrypted or vals value. */
  ofFile(text: string, encrypted: string | undefined): { readonly open: string; readonly referring: string } {
    if (encrypted === undefined && !text.includes('ref+')) return { open: text, referring: text };

    const open = documentsOf(text);
    const referring = documentsOf(text);
    const inTheClear = new Set(
      scalarsOf(documentsOf(encrypted ?? text)).map(({ scalar, keys }) => JSON.stringify([keys, scalar.value])),
    );
    const plaintextScalars = scalarsOf(open);

    for (const [index, { scalar, keys, isKey }] of scalarsOf(referring).entries()) {
      const { value } = scalar;
      // Numbers and document names are not secrets, and references to them would obscure the patch.
      if (isKey || typeof value !== 'string' || (keys.length === 1 && /^(apiVersion|kind|name)$/.test(keys.join())))
        continue;
      if (!VALS.test(value) && inTheClear.has(JSON.stringify([keys, value]))) continue;

      // Ichor trims the value of a reference, so the space around a text stays in the patch.
      const variable = this.#variableFor(value.trim(), keys);
      setScalarValue(
        scalar,
        value.replace(value.trim(), () => `\${${variable.name}}`),
      );
      if (variable.value === undefined)
        setScalarValue(plaintextScalars[index]?.scalar, secretPlaceholder(variable.name));
    }

    // SOPS encrypts comments, too.
    return {
      open: textOf(open),
      referring: textOf(encrypted?.includes('#ENC[') === true ? referring.map(withoutComments) : referring),
    };
  }

  #variableFor(value: string, words: readonly string[]): SecretVariable {
    const reference = VALS.test(value) ? { exec: ['vals', 'get', value] } : undefined;
    const known = this.variables().find((one) =>
      reference === undefined ? one.value === value : JSON.stringify(one.reference) === JSON.stringify(reference),
    );
    const source =
      reference === undefined ? { value, setting: words.join('.'), isCopy: true, file: this.#file } : { reference };

    return known ?? this.#add({ name: this.#freeName(words), isOwn: true, ...source });
  }

  #add(variable: SecretVariable): SecretVariable {
    this.#variablesByMarker.set(`ichorsecret${this.#variablesByMarker.size}x`, variable);
    return variable;
  }

  #valueAndMarker(variable: SecretVariable): { readonly open: string; readonly marked: string } {
    const [marker = ''] = [...this.#variablesByMarker].find(([, one]) => one === variable) ?? [];
    return { open: variable.value ?? secretPlaceholder(variable.name), marked: marker };
  }

  /** Names a variable after the last key (`data.registry.token` → `TOKEN`), adding parent keys if that name is taken. */
  #freeName(keys: readonly string[]): string {
    const words = keys.map((key) =>
      key
        .replaceAll(/([a-z0-9])([A-Z])/g, '$1_$2')
        .replaceAll(/\W+/g, '_')
        .toUpperCase(),
    );
    const isFree = (name: string): boolean =>
      /^[A-Z_]/.test(name) && !this.variables().some((one) => one.name === name);
    const short = words.map((_, index) => words.slice(-index - 1).join('_')).find(isFree);
    if (short !== undefined) return short;

    for (let count = 2; ; count += 1)
      if (isFree(`SECRET_${words.at(-1)}_${count}`)) return `SECRET_${words.at(-1)}_${count}`;
  }
}

/** A placeholder for a secret whose value is unknown. `${NAME}` would not be valid everywhere in a template. */
export function secretPlaceholder(name: string): string {
  return `unknown${name.replaceAll('_', '')}value`;
}

function isCiphertext(value: unknown): boolean {
  return typeof value === 'string' && value.startsWith('ENC[');
}

function documentsOf(text: string): readonly Document[] {
  const documents = readYamlDocuments(text, { prettyErrors: false, customTags: scalarsAsWritten });
  return documents.some(({ errors }) => errors.length > 0) ? [] : documents;
}

function textOf(documents: readonly Document[]): string {
  return documents.map((document) => document.toString({ lineWidth: 0, directives: false })).join('---\n');
}

interface FoundScalar {
  readonly scalar: Scalar;
  /** The scalar's key path. */
  readonly keys: readonly string[];
  readonly isKey: boolean;
}

function scalarsOf(documents: readonly Document[]): readonly FoundScalar[] {
  const found: FoundScalar[] = [];
  for (const document of documents)
    visit(document, {
      Scalar(role, scalar, ancestors) {
        const keys = ancestors.flatMap((one) => ('key' in one && isScalar(one.key) ? [String(one.key.value)] : []));
        found.push({ scalar, keys, isKey: role === 'key' });
      },
    });

  return found;
}

/** Quotes strings, so that an all-digit secret is not read as a number. */
function setScalarValue(scalar: Scalar | undefined, value: string): void {
  if (scalar === undefined) return;
  if (typeof scalar.value === 'string' && scalar.type === 'PLAIN') scalar.type = 'QUOTE_DOUBLE';
  scalar.value = value;
  delete scalar.source;
}

function withoutComments(document: Document): Document {
  document.commentBefore = null;
  document.comment = null;
  visit(document, {
    Node(_, node) {
      node.comment = null;
      node.commentBefore = null;
    },
  });

  return document;
}
