/** `ichor destroy`: wipes the machines of a cluster, or one of them, for good. */
import { plural } from '../../base/plural.ts';
import type { Finding } from '../../spec/finding.ts';
import { planOf } from '../core/plan/finish-plan.ts';
import { planOnNode } from '../core/plan/on-node.ts';
import type { Plan } from '../core/plan/plan.ts';
import type { Operation } from '../core/runner/operation.ts';
import { specOf } from '../core/step/change-node.ts';
import { draftOf } from '../core/step/draft.ts';
import { RUN_AGAIN } from '../power/index.ts';
import { nextMediumFindings } from './next-install.ts';
import { externalCleanupHint } from './plan-remove.ts';
import { withBootServer } from './read-boot-server.ts';
import { readOutliving } from './read-outliving.ts';
import { planClusterTeardown } from './teardown-cluster.ts';
import { planNodeTeardown } from './teardown-node.ts';

export interface DestroyWork {
  /** Powers bare-metal machines off instead of leaving them in maintenance mode. */
  readonly off?: boolean;
  /** Wipes the whole system disk of bare-metal machines. */
  readonly wipeDisk?: boolean;
}

const COMMON = {
  command: 'ichor destroy',
  sends: 'none',
  stoppedHint: RUN_AGAIN,
} as const;

export function destroyAll({ off = false, wipeDisk = false }: DestroyWork = {}): Operation<readonly Finding[]> {
  return {
    ...COMMON,
    goal: 'destroy the cluster',
    withoutLease: 'runs',
    completeInput: async (deps, input, signal) =>
      wipeDisk && !off ? withBootServer(deps, input, undefined, signal) : input,
    read: readOutliving,
    plan(input, outliving) {
      const draft = draftOf(input);
      planClusterTeardown(draft, { isRebuilt: false, off, wholeDisk: wipeDisk, keep: [] });
      if (draft.steps.length > 0) draft.findings.push(...outliving, ...nextMediumFindings(draft));
      return planOf(draft);
    },
    end({ input: { cluster }, plan, progress }) {
      const left = unwipedNodes(plan);
      const done =
        progress.outcomes.length === 0 ? `${cluster.name} has nothing left to wipe` : `${cluster.name} is destroyed`;
      const first = off ? 'Once the machines are powered on, ' : '';
      if (left.length === 0)
        return {
          exit: 0,
          message: done,
          hint: `${first}To create a new cluster from the same cluster file, run \`ichor apply\`.`,
        };

      return {
        exit: 0,
        message: `${done}; ${left.join(', ')} did not answer, and this run did not wipe ${plural(left.length, 'it', 'them')}`,
        hint: "Unless an earlier run has wiped such a machine, its disk has the cluster's keys. Run this again when it answers.",
      };
    },
  };
}

export function destroy({ node, off = false, wipeDisk = false }: DestroyWork & { readonly node: string }): Operation {
  const work = { isRebuilt: false, off, wholeDisk: wipeDisk };
  return {
    ...COMMON,
    goal: `destroy ${node}`,
    node,
    withoutLease: 'refused',
    idle: `${node} is no longer in the cluster`,
    completeInput: async (deps, input, signal) =>
      wipeDisk && !off ? withBootServer(deps, input, node, signal) : input,
    plan: (input) =>
      planOnNode(input, node, (draft) => planNodeTeardown(draft, specOf(input, node), work), { isForGood: true }),
    end({ input, plan }) {
      const rest =
        unwipedNodes(plan).length === 0
          ? 'wiped and out of the cluster'
          : 'out of the cluster. It did not answer, so this run did not wipe it';
      const hint = `Delete \`nodes.${node}\` from the file, or \`ichor apply\` brings it back. ${externalCleanupHint(input.cluster, node) ?? ''}`;
      return { exit: 0, message: `${node} is ${rest}`, hint: hint.trim() };
    },
  };
}

function unwipedNodes({ findings }: Plan): readonly string[] {
  return findings.flatMap(({ rule, node }) => (rule === 'not-wiped' ? (node ?? []) : []));
}
