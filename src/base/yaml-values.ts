/** Parses another tool's YAML to plain values. A mistake gets its position and never quotes the text, which may contain secrets. */
import { visit, type Document } from 'yaml';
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

  // The library would print a warning for `{{ … }}`, which is a map with a map as its key.
  for (const document of readYamlDocuments(text, { ...options, prettyErrors: false, logLevel: 'error' })) {
    let [error]: readonly Parameters<typeof describeYamlError>[1][] = document.errors;
    try {
      if (error === undefined) values.push(convert(document));
    } catch {
      error = aliasError(document);
    }

    if (error === undefined) continue;

    const { code, pos } = error;
    const message = code === 'RESOURCE_EXHAUSTION' ? error.message : (WITHOUT_QUOTE[code] ?? lead(error.message));
    const mayPassInGo = code === 'RESOURCE_EXHAUSTION' || document.errors.some((one) => LAX_IN_GO.test(one.message));

    return {
      values: [],
      mistake: describeYamlError(text, { code, pos, message }),
      ...(mayPassInGo && { mayPassInGo }),
    };
  }

  return { values };
}

/** Go does not ask that the further lines of a quoted string, a `[…]` or a `{…}` are indented, or that a comment follows a space. */
const LAX_IN_GO = /sufficiently indented|Missing closing|Comments must be separated|directives-end/;

const WITHOUT_QUOTE: Readonly<Record<string, string>> = {
  BAD_DQ_ESCAPE: 'a string has an invalid escape',
  BAD_ALIAS: 'an alias or a merge key has no valid anchor',
};

/** The parser quotes the text after a colon. */
function lead(message: string): string {
  return message.replace(/(?<=\w): .*/s, '');
}

/** An alias without an anchor fails only when the document is converted. */
function aliasError(document: Document): Parameters<typeof describeYamlError>[1] {
  let pos: readonly number[] = [0];
  visit(document, {
    Alias(_, alias) {
      pos = alias.range ?? pos;
      return alias.resolve(document) === undefined ? visit.BREAK : undefined;
    },
  });

  return { code: 'BAD_ALIAS', message: '', pos };
}
