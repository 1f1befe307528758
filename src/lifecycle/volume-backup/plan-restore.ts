/** Plans a restore of PVCs: orders its steps, and asks for its consents. */
import { timeText } from '../../backup/names.ts';
import { groupBy } from '../../base/node-names.ts';
import { CLAIMS } from '../../kubernetes/kinds/storage.ts';
import { isJob, stoppableTitles, type ClaimUse } from '../../kubernetes/volumes/stopped-workloads.ts';
import { dataLoss, ERASE_PVCS, type Consent } from '../core/consent/consent.ts';
import { planOf } from '../core/plan/finish-plan.ts';
import type { Plan } from '../core/plan/plan.ts';
import { startStopped } from '../core/precautions/start-workloads.ts';
import { draftOf, requestConsent, type Draft, type PlanInput } from '../core/step/draft.ts';
import { skipSaveToken } from '../core/step/save-claims.ts';
import type { Texts } from '../core/step/step.ts';
import { chooseRestores, type ChosenRestore } from './choose-backups.ts';
import type { VolumeRestoreFacts, VolumeSelection } from './read-restore.ts';
import { bindClaims, replaceClaim, unboundManifest } from './steps/bind-claims.ts';
import { awaitJobs, fetchVolumes, proveStore, saveReplaced, stopUsers, swapVolumes } from './steps/restore-steps.ts';

interface Restored extends ChosenRestore {
  /** Undefined until the scheduler has placed it. */
  readonly node: string | undefined;
  /** Its folder has files, or may get them from a pod before the swap. */
  readonly isReplaced: boolean;
}

/** A PVC that cannot be restored is left out with a warning. Throws if that leaves none. */
export function planVolumeRestore(input: PlanInput, selection: VolumeSelection, facts: VolumeRestoreFacts): Plan {
  const draft = draftOf(input);
  const { chosen, findings } = chooseRestores(input.cluster, selection, facts);
  draft.findings.push(...findings);

  const uses = facts.uses.filter(({ claims }) => chosen.some(({ claim }) => claims.includes(claim)));
  const restored = chosen.map((one): Restored => {
    const { place } = one;
    const mayGainFiles =
      selection.expectsWrites?.includes(one.claim) === true && uses.some(({ claims }) => claims.includes(one.claim));
    if (place.kind === 'folder')
      return { ...one, node: place.node, isReplaced: place.folder.kind === 'files' || mayGainFiles };

    // A waiting pod starts as soon as its PVC is bound.
    return { ...one, node: undefined, isReplaced: place.kind === 'stranded' || uses.length > 0 };
  });

  const cover = selection.volumes.includes('all') ? ERASE_PVCS : undefined;
  for (const one of restored.filter(({ isReplaced }) => isReplaced))
    requestConsent(draft, { ...consentFor(one), ...(cover !== undefined && { coveredBy: cover }) });

  addBinding(draft, restored);
  addSteps(draft, restored, uses, selection);
  return planOf(draft);
}

function consentFor({ claim, node, place }: Restored): Consent {
  const consent = { action: 'erase', subject: `pvc/${claim}`, need: 'required' } as const;
  if (node !== undefined) return { ...consent, ...dataLoss(node, `the current files of the PVC ${claim}`) };

  return place.kind === 'stranded'
    ? { ...consent, loss: `the PVC ${claim} is deleted and created again, since ${place.host} has left the cluster` }
    : { ...consent, loss: `the PVC ${claim} would lose what is written to it before the restore` };
}

function claimsOf(some: readonly Restored[]): Texts {
  return some.map(({ claim }) => claim);
}

/** The steps of one phase wait for all earlier ones. */
function nextPhase({ steps }: Draft, estimateMs: number, waitingFor: string) {
  const waitsFor = steps.map(({ id }) => id);

  return { because: 'you requested the restore', impact: 'live' as const, waitsFor, estimateMs, waitingFor };
}

function addBinding(draft: Draft, restored: readonly Restored[]): void {
  const replacing = nextPhase(draft, 5_000, 'the old PVC to be deleted');
  for (const { claim, place } of restored) {
    if (place.kind !== 'stranded') continue;

    const { object } = place;
    const manifest = JSON.stringify(unboundManifest(object));
    const { metadata, spec } = CLAIMS.parse(object);
    const args = { claim, uid: metadata.uid, manifest, volume: spec.volumeName ?? '' };
    replaceClaim.add(draft, { ...replacing, item: claim, args });
  }

  planBinding(draft, claimsOf(restored.filter(({ node }) => node === undefined)));
}

export function planBinding(draft: Draft, claims: Texts): Draft {
  if (claims.length > 0)
    bindClaims.add(draft, { ...nextPhase(draft, 10_000, 'the PVCs to get a directory'), args: { claims } });

  return draft;
}

function addSteps(
  draft: Draft,
  restored: readonly Restored[],
  uses: readonly ClaimUse[],
  { keepsLossOpen }: VolumeSelection,
): void {
  const { confirmed, observation } = draft.input;
  const claims = claimsOf(restored);

  // A node fetches all its PVCs in one task, so one PVC without a node makes one group of all.
  const isPlaced = restored.every(({ node }) => node !== undefined);
  const groups = [...groupBy(restored, ({ node }) => (isPlaced ? node : undefined))].map(([node, own]) => ({
    where: node === undefined ? {} : { node },
    own,
    replaced: claimsOf(own.filter(({ isReplaced }) => isReplaced)),
    isSaved: node === undefined || confirmed?.has(skipSaveToken(node)) !== true,
  }));
  const saved = groups.filter(({ replaced, isSaved }) => isSaved && replaced.length > 0);

  const fetching = nextPhase(draft, 30_000, 'restic');
  for (const { where, own } of groups) {
    const backups = own.map(({ backup }) => backup.id);
    const histories = own.map(({ history }) => history);
    const args = { claims: claimsOf(own), backups, histories, times: own.map(backupText), afresh: keepsLossOpen };
    fetchVolumes.add(draft, { ...fetching, ...where, args });
  }

  const proving = nextPhase(draft, 5_000, 'the bucket');
  for (const { where, replaced } of saved) proveStore.add(draft, { ...proving, ...where, args: { claims: replaced } });

  const jobs = [...new Set(uses.filter(isJob).map(({ title }) => title))];
  if (jobs.length > 0) awaitJobs.add(draft, { ...nextPhase(draft, 60_000, 'the Jobs to end'), args: { claims, jobs } });

  const workloads = [...new Set([...Object.keys(observation.stoppedWork?.workloads ?? {}), ...stoppableTitles(uses)])];
  stopUsers.add(draft, { ...nextPhase(draft, 10_000, 'the pods to stop'), args: { claims, workloads } });

  const saving = nextPhase(draft, 15_000, 'the backup of the current files');
  for (const { where, replaced } of saved) saveReplaced.add(draft, { ...saving, ...where, args: { claims: replaced } });

  const swapping = nextPhase(draft, 5_000, 'the swap');
  for (const { where, own, replaced } of groups)
    swapVolumes.add(draft, { ...swapping, ...where, args: { claims: claimsOf(own), replaced } });

  // A killed run may have left its task on another node.
  const nodes = observation.stoppedWork?.nodes.filter((name) => !restored.some(({ node }) => node === name));
  const starting = nextPhase(draft, 5_000, 'the workloads to be started again');
  startStopped.add(draft, { ...starting, args: { workloads, nodes } });
}

function backupText({ claim, backup }: Restored): string {
  return `${backup.claim === claim ? '' : `${backup.claim} of `}${timeText(backup.takenAt)}`;
}
