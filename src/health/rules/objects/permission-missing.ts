import { onCluster } from '../../search.ts';
import { defineRule } from '../../rule.ts';
import { conditional, inspect } from '../../remedy.ts';

export const permissionMissing = defineRule({
  id: 'permission-missing',
  component: 'permissions',
  follows: ['manifests'],
  reads: ['objects'],
  needs: ['denials'],
  uses: ['missingObjects'],
  normalDuring: ['boot', 'run'],
  title: 'A system component lacks a permission that it needs',
  why: 'A ClusterRole or its binding was changed or deleted. The component may keep running on stale data, but fails at its next start.',
  objects: { kinds: ['ClusterRole', 'ClusterRoleBinding'] },
  remedy: [
    'If a Talos role or binding was deleted, ',
    conditional('ichor apply'),
    ' restores it. If it was changed, ',
    inspect('ichor talosctl CONTROL_PLANE -- get manifests -o yaml'),
    ' shows the original. An API server restores the default Kubernetes roles when it restarts.',
  ],
  find: onCluster(({ denials, missingObjects }) => ({
    evidence: denials,
    ...(!missingObjects.some(({ object }) => /^(Cluster)?Role/.test(object)) && { follows: [] }),
  })),
});
