/** Warns before `apply` bootstraps an empty cluster although a backup exists. Machines that lost their data look the same as new machines. */
import { goodBackups, timeText } from '../../backup/names.ts';
import { messageOf } from '../../base/errors.ts';
import { shellWord } from '../../base/shell-word.ts';
import { nodeIn, type Observation } from '../../observe/facts/observation.ts';
import { byRule } from '../../reference/rules/rules.ts';
import type { Finding } from '../../spec/finding.ts';
import type { Plan } from '../core/plan/plan.ts';
import type { RunDeps } from '../core/runner/operation.ts';
import { traitsOf } from '../core/step/step-kind.ts';

/** Lists the backups only for a plan that bootstraps etcd. */
export async function findUnusedBackup(
  { cluster, listBackups, hasNewSecrets }: RunDeps,
  plan: Plan,
  signal: AbortSignal,
  observation: Observation,
): Promise<readonly Finding[]> {
  if (listBackups === undefined || !plan.steps.some((step) => traitsOf(step).startsEtcd === 'empty')) return [];

  const risk = 'Unless a control plane still has etcd data, `ichor apply` creates a new, empty cluster';
  try {
    const backups = await listBackups(signal);
    const newest = goodBackups(backups)[0] ?? backups[0];
    if (newest === undefined) return [];

    const message = `${cluster.name} has a backup from ${timeText(newest.takenAt)}. ${risk}`;
    const caveat = newest.isMissingKey
      ? ' That backup holds an outdated bundle, so pull the current bundle first.'
      : '';
    const hint = `If the data is lost, run \`ichor restore ${shellWord(newest.location)}\` instead.${caveat} \`ichor backup list\` shows the backups in the usual places, and with \`--from\` those elsewhere.`;

    // Workers that outlived their control planes show that this is no new cluster, so the question before the run names the backup too.
    const hasWorkers = cluster.nodes.some(
      ({ name, role }) => role === 'worker' && nodeIn(observation, name)?.reached.kind === 'secure',
    );
    return [{ ...byRule('backup-exists'), message, hint, ...(hasWorkers && { subject: newest.location }) }];
  } catch (reason) {
    signal.throwIfAborted();
    // A cluster that never ran may have no bucket yet.
    if (hasNewSecrets === true) return [];
    const message = `the backups of ${cluster.name} cannot be listed (${messageOf(reason)}). ${risk}`;
    const hint = 'If the cluster had data, run `ichor restore BACKUP` instead.';
    return [{ ...byRule('backups-unread'), message, hint }];
  }
}
