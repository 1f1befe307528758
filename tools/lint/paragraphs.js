// Asks for a blank line between the steps of a function. It only adds blank lines, so an author may set more of them.

/** A shorter block is read at a glance. */
const MIN_BLOCK_LINES = 7;
const EXIT = /^(Return|Throw|Continue|Break)Statement$/;
const COMPOUND = /^(For|ForIn|ForOf|While|DoWhile|Try|Switch|If)Statement$|^FunctionDeclaration$/;

export const paragraphs = {
  meta: { fixable: 'whitespace' },
  create(context) {
    return {
      BlockStatement(block) {
        if (block.body.length >= 3 && lineCount(block) - 2 >= MIN_BLOCK_LINES) checkStatements(context, block.body);
      },
    };
  },
};

function checkStatements(context, statements) {
  const { text } = context.sourceCode;
  let paragraphStart = statements[0].loc.start.line;

  for (const [index, next] of statements.slice(1).entries()) {
    const previous = statements[index];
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

/** Names the reason for a blank line between two statements, if any. A single line stays with what follows it, to avoid double spacing. */
function whereParagraphEnds(previous, next, { linesAbove, hasComment, isLast }) {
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
function isGuard({ type, consequent, alternate }) {
  if (type !== 'IfStatement' || alternate) return false;
  return EXIT.test((consequent.type === 'BlockStatement' ? consequent.body.at(-1) : consequent)?.type ?? '');
}

function isBlock(statement) {
  return COMPOUND.test(statement.type) && lineCount(statement) >= 3;
}

function isAssertion({ type, expression }) {
  let node = type === 'ExpressionStatement' ? expression : undefined;
  while (node && node.type !== 'Identifier') node = node.argument ?? node.callee ?? node.object;

  return node?.name === 'expect';
}

function lineCount({ loc }) {
  return loc.end.line - loc.start.line + 1;
}
