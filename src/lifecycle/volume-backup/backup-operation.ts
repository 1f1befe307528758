/** `ichor backup --volumes`: runs each node's backup job now, and waits for it. */
import { IchorError } from '../../base/errors.ts';
import { nodesInProse } from '../../base/node-names.ts';
import { listLocalPathClaims, type LocalPathClaim } from '../../kubernetes/volumes/local-path-claims.ts';
import { registeredNode } from '../../observe/facts/kubernetes-nodes.ts';
import { backedUpNode } from '../../spec/volume-backup.ts';
import { planOf } from '../core/plan/finish-plan.ts';
import type { Operation } from '../core/runner/operation.ts';
import { draftOf } from '../core/step/draft.ts';
import { serverOf } from '../core/step/volume-task.ts';
import { backUpNow, hasCoveredClaim } from './steps/back-up-now.ts';

export function backUpVolumes(): Operation<readonly LocalPathClaim[]> {
  return {
    command: 'ichor backup',
    goal: 'back up the PVCs',
    sends: 'none',
    withoutLease: 'refused',
    idle: 'there is no PVC to back up',
    stoppedHint: 'A backup that has started continues in the cluster. `ichor backup list` shows the finished ones.',
    async read({ tools }, { cluster }, signal) {
      if (tools.volumeBackups === undefined)
        throw new IchorError('invalid-input', `${cluster.file} does not have the feature volume-backup`, {
          hint: 'Write `features: { volume-backup: { install: true } }` and `backup: { to: s3://BUCKET/PREFIX }`, and run `ichor apply`.',
        });

      return listLocalPathClaims(serverOf(tools), { signal });
    },
    plan(input, claims) {
      const draft = draftOf(input);

      // A node without a PVC may be the one that checks the repository. It is left out only while it is down.
      for (const { name: node } of input.cluster.nodes) {
        const canRun = backedUpNode(input.cluster, node) && registeredNode(node, input.observation)?.ready;
        if (canRun === true || hasCoveredClaim(node, claims, input))
          backUpNow.add(draft, {
            node,
            args: { isAwaited: true },
            because: 'you asked for it',
            waitsFor: [],
            waitingFor: `the backup of the PVCs on ${node}`,
            estimateMs: 60_000,
          });
      }

      return planOf(draft);
    },
    end({ steps, facts, input }) {
      const nodes = backUpNow.among(steps).flatMap(({ node }) => (hasCoveredClaim(node, facts, input) ? node : []));
      if (nodes.length === 0) return { exit: 0, message: 'there is no PVC to back up' };

      return { exit: 0, message: `backed up the PVCs on ${nodesInProse(nodes)}`, next: 'ichor backup list' };
    },
  };
}
