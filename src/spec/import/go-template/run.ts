/** Runs a Go template over plain values. An unknown function is an error that names the function; its result is never guessed. */
import { IchorError } from '../../../base/errors.ts';
import { isRecord } from '../../../base/record.ts';
import { FUNCTIONS, goText, isTrue, type TemplateFunction } from './functions.ts';
import {
  parseTemplate,
  TemplateError,
  type Action,
  type Block,
  type Operand,
  type TemplateNode,
  type Pipeline,
  MAX_NESTING,
  type NamedTemplate,
} from './parse.ts';
import { Budget } from './budget.ts';

const MAX_QUOTED_CHARACTERS = 300;

export interface TemplateRunOptions {
  readonly data: unknown;
  /** The file or key that contains the template. `hint` is the advice to print if Ichor cannot run the template. */
  readonly place: string;
  readonly hint: string;
  /** Looks up a field. The default reads a map key, and throws if the key is missing. */
  readonly field?: (holder: unknown, name: string) => unknown;
  /** Asked for a field that the default lookup does not find. It may throw `unsupported`; undefined means that there is no such field. */
  readonly otherField?: (holder: unknown, name: string) => { readonly value: unknown } | undefined;
  readonly functions?: Readonly<Record<string, TemplateFunction>>;
}

export interface RunTemplate {
  readonly text: string;
  /** The template comments in the branches that were taken. */
  readonly comments: readonly string[];
}

export function runTemplate(template: string, use: TemplateRunOptions): RunTemplate {
  try {
    const nodes = parseTemplate(template);
    const run = new TemplateEvaluator(use, definitionsIn(nodes));
    run.nodes(nodes, scopeOf(use.data));
    return { text: run.output.join(''), comments: [...run.comments] };
  } catch (reason) {
    if (!(reason instanceof IchorError)) throw reason;
    if (!(reason instanceof TemplateError))
      throw new IchorError('invalid-input', `${use.place}: ${reason.message}`, { hint: use.hint });

    const { action, message, isUnsupported } = reason;
    const at = template.includes('\n') ? `${use.place}:${action.line}` : use.place;

    // A long action is left out, not cut: half of a secret would not be redacted.
    const quoted = `{{ ${action.text.length > MAX_QUOTED_CHARACTERS ? '…' : action.text} }}`;
    throw isUnsupported
      ? new IchorError(
          'invalid-input',
          `${at} contains the Go template ${quoted}, which Ichor does not evaluate: ${message}`,
          { hint: use.hint },
        )
      : new IchorError('invalid-input', `${at}: ${quoted}: ${message}`, {
          hint: 'Correct the template or its data, then import again.',
        });
  }
}

/** The methods of Go's `netip.Addr`, which is a string here. */
const ADDRESS_METHODS = new Map<string, (address: string) => unknown>([
  ['String', (address) => address],
  ['Is4', (address) => !address.includes(':')],
  ['Is6', (address) => address.includes(':')],
]);

interface Scope {
  readonly dot: unknown;
  readonly variables: Map<string, { value: unknown }>;
}

/** A pending `break` or `continue`. */
type Jump = 'break' | 'continue' | undefined;

class TemplateEvaluator {
  readonly output: string[] = [];
  readonly comments = new Set<string>();
  readonly #use: TemplateRunOptions;
  readonly #functions: ReadonlyMap<string, TemplateFunction>;
  readonly #budget = new Budget();
  readonly #definitions: ReadonlyMap<string, NamedTemplate>;
  #depth = 0;

  constructor(use: TemplateRunOptions, definitions: readonly NamedTemplate[]) {
    this.#definitions = new Map(definitions.map((definition) => [definition.name, definition]));
    this.#use = use;
    this.#functions = new Map(Object.entries({ ...FUNCTIONS, ...use.functions }));
  }

  nodes(nodes: readonly TemplateNode[], scope: Scope): Jump {
    for (const node of nodes) {
      this.#budget.spend('text' in node ? node.text : undefined);
      this.#depth += 1;
      const jump = this.#runNode(node, scope);
      this.#depth -= 1;
      if (jump !== undefined) return jump;
    }
    return undefined;
  }

  #runNode(node: TemplateNode, scope: Scope): Jump {
    switch (node.kind) {
      case 'break':
      case 'continue':
        return node.kind;
      case 'text':
        this.output.push(node.text);
        return undefined;
      case 'comment':
        this.comments.add(node.text);
        return undefined;
      case 'define':
        return undefined;
      case 'template':
      case 'block':
        this.#call(node, scope);
        return undefined;
      case 'print': {
        const value = this.#pipeline(node.pipeline, scope, node.action);
        if (node.pipeline.variables.length === 0) this.output.push(value === null ? '<no value>' : goText(value));
        else bind(node.pipeline, [value], scope, node.action);
        return undefined;
      }
      default:
        return this.#block(node, { dot: scope.dot, variables: new Map(scope.variables) });
    }
  }

  #call({ name, pipeline, action }: NamedTemplate, scope: Scope): void {
    const definition = this.#definitions.get(name);
    if (definition === undefined) throw new TemplateError(action, `this file defines no template "${name}"`);
    if (this.#depth > MAX_NESTING) throw new TemplateError(action, 'the nesting is too deep');
    this.nodes(definition.body, scopeOf(this.#pipeline(pipeline, scope, action)));
  }

  #block({ kind, pipeline, action, body, otherwise }: Block, scope: Scope): Jump {
    const value = this.#pipeline(pipeline, scope, action);
    if (kind !== 'range') {
      bind(pipeline, [value], scope, action);
      return isTrue(value)
        ? this.nodes(body, kind === 'with' ? { ...scope, dot: value } : scope)
        : this.nodes(otherwise, scope);
    }

    const entries = entriesOf(value, action);
    for (const [key, item] of entries) {
      const inner = { dot: item, variables: new Map(scope.variables) };
      bind(pipeline, pipeline.variables.length > 1 ? [key, item] : [item], inner, action);
      if (this.nodes(body, inner) === 'break') break;
    }

    return entries.length === 0 ? this.nodes(otherwise, scope) : undefined;
  }

  #pipeline({ commands }: Pipeline, scope: Scope, action: Action): unknown {
    let piped: readonly unknown[] = [];
    for (const command of commands) piped = [this.#command(command, piped, scope, action)];
    this.#budget.spend(piped[0]);
    return piped[0];
  }

  #command([first, ...operands]: readonly Operand[], piped: readonly unknown[], scope: Scope, action: Action): unknown {
    if (first?.kind !== 'function') {
      if (first === undefined || operands.length + piped.length > 0)
        throw new TemplateError(action, 'only a function takes arguments', true);
      return this.#value(first, scope, action);
    }

    const { name } = first;
    const values: unknown[] = [];

    for (const operand of operands) {
      values.push(this.#value(operand, scope, action));
      // `and` and `or` short-circuit, because a later operand may refer to a missing key.
      if ((name === 'and' || name === 'or') && isTrue(values.at(-1)) === (name === 'or')) return values.at(-1);
    }

    this.#budget.spend([...values, ...piped]);
    const call = this.#functions.get(name);
    if (call === undefined) throw new TemplateError(action, `the function \`${name}\` is not supported`, true);

    return inAction(action, () => this.#budget.timed(() => call(...values, ...piped)));
  }

  #value(operand: Operand, scope: Scope, action: Action): unknown {
    if (operand.kind === 'constant') return operand.value;
    if (operand.kind === 'function') return this.#command([operand], [], scope, action);

    const { of, names } = operand;
    let value =
      typeof of !== 'string'
        ? this.#pipeline(of, scope, action)
        : of === '.'
          ? scope.dot
          : variable(of, scope, action).value;

    for (const name of names) {
      if (this.#use.field !== undefined) value = this.#use.field(value, name);
      else if (isRecord(value) && Object.hasOwn(value, name)) value = value[name];
      else if (typeof value === 'string' && ADDRESS_METHODS.has(name)) value = ADDRESS_METHODS.get(name)?.(value);
      else value = this.#otherField(value, name, action);
    }

    return value;
  }

  #otherField(holder: unknown, name: string, action: Action): unknown {
    const found = inAction(action, () => this.#use.otherField?.(holder, name));
    if (found === undefined) throw new TemplateError(action, `there is no \`${name}\``);

    return found.value;
  }
}

/** Gives an error of `task` the position of the action. */
function inAction<Result>(action: Action, task: () => Result): Result {
  try {
    return task();
  } catch (reason) {
    throw reason instanceof IchorError
      ? new TemplateError(action, reason.message, reason.code === 'unsupported')
      : reason;
  }
}

function scopeOf(dot: unknown): Scope {
  return { dot, variables: new Map([['$', { value: dot }]]) };
}

/** A template may be used above its definition. */
function definitionsIn(nodes: readonly TemplateNode[]): readonly NamedTemplate[] {
  return nodes.flatMap((node) => {
    if (node.kind === 'define' || node.kind === 'block') return [node, ...definitionsIn(node.body)];
    return 'otherwise' in node ? definitionsIn([...node.body, ...node.otherwise]) : [];
  });
}

function variable(name: string, { variables }: Scope, action: Action): { value: unknown } {
  const found = variables.get(name);
  if (found === undefined) throw new TemplateError(action, `there is no variable ${name}`);
  return found;
}

function bind({ variables, isAssignment }: Pipeline, values: readonly unknown[], scope: Scope, action: Action): void {
  for (const [index, name] of variables.entries()) {
    if (isAssignment) variable(name, scope, action).value = values[index];
    else scope.variables.set(name, { value: values[index] });
  }
}

/** Maps are iterated in sorted key order. */
function entriesOf(value: unknown, action: Action): readonly (readonly [unknown, unknown])[] {
  if (value === undefined || value === null) return [];
  if (Array.isArray(value)) return [...value.entries()];
  if (isRecord(value)) return Object.entries(value).toSorted(([left], [right]) => (left < right ? -1 : 1));
  throw new TemplateError(action, 'this is neither a list nor a map');
}
