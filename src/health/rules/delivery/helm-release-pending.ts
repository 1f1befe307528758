import type { Rule } from '../../rule.ts';

export const helmReleasePending: Rule = {
  id: 'helm-release-pending',
  component: 'workloads',
  title: 'A Helm release is pending',
  why: 'Another Helm operation is changing the release, or was interrupted.',
  remedy:
    'If none is running, `helm rollback` returns to the last deployed revision. A first install must be uninstalled.',
  texts: { other: ['another operation (install/upgrade/rollback) is in progress'] },
};
