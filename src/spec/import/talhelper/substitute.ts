/**
 * Parses `talenv.yaml` files and substitutes `${NAME}` as talhelper does (`pkg/substitute`). The syntax comes from a8m/envsubst.
 * Unset and empty variables are errors.
 */
import { visit } from 'yaml';
import { readYamlDocuments } from '../../../base/yaml-text.ts';
import { IchorError } from '../../../base/errors.ts';
import { describeYamlError } from '../../../base/yaml-mistakes.ts';

export type Variables = ReadonlyMap<string, string>;

/** The result of a substitution. The used variables are tracked so that encrypted values are never written out unnoticed. */
export interface SubstitutionResult {
  readonly text: string;
  readonly used: ReadonlySet<string>;
  readonly missing: ReadonlySet<string>;
}

/**
 * Parses `NAME: value` and `NAME=value` lines as talhelper does, not as YAML. Quotes are stripped, comments and `---` are skipped, and a value
 * may refer to earlier variables. Parsing stops at the `sops:` block.
 */
export function parseVariables(text: string): Variables {
  const variables = new Map<string, string>();
  for (const line of text.split('\n')) {
    if (/^sops:\s*$/.test(line)) break;

    const match = /^\s*(?:export\s+)?([A-Za-z_][\w.-]*)\s*[:=]\s*(.*?)\s*$/.exec(line);
    const [, name, written = ''] = match ?? [];
    if (name === undefined) continue;
    if (/^[|>][+-]?\d?$/.test(written))
      throw new IchorError(
        'invalid-input',
        `the variable ${name} is a block of several lines, which talhelper does not read`,
        {
          hint: 'Write the value in double quotes on one line, with \\n for each line break.',
        },
      );

    const value = unquoted(written);
    variables.set(name, written.startsWith("'") ? value : expandEarlierVariables(value, variables));
  }

  return variables;
}

function expandEarlierVariables(value: string, above: Variables): string {
  return value.replaceAll(/(\\)?\$(?:\{(\w+)\}|([A-Za-z_]\w*))/g, (whole, escape, braced, plain) =>
    escape === undefined ? (above.get(String(braced ?? plain)) ?? '') : whole.slice(1),
  );
}

/** Strips comments, because a `$` in them would be read as a variable. Scalars keep their style. */
export function withoutComments(text: string, file: string): string {
  const documents = readYamlDocuments(text, { schema: 'failsafe', prettyErrors: false, uniqueKeys: false });
  if (documents.length === 0) return '';

  return documents
    .map((document, index) => {
      const [problem] = document.errors;
      if (problem !== undefined) {
        const { line, column, message, hint } = describeYamlError(text, problem);
        throw new IchorError('invalid-input', message, { hint, where: { file, line, column } });
      }

      // talhelper re-serialises the documents, and Go's encoder writes no `---` before the first.
      if (index === 0) document.directives.docStart = null;
      document.commentBefore = null;
      document.comment = null;
      visit(document, {
        Node: (_, node) => {
          node.comment = null;
          node.commentBefore = null;
        },
      });

      return document.toString({ lineWidth: 0, flowCollectionPadding: false });
    })
    .join('');
}

const VARIABLE = /\$\$|\$([A-Za-z_]\w*)|\$\{([A-Za-z_]\w*)(?:(:?[-=+])((?:[^{}]|\{[^{}]*\})*))?\}/g;

/** A variable listed in `kept` stays in the text as `${NAME}`, provided that it has a value. */
export function substitute(
  text: string,
  variables: Variables,
  kept: Pick<ReadonlySet<string>, 'has'> = new Set<string>(),
): SubstitutionResult {
  const used = new Set<string>();
  const missing = new Set<string>();
  const result = text.replace(VARIABLE, (...match: readonly (string | undefined)[]) => {
    const [whole = '', plain, braced, operator = '', operand = ''] = match;
    const name = plain ?? braced;
    if (name === undefined) return '$';

    const value = variables.get(name);
    const isSet = value !== undefined && (value !== '' || !operator.startsWith(':'));
    if (operator.endsWith('+')) return isSet ? operand : '';
    if (isSet && value !== '') {
      used.add(name);
      return kept.has(name) ? `\${${name}}` : value;
    }

    if (operator !== '') return operand;

    missing.add(name);
    return kept.has(name) ? `\${${name}}` : whole;
  });

  return { text: result, used, missing };
}

function unquoted(text: string): string {
  const match = /^(["'])((?:\\.|(?!\1).)*)\1\s*(?:#.*)?$/.exec(text);
  if (match === null) return text.replace(/\s+#.*$/, '');
  const [, quote, inner = ''] = match;
  return quote === '"' ? inner.replaceAll(/\\(["\\$])/g, '$1').replaceAll('\\n', '\n') : inner;
}
