/** Tells the warnings that an edit introduces from those that the cluster file already had. A plan shows the former, and only counts the latter. */
import type { ObjectServer } from '../../kubernetes/port.ts';
import { getRecord, putRecord, RECORDS, removeRecord } from '../../kubernetes/records.ts';
import { memoizeByObject } from '../../base/once.ts';
import { markOf } from '../../observe/machine-config/applied-settings.ts';
import { allFileFindings } from '../../render/configured.ts';
import { isAccepted, markAccepted } from '../../spec/accept.ts';
import type { Finding } from '../../spec/finding.ts';
import type { Cluster } from '../../spec/model.ts';
import { pendingDifferences, type Plan } from '../core/plan/plan.ts';
import type { Run, RunDeps } from '../core/runner/operation.ts';
import { traitsOf } from '../core/step/step-kind.ts';

/** A run that creates the cluster applies no edit, also in its later rounds. */
const memoryOf = memoizeByObject<RunDeps, { createsCluster?: true }>(() => ({}));

/** A warning's position is left out, since any edit above it moves it. */
function keyOf({ rule, node = '', message }: Finding): string {
  return `${rule} ${node} ${message}`;
}

function warningsOf(cluster: Cluster): readonly Finding[] {
  return markAccepted(cluster, allFileFindings(cluster)).filter(
    (one) => one.severity === 'warning' && !isAccepted(one),
  );
}

function withoutPlanned(warnings: readonly Finding[], { findings }: Plan): readonly Finding[] {
  return warnings.filter((one) => !findings.some(({ rule, message }) => rule === one.rule && message === one.message));
}

/** The warnings that an earlier revision of the file lacks, and that the plan does not have yet. */
export function warningsSince(earlier: Cluster, cluster: Cluster, plan: Plan): readonly Finding[] {
  const known = new Set(warningsOf(earlier).map(keyOf));

  return withoutPlanned(warningsOf(cluster), plan).filter((warning) => !known.has(keyOf(warning)));
}

/** The warnings that the file lacked at the last complete apply. If the cluster cannot tell, each of them may be new. */
export async function findNewWarnings(deps: RunDeps, plan: Plan, signal: AbortSignal): Promise<readonly Finding[]> {
  const { cluster, tools } = deps;
  const memory = memoryOf(deps);
  if (plan.steps.some((step) => traitsOf(step).startsEtcd === 'empty')) memory.createsCluster = true;

  const isEdit = plan.steps.length > 0 || plan.held !== undefined || pendingDifferences(plan).length > 0;
  const warnings = isEdit && !memory.createsCluster ? withoutPlanned(warningsOf(cluster), plan) : [];
  if (warnings.length === 0) return [];

  const server = tools.kubernetes?.()?.objects;
  const recorded = await (server && readMarks(server, signal).catch(() => void signal.throwIfAborted()));
  const known = new Set(recorded?.split(' '));

  return warnings.filter((warning) => !known.has(markOf(tools.digest, keyOf(warning))));
}

async function readMarks(server: ObjectServer, signal: AbortSignal): Promise<string> {
  const record = await getRecord(server, RECORDS.warnings, { signal });

  return record?.data['marks'] ?? '';
}

/** Call it when the cluster matches the file. A failure is ignored: the next plan then shows these warnings once more. */
export async function recordWarnings({ parts: { cluster, tools }, signal }: Run): Promise<void> {
  const server = tools.kubernetes?.()?.objects;
  if (server === undefined) return;

  const distinct = new Set(warningsOf(cluster).map((warning) => markOf(tools.digest, keyOf(warning))));
  const marks = [...distinct].toSorted().join(' ');

  try {
    if ((await readMarks(server, signal)) === marks) return;

    if (marks === '') await removeRecord(server, RECORDS.warnings, { signal });
    else await putRecord(server, RECORDS.warnings, { data: { marks } }, { signal });
  } catch {
    signal.throwIfAborted();
  }
}
