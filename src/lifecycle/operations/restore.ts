/**
 * Restores a backup. Nothing is wiped before the file is verified, is found to fit the control planes, and the present data is saved. A run
 * that was killed is finished by the same command, which begins the restore anew.
 */
import { requireWhole, type StoredDatabase, type WholeDatabase } from '../../backup/database-file.ts';
import { ageText, timeText } from '../../backup/names.ts';
import { ERROR_CODES, IchorError } from '../../base/errors.ts';
import type { Finding } from '../../spec/finding.ts';
import { controlPlanes } from '../../spec/model.ts';
import { readActiveMachineConfig } from '../../talos-api/resources/machine-config.ts';
import { openNode } from '../actions/change-node.ts';
import { checkBackupFits, type ControlPlaneSetup } from '../plan/backup-fit.ts';
import { planRestore } from '../plan/restore.ts';
import type { Ending, Operation, Run, RunParts } from '../runner/operation.ts';
import type { PlanInput } from '../steps/draft.ts';

interface RestoreFacts {
  readonly look: WholeDatabase;
  readonly planes: readonly ControlPlaneSetup[];
}

export function restore({ snapshot }: { readonly snapshot: StoredDatabase }): Operation<RestoreFacts> {
  const { path } = snapshot;
  return {
    command: 'ichor restore',
    goal: `restore ${path}`,
    sends: 'configs-if-planned',
    withoutLease: 'runs',
    stoppedHint:
      'Run the same command again: it starts the restore anew. Do not run `ichor apply` first, which may start an empty cluster.',
    read: async (parts, input, signal) => ({
      look: await requireWhole(snapshot),
      planes: await readControlPlanes(parts, input, signal),
    }),
    plan(input, { look, planes }) {
      const { contents } = look;
      const isCurrent = (id: string): boolean => planes.some(({ config }) => config.includes(`${id}.`));
      return planRestore(input, {
        path,
        revision: look.revision,
        from: sourceText(look),
        hasAlarm: contents.alarms.includes('NOSPACE'),
        oldTokens: contents.bootstrapTokens.some(isCurrent) ? [] : contents.bootstrapTokens,
        findings: [...checkBackupFits({ path, contents }, planes), ...nodeFindings(input, look)],
      });
    },
    note: (input, { look }) => lossText(input, look),
    snapshot,
    end,
  };
}

/** A step that asks for a new plan is left to `apply`: a restore would begin anew. */
function end({ parts, facts, progress }: Run<RestoreFacts>): Ending {
  const message = `${parts.cluster.name} runs with the data ${sourceText(facts.look)}`;
  const open = progress.outcomes.flatMap(({ kind, step }) => (kind === 'replanned' ? (step.node ?? []) : []));
  if (open.length > 0)
    return {
      exit: ERROR_CODES['changes-pending'].exit,
      message: `${message}, but without ${[...new Set(open)].join(', ')}`,
      hint: '`ichor apply` brings the rest back.',
    };
  const hint = 'Keep the backup until your workloads run. `ichor apply` brings back what the file has gained since.';
  return { exit: 0, message, hint, next: 'ichor apply' };
}

/** A control plane keeps its config and its Talos through a restore. A blank one gets those of the file. */
async function readControlPlanes(
  { tools: { reach } }: RunParts,
  { cluster, observation, rendered }: PlanInput,
  signal: AbortSignal,
): Promise<readonly ControlPlaneSetup[]> {
  const setups = controlPlanes(cluster).map(async ({ name, talos }) => {
    const isRunning = observation.nodes.some(({ node, reached }) => node === name && reached.kind === 'secure');
    if (!isRunning) return { node: name, talos, config: rendered.get(name)?.config ?? '' };
    const node = await openNode(name, { reach, signal });
    const config = node && (await readActiveMachineConfig(node.session, node.options))?.text;
    if (node === undefined || config === undefined)
      throw new IchorError('unreachable', `${name} does not show its config`, {
        hint: 'Nothing was changed. Run this again.',
      });
    return { node: name, talos: (await node.session.version(node.options)).tag, config };
  });
  return Promise.all(setups);
}

function sourceText({ takenAt, modifiedAt }: WholeDatabase): string {
  return takenAt === undefined ? `from ${timeText(modifiedAt)} or earlier` : `from ${timeText(takenAt)}`;
}

function lossText({ now }: PlanInput, look: WholeDatabase): string {
  const age = look.takenAt === undefined ? 'the file does not say when' : `${ageText(now - look.takenAt)} old`;
  return [
    `The data is ${sourceText(look)} (${age}, revision ${look.revision}).`,
    'Objects that were created or changed since are lost; deleted ones come back, and their Jobs may run again.',
    'Data in volumes is not set back, and GitOps will apply its repository again.',
  ].join(' ');
}

function nodeFindings({ cluster }: PlanInput, { contents, archive }: WholeDatabase): readonly Finding[] {
  const names = cluster.nodes.map(({ name }) => name);
  const former = contents.nodes.filter((name) => !names.includes(name));
  const newer = names.filter((name) => !contents.nodes.includes(name));
  const named = archive?.manifest.cluster ?? cluster.name;
  return [
    named !== cluster.name &&
      `the backup is of a cluster named ${named}, which has the same secrets as ${cluster.name}`,
    former.length > 0 &&
      `the backup has Nodes that the file lacks: ${former.join(', ')}. \`ichor remove\` deletes them afterwards`,
    newer.length > 0 && `the backup has no Node ${newer.join(', ')}: labels and taints that were set by hand are lost`,
  ].flatMap((message) => (message === false ? [] : { severity: 'warning', rule: 'backup-differs', message }));
}
