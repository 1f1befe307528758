/** Evaluates Talos' CEL selectors of disks, volumes and links. */
import { CelScalar, celEnv, celFunc, celUint, isCelUint, parse, plan, type CelInput } from '@bufbuild/cel';
import { createMemo } from '../../base/once.ts';
import type { Expr } from '../../talos/cel/checker.ts';

/** A bigint is CEL's `uint`, and a number its `int`. MAC addresses are strings. */
export type FieldValue = string | boolean | bigint | number | readonly string[];

/** What a selector can read, by full name: `disk.size`, `system_disk`. */
export type SelectorFields = Readonly<Record<string, FieldValue>>;

/** False if the expression cannot be evaluated. */
export function selects(expression: string, fields: SelectorFields): boolean {
  const expr = parseSelector(expression);
  return expr !== undefined && evaluate(expr, fields) === true;
}

const parsed = createMemo<{ readonly expr?: Expr }>(1_024);

/** Undefined if the text is not CEL. */
export function parseSelector(expression: string): Expr | undefined {
  return parsed(expression, () => {
    try {
      // The parser ends a comment at a line break only.
      return parse(`${expression}\n`);
    } catch {
      return {};
    }
  }).expr;
}

const programs = new WeakMap<Expr, (variables: Record<string, CelInput>) => unknown>();

/** Returns either kind of integer as a bigint, and a failure as an error value. */
export function evaluate(expr: Expr, fields: SelectorFields): unknown {
  const program = programs.get(expr) ?? plan(ENVIRONMENT, expr);
  programs.set(expr, program);
  const result = program(variablesOf(fields));
  return isCelUint(result) ? result.value : result;
}

function variablesOf(fields: SelectorFields): Record<string, CelInput> {
  const variables = { ...UNITS };
  const messages = new Map<string, Map<string, CelInput>>();

  for (const [name, value] of Object.entries(fields)) {
    const [variable = '', field] = name.split('.');
    if (field === undefined) variables[variable] = inputOf(value);
    else messages.set(variable, (messages.get(variable) ?? new Map<string, CelInput>()).set(field, inputOf(value)));
  }

  return { ...variables, ...Object.fromEntries(messages) };
}

function inputOf(value: FieldValue): CelInput {
  if (typeof value === 'bigint') return celUint(value);
  return typeof value === 'number' ? BigInt(value) : value;
}

/** Matches a glob pattern. Only `*` is supported, as in Talos' library github.com/ryanuber/go-glob. */
function glob(pattern: string, text: string): boolean {
  const expression = pattern.replace(/[.+?^${}()|[\]\\]/g, '\\$&').replaceAll('*', '.*');
  return new RegExp(`^${expression}$`).test(text);
}

const ENVIRONMENT = celEnv({
  funcs: [
    celFunc('glob', [CelScalar.STRING, CelScalar.STRING], CelScalar.BOOL, glob),
    celFunc('mac', [CelScalar.STRING], CelScalar.STRING, (address) => address),
  ],
});

const UNITS: Readonly<Record<string, CelInput>> = Object.fromEntries(
  ['K', 'M', 'G', 'T', 'P', 'E'].flatMap((letter, index) => [
    [`${letter === 'K' ? 'k' : letter}B`, celUint(1000n ** BigInt(index + 1))],
    [`${letter}iB`, celUint(1024n ** BigInt(index + 1))],
  ]),
);
