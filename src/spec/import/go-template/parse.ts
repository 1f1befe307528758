/** The syntax of Go's `text/template`. */
import { IchorError } from '../../../base/errors.ts';
import { requireSteps } from './budget.ts';

export type Operand =
  | { readonly kind: 'constant'; readonly value: unknown }
  | { readonly kind: 'function'; readonly name: string }
  /** A field access. Its receiver, `of`, is `.`, `$`, `$name` or a parenthesised pipeline. */
  | { readonly kind: 'fields'; readonly of: string | Pipeline; readonly names: readonly string[] };

export interface Pipeline {
  /** The variables to the left of `:=` or `=`. */
  readonly variables: readonly string[];
  readonly isAssignment: boolean;
  readonly commands: readonly (readonly Operand[])[];
}

/** The source text and line of a `{{ … }}` action, for error messages. */
export interface Action {
  readonly text: string;
  readonly line: number;
}

export type TemplateNode =
  | { readonly kind: 'text'; readonly text: string }
  | { readonly kind: 'comment'; readonly text: string }
  | { readonly kind: 'break' | 'continue' }
  | { readonly kind: 'print'; readonly action: Action; readonly pipeline: Pipeline }
  | NamedTemplate
  | Block;

/** `define` has a body, `template` runs one, and `block` does both. */
export interface NamedTemplate {
  readonly kind: 'define' | 'template' | 'block';
  readonly action: Action;
  readonly name: string;
  readonly pipeline: Pipeline;
  readonly body: readonly TemplateNode[];
}

export interface Block {
  readonly kind: 'if' | 'with' | 'range';
  readonly action: Action;
  readonly pipeline: Pipeline;
  readonly body: readonly TemplateNode[];
  readonly otherwise: readonly TemplateNode[];
}

/** A template failed to parse or run. `isUnsupported` means that it uses a Go feature that Ichor lacks. */
export class TemplateError extends IchorError {
  readonly action: Action;
  readonly isUnsupported: boolean;

  constructor(action: Action, why: string, isUnsupported = false) {
    super(isUnsupported ? 'unsupported' : 'invalid-input', why);
    this.action = action;
    this.isUnsupported = isUnsupported;
  }
}

export function parseTemplate(template: string): readonly TemplateNode[] {
  const pieces = splitTemplate(template).values();
  const { nodes, end } = parseNodes(pieces, 0);
  if (end !== undefined) throw new TemplateError(end, 'there is no matching if, with or range');
  return nodes;
}

type Piece = string | Action;

const ACTION = /\{\{(-\s)?(\s*\/\*[^]*?\*\/\s*?|(?:"(?:\\.|[^"\\\n])*"|`[^`]*`|[^"`])*?)(\s-)?\}\}/y;
/** The maximum length of a `{{ … }}` action. It bounds the search for the closing braces. */
const MAX_ACTION_LENGTH = 65_536;

/** Splits a template into text and actions. `{{-` and `-}}` trim adjacent whitespace. */
function splitTemplate(template: string): readonly Piece[] {
  const pieces: Piece[] = [];
  let at = 0;
  let isTrimmed = false;
  let line = 1;
  const textTo = (end: number): string => (isTrimmed ? template.slice(at, end).trimStart() : template.slice(at, end));

  for (let start = template.indexOf('{{'); start >= 0; start = template.indexOf('{{', at)) {
    requireSteps(pieces.length);
    line += template.slice(at, start).split('\n').length - 1;
    const match = new RegExp(ACTION).exec(template.slice(start, start + MAX_ACTION_LENGTH));
    if (match === null) throw new TemplateError({ text: '…', line }, 'the action is not closed within 64 KiB');

    const text = textTo(start);
    pieces.push(match[1] === undefined ? text : text.trimEnd(), { text: (match[2] ?? '').trim(), line });
    line += match[0].split('\n').length - 1;
    at = start + match[0].length;
    isTrimmed = match[3] !== undefined;
  }

  return [...pieces, textTo(template.length)];
}

export const MAX_NESTING = 100;

/** Parses up to the next `else` or `end`, and also returns that action. */
function parseNodes(
  pieces: Iterator<Piece, undefined>,
  depth: number,
): { readonly nodes: readonly TemplateNode[]; readonly end?: Action } {
  const nodes: TemplateNode[] = [];
  for (let { value: piece } = pieces.next(); piece !== undefined; { value: piece } = pieces.next()) {
    if (typeof piece === 'string') {
      nodes.push({ kind: 'text', text: piece });
      continue;
    }

    const [word = ''] = /^\w+/.exec(piece.text) ?? [];
    if (word === 'else' || word === 'end') return { nodes, end: piece };
    if (depth > MAX_NESTING) throw new TemplateError(piece, 'the nesting is too deep');

    nodes.push(parseNode(piece, word, pieces, depth));
  }

  return { nodes };
}

function parseNode(action: Action, word: string, pieces: Iterator<Piece, undefined>, depth: number): TemplateNode {
  if (action.text.startsWith('/*')) return { kind: 'comment', text: action.text.slice(2, -2).trim() };
  if (word === 'break' || word === 'continue') return { kind: word };
  if (word === 'define' || word === 'template' || word === 'block') return parseNamed(action, word, pieces, depth);
  if (word !== 'if' && word !== 'with' && word !== 'range')
    return { kind: 'print', action, pipeline: pipelineOf(action.text, action) };

  const pipeline = pipelineOf(action.text.slice(word.length), action);
  const { nodes: body, end } = parseNodes(pieces, depth + 1);
  if (end === undefined) throw new TemplateError(action, `${word} without end`);
  if (end.text === 'end') return { kind: word, action, pipeline, body, otherwise: [] };

  const [, text, next] = /^else\s+((if|with)\b[^]*)$/.exec(end.text) ?? [];
  if (text !== undefined && next !== undefined)
    return { kind: word, action, pipeline, body, otherwise: [parseNode({ ...end, text }, next, pieces, depth + 1)] };

  const rest = parseNodes(pieces, depth + 1);
  if (rest.end?.text !== 'end') throw new TemplateError(action, `${word} without end`);

  return { kind: word, action, pipeline, body, otherwise: rest.nodes };
}

function parseNamed(
  action: Action,
  kind: NamedTemplate['kind'],
  pieces: Iterator<Piece, undefined>,
  depth: number,
): NamedTemplate {
  const [, name, argument = ''] = /^\w+\s+["`]([^"`]*)["`]([^]*)$/.exec(action.text) ?? [];
  if (name === undefined) throw new TemplateError(action, 'the name of the template is missing');

  const head = { kind, action, name, pipeline: pipelineOf(argument || 'nil', action) };
  if (kind === 'template') return { ...head, body: [] };

  const { nodes: body, end } = parseNodes(pieces, depth + 1);
  if (end?.text !== 'end') throw new TemplateError(action, `${kind} without end`);

  return { ...head, body };
}

const TOKEN = /"(?:\\.|[^"\\])*"|`[^`]*`|:=|[(|,=]|\)(?:\.\w+)*|[^\s()|,=:"`]+|\S/g;

function pipelineOf(text: string, action: Action): Pipeline {
  const tokens = [...(text.match(TOKEN) ?? [])];
  const assignmentIndex = tokens.findIndex((token) => token === ':=' || token === '=');
  const head = tokens.splice(0, assignmentIndex + 1);
  const commands = parseCommands(tokens, action, 0);
  if (tokens.length > 0) throw new TemplateError(action, 'a closing bracket has no opening bracket');
  return { variables: head.filter((token) => token.startsWith('$')), isAssignment: head.at(-1) === '=', commands };
}

function parseCommands(tokens: string[], action: Action, depth: number): Pipeline['commands'] {
  const commands: Operand[][] = [[]];
  for (let token = tokens[0]; token !== undefined && !token.startsWith(')'); token = tokens[0]) {
    tokens.shift();
    if (token === '|') commands.push([]);
    else
      commands.at(-1)?.push(token === '(' ? parseParenthesised(tokens, action, depth + 1) : operandOf(token, action));
  }

  if (commands.some((command) => command.length === 0)) throw new TemplateError(action, 'a value is missing');

  return commands;
}

function parseParenthesised(tokens: string[], action: Action, depth: number): Operand {
  if (depth > MAX_NESTING) throw new TemplateError(action, 'the nesting is too deep');
  const commands = parseCommands(tokens, action, depth);
  const closing = tokens.shift();
  if (closing === undefined) throw new TemplateError(action, 'a bracket is not closed');
  return { kind: 'fields', of: { variables: [], isAssignment: false, commands }, names: closing.split('.').slice(1) };
}

const CONSTANTS: ReadonlyMap<string, unknown> = new Map([
  ['true', true],
  ['false', false],
  ['nil', null],
]);

function operandOf(token: string, action: Action): Operand {
  if (token.startsWith('`')) return { kind: 'constant', value: token.slice(1, -1) };
  if (/^"(?:\\["\\bfnrt]|\\u[0-9a-fA-F]{4}|[^\\\p{Cc}])*"$/u.test(token))
    return { kind: 'constant', value: JSON.parse(token) };
  if (/^-?\d+(\.\d+)?$/.test(token)) return { kind: 'constant', value: Number(token) };
  if (CONSTANTS.has(token)) return { kind: 'constant', value: CONSTANTS.get(token) };
  if (/^[A-Za-z]\w*$/.test(token)) return { kind: 'function', name: token };
  if (token === '.') return { kind: 'fields', of: '.', names: [] };

  const [of = '', ...names] = token.split('.');
  if (/^(\$\w*)?$/.test(of) && names.every((name) => /^\w+$/.test(name)))
    return { kind: 'fields', of: of || '.', names };

  throw new TemplateError(action, `${token} is not understood`, true);
}
