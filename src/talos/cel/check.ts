/**
 * Checks a CEL expression's syntax, operand types and result type. One known difference from Talos: the parser reduces `!(!(x))` to `x`, so a
 * value of unknown type is rejected there.
 */
import { parse } from '@bufbuild/cel';
import { messageOf } from '../../base/errors.ts';
import type { TalosMinor } from '../../catalog/versions.ts';
import { CelProblem, outputType } from './checker.ts';
import type { Expr } from './checker.ts';
import { celEnvironment } from './environment.ts';
import type { CelEnvironmentName } from './environment.ts';
import { typeText } from './types.ts';

/** Explains why Talos rejects the expression. Undefined if it is valid. */
export function celProblem(expression: string, environment: CelEnvironmentName, minor: TalosMinor): string | undefined {
  if (environment === 'link' && GENERATED_LINK_SELECTOR.test(expression)) return undefined;
  const form = `${environment} ${minor} ${blankStringLiterals(expression)}`;
  if (validFormsCache.has(form)) return undefined;
  const problem = checkExpression(expression, environment, minor);
  if (problem === undefined && validFormsCache.size < MAX_CACHED_FORMS) validFormsCache.add(form);
  return problem;
}

/**
 * The link selector that Ichor writes into nearly every config. It is accepted unparsed, because loading the CEL parser takes longer than
 * checking a small cluster.
 */
const GENERATED_LINK_SELECTOR = /^mac\(link\.permanent_addr\) == "[0-9a-f:]{17}"$/;

/** Caches valid expressions without their string contents, so `disk.serial == "…"` is parsed once for all nodes. */
const validFormsCache = new Set<string>();
const MAX_CACHED_FORMS = 1_024;

/** Blanks string literals, whose content affects neither syntax nor type. Expressions with unusual literals are left unchanged. */
function blankStringLiterals(expression: string): string {
  const parts = expression.split('"');
  const isPlain =
    parts.length % 2 === 1 &&
    !/['\\]|"""/.test(expression) &&
    parts.every((part, index) => index % 2 === 0 || /^[\w .:/-]*$/.test(part));
  return isPlain ? parts.filter((_, index) => index % 2 === 0).join('""') : expression;
}

function checkExpression(expression: string, environment: CelEnvironmentName, minor: TalosMinor): string | undefined {
  const wanted = environment === 'oom-ranking' ? 'double' : 'bool';
  const parsed = parsedExpression(expression);
  if (parsed.problem !== undefined) return parsed.problem;

  try {
    const type = typeText(outputType(parsed.expr, celEnvironment(environment, minor)));
    return type === wanted ? undefined : `the result is ${type}, but must be ${wanted}`;
  } catch (reason) {
    if (reason instanceof CelProblem) return reason.message;
    throw reason;
  }
}

type Parsed = { readonly problem: string } | { readonly problem?: undefined; readonly expr: Expr };

function parsedExpression(expression: string): Parsed {
  try {
    // The parser ends a comment at a line break only, not at the end of the text.
    const { expr } = parse(`${expression}\n`);
    return expr === undefined ? { problem: 'it is empty' } : { expr };
  } catch (reason) {
    return { problem: `it is not CEL: ${messageOf(reason)}` };
  }
}
