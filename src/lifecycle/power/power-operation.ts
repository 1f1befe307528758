/** Operations that reboot, roll back or shut down a node, or shut down the whole cluster. */
import { IchorError } from '../../base/errors.ts';
import { compareVersions } from '../../catalog/version.ts';
import { nodeIn, valueOf } from '../../observe/facts/observation.ts';
import { planOnNode } from '../core/plan/on-node.ts';
import {
  planBoot,
  planRebootAll,
  planRollback,
  planShutdown,
  planShutdownAll,
  restartInstructions,
} from './plan-power.ts';
import type { Ending, Operation, Run } from '../core/runner/operation.ts';
import { usesNetworkVolumes } from './steps/release-volumes.ts';
import { rollBack } from './steps/boot-again.ts';
import { readRefusedSettings, type RefusedSettings } from '../talos-upgrade/index.ts';

const ACCEPTED_WORK_CONTINUES = 'A node finishes any request that it has accepted. `ichor status` shows its state.';

/** The hint for an interrupted command that a second run resumes. */
export const RUN_AGAIN = `${ACCEPTED_WORK_CONTINUES} Run the same command again for the rest.`;

/** The hint for an interrupted command that a second run would repeat. */
export function wouldRepeatHint(work: string): string {
  return `${ACCEPTED_WORK_CONTINUES} If its ${work} has begun, the same command would repeat it.`;
}

export function reboot({ node }: { readonly node: string }): Operation {
  return {
    command: 'ichor reboot',
    node,
    sends: 'none',
    withoutLease: 'runs',
    stoppedHint: wouldRepeatHint('reboot'),
    plan: (input) => planOnNode(input, node, (draft) => planBoot(draft, node)),
    end: () => ({ exit: 0, message: `${node} has rebooted and is back up` }),
  };
}

export function rebootAll(): Operation {
  return {
    command: 'ichor reboot',
    sends: 'none',
    withoutLease: 'runs',
    stoppedHint: `${ACCEPTED_WORK_CONTINUES} The same command would reboot every node again. Use \`ichor reboot NODE\` for the remaining nodes.`,
    plan: planRebootAll,
    end: ({ input }) => ({ exit: 0, message: `all nodes in ${input.cluster.name} have rebooted and are back up` }),
  };
}

export function rollback({ node }: { readonly node: string }): Operation<RefusedSettings | undefined> {
  const command = 'ichor rollback';
  return {
    command,
    node,
    sends: 'none',
    withoutLease: 'runs',
    stoppedHint: wouldRepeatHint('rollback'),
    read: ({ tools }, { observation }, signal) => readRefusedSettings(tools, { observation, node }, signal),
    plan: (input, refused) => planOnNode(input, node, (draft) => planRollback(draft, node, command, refused)),
    end: (run) => endRollback(run, node),
  };
}

/** Reports the running version, because a second rollback would undo the first. */
async function endRollback({ parts: { cluster, observer }, plan, signal }: Run, node: string): Promise<Ending> {
  const seen = nodeIn(await observer.observe({ nodes: [node], facts: ['talos'], kubernetes: false }, signal), node);
  const runs = seen && valueOf(seen.facts.talos);
  if (rollBack.among(plan.steps).length === 0)
    return {
      exit: 2,
      message: `an earlier rollback of ${node} was killed, and this run only cleaned up after it. The node runs ${runs ?? 'an unknown version'} now`,
      hint: 'Run this again only if the node still runs the image that you want to roll back. Each rollback switches between the two installed images.',
    };

  const wants = cluster.nodes.find(({ name }) => name === node)?.talos;
  const isOther = runs !== undefined && wants !== undefined && compareVersions(runs, wants) !== 0;

  return {
    exit: 0,
    message: `${node} has booted its other image${runs === undefined ? '' : `, Talos ${runs}`}`,
    hint: isOther
      ? `The file specifies ${wants}, so the next \`ichor apply\` would upgrade the node again. Set \`talos:\` in the file to the version that the node should run.`
      : '`ichor plan` shows whether the running image matches the cluster file.',
  };
}

/** `force` skips the drain. */
export function shutdown({ node, force = false }: { readonly node: string; readonly force?: boolean }): Operation {
  return {
    command: 'ichor shutdown',
    node,
    sends: 'none',
    withoutLease: 'runs',
    stoppedHint: RUN_AGAIN,
    plan: (input) => planOnNode(input, node, (draft) => planShutdown(draft, node, force)),
    end: () => ({ exit: 0, message: `${node} is off` }),
  };
}

/** `force` gives pods no time to release their network volumes. */
export function shutdownAll({ force = false }: { readonly force?: boolean } = {}): Operation {
  return {
    command: 'ichor shutdown',
    sends: 'none',
    withoutLease: 'runs',
    stoppedHint: RUN_AGAIN,
    read: async ({ tools }, { observation }, signal) => !force && usesNetworkVolumes(tools, observation, signal),
    plan: (input, releasesVolumes) => planShutdownAll(input, releasesVolumes === true),
    note: ({ cluster }) => restartInstructions(cluster),
    end({ input: { cluster }, plan: { steps, findings } }) {
      if (steps.length === 0)
        throw new IchorError('unreachable', 'no configured node answers', {
          hint: 'An earlier run may have switched the nodes off. Otherwise check that they are reachable: `ichor status`.',
        });

      const on = findings.find(({ rule }) => rule === 'stays-on');
      if (on !== undefined)
        return { exit: 2, message: `the nodes that answered are off; ${on.message}`, hint: on.hint };

      const others = cluster.nodes.flatMap(({ name }) => (steps.some(({ node }) => node === name) ? [] : name));
      const left = others.length === 0 ? '' : `; ${others.join(', ')} did not answer, and got no shutdown request`;
      return { exit: 0, message: `${cluster.name} is off${left}`, hint: restartInstructions(cluster) };
    },
  };
}
