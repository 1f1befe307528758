/** Finds the PVCs whose files a plan erases, or whose disk it replaces. Pure. */
import { historiesOf } from '../../backup/volumes/histories.ts';
import type { VolumeBackup } from '../../backup/volumes/port.ts';
import type { LocalPathClaim } from '../../kubernetes/volumes/local-path-claims.ts';
import { nodeObjectName } from '../../observe/facts/kubernetes-nodes.ts';
import { nodeIn, valueOf } from '../../observe/facts/observation.ts';
import { backedUpNode, coverageOf } from '../../spec/volume-backup.ts';
import { erasesCluster } from '../core/runner/claim-backups.ts';
import { isWorkingVolume } from '../../observe/facts/working-volumes.ts';
import type { PlanInput } from '../core/step/draft.ts';
import { claimsErasedBy, isSavedFirst } from '../core/step/save-claims.ts';
import { traitsOf } from '../core/step/step-kind.ts';
import type { Step } from '../core/step/step.ts';
import { isBelowMountOf } from '../core/step/volume-paths.ts';
import { isWipe } from '../core/step/wipes.ts';

export interface ClaimLoss {
  readonly claim: string;
  readonly node: string;
  readonly step: Step;
  /** Absent if the files are out of reach already, as on a dead disk. */
  readonly path?: string;
  readonly isSavedFirst: boolean;
  /** It has a directory without a backup, which stays on its disk. */
  readonly survives?: boolean;
}

/** A PVC that missed the last backups of its node by more than this had been deleted. */
const IN_USE_MS = 2 * 86_400_000;

/** Tells without a call whether the step is worth a look at the PVCs. */
export function mayLoseClaims(step: Step, { observation }: PlanInput): boolean {
  const { enrollsMachine, fillsAnew } = traitsOf(step);

  // A plan takes a silent machine for a blank one, although it may only be rebooting.
  const isInstall = enrollsMachine === true && nodeIn(observation, step.node ?? '')?.reached.kind === 'maintenance';

  return isWipe(step) || (observation.kubernetes.kind === 'read' && (isInstall || fillsAnew !== undefined));
}

export function lossesOf(step: Step, bound: readonly LocalPathClaim[], input: PlanInput): readonly ClaimLoss[] {
  const { node = '' } = step;
  const host = nodeObjectName(node, input.observation);
  const covered = bound.filter((claim) => claim.host === host && coverageOf(input.cluster, node, claim) === 'covered');

  if (isWipe(step))
    return covered
      .filter(({ claim }) => claimsErasedBy(step).includes(claim))
      .map(({ claim, path }) => ({ claim, node, step, path, isSavedFirst: isSavedFirst(step, claim) }));

  return covered
    .filter(({ path }) => isOnNewDisk(path, step, input))
    .map(({ claim }) => ({ claim, node, step, isSavedFirst: false }));
}

function isOnNewDisk(path: string, step: Step, { observation }: PlanInput): boolean {
  const { fillsAnew } = traitsOf(step);
  const facts = nodeIn(observation, step.node ?? '')?.facts;
  if (fillsAnew !== undefined) return isBelowMountOf(fillsAnew)(path) && !isWorkingVolume(fillsAnew, facts);

  // A machine in maintenance mode mounts nothing, so only a partition's label shows that a volume has survived.
  const labels = ((facts && valueOf(facts.disks)) ?? []).flatMap(({ contents }) => contents);
  const volume = labels.find((id) => id.startsWith('u-') && isBelowMountOf(id)(path));

  return volume === undefined || (traitsOf(step).overwrites ?? []).includes(volume);
}

/** Without Kubernetes, the backups themselves say which PVCs a cluster had that the steps end. */
export function lossesWithoutApi(
  steps: readonly Step[],
  backups: readonly VolumeBackup[],
  input: PlanInput,
): readonly ClaimLoss[] {
  const step = steps.find((candidate) => erasesCluster(candidate, input));
  if (step === undefined) return [];

  return lastBackupsInUse(backups, input).map(({ claim, node }) => ({ claim, node, step, isSavedFirst: false }));
}

/** The newest backup of each PVC that its node was still backing up. */
export function lastBackupsInUse(backups: readonly VolumeBackup[], { cluster }: PlanInput): readonly VolumeBackup[] {
  return [...new Set(backups.map(({ claim }) => claim))].toSorted().flatMap((claim) => {
    const last = historiesOf(backups, claim).find(({ isReplaced }) => !isReplaced)?.newest;
    if (last === undefined) return [];

    const { node, takenAt } = last;
    const wasDeleted = backups.some((other) => other.node === node && other.takenAt - takenAt > IN_USE_MS);
    const isWanted =
      backedUpNode(cluster, node) !== undefined && coverageOf(cluster, node, { claim, path: '' }) !== 'excluded';

    return isWanted && !wasDeleted ? last : [];
  });
}
