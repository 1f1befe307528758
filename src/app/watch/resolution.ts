/** Says when an alert ends: when its result is good, or its subject is gone. */
import { isClear, type HealthResult } from '../../health/results.ts';
import { isDisrupted } from './disruptions.ts';
import { isUnreachable } from './problems.ts';
import type { ClusterState, Problem } from './state.ts';
import { failedReadsOf } from '../../health/overall.ts';
import { MATCHES_FILE, OBJECT_SYNCED, resultsOfPoll } from './poll-results.ts';

/** The result that an alert is about, unless that is the rule in its `cause`. A failed check has its name in `subject`. */
const RESULT_IDS: Readonly<Record<string, string>> = {
  NodeDown: 'talos-api',
  NodeNotReady: 'nodes-ready',
  Drift: MATCHES_FILE,
  GitOpsNotInSync: OBJECT_SYNCED,
};

/** For a problem that the last poll does not show. Not showing it proves nothing while its result is unknown, or hidden by another fault. */
export function canResolveProblem({ poll, reports, polledAt }: ClusterState, problem: Problem): boolean {
  const { name, node, subject, cause, reportedBy } = problem;
  if (reportedBy !== undefined) return !(reportedBy in reports) || reports[reportedBy] !== undefined;
  if (name === 'FileInvalid') return polledAt !== undefined;
  if (poll === undefined) return false;
  if (name === 'ClusterUnreachable') return !isUnreachable(poll);
  if (name === 'HealthUnknown') return failedReadsOf(poll.results).every(({ isAdvisory }) => isAdvisory);

  // A run may take replicas down, and bring them back for a moment.
  if (name === 'StorageUnhealthy' && isDisrupted(poll)) return false;
  if (node !== undefined && !poll.spec.nodes.some((spec) => spec.name === node)) return true;

  const isOwn = (result: HealthResult): boolean =>
    name === 'CheckFailed'
      ? result.id === subject
      : result.id === (RESULT_IDS[name] ?? cause) && isAbout(result, problem);

  return resultsOfPoll(poll).every((result) => !isOwn(result) || isClear(result));
}

/** A result without a node or a subject holds for all of them. */
function isAbout(result: HealthResult, { node, subject = '', cause }: Problem): boolean {
  const subjects = [subject, subject.replace(`${cause}/`, '')];
  const isOfSubject = result.subject === undefined || subject === cause || subjects.includes(result.subject);

  return isOfSubject && [undefined, node].includes(result.node);
}
