/**
 * Finds the workloads whose pods the API server refuses since a run has changed its admission settings. The pod test is exempt from
 * admission, and only the API server with the new settings can tell. The edit may be intended, so it is not reverted.
 */
import { messageOf } from '../../base/errors.ts';
import { memoizeByObject } from '../../base/once.ts';
import { counted } from '../../base/plural.ts';
import { visibleText } from '../../base/visible-text.ts';
import { dryRunWorkloads } from '../../health/gather/admission.ts';
import type { Refusal } from '../../health/object-evidence.ts';
import { refusalText } from '../../health/object-facts.ts';
import { valueOf, type Fact } from '../../observe/facts/observation.ts';
import { API_SERVER_ARGUMENTS } from '../../talos/settings/rows/control-plane.ts';
import { anyOf, fieldsBelow, matchSettings } from '../../talos/settings/setting.ts';
import { readFact } from '../core/runner/claim-backups.ts';
import type { Ending, Progress, Run } from '../core/runner/operation.ts';
import { nodesGetting } from './sent-differences.ts';

const ADMISSION = anyOf(
  matchSettings('cluster.apiServer.admissionControl', 'KubeAdmissionControlConfig'),
  fieldsBelow(API_SERVER_ARGUMENTS, 'enable-admission-plugins', 'admission-control-config-file'),
);
const MAX_SHOWN = 10;

const memoryOf = memoizeByObject<Progress, { before?: Fact<readonly Refusal[]> }>(() => ({}));

/** Call it before a round's steps. */
export async function noteRefusedWorkloads(run: Run): Promise<void> {
  if (nodesGetting(ADMISSION, run.steps, run.input).length > 0)
    memoryOf(run.progress).before ??= await readRefused(run);
}

function readRefused({ parts, signal }: Run): Promise<Fact<readonly Refusal[]>> {
  return readFact(async () => {
    const session = parts.tools.kubernetes?.();
    if (session === undefined) throw new Error('the Kubernetes API does not answer');

    const onUnread = (what: string, reason: unknown): never => {
      throw new Error(`${what} failed: ${messageOf(reason)}`);
    };
    return dryRunWorkloads({ session, signal, onUnread });
  }, signal);
}

/** Keeps the exit code, but takes back a closing line which says that all is well. */
export async function withRefusedWorkloads(run: Run, ending: Ending): Promise<Ending> {
  const { before } = memoryOf(run.progress);
  if (before === undefined) return ending;

  const after = await readRefused(run);
  if (after.kind === 'unread')
    return withWarning(
      ending,
      run,
      `Ichor could not check whether the workloads' pods are still admitted (${after.why})`,
      ['`ichor doctor` checks that.'],
    );

  const refused = after.value.filter(({ object }) => !valueOf(before)?.some((earlier) => earlier.object === object));
  if (refused.length === 0) return ending;

  const lines = refused.slice(0, MAX_SHOWN).map(({ object, message }) => `${object}: ${refusalText(message)}`);
  const others = refused.slice(MAX_SHOWN).map(({ object }) => object);

  return withWarning(ending, run, `${counted(refused.length, 'workload')} can no longer replace a pod`, [
    ...lines.map(visibleText),
    ...(others.length === 0 ? [] : [`Also refused: ${visibleText(others.join(', '))}.`]),
    'Running pods are not affected. Make the workloads comply, exempt their namespaces, or undo the edit.',
  ]);
}

function withWarning({ up, ...ending }: Ending, { parts }: Run, warning: string, lines: readonly string[]): Ending {
  const state = up === undefined ? ending.message : `${parts.cluster.name} matches the file`;

  return { ...ending, message: `${state}, but ${warning}`, hint: [...lines, ending.hint ?? []].flat().join('\n') };
}
