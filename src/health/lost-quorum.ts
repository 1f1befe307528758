/** Judges whether etcd has lost its quorum, and words the line with which every view then begins. */
import { majorityOf } from '../base/majority.ts';
import { counted } from '../base/plural.ts';
import { canElectLeader } from '../observe/symptoms/quorum.ts';
import { lacksLeader, quorumHolders } from './facts.ts';
import { controlPlaneEvidence, isUp } from './search.ts';
import type { RuleEvidence } from './needs.ts';

export interface LostQuorum {
  readonly message: string;
  readonly evidence: readonly string[];
  /** Enough members run, so they do not reach each other. */
  readonly hasEnoughMembers: boolean;
}

/** Undefined unless a running member shows the loss: control planes that do not answer may only be out of this computer's reach. */
export function lostQuorum(evidence: RuleEvidence): LostQuorum | undefined {
  if (quorumHolders(evidence).length > 0) return undefined;

  const planes = controlPlaneEvidence(evidence);
  const running = planes.filter(({ facts }) => facts.etcd?.service === 'Running');

  // The members that were too slow to answer may have a leader.
  if (running.filter((node) => !lacksLeader(node)).length >= majorityOf(planes.length)) return undefined;

  // A member that starts without a quorum, as after a power cut, answers no client at all.
  const silent = isMajorityAway(evidence) && !evidence.isApiUp ? running : [];
  const lines = planes
    .filter((node) => lacksLeader(node) || silent.includes(node))
    .map((node) => `${node.name}: its member ${lacksLeader(node) ? 'has no leader' : 'does not answer'}`);
  if (lines.length === 0) return undefined;

  const missing = majorityOf(planes.length) - running.length;
  const noun = planes.every(isUp) ? 'more member' : 'more control plane';

  return {
    message: `etcd has no quorum${missing > 0 ? `: ${counted(missing, noun)} must return` : ''}`,
    evidence: lines,
    hasEnoughMembers: canElectLeader(running.length, planes.length),
  };
}

/** True if too few control planes answer for a quorum, and none of them shows that there is one. */
export function isMajorityAway(evidence: RuleEvidence): boolean {
  const planes = controlPlaneEvidence(evidence);
  const away = planes.filter(({ reached }) => reached.kind === 'unreachable');
  return planes.length - away.length < majorityOf(planes.length) && quorumHolders(evidence).length === 0;
}

type Reported = Readonly<Record<'rule' | 'message', string>>;

/** The lost quorum leads a view even if it is the consequence of another cause. */
export function quorumLine(
  causes: readonly (Reported & { readonly consequences: readonly Reported[] })[],
): string | undefined {
  const faults = causes.flatMap((cause) => [cause, ...cause.consequences]);
  return faults.find(({ rule }) => rule === 'etcd-no-quorum')?.message;
}
