// Lint rules of this repository that Oxlint does not have.
import { noPackedDeclarations } from './packed-declarations.ts';
import { paragraphs } from './paragraphs.ts';
import type { Node, Rule } from './rule.ts';
import { noSettingStrings } from './setting-strings.ts';

const message = 'Take a Clock as an argument, or use wallClock or timeoutSignal of src/base/system.ts.';

const noBareClock: Rule = {
  create(context) {
    const report = (node: Node): void => context.report({ node, message });
    return {
      'MemberExpression[object.name="Date"][property.name="now"]': report,
      'MemberExpression[object.name="performance"][property.name="now"]': report,
      'NewExpression[callee.name="Date"][arguments.length=0]': report,
      'MemberExpression[object.name="AbortSignal"][property.name="timeout"]': report,
      'CallExpression[callee.name="Date"]': report,
    };
  },
};

/** The ways in which text can leave the process. */
const EXITS = [
  'MemberExpression[object.name="process"][property.name=/^std(out|err)$/]',
  'MemberExpression[object.name=/^std(out|err)$/][property.name="write"]',
  'MemberExpression[object.property.name=/^std(out|err)$/][property.name="write"]',
  'MemberExpression[object.name="journal"][property.name="append"]',
  'MemberExpression[object.property.name="journal"][property.name="append"]',
  'MemberExpression[object.name="records"][property.name="update"]',
  'MemberExpression[object.property.name="records"][property.name="update"]',
  'CallExpression[callee.name="replaceFile"] MemberExpression[object.name="JSON"]',
  'ImportDeclaration[source.value=/unredacted-output/]',
];
const SERVER_EXITS = [
  'CallExpression[callee.name=/^(fetch|webFetch)$/][arguments.length>0]',
  'CallExpression[callee.property.name=/^(body|text|json|html)$/][arguments.length>0]',
  'NewExpression[callee.name="Response"]',
];

const noUnredactedOutput: Rule = {
  create(context) {
    const report = (node: Node): void =>
      context.report({
        node,
        message: 'Output must pass the redactor: use one of the exits in tools/lint/exits.json.',
      });
    const selectors = [...EXITS, ...(/src[\\/]server[\\/]/.test(context.filename) ? SERVER_EXITS : [])];

    return Object.fromEntries(selectors.map((selector) => [selector, report]));
  },
};

export default {
  meta: { name: 'ichor' },
  rules: {
    'no-bare-clock': noBareClock,
    'no-packed-declarations': noPackedDeclarations,
    'no-setting-strings': noSettingStrings,
    'no-unredacted-output': noUnredactedOutput,
    paragraphs,
  },
};
