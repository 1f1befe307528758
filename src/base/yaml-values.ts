/** Parses another tool's YAML to plain values. A mistake gets its position and never quotes the text, which may contain secrets. */
import type { Document } from 'yaml';
import { describeYamlError, type Mistake } from './yaml-mistakes.ts';
import { withGoAliasKeys, plainYaml, readYamlDocuments, type YamlOptions } from './yaml-text.ts';

export interface YamlValues {
  /** One for each document. Empty if there is a mistake. */
  readonly values: readonly unknown[];
  readonly mistake?: Mistake;
  /** Go's parsers may accept the text in spite of the mistake. */
  readonly mayPassInGo?: true;
}

export interface ValuesOptions extends YamlOptions {
  /** Replaces `plainYaml`. */
  readonly convert?: (document: Document) => unknown;
}

export function readYamlValues(written: string, { convert = plainYaml, ...options }: ValuesOptions): YamlValues {
  const text = withGoAliasKeys(written);
  const values: unknown[] = [];

  for (const document of readYamlDocuments(text, { ...options, prettyErrors: false })) {
    let [error]: readonly Parameters<typeof describeYamlError>[1][] = document.errors;
    try {
      if (error === undefined) values.push(convert(document));
    } catch {
      // A merge key whose alias is no map fails only now.
      error = { code: 'BAD_ALIAS', message: '', pos: document.range };
    }

    if (error === undefined) continue;

    const { code } = error;
    const mayPassInGo = code === 'RESOURCE_EXHAUSTION' || document.errors.some((one) => LAX_IN_GO.test(one.message));

    return {
      values: [],
      mistake: describeYamlError(text, error),
      mayPassInGo: mayPassInGo || undefined,
    };
  }

  return { values };
}

/** Go does not ask that the further lines of a quoted string, a `[…]` or a `{…}` are indented, or that a comment follows a space. */
const LAX_IN_GO = /sufficiently indented|Missing closing|Comments must be separated|directives-end/;
