// Refuses `const [a, b] = [x, y]`, which saves a line and costs a second reading. A swap is an assignment, and stays allowed.
import type { Node, Rule } from './rule.ts';

export const noPackedDeclarations: Rule = {
  create(context) {
    return {
      VariableDeclarator(node) {
        if (isPacked(node.id, node.init)) context.report({ node, message: 'Declare each name by itself.' });
      },
    };
  },
};

/** True for a declaration that writes out one value for each of its names. */
function isPacked(id: Node, init: Node | null): boolean {
  const list = init?.type === 'TSAsExpression' ? init.expression : init;
  if (id.type !== 'ArrayPattern' || list?.type !== 'ArrayExpression') return false;

  const isPlain = (element: Node | null): boolean =>
    element !== null && element.type !== 'SpreadElement' && element.type !== 'RestElement';

  return id.elements.length === list.elements.length && [...id.elements, ...list.elements].every(isPlain);
}
