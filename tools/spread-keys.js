// Finds the keys that TypeScript lets through in a spread. `{ colr: 'red' }` is an error where the expected type has only `colour`, but
// `{ ...(isRed && { colr: 'red' }) }` and `{ ...optional('colr', value) }` compile.
import { SyntaxKind } from 'typescript/ast';
import { TypeFlags } from 'typescript/sync';

/** Helpers whose first argument is the key of the object that they return. */
const KEY_HELPERS = new Set(['optional', 'optionalField']);

/** Saves fetching the syntax tree of most files. The formatter puts each condition after `...` in parentheses. */
export function mayHaveSpreadKeys(text) {
  return ['(', '{', ...KEY_HELPERS].some((start) => text.includes(`...${start}`));
}

/** Returns each key that is written in a spread of the file, and that the type expected of the surrounding object lacks. */
export function findUnknownSpreadKeys(file, checker) {
  const found = [];
  const visit = (node) => {
    const keys = node.kind === SyntaxKind.SpreadAssignment ? writtenKeys(node.expression) : [];
    const expected = keys.length === 0 ? undefined : checker.getContextualType(node.parent);
    for (const key of keys)
      if (expected !== undefined && !acceptsKey(expected, key.text, checker))
        found.push({ key, typeName: checker.typeToString(expected) });
    node.forEachChild(visit);
  };
  visit(file);

  return found;
}

/** The keys that an expression spells out. Those of nested objects are left to the compiler, which checks them. */
function writtenKeys(node) {
  switch (node.kind) {
    case SyntaxKind.ParenthesizedExpression:
    case SyntaxKind.AsExpression:
      return writtenKeys(node.expression);
    case SyntaxKind.ConditionalExpression:
      return [node.whenTrue, node.whenFalse].flatMap(writtenKeys);
    case SyntaxKind.BinaryExpression:
      return [node.left, node.right].flatMap(writtenKeys);
    case SyntaxKind.CallExpression:
      return KEY_HELPERS.has(node.expression.text) ? [node.arguments[0]].filter(isString) : [];
    case SyntaxKind.ObjectLiteralExpression:
      return [...node.properties]
        .map(({ name }) => name)
        .filter((name) => name?.kind === SyntaxKind.Identifier || isString(name));
    default:
      return [];
  }
}

function isString(node) {
  return node?.kind === SyntaxKind.StringLiteral;
}

function acceptsKey(type, key, checker) {
  if (type.isUnionType()) return type.getTypes().some((member) => acceptsKey(member, key, checker));
  if (type.flags & TypeFlags.Primitive) return false;
  if (type.isTypeParameter() || checker.getPropertyOfType(type, key) !== undefined) return true;
  // Records, and types without properties such as `unknown` and `object`, take any key.
  const isRecord = checker.getIndexInfosOfType(type).some(({ keyType }) => !(keyType.flags & TypeFlags.Number));
  return isRecord || checker.getPropertiesOfType(type).length === 0;
}
