// Refuses `const [a, b] = [x, y]`, which saves a line and costs a second reading. A swap is an assignment, and stays allowed.

export const noPackedDeclarations = {
  create(context) {
    return {
      VariableDeclarator(node) {
        if (packedValues(node) !== undefined) context.report({ node, message: 'Declare each name by itself.' });
      },
    };
  },
};

/** Returns the values of a declaration that writes out one value for each of its names. */
export function packedValues({ id, init }) {
  const list = init?.type === 'TSAsExpression' ? init.expression : init;
  if (id.type !== 'ArrayPattern' || list?.type !== 'ArrayExpression') return undefined;

  const isPlain = (element) => element !== null && element.type !== 'SpreadElement' && element.type !== 'RestElement';
  const isPaired = id.elements.length === list.elements.length && [...id.elements, ...list.elements].every(isPlain);

  return isPaired ? list.elements : undefined;
}
