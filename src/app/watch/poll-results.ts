/** The one list from which alerts are raised and resolved: the results of `status`, and those that only a poll has. */
import { memoizeByObject } from '../../base/once.ts';
import type { Cause } from '../../health/diagnose.ts';
import type { HealthResult } from '../../health/results.ts';
import { syncFaults } from '../../health/rules/kubernetes/gitops-not-in-sync.ts';
import { outdatedSecrets } from '../../observe/facts/bundle-state.ts';
import { whyIncomplete } from '../../observe/facts/failed-reads.ts';
import { unsyncedIn } from '../views/gitops.ts';
import { summaryWithoutLogs } from './alert-text.ts';
import { driftOf, driftText } from './drift.ts';
import type { PollResult } from './state.ts';

/** Whether a node, or the cluster itself, matches the file. */
export const MATCHES_FILE = 'matches-file';
/** Whether an object of Flux or Argo CD is in sync. The rule's causes name only the first few. */
export const OBJECT_SYNCED = 'object-synced';

type FoundFault = Extract<HealthResult, { readonly state: 'failed' | 'warning' }>;

export const resultsOfPoll = memoizeByObject((poll: PollResult): readonly HealthResult[] => [
  ...poll.results,
  ...(poll.examination?.results ?? []),
  ...driftResults(poll),
  ...syncResults(poll),
]);

/** The poll's own causes, and those that the doctor's rules have added. The web view shows the evidence of these on the doctor's page. */
export const causesOfPoll = memoizeByObject(({ causes, examination }: PollResult): readonly Cause[] => {
  const added = (examination?.causes ?? []).filter(
    ({ rule, subject }) => !causes.some((own) => own.rule === rule && own.subject === subject),
  );

  return [...causes, ...added.map((cause) => ({ ...cause, summary: summaryWithoutLogs(cause) }))];
});

/** The results with one of these ids that have failed or are warnings. */
export function faultsOf(poll: PollResult, ...ids: readonly string[]): readonly FoundFault[] {
  return resultsOfPoll(poll).filter(
    (result): result is FoundFault => ids.includes(result.id) && result.state !== 'good' && result.state !== 'unknown',
  );
}

/** A bundle that is outdated makes every node look different, so nothing counts as drift then. */
function driftResults(poll: PollResult): readonly HealthResult[] {
  const { observation, plan, evidence } = poll;
  if (poll.spec.running !== undefined) return [];

  const unknown = { id: MATCHES_FILE, state: 'unknown', why: 'it was not compared with the file' } as const;
  if (outdatedSecrets(observation.bundle).length > 0) return [unknown];

  const up = observation.nodes.filter(({ reached }) => reached.kind === 'secure').map(({ node }) => node);
  const judged = new Set([...up, ...(evidence.pending?.newNodes ?? [])]);
  const drifted = [...driftOf(plan)].filter((node) =>
    node === undefined ? observation.platform?.kind === 'read' : judged.has(node),
  );
  const unread = observation.nodes.filter(({ facts }) => facts.config.kind !== 'read');

  return [
    ...drifted.map((node) => ({ id: MATCHES_FILE, node, state: 'warning' as const, why: driftText(poll, node) })),
    ...unread.map(({ node }) => ({ ...unknown, node })),
    ...(whyIncomplete(observation) === undefined ? [] : [unknown]),
  ];
}

/** An object that is being tried again may still fail, and a check that could not list the objects proves nothing. */
function syncResults({ conditions }: PollResult): readonly HealthResult[] {
  const id = OBJECT_SYNCED;
  const { state, message: why = '' } = conditions.find(({ name }) => name === 'gitops') ?? {};
  if (state === undefined || state === 'running' || state === 'failed') return [{ id, state: 'unknown', why }];

  const unsettled = unsyncedIn(conditions).filter((object) => object.state !== 'suspended');

  return [
    ...syncFaults(conditions).map(({ subject, line }) => ({ id, subject, state: 'warning' as const, why: line })),
    ...unsettled.map((object) => ({ id, subject: object.object, state: 'unknown' as const, why: object.why })),
  ];
}
