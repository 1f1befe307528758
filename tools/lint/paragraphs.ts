// Asks for a blank line between the steps of a function. It only adds blank lines, so an author may set more of them.
import type { Context, Node, Rule } from './rule.ts';

/** A shorter block is read at a glance. */
const MIN_BLOCK_LINES = 7;
const EXIT = /^(Return|Throw|Continue|Break)Statement$/;
const COMPOUND = /^(For|ForIn|ForOf|While|DoWhile|Try|Switch|If)Statement$|^FunctionDeclaration$/;

export const paragraphs: Rule = {
  meta: { fixable: 'whitespace' },
  create(context) {
    return {
      BlockStatement(block) {
        if (block.body.length >= 3 && lineCount(block) - 2 >= MIN_BLOCK_LINES) checkStatements(context, block.body);
      },
    };
  },
};

function checkStatements(context: Context, statements: readonly Node[]): void {
  const { text } = context.sourceCode;
  let paragraphStart = statements[0]?.loc.start.line ?? 0;

  for (const [index, previous] of statements.entries()) {
    const next = statements[index + 1];
    if (next === undefined) break;

    const gap = text.slice(previous.range[1], next.range[0]);
    if (!gap.includes('\n')) continue;

    if (!/\n\s*\n/.test(gap)) {
      const place = whereParagraphEnds(previous, next, {
        linesAbove: previous.loc.end.line - paragraphStart + 1,
        hasComment: /\n\s*\/[/*]/.test(gap),
        isLast: next === statements.at(-1),
      });
      if (place === undefined) continue;

      const lineEnd = previous.range[1] + gap.indexOf('\n');
      context.report({
        node: next,
        message: `Put a blank line ${place}.`,
        fix: (fixer) => fixer.insertTextAfterRange([lineEnd, lineEnd], '\n'),
      });
    }

    paragraphStart = next.loc.start.line;
  }
}

interface Gap {
  /** The length of the paragraph so far. */
  readonly linesAbove: number;
  readonly hasComment: boolean;
  /** Whether the block's last statement follows. */
  readonly isLast: boolean;
}

/** Names the reason for a blank line between two statements, if any. A single line stays with what follows it, to avoid double spacing. */
function whereParagraphEnds(previous: Node, next: Node, { linesAbove, hasComment, isLast }: Gap): string | undefined {
  if (isBlock(previous)) return 'after a loop or a block';
  if (isGuard(previous) && !isGuard(next)) return 'after a group of guards';
  if (linesAbove < 2) return undefined;

  if (isBlock(next) && !isGuard(next)) return 'before a loop or a block';
  if (hasComment) return 'before a comment that introduces a step';
  if (isAssertion(previous) && !isAssertion(next) && linesAbove >= 3 && !isLast) return 'after a group of assertions';
  if (next.type === 'ReturnStatement' && (lineCount(next) > 1 || linesAbove >= 4)) return 'before the result';

  return undefined;
}

/** A guard is an `if` without `else` that leaves the function or the loop. */
function isGuard(statement: Node): boolean {
  if (statement.type !== 'IfStatement' || statement.alternate) return false;

  const { consequent } = statement;
  return EXIT.test((consequent.type === 'BlockStatement' ? consequent.body.at(-1) : consequent)?.type ?? '');
}

function isBlock(statement: Node): boolean {
  return COMPOUND.test(statement.type) && lineCount(statement) >= 3;
}

function isAssertion(statement: Node): boolean {
  return statement.type === 'ExpressionStatement' && firstNameIn(statement.expression) === 'expect';
}

/** `expect` for `await expect(value).resolves.toBe(1)`. */
function firstNameIn(node: Node): string | undefined {
  if (node.type === 'Identifier') return node.name;
  if (node.type === 'AwaitExpression' || node.type === 'UnaryExpression') return firstNameIn(node.argument);
  if (node.type === 'CallExpression') return firstNameIn(node.callee);

  return node.type === 'MemberExpression' ? firstNameIn(node.object) : undefined;
}

function lineCount({ loc }: Node): number {
  return loc.end.line - loc.start.line + 1;
}
