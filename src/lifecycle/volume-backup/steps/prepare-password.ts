/**
 * Makes sure of restic's password before the feature's Secret is written. A password is created only if no backup can need another, and a
 * wrong one never replaces the cluster's, which may be the last right copy.
 */
import { WrongPasswordError, type VolumeBackups } from '../../../backup/volumes/port.ts';
import { IchorError } from '../../../base/errors.ts';
import { VOLUME_BACKUP } from '../../../catalog/features/volume-backup.ts';
import { volumePasswordOf } from '../../../spec/volume-backup.ts';
import type { Draft } from '../../core/step/draft.ts';
import { NO_OUTCOME } from '../../core/step/outcome.ts';
import type { StepContext } from '../../core/step/step-context.ts';
import { defineStep, done, due, onlyWaits, pending } from '../../core/step/step-kind.ts';
import type { ClusterStep } from '../../core/step/step.ts';
import { readLivePassword } from '../../core/step/volume-task.ts';

type PrepareStep = ClusterStep<{ file: string; isMissing?: true }>;

const INSTALL = `install-addon/${VOLUME_BACKUP.name}`;

export const prepareVolumeBackup = defineStep<PrepareStep>({
  kind: 'volume-password',
  scope: 'control-planes',
  reads: [],
  readsKubernetes: true,
  deadlineMs: 10 * 60_000,
  traits: ({ args }) => ({
    isRoutine: true,
    onlyWaits: args.isMissing !== true,
    needsPerson: args.isMissing && 'only `ichor apply`, run by hand, creates a secret',
  }),
  describe: ({ args }) =>
    args.isMissing ? `store restic's password in ${args.file}` : `check the password in ${args.file}`,
  outcome: ({ args }) => (args.isMissing ? { change: 'add' } : NO_OUTCOME),
  judge(step, { kubernetes }, _before, accepted = 0) {
    if (accepted > 0) return done('the password is ready');

    return kubernetes.kind === 'read' ? due(step.waitingFor) : pending(`the Kubernetes API (${kubernetes.why})`);
  },
  action: {
    async run(_step, context) {
      const backups = context.volumeBackups;
      if (backups === undefined) throw new IchorError('internal', 'this run has no access to the volume backups');

      const live = await readLivePassword(context);
      const evidence = await (backups.hasPassword() ? checkPassword : storePassword)(backups, live, context);

      return { kind: 'accepted', evidence };
    },
  },
});

async function checkPassword(
  backups: VolumeBackups,
  live: string | undefined,
  { signal }: StepContext,
): Promise<string> {
  const password = await backups.password();
  if (password === live) return `the backup password in ${backups.passwordFile} matches the cluster's`;

  await backups.list(signal).catch((reason: unknown) => {
    // Without a password in the cluster nothing can be lost, and the feature's test judges the store from there.
    if (live === undefined && !(reason instanceof WrongPasswordError) && !signal.aborted) return;
    throw asFailure(reason);
  });

  return 'no backup needs another password';
}

async function storePassword(backups: VolumeBackups, live: string | undefined, context: StepContext): Promise<string> {
  const { passwordFile, location } = backups;
  const hasBackups = async (): Promise<boolean> =>
    backups.hasRepository(context.signal).catch((reason: unknown) => Promise.reject(asFailure(reason)));

  if (live === undefined && (await hasBackups()))
    throw new IchorError('failed', `${passwordFile} is missing, and the backups in ${location} need its password`, {
      hint: `Ichor did not create a new password. Get the file from Git, or from the \`files/\` directory in an archive from \`ichor backup\`. If it is lost for good, nobody can read those backups. In that case, delete ${location} from the bucket, and run this again.`,
    });

  await backups.storePassword(live);

  const safeguard = `Commit ${passwordFile} and run \`ichor backup\`. You cannot restore a volume without this password.`;
  context.noteSaved?.({ what: 'volume backup password', path: passwordFile, safeguard });

  // A screen gives the instruction at the end of the run. JSON and the journal have it from this event.
  if (live === undefined) context.report(safeguard, 'detail');
  else
    context.report(`warning: ${passwordFile} was missing, so Ichor wrote it again from the cluster's Secret`, 'notice');

  // A run that is killed never prints its "Next:", so the step's own line gives the instruction too.
  return `wrote ${passwordFile}, which you must commit`;
}

/** The engine would take an unreachable store for a lost reply of the cluster, and try again until its deadline. */
function asFailure(reason: unknown): unknown {
  if (!(reason instanceof IchorError)) return reason;

  return new IchorError('failed', `volume-backup was not changed: ${reason.message}`, {
    hint: reason.hint,
    cause: reason,
  });
}

/** Comes before a step that writes the add-on. A missing file is also written when the add-on needs no change. */
export function planVolumePassword(draft: Draft): void {
  const { cluster, observation } = draft.input;
  const file = volumePasswordOf(cluster)?.path;
  const position = draft.steps.findIndex(({ id }) => id === INSTALL);
  const install = draft.steps[position];
  const isMissing = observation.lacksVolumePassword === true;
  const isDue =
    install === undefined ? isMissing && observation.kubernetes.kind === 'read' : isMissing || !onlyWaits(install);
  if (file === undefined || !isDue) return;

  const step = prepareVolumeBackup.make(draft, {
    args: { file, isMissing: isMissing || undefined },
    because: isMissing ? `${file} does not exist` : 'the password goes into the cluster',
    waitsFor: install?.waitsFor ?? [],
    waitingFor: "restic's password",
    estimateMs: 1_000,
  });

  if (install === undefined) draft.steps.push(step);
  else draft.steps.splice(position, 1, step, { ...install, waitsFor: [...install.waitsFor, step.id] });
}
