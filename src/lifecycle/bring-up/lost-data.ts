/** Keeps an empty cluster from taking the place of a lost one. Machines that have lost their data look the same as new machines. */
import { goodBackups, timeText } from '../../backup/names.ts';
import { messageOf } from '../../base/errors.ts';
import { shellWord } from '../../base/shell-word.ts';
import { visibleText } from '../../base/visible-text.ts';
import { valueOf, type Observation } from '../../observe/facts/observation.ts';
import { etcdOf } from '../../observe/inventory/etcd.ts';
import { byRule } from '../../reference/rules/rules.ts';
import type { Finding } from '../../spec/finding.ts';
import type { Consent } from '../core/consent/consent.ts';
import { readEtcdNote, type EtcdNote } from '../core/runner/etcd-note.ts';
import type { RunDeps } from '../core/runner/operation.ts';
import type { Draft, FormerData, PlanInput } from '../core/step/draft.ts';
import { traitsOf } from '../core/step/step-kind.ts';

/** Adds the data that a bootstrap would give up. It lists the backups only if no etcd was seen. */
export async function withFormerData(deps: RunDeps, input: PlanInput, signal: AbortSignal): Promise<PlanInput> {
  const { observation } = input;
  const note = await readEtcdNote(deps.notes);

  const file = markedRestore(observation) ?? (note?.by === 'restore' ? note.file : undefined);
  if (file !== undefined) return { ...input, formerData: { kind: 'restore', file } };

  const isRebuilt = observation.nodes.some(({ facts }) => valueOf(facts.config)?.rebuiltFor === 'cluster');
  if (isRebuilt || etcdOf(observation).existenceEvidence !== undefined) {
    await deps.bundleAge?.markUsed();
    return input;
  }

  return { ...input, formerData: await readBackup(deps, observation, note, signal) };
}

function markedRestore({ nodes }: Observation): string | undefined {
  return nodes.flatMap(({ facts }) => valueOf(facts.config)?.restoredFrom ?? [])[0];
}

async function readBackup(
  { listBackups, hasNewSecrets, bundleAge }: RunDeps,
  { nodes }: Observation,
  note: EtcdNote | undefined,
  signal: AbortSignal,
): Promise<FormerData | undefined> {
  const destroyedAt = note?.by === 'destroy' ? note.at : undefined;

  try {
    // A backup that is newer than the destroy belongs to a cluster that came after it.
    const backups = ((await listBackups?.(signal)) ?? []).filter(({ takenAt }) => takenAt > (destroyedAt ?? -Infinity));
    const backup = goodBackups(backups)[0] ?? backups[0];
    return backup && { kind: 'backup', backup };
  } catch (reason) {
    signal.throwIfAborted();
    if (hasNewSecrets === true || destroyedAt !== undefined) return undefined;

    // A cluster that never ran may have no bucket yet.
    const hasRun = nodes.some(({ facts }) => valueOf(facts.kubelet)?.joinedAt != null);
    return !hasRun && (await bundleAge?.isNew()) ? undefined : { kind: 'unknown', why: messageOf(reason) };
  }
}

/** The consent that an empty etcd needs, if any. */
export function emptyEtcdConsent({ cluster, formerData }: PlanInput): Omit<Consent, 'need'> | undefined {
  if (formerData === undefined) return undefined;

  const { message, hint } = findingAbout(cluster.name, formerData);
  return {
    action: 'forget',
    subject: `${cluster.name}/etcd`,
    loss: `this starts a new, empty cluster, although ${message}`,
    hint,
  };
}

/** An unfinished restore is named whatever the plan does, and a backup only if the plan may start an empty etcd. */
export function formerDataFindings({ input: { cluster, formerData }, steps }: Draft): readonly Finding[] {
  const startsEmpty = steps.some((step) => traitsOf(step).startsEtcd === 'empty');
  if (formerData === undefined || (formerData.kind !== 'restore' && !startsEmpty)) return [];

  return [findingAbout(cluster.name, formerData)];
}

function findingAbout(cluster: string, data: FormerData): Finding & { readonly hint: string } {
  switch (data.kind) {
    case 'restore': {
      const file = visibleText(data.file);
      const hint = `Run \`ichor restore ${shellWord(file)}\` to finish it.`;
      return { ...byRule('restore-unfinished'), message: `the restore of ${file} has not finished`, hint };
    }

    case 'backup': {
      const { takenAt, location, isMissingKey } = data.backup;
      const caveat = isMissingKey ? ' That backup holds an outdated bundle, so pull the current bundle first.' : '';
      const hint = `If the data is lost, run \`ichor restore ${shellWord(location)}\`.${caveat} \`ichor backup list\` shows the backups in the usual locations. Add \`--from\` to look elsewhere.`;
      return { ...byRule('backup-exists'), message: `${cluster} has a backup from ${timeText(takenAt)}`, hint };
    }

    case 'unknown': {
      const message = `the backups of ${cluster} cannot be listed (${data.why})`;
      const hint =
        'Make the backups readable, for example by mounting their share, and run this again. If the cluster had data, run `ichor restore BACKUP`.';
      return { ...byRule('backups-unread'), message, hint };
    }
  }
}
