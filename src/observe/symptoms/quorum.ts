/** Tells a member that is cut off from a lost quorum. Both look the same to that member, so the other control planes decide. */
import { majorityOf } from '../../base/majority.ts';
import { plural } from '../../base/plural.ts';
import type { CallOptions, TalosNodeSession } from '../../talos-api/port.ts';
import { readEtcdStatus } from './etcd.ts';
import type { NodeProblem } from './problem.ts';

export interface MemberView {
  readonly node: string;
  /** `unknown`: etcd runs, but did not answer in time. `absent`: the node is unreachable, or runs no voter. */
  readonly state: 'has-leader' | 'no-leader' | 'unknown' | 'absent';
}

export const PEER_CHECK_HINT =
  "Check that the control planes can reach each other's etcd peer addresses on TCP port 2380. etcd then recovers automatically.";

const LOST_QUORUM_HINT =
  'Bring the other control planes back, and etcd recovers automatically. If they are permanently lost, `ichor backup` saves the remaining data, and `ichor restore FILE` restores it.';

export async function readMemberView(
  node: string,
  session: TalosNodeSession | undefined,
  options: CallOptions,
): Promise<MemberView> {
  const services = (await session?.serviceList(options).catch(() => [])) ?? [];
  const isRunning = services.some(({ id, state }) => id === 'etcd' && state === 'Running');
  if (session === undefined || !isRunning) return { node, state: 'absent' };

  const status = await readEtcdStatus({ session, options, services });
  if (status === undefined) return { node, state: 'unknown' };
  if (status.isLearner) return { node, state: 'absent' };

  return { node, state: status.leaderId === 0n ? 'no-leader' : 'has-leader' };
}

/**
 * Says what a member's missing leader means, given the views of all control planes. Undefined if they do not show it. A restore erases data, so
 * it is mentioned only if too few members run to elect a leader.
 */
export function explainMissingLeader(views: readonly MemberView[]): Pick<NodeProblem, 'message' | 'hint'> | undefined {
  const nodesIn = (wanted: MemberView['state']): readonly string[] =>
    views.filter(({ state }) => state === wanted).map(({ node }) => node);
  const led = nodesIn('has-leader');
  if (nodesIn('no-leader').length === 0) return undefined;
  if (led.length > 0) return { message: `its etcd member is cut off; ${quorumText(led)}`, hint: PEER_CHECK_HINT };
  if (nodesIn('unknown').length >= majorityOf(views.length)) return undefined;

  return {
    message: 'etcd has lost quorum, so the Kubernetes API is down',
    hint: lostQuorumHint(views.length - nodesIn('absent').length, views.length),
  };
}

export function lostQuorumHint(runningMembers: number, controlPlanes: number): string {
  return canElectLeader(runningMembers, controlPlanes) ? PEER_CHECK_HINT : LOST_QUORUM_HINT;
}

export function canElectLeader(runningMembers: number, controlPlanes: number): boolean {
  // A lone member without a leader has peers that the cluster file does not list.
  return runningMembers > 1 && runningMembers >= majorityOf(controlPlanes);
}

/** `nodes` are the voters that have a leader. */
export function quorumText(nodes: readonly string[]): string {
  return `${nodes.join(' and ')} ${plural(nodes.length, 'has', 'have')} quorum`;
}
