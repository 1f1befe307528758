/**
 * Finds field values for which CEL selectors have the wanted results. The literals of an expression only suggest values, and the evaluator
 * decides. The search can therefore miss a solution, but it returns no wrong one.
 */
import type { Expr } from '../../talos/cel/checker.ts';
import { evaluate, parseSelector, selects, type FieldValue, type SelectorFields } from '../machine/expression.ts';
import { globOfRegex, textsMatching } from './sample-text.ts';

export interface Constraint {
  readonly match: string;
  readonly isTrue: boolean;
}

export function satisfies(fields: SelectorFields, constraints: readonly Constraint[]): boolean {
  return constraints.every(({ match, isTrue }) => selects(match, fields) === isTrue);
}

/** Further values to try for a field, for a selector that only rules values out. */
type Alternatives = Readonly<Record<string, readonly FieldValue[]>>;

/** A part of an expression, with the result that it must have. */
interface Term {
  readonly expr: Expr;
  readonly isTrue: boolean;
}

/** Bounds the search, since each `||` can double it. */
const MAX_STEPS = 2_000;

/** Yields sets of changes to `base` that satisfy all constraints. A field that fits already is not changed. */
export function* witnesses(
  constraints: readonly Constraint[],
  base: SelectorFields,
  alternatives: Alternatives = {},
): Generator<SelectorFields> {
  if (satisfies(base, constraints)) yield {};
  const terms = constraints.flatMap(({ match, isTrue }) => {
    const expr = parseSelector(match);
    return expr === undefined ? [] : { expr, isTrue };
  });
  let steps = 0;

  function* search(
    [term, ...open]: readonly Term[],
    met: readonly Term[],
    changes: SelectorFields,
  ): Generator<SelectorFields> {
    steps += 1;
    if (steps > MAX_STEPS) return;

    const fields = { ...base, ...changes };
    if (term === undefined) {
      if (satisfies(fields, constraints)) yield changes;
      return;
    }

    const branches = branchesOf(term);
    if (branches !== undefined) {
      for (const branch of branches) yield* search([...branch, ...open], met, changes);
      return;
    }

    const change = holds(term, fields) ? {} : changeFor(term, met, { fields, base, alternatives });
    if (change !== undefined) yield* search(open, [...met, term], { ...changes, ...change });
  }

  yield* search(terms, [], {});
}

function holds({ expr, isTrue }: Term, fields: SelectorFields): boolean {
  return evaluate(expr, fields) === isTrue;
}

/** The ways in which a logical operator gets its result. Undefined for any other term. */
function branchesOf({ expr: { exprKind }, isTrue }: Term): readonly (readonly Term[])[] | undefined {
  if (exprKind.case !== 'callExpr') return undefined;

  const operands = exprKind.value.args.map((expr) => ({ expr, isTrue }));
  const all = [operands];
  const any = operands.map((operand) => [operand]);

  switch (exprKind.value.function) {
    case '!_':
      return [operands.map(({ expr }) => ({ expr, isTrue: !isTrue }))];
    case '_&&_':
      return isTrue ? all : any;
    case '_||_':
      return isTrue ? any : all;
    case '_?_:_': {
      const [condition, ...results] = operands;
      return condition && results.map((result, index) => [{ ...condition, isTrue: index === 0 }, result]);
    }
    default:
      return undefined;
  }
}

interface SearchState {
  readonly fields: SelectorFields;
  readonly base: SelectorFields;
  readonly alternatives: Alternatives;
}

/** A new value of one field that satisfies the term, and keeps the earlier terms satisfied. */
function changeFor(
  term: Term,
  met: readonly Term[],
  { fields, base, alternatives }: SearchState,
): SelectorFields | undefined {
  for (const field of fieldsIn(term.expr)) {
    const initial = base[field];
    if (initial === undefined) continue;

    const terms = [...met, term].filter(({ expr }) => fieldsIn(expr).includes(field));
    const value = [...(alternatives[field] ?? []), ...suggestions(initial, terms)].find((candidate) =>
      terms.every((one) => holds(one, { ...fields, [field]: candidate })),
    );
    if (value !== undefined) return { [field]: value };
  }
  return undefined;
}

function suggestions(initial: FieldValue, terms: readonly Term[]): readonly FieldValue[] {
  if (typeof initial === 'boolean') return [true, false];
  if (typeof initial === 'bigint') return numbersNear(terms);
  if (typeof initial === 'number') return numbersNear(terms).map(Number);

  const wanted = terms.filter(({ isTrue }) => isTrue).flatMap(({ expr }) => globsIn(expr));
  if (typeof initial !== 'string')
    return [wanted.map((pattern) => pattern.replaceAll('*', '')), ...textsMatching(wanted, '').map((text) => [text])];

  // A term that must be false can still ask for its literal, as in `!(x != "a")`.
  return [
    ...textsMatching(wanted, initial),
    ...textsMatching(
      terms.flatMap(({ expr }) => globsIn(expr)),
      initial,
    ),
  ];
}

/** Numbers around each constant. Those with a margin come first, and larger ones before smaller ones. */
function numbersNear(terms: readonly Term[]): readonly bigint[] {
  const bounds = terms.flatMap(({ expr }) => {
    const constants = constantsIn(expr);
    // The product solves `disk.size / GB > 100u`.
    return [...constants, constants.reduce((product, one) => product * one, 1n)];
  });
  const rough = bounds.flatMap((bound) => [(bound * 11n) / 10n, bound, (bound * 9n) / 10n]);
  const close = bounds.flatMap((bound) => [bound + 1n, bound - 1n]);

  return [...rough.toSorted((left, right) => Number(right - left)), ...close].filter(
    (one) => one > 0n && one <= Number.MAX_SAFE_INTEGER,
  );
}

function constantsIn(expr: Expr): readonly bigint[] {
  const value = fieldsIn(expr).length === 0 ? evaluate(expr, {}) : undefined;
  return typeof value === 'bigint' ? [value] : partsOf(expr).flatMap(constantsIn);
}

const GLOB_OF_ARGUMENT: Readonly<Record<string, (text: string) => string>> = {
  startsWith: (text) => `${text}*`,
  endsWith: (text) => `*${text}`,
  contains: (text) => `*${text}*`,
  matches: globOfRegex,
};

/** The string literals, each as a glob of the texts that it asks for. */
function globsIn(expr: Expr): readonly string[] {
  const { exprKind } = expr;
  if (exprKind.case === 'constExpr') {
    const { constantKind } = exprKind.value;
    return constantKind.case === 'stringValue' ? [constantKind.value] : [];
  }

  const toGlob = exprKind.case === 'callExpr' ? GLOB_OF_ARGUMENT[exprKind.value.function] : undefined;
  return partsOf(expr)
    .flatMap(globsIn)
    .map((text) => toGlob?.(text) ?? text);
}

function fieldsIn(expr: Expr): readonly string[] {
  const select = expr.exprKind.case === 'selectExpr' ? expr.exprKind.value : undefined;
  const owner = select?.operand?.exprKind;
  return owner?.case === 'identExpr' ? [`${owner.value.name}.${select?.field}`] : partsOf(expr).flatMap(fieldsIn);
}

function partsOf({ exprKind }: Expr): readonly Expr[] {
  if (exprKind.case === 'listExpr') return exprKind.value.elements;
  if (exprKind.case === 'callExpr') return [exprKind.value.target ?? [], exprKind.value.args].flat();
  if (exprKind.case === 'comprehensionExpr')
    return [exprKind.value.iterRange ?? [], exprKind.value.loopStep ?? []].flat();
  return [];
}
