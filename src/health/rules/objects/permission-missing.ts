import { onCluster } from '../../search.ts';
import type { Rule } from '../../rule.ts';
import { inspect } from '../../remedy.ts';

export const permissionMissing: Rule = {
  id: 'permission-missing',
  component: 'permissions',
  follows: ['manifests'],
  reads: ['objects'],
  normalDuring: ['boot', 'run'],
  title: 'A system component lacks a permission that it needs',
  why: 'A ClusterRole or its binding was changed or deleted. The component may keep running on stale data, but fails at its next start.',
  remedy: [
    "Restore the role and its binding. An API server restores Kubernetes' default roles when it restarts, and ",
    inspect('ichor talosctl CONTROL_PLANE -- get manifests -o yaml'),
    ' shows those of Talos.',
  ],
  find: onCluster(({ kubernetes }) => ({ evidence: kubernetes?.denials ?? [] })),
};
