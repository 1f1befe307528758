/**
 * Waits until a declared volume is ready, correctly sized and, if it has a mount point, mounted. A missing volume fails the step, because
 * writes to its path would fill the system disk.
 */
import { gigabytes } from '../../../base/byte-size.ts';
import { LOCKED_VOLUME } from '../../../catalog/locked-volume.ts';
import { nodeIn, type Observation, type ObservedVolume } from '../../../observe/facts/observation.ts';
import { isLocked } from '../../../observe/facts/volumes.ts';
import { volumeNameOf } from '../../../talos/volume-ids.ts';
import { defineStep, done, failed, pending, type Judgement } from '../../core/step/step-kind.ts';
import type { NodeStep } from '../../core/step/step.ts';
import type { FormatArguments } from '../formatted-disk.ts';
import { wantedIn, whyNotAsDeclared, type VolumeArguments } from '../volume-needs.ts';

/** `isNew`: the plan gives a disk to a volume that has none. */
export type VolumeStep = NodeStep<VolumeArguments & FormatArguments & { isNew?: true }>;

export const volumeReady = defineStep<VolumeStep>({
  kind: 'volume-ready',
  scope: 'node',
  reads: ['volumes'],
  deadlineMs: 5 * 60_000,
  traits: ({ args }) => ({ verifiesConfig: true, fillsAnew: args.isNew ? args.volume : undefined }),
  outcome({ args: { volume, document, formats, diskModel, joinsInstall } }) {
    const name = `volume ${volumeNameOf(volume)}`;
    if (formats === undefined && joinsInstall === undefined) return {};

    const phrase =
      formats === undefined
        ? `create ${joinsInstall === 'encrypted' ? 'encrypted ' : ''}${name}`
        : `format ${formats} for ${name}`;

    return { does: [phrase], documents: { [phrase]: document }, detail: diskModel };
  },
  describe: ({ node, args: { volume, formats } }) =>
    `wait until ${volume} on ${node} is ready${formats === undefined ? '' : `, for which Talos formats ${formats}`}`,
  judge,
});

function judge(step: VolumeStep, observation: Observation): Judgement {
  const node = nodeIn(observation, step.node);
  if (node?.reached.kind !== 'secure') return pending(`${step.node} to answer`);

  const { volumes } = node.facts;
  if (volumes.kind === 'unread') return pending(`the volumes of ${step.node} (${volumes.why})`);

  const volume = volumes.value.find(({ id }) => id === step.args.volume);
  if (volume === undefined || volume.phase === 'undeclared')
    return pending(`${step.node} to know ${step.args.volume}`, 'The running config does not declare that volume.');

  const judgement = judgeVolume(step, volume, volumes.value);
  if (judgement.kind !== 'failed' || step.args.getsRoom !== true) return judgement;

  const waitingFor = `Talos to try again (${judgement.message})`;
  return { kind: 'pending', waitingFor, patienceMs: RETRY_PATIENCE_MS, isFault: true };
}

/** Talos retries a failed volume every 30 seconds, and shows the old error until then. */
const RETRY_PATIENCE_MS = 75_000;

/** Judges from a volume's phase whether it is ready. The steps that recreate a volume use this too. */
export function judgeVolume(step: VolumeStep, volume: ObservedVolume, all: readonly ObservedVolume[]): Judgement {
  switch (volume.phase) {
    case 'ready':
      return judgeReady(step, volume);
    case 'failed':
      if (isLocked(volume))
        return pending(`${volume.id} on ${step.node} to be unlocked (${volume.error})`, LOCKED_VOLUME.remedy);
      return volume.error !== undefined && isPermanentVolumeError(volume.error)
        ? failed(`${volume.id} on ${step.node}: ${volume.error}`, remedyOf(volume.error))
        : pending(`${volume.id} on ${step.node} (${volume.error ?? 'failed'})`, remedyOf(volume.error ?? ''));
    case 'waiting': {
      const ahead = all.find(
        ({ phase, error }) => phase === 'failed' && error !== undefined && isPermanentVolumeError(error),
      );
      if (ahead === undefined) return pending(`${volume.id} on ${step.node} to be created`);

      return failed(
        `${volume.id} on ${step.node} waits behind ${ahead.id}, which failed: ${ahead.error}`,
        'Talos creates volumes in order, so a failed volume blocks the later ones.',
      );
    }
    case 'missing':
      return pending(`${volume.id} on ${step.node}: Talos finds no partition that matches its selector`);
    default:
      return pending(`${volume.id} on ${step.node} to be ready (${volume.phase})`);
  }
}

function judgeReady(step: VolumeStep, volume: ObservedVolume): Judgement {
  const other = whyNotAsDeclared(volume, wantedIn(step));
  if (other !== undefined)
    return failed(
      `${volume.id} on ${step.node} is ready, but not as declared: ${other.reasons.join('; ')}`,
      'The volume would have to be recreated, which loses its data. `ichor plan` shows how.',
    );

  if (step.args.mounts === true && volume.mountedAt === undefined && volume.type !== 'directory')
    return pending(`${volume.id} on ${step.node} to be mounted`);

  const size = volume.sizeBytes === undefined ? '' : `, ${gigabytes(BigInt(volume.sizeBytes))}`;
  const place = volume.location === undefined ? '' : ` on ${volume.location}`;
  const mount = volume.mountedAt === undefined ? '' : `, mounted at ${volume.mountedAt}`;
  return done(`${volume.id} is ready${place}${size}${mount}`);
}

/** Matches Talos' permanent volume errors, which its retries cannot fix with the same disks and config. */
function isPermanentVolumeError(error: string): boolean {
  return /no disks matched|multiple disks matched|not enough space|type mismatch|no encryption config/.test(error);
}

function remedyOf(error: string): string | undefined {
  if (error.includes('no disks matched selector'))
    return 'The disk selector matches no disk of this machine. `ichor status` and `ichor plan` show the disks. A virtio-scsi disk has the transport virtio, not scsi.';
  if (error.includes('not enough space') || error.includes('wrong format'))
    return 'A disk must have GPT or nothing on it, and at least minSize of contiguous free space. If other data is in the way, `ichor plan` shows it and offers to erase it.';
  if (error.includes('type mismatch') || error.includes('no encryption config'))
    return 'A partition of that name already exists. Restore the previous settings of the volume, or confirm that it is recreated.';

  return undefined;
}
