/**
 * Finds unfilled values: `${NAME}` placeholders that would reach a machine unchanged, and empty variables. Talos expands only a few names, in
 * URLs that it fetches.
 */
import type { SourcePosition } from '../base/errors.ts';
import { isMeantEmpty } from '../catalog/features/tailscale-edits.ts';
import type { Finding } from './finding.ts';
import { isSecretVariable } from '../base/secret-guesses.ts';

export interface UnfilledValue {
  readonly path: readonly (string | number)[];
  /** The unfilled text, such as `${TAILSCALE_AUTHKEY}` or `TS_AUTHKEY=`. Listing it under `literal:` suppresses the finding. */
  readonly text: string;
  readonly kind: 'placeholder' | 'empty';
}

/** Finds unfilled values in a config document or fragment, ignoring the texts in `literal`. */
export function findUnfilledValues(document: unknown, literal: readonly string[] = []): readonly UnfilledValue[] {
  const literals = new Set(literal);
  const known = new Set(environmentOf(document).map((entry) => entry.split('=')[0] ?? ''));
  return placeholdersIn(document, [], known)
    .concat(findEmptyVariables(document))
    .filter(({ text }) => !literals.has(text));
}

/** `variables` has the declared names. One that is still unfilled stands outside a patch. */
export function unfilledFinding(
  { text, kind, path }: UnfilledValue,
  node: string,
  where: SourcePosition | undefined,
  variables: readonly string[] = [],
): Finding {
  const isDeclared = variables.some((name) => text === `\${${name}}`);
  const literalHint = `To keep it as literal text, add literal: [${JSON.stringify(text)}].`;
  const problem =
    kind === 'empty'
      ? {
          rule: 'empty-value' as const,
          message: `\`${text}\` has no value, because it was not filled in`,
          hint: `Give the variable a value, or remove it. ${literalHint}`,
        }
      : {
          rule: 'unresolved-placeholder' as const,
          message: `\`${text}\` would be sent unchanged: ${isDeclared ? 'only patches expand variables' : 'a machine config is not a template'}`,
          hint: text.startsWith('${ichor.')
            ? NODE_VALUES
            : `${isDeclared ? 'Move this setting into a patch, under `patches`' : 'Write the value; for a secret in a patch, declare its source under `variables`'}. ${literalHint}`,
        };

  // Empty variables and placeholders in files or manifests may be intended. They are warnings, unless the name suggests a secret.
  const mayBeIntended = kind === 'empty' || path.some((step) => PASS_THROUGH_KEYS.has(step));
  const severity = mayBeIntended && !isSecretVariable(text.replaceAll(/\W/g, '')) ? 'warning' : 'error';
  return { severity, ...problem, node, where };
}

/** Keys whose values Talos passes on to other programs. */
const PASS_THROUGH_KEYS: ReadonlySet<string | number> = new Set(['content', 'contents', 'manifest', 'pod', 'pods']);

const NODE_VALUES =
  'A patch can use ${ichor.node}, ${ichor.talos}, ${ichor.kubernetes} and, unless the address is `dhcp`, ${ichor.address}.';

/** A quick pre-check that lets most configs skip the full search. */
export function mayBeUnfilled(text: string): boolean {
  return text.includes('${') || /^\s*- ["']?[A-Za-z_][A-Za-z0-9_]*=["']?$/m.test(text);
}

/** Matches `${NAME}`, `${var.name}` and `${{ secrets.NAME }}`, but not the escaped `$${NAME}`. */
const PLACEHOLDER = /(?<!\$)\$\{(?:\{\s*[A-Za-z_][\w.-]*\s*\}|[A-Za-z_][\w.-]*)\}/;
const VARIABLE = /(?<!\$)\$\{([A-Z][A-Z0-9_]*)\}/g;
/** Names that Talos itself replaces: `talos.config=https://…?uuid=${uuid}`, and `code` in its OAuth flow. */
const TALOS_PLACEHOLDERS: ReadonlySet<string> = new Set(['${uuid}', '${serial}', '${mac}', '${hostname}', '${code}']);

/** Variables that every shell has. */
const SHELL_VARIABLES: ReadonlySet<string> = new Set(['HOME', 'HOSTNAME', 'PATH', 'PWD', 'SHELL', 'TMPDIR', 'USER']);

type Path = readonly (string | number)[];

function placeholdersIn(value: unknown, path: Path, known: ReadonlySet<string>): readonly UnfilledValue[] {
  if (typeof value === 'string') {
    const text = value.includes('\n') ? placeholderInBlock(value, known) : placeholderInLine(value);
    return text === undefined ? [] : [{ path, text, kind: 'placeholder' }];
  }

  if (Array.isArray(value)) return value.flatMap((item, index) => placeholdersIn(item, [...path, index], known));
  if (typeof value !== 'object' || value === null) return [];

  return Object.entries(value).flatMap(([key, item]) => placeholdersIn(item, [...path, key], known));
}

function placeholderInLine(value: string): string | undefined {
  const text = PLACEHOLDER.exec(value)?.[0];
  if (text === undefined) return undefined;
  return TALOS_PLACEHOLDERS.has(text) && value.includes('://') ? undefined : text;
}

/** Finds a placeholder in multi-line text. Ignores scripts, and variables defined in the text or in the document's environment. */
function placeholderInBlock(text: string, known: ReadonlySet<string>): string | undefined {
  const [ofNode] = /\$\{ichor\.\w+\}/.exec(text) ?? [];
  if (ofNode !== undefined) return ofNode;
  if (text.includes('#!')) return undefined;

  for (const [placeholder, name = ''] of text.matchAll(VARIABLE)) {
    const isSetHere = new RegExp(`(?:^|[\\s;(])${name}=|\\bname"?: *["']?${name}\\b`).test(text);
    if (!isSetHere && !known.has(name) && !SHELL_VARIABLES.has(name)) return placeholder;
  }

  return undefined;
}

/** Finds an extension's environment variables that were left empty. */
function findEmptyVariables(document: unknown): readonly UnfilledValue[] {
  return environmentOf(document).flatMap((entry, index, environment) =>
    /^[A-Za-z_][A-Za-z0-9_]*=$/.test(entry) && !isMeantEmpty(entry, environment)
      ? [{ path: ['environment', index], text: entry, kind: 'empty' } satisfies UnfilledValue]
      : [],
  );
}

function environmentOf(document: unknown): readonly string[] {
  if (typeof document !== 'object' || document === null || !('environment' in document)) return [];
  const { environment } = document;
  return Array.isArray(environment) ? environment.map((entry) => (typeof entry === 'string' ? entry : '')) : [];
}
