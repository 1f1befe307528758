import { conditional, inspect } from '../../remedy.ts';
import { defineRule } from '../../rule.ts';
import { onCluster } from '../../search.ts';

/** As many as a cause shows. */
const MAX_LINES = 6;
const EDIT = conditional('kubectl -n kube-system edit configmap coredns');
const RESTART = conditional('kubectl -n kube-system rollout restart deployment coredns');

export const corefileEdited = defineRule({
  id: 'corefile-edited',
  component: 'services',
  produces: ['pod-dns-fails', 'upstream-dns-fails'],
  reads: ['objects'],
  needs: ['corefileEdit'],
  severity: 'warning',
  isOfObject: true,
  title: "Talos's Corefile was edited by hand",
  why: 'CoreDNS stays Ready even if it returns wrong answers. Only a lookup from a pod reveals a mistake.',
  objects: { kinds: ['ConfigMap'], of: 'coredns' },
  remedy: [inspect('ichor doctor --probe'), ' tests the lookups. If they fail, correct the Corefile with ', EDIT, '.'],
  find: onCluster(({ corefileEdit: edit }) => {
    if (edit === undefined) return false;

    const { lines, hidesServices } = edit;
    return {
      evidence:
        lines.length <= MAX_LINES
          ? lines
          : [...lines.slice(0, MAX_LINES - 1), `and ${lines.length - MAX_LINES + 1} more lines`],
      ...(hidesServices && {
        severity: 'error',
        message: 'The edited Corefile has `hosts` without `fallthrough`, so no other name resolves',
        remedy: ['Add `fallthrough` to the `hosts` block with ', EDIT, ', and run ', RESTART, '.'],
      }),
    };
  }),
});
