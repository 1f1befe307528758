import { condenseMessage } from '../../../observe/symptoms/problem.ts';
import { OVERDUE_MS, formatSeconds } from '../../object-facts.ts';
import { nodeNamed } from '../../search.ts';
import { defineRule } from '../../rule.ts';

/** A finalizer may need minutes to release a disk or a load balancer. */
const CLEANUP_MS = 10 * 60_000;

export const deletionStuck = defineRule({
  id: 'deletion-stuck',
  component: 'deletions',
  follows: ['machine', 'runtime', 'kubelet', 'controllers', 'admission', 'aggregation'],
  reads: ['objects'],
  needs: ['deletions'],
  normalDuring: ['boot', 'run'],
  title: 'A deleted object is stuck in Terminating',
  why: 'The object stays Terminating until its content is deleted, and until a controller has removed each of its finalizers.',
  remedy:
    'Bring back the controller that owns the finalizer. Remove a finalizer by hand only if that software was permanently removed.',
  find: (evidence) =>
    evidence.deletions
      .filter(({ overdueMs }) => overdueMs > OVERDUE_MS)
      .map(({ object, overdueMs, why, node }) => ({
        node: node && nodeNamed(evidence, node),
        severity: overdueMs > CLEANUP_MS ? 'error' : 'warning',
        evidence: [`${object} is Terminating, ${formatSeconds(overdueMs)} overdue: ${condenseMessage(why)}`],
      })),
});
