// The lint rule that keeps knowledge of Talos' settings in src/talos/settings/. Lint has no types, so the rule goes by names.
import type { Node, Rule } from './rule.ts';

const message =
  'Ask the table of settings, or use a matcher of src/talos/settings/setting.ts. If this is a file path, name it so.';

/** The methods of a string that test it, or take it apart. */
const STRING_TESTS = new Set([
  'endsWith',
  'includes',
  'indexOf',
  'lastIndexOf',
  'match',
  'replace',
  'replaceAll',
  'slice',
  'split',
  'startsWith',
]);

/** The methods that test their argument: those of a regular expression, a list and a set. */
const ARGUMENT_TESTS = new Set(['exec', 'has', 'includes', 'test']);

/** `path` also names files and URLs. It is taken for a setting's path in a file that handles settings, or beside a field of the old form. */
const HANDLES_SETTINGS = /Difference\b|\.differences\b|\bSettingName\b/;
const LEGACY_FIELD = /\b(machine|cluster)\\?\.[a-z]/;

export const noSettingStrings: Rule = {
  create(context) {
    const handlesSettings = HANDLES_SETTINGS.test(context.sourceCode.text);
    const isSettingString = (node: Node, test: Node): boolean => {
      const name = nameOfValue(node);
      if (name !== 'path') return name === 'document';

      return handlesSettings || LEGACY_FIELD.test(context.sourceCode.getText(test));
    };
    const report = (node: Node): void => context.report({ node, message });

    return {
      BinaryExpression(node) {
        if (node.operator !== '===' && node.operator !== '!==') return;

        const comparesText = (side: Node, other: Node): boolean => isSettingString(side, node) && isFixedText(other);
        if (comparesText(node.left, node.right) || comparesText(node.right, node.left)) report(node);
      },

      SwitchStatement(node) {
        if (isSettingString(node.discriminant, node)) report(node.discriminant);
      },

      CallExpression(node) {
        if (node.callee.type !== 'MemberExpression') return;

        const { object, property } = node.callee;
        const method = nameOfValue(property) ?? '';
        const testsString = STRING_TESTS.has(method) && isSettingString(object, node);
        const testsArgument =
          ARGUMENT_TESTS.has(method) &&
          isFixedCollection(object) &&
          node.arguments.some((argument) => isSettingString(argument, node));
        if (testsString || testsArgument) report(node);
      },
    };
  },
};

/** `path` for both `path` and `difference.path`. */
function nameOfValue(node: Node): string | undefined {
  if (node.type === 'ChainExpression') return nameOfValue(node.expression);
  if (node.type === 'MemberExpression') return node.computed ? undefined : node.property.name;

  return node.type === 'Identifier' ? node.name : undefined;
}

function isFixedText(node: Node): boolean {
  return (
    (node.type === 'Literal' && typeof node.value === 'string') || node.type === 'TemplateLiteral' || isConstant(node)
  );
}

function isFixedCollection(node: Node): boolean {
  return 'regex' in node || node.type === 'ArrayExpression' || node.type === 'NewExpression' || isConstant(node);
}

function isConstant(node: Node): boolean {
  return node.type === 'Identifier' && /^[A-Z][A-Z_]+$/.test(node.name);
}
