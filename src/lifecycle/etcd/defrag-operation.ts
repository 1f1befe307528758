/** Defragments etcd's database files to free disk space, one member at a time and the leader last. */
import { decimalSize } from '../../base/byte-size.ts';
import { IchorError } from '../../base/errors.ts';
import { readMemberReport, type MemberReport } from '../../observe/facts/etcd-report.ts';
import { etcdText, isVoter, etcdAlarms } from '../../observe/facts/node-state.ts';
import { nodeIn } from '../../observe/facts/observation.ts';
import { planOf } from '../core/plan/finish-plan.ts';
import type { Operation, RunDeps } from '../core/runner/operation.ts';
import { whenIdle } from '../core/step/admissions.ts';
import { onNode, openNode } from '../core/step/change-node.ts';
import { draftOf, type Draft, type PlanInput } from '../core/step/draft.ts';
import { defineStep, done, due, pending } from '../core/step/step-kind.ts';
import type { NodeStep } from '../core/step/step.ts';
import { NOTHING_CHANGED } from '../../base/no-change.ts';

export function defrag(): Operation<readonly MemberReport[]> {
  return {
    command: 'ichor etcd defrag',
    sends: 'none',
    // A full etcd cannot store the Lease, and this operation frees the space.
    withoutLease: 'runs',
    read: readMembers,
    plan(input, members) {
      const draft = draftOf(input);
      planDefragmentation(draft, members);
      return planOf(draft);
    },
    note: () =>
      'Each etcd member is unresponsive while it is being defragmented, which takes a few seconds per gigabyte.',
    end({ input }) {
      const message = 'all etcd members are defragmented';
      if (!etcdAlarms(input.observation).includes('NOSPACE')) return { exit: 0, message };

      return {
        exit: 0,
        message: `${message}, but etcd rejects writes until its alarm NOSPACE is cleared`,
        next: 'ichor etcd alarms --clear',
      };
    },
  };
}

/** Appends one step per member, after the draft's existing steps. */
export function planDefragmentation(draft: Draft, members: readonly MemberReport[]): void {
  const leader = members.find(({ role }) => role === 'leader')?.node;
  const { voters, size } = draft.inventory.etcd;

  // All members must be healthy, because a member is unavailable while it is defragmented.
  if (size === 0 || voters.filter(({ healthy }) => healthy).length < size)
    throw new IchorError('refused', 'not all etcd members are reachable and healthy', {
      hint: `${NOTHING_CHANGED} \`ichor status\` shows the members.`,
    });

  for (const { node } of voters.toSorted((one, other) => Number(one.node === leader) - Number(other.node === leader)))
    defragmentEtcd.add(draft, {
      node: draft.inventory.target(node).spec.name,
      because: node === leader ? 'you requested it, and the leader goes last' : 'you requested it',
      impact: 'live',
      waitsFor: draft.steps.slice(-1).map(({ id }) => id),
      waitingFor: `etcd on ${node} to be defragmented`,
      estimateMs: 10_000,
    });
}

/** Reads the report of each healthy voter. */
export async function readMembers(
  { tools: { reach } }: RunDeps,
  { observation }: PlanInput,
  signal: AbortSignal,
): Promise<readonly MemberReport[]> {
  const reports = observation.nodes.filter(isVoter).map(async ({ node: name }) => {
    const node = await openNode(name, { reach, signal });
    return node === undefined ? [] : readMemberReport(name, node.session, node.options);
  });
  return (await Promise.all(reports)).flat();
}

/** The call blocks until the defragmentation ends, and is safe to repeat. */
export const defragmentEtcd = defineStep<NodeStep>({
  kind: 'defragment-etcd',
  scope: 'node',
  reads: ['stage', 'etcd'],
  deadlineMs: 10 * 60_000,
  describe: ({ node }) => `defragment etcd on ${node}`,
  judge({ node }, observation, _before, accepted = 0) {
    const seen = nodeIn(observation, node);
    if (seen === undefined || !isVoter(seen))
      return pending(`a healthy member (${seen ? etcdText(seen) : 'not seen'})`);
    return accepted === 0 ? due(`etcd on ${node} to be defragmented`) : done('etcd is healthy again');
  },
  action: {
    admit: whenIdle,
    run: onNode(async (_, { report }, { session, options }) => {
      const size = async (): Promise<string> => decimalSize((await session.etcdStatus(options)).dbSizeBytes);
      const before = await size();
      await session.etcdDefragment(options);
      report(`database size went from ${before} to ${await size()}`);
    }),
  },
});
