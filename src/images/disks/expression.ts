/**
 * Talos' CEL expressions over a disk, evaluated by @bufbuild/cel in the environment that Talos gives them (`pkg/machinery/cel/celenv`:
 * `disk`, `system_disk`, kB to PB and KiB to PiB as unsigned numbers, `glob`). An uncertain result is an error, never a guess.
 */
import { CelScalar, celEnv, celFunc, celUint, isCelError, parse, plan } from '@bufbuild/cel';
import { strings } from '@bufbuild/cel/ext';
import type { CelInput } from '@bufbuild/cel';
import { matchesGlob } from '../../base/glob.ts';
import { IchorError, messageOf } from '../../base/errors.ts';
import { createMemo } from '../../base/once.ts';
import type { DiskFacts } from './disk.ts';

export interface ExpressionScope {
  readonly disk: DiskFacts;
  /** Undefined until Talos is installed. An expression that uses `system_disk` cannot be evaluated reliably before then. */
  readonly isSystemDisk: boolean | undefined;
}

/** Throws `invalid-input` if Talos would reject the expression or Ichor cannot evaluate it. */
export function evaluateDiskExpression(expression: string, scope: ExpressionScope): boolean {
  const parsed = parsedExpression(expression);
  const bindings = bindingsOf(scope);
  const root = parsed.expr;
  if (root === undefined) throw expressionError(expression, 'is empty');
  return evaluateStrictly(root, { expression, bindings });
}

type Parsed = ReturnType<typeof parse>;
type Expr = NonNullable<Parsed['expr']>;
type Bindings = Readonly<Record<string, CelInput>>;

interface EvaluationContext {
  readonly expression: string;
  readonly bindings: Bindings;
}

/** The size of the cache of parsed expressions. A plan evaluates each node's selector several times against every disk of that node. */
const MAX_CACHED_EXPRESSIONS = 1_024;
const known = createMemo<Parsed>(MAX_CACHED_EXPRESSIONS);

function parsedExpression(expression: string): Parsed {
  try {
    return known(expression, () => parse(expression));
  } catch (reason) {
    throw expressionError(expression, messageOf(reason).replaceAll(/\s+/g, ' ').slice(0, 160));
  }
}

/**
 * Evaluates both sides of logical operators here. CEL's `||` and `&&` can ignore an error on one side, but Talos type-checks first and would
 * reject the expression.
 */
function evaluateStrictly(expr: Expr, context: EvaluationContext): boolean {
  const call = expr.exprKind.case === 'callExpr' ? expr.exprKind.value : undefined;
  const [left, right] = call?.args ?? [];
  if (call?.function === '_&&_' && left !== undefined && right !== undefined) {
    const sides = [evaluateStrictly(left, context), evaluateStrictly(right, context)];
    return sides.every(Boolean);
  }

  if (call?.function === '_||_' && left !== undefined && right !== undefined) {
    const sides = [evaluateStrictly(left, context), evaluateStrictly(right, context)];
    return sides.some(Boolean);
  }

  if (call?.function === '!_' && left !== undefined) return !evaluateStrictly(left, context);

  return evaluate(expr, context);
}

const GLOB = celFunc('glob', [CelScalar.STRING, CelScalar.STRING], CelScalar.BOOL, (pattern, value) =>
  matchesGlob(pattern, value),
);
const ENVIRONMENT = celEnv({ funcs: [...strings, GLOB] });

function evaluate(expr: Expr, { expression, bindings }: EvaluationContext): boolean {
  const result = run(expr, bindings);
  if (isCelError(result)) throw expressionError(expression, result.message);
  if (typeof result !== 'boolean') throw expressionError(expression, 'does not evaluate to true or false');
  return result;
}

function run(expr: Expr, bindings: Bindings): unknown {
  try {
    return plan(ENVIRONMENT, expr)(bindings);
  } catch (reason) {
    return new Error(messageOf(reason));
  }
}

function bindingsOf({ disk, isSystemDisk }: ExpressionScope): Bindings {
  return { ...UNITS, disk: diskValue(disk), ...(isSystemDisk === undefined ? {} : { system_disk: isSystemDisk }) };
}

/** Builds `disk` with every field of Talos' DiskSpec. Unreported fields are empty, as in Talos, and reading an unknown field is an error. */
function diskValue(disk: DiskFacts): CelInput {
  const unsigned = (value: number | bigint | undefined): CelInput => celUint(BigInt(value ?? 0));
  return new Map<string, CelInput>([
    ['dev_path', disk.devPath],
    ['size', unsigned(disk.sizeBytes)],
    ['io_size', unsigned(disk.ioSizeBytes)],
    ['sector_size', unsigned(disk.sectorSizeBytes)],
    ['readonly', disk.readonly],
    ['cdrom', disk.cdrom],
    ['model', disk.model ?? ''],
    ['serial', disk.serial ?? ''],
    ['modalias', disk.modalias ?? ''],
    ['wwid', disk.wwid ?? ''],
    ['uuid', disk.uuid ?? ''],
    ['bus_path', disk.busPath ?? ''],
    ['sub_system', disk.subSystem ?? ''],
    ['transport', disk.transport ?? ''],
    ['rotational', disk.rotational ?? false],
    ['secondary_disks', [...(disk.secondaryDisks ?? [])]],
    ['symlinks', [...(disk.symlinks ?? [])]],
  ]);
}

const UNITS: Bindings = Object.fromEntries(
  ['K', 'M', 'G', 'T', 'P'].flatMap((prefix, index) => [
    [prefix === 'K' ? 'kB' : `${prefix}B`, celUint(1000n ** BigInt(index + 1))] as const,
    [`${prefix}iB`, celUint(1024n ** BigInt(index + 1))] as const,
  ]),
);

function expressionError(expression: string, why: string): IchorError {
  return new IchorError('invalid-input', `the disk expression ${JSON.stringify(expression)}: ${why}`, {
    hint: 'An example: disk.transport == "nvme" && disk.size >= 100u * GiB && !system_disk. Sizes are unsigned and need the u.',
  });
}
