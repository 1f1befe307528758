// Lint rules of this repository that Oxlint does not have.
const message = 'Take a Clock as an argument, or use wallClock or timeoutSignal of src/base/system.ts.';

const noBareClock = {
  create(context) {
    const report = (node) => context.report({ node, message });
    return {
      'MemberExpression[object.name="Date"][property.name="now"]': report,
      'MemberExpression[object.name="performance"][property.name="now"]': report,
      'NewExpression[callee.name="Date"][arguments.length=0]': report,
      'MemberExpression[object.name="AbortSignal"][property.name="timeout"]': report,
      'CallExpression[callee.name="Date"]': report,
    };
  },
};

export default { meta: { name: 'ichor' }, rules: { 'no-bare-clock': noBareClock } };
