/** Says how old the backup of each local-path PVC is that a plan erases, and makes the run save them once more. */
import { oldText } from '../../../backup/names.ts';
import { historiesOf, parseHistoryMark, presentBackup } from '../../../backup/volumes/histories.ts';
import { WrongPasswordError, type VolumeBackup } from '../../../backup/volumes/port.ts';
import { messageOf } from '../../../base/errors.ts';
import { timeoutSignal } from '../../../base/system.ts';
import { listLocalPathClaims, type LocalPathClaim } from '../../../kubernetes/volumes/local-path-claims.ts';
import { readClaimFolder, type ClaimFolder } from '../../../observe/facts/claim-folder.ts';
import { nodeObjectName, registeredNode } from '../../../observe/facts/kubernetes-nodes.ts';
import { nodeIn, read, unread, valueOf, type Fact } from '../../../observe/facts/observation.ts';
import { byRule } from '../../../reference/rules/rules.ts';
import type { Finding } from '../../../spec/finding.ts';
import { backedUpNode, coverageOf } from '../../../spec/volume-backup.ts';
import { isOnlyVoter } from '../plan/invariants.ts';
import type { Plan } from '../plan/plan.ts';
import { wouldBeRefused } from '../plan/refusal.ts';
import { saveVolumes } from '../precautions/save-volumes.ts';
import { openNode } from '../step/change-node.ts';
import { draftOf, type PlanInput } from '../step/draft.ts';
import { criticalPathMs } from '../step/estimates.ts';
import { skipSaveToken, type ErasedBackup } from '../step/save-claims.ts';
import type { StepTools } from '../step/step-context.ts';
import { onlyWaits, traitsOf } from '../step/step-kind.ts';
import type { Step, Texts } from '../step/step.ts';
import { wipedPathMatcher } from '../step/volume-paths.ts';
import { readLivePassword, serverOf } from '../step/volume-task.ts';
import { isWipe } from '../step/wipes.ts';
import { deadVolumeAt } from '../../../observe/facts/working-volumes.ts';

type Tools = Pick<StepTools, 'kubernetes' | 'volumeBackups' | 'reach'>;

/** Describes what one step erases. */
interface Loss {
  readonly step: Step;
  readonly node: string;
  readonly claims: readonly LocalPathClaim[];
  /** This says why no new backup can be taken. */
  readonly whyUnsaved: string | undefined;
}

interface DatedLoss extends Loss {
  /** The time of the last backup of each PVC's present files. */
  readonly times: ReadonlyMap<string, Exclude<ErasedBackup, 'first'>>;
}

/** A plan that erases nothing costs no call. */
export async function withClaimBackups(plan: Plan, input: PlanInput, tools: Tools, signal: AbortSignal): Promise<Plan> {
  const wipes = plan.steps.filter((step) => isWipe(step) || abandonsNode(step, plan));
  if (wipes.length === 0) return plan;
  if (tools.volumeBackups === undefined) return withErasedClaims(plan, input, tools, signal);

  const listing = tools.volumeBackups.list(timeoutSignal(LIST_TIMEOUT_MS, signal));
  const [claims, backups] = await Promise.all([
    readFact(async () => listLocalPathClaims(serverOf(tools), { signal }), signal),
    readFact(() => listing, signal),
  ]);
  if (claims.kind === 'unread') {
    const findings = findingsWithoutApi(wipes, valueOf(backups) ?? [], input);
    const steps = plan.steps.map((step) => (isWipe(step) ? withArguments(step, { claimBackup: 'not-all' }) : step));

    return { ...plan, steps, findings: [...plan.findings, ...unreadVolumes(claims, input), ...findings] };
  }

  const losses = wipes
    .map((step) => claimLoss(step, plan, claims.value, input))
    .filter((loss) => loss.claims.length > 0);
  const refusals = await passwordRefusals(wipes, listing, input, { ...tools, signal });
  const dated = await Promise.all(losses.map((loss) => withBackupTimes(loss, backups, input, { ...tools, signal })));
  const findings = dated.map((loss) => findingOf(loss, backups, input));
  const saved = losses.filter((loss) => loss.whyUnsaved === undefined && coveredClaims(loss, input).length > 0);
  const steps = withSaves(plan.steps, saved, input).map((step) => withLossMarks(step, dated, input));

  return { ...plan, steps, findings: [...plan.findings, ...findings, ...refusals], estimateMs: criticalPathMs(steps) };
}

/** Without the feature, Ichor knows of no backup. */
async function withErasedClaims(plan: Plan, input: PlanInput, tools: Tools, signal: AbortSignal): Promise<Plan> {
  if (input.observation.kubernetes.kind === 'unread') return plan;

  const bound = await readFact(async () => listLocalPathClaims(serverOf(tools), { signal }), signal);
  if (bound.kind === 'unread') return { ...plan, findings: [...plan.findings, ...unreadVolumes(bound, input)] };

  const steps = plan.steps.map((step) => {
    const erased = isWipe(step) ? claimLoss(step, plan, bound.value, input).claims.map(({ claim }) => claim) : [];

    return erased.length === 0
      ? step
      : withArguments(step, { erasesClaims: erased, erasedBackups: erased.map(() => 'none') });
  });

  return { ...plan, steps };
}

/** Warns that a read has failed although Kubernetes answers. While the whole API is down, other findings say so. */
export function unreadVolumes(fact: Fact<unknown>, { observation }: PlanInput): readonly Finding[] {
  if (fact.kind === 'read' || observation.kubernetes.kind === 'unread') return [];

  return [
    {
      ...byRule('volumes-unread'),
      message: `the PVCs cannot be read, so Ichor does not know which data this run would erase (${fact.why})`,
      hint: 'The run can neither back up nor restore them. Unless this is an emergency, try again when Kubernetes can list its volumes.',
    },
  ];
}

/** If this computer has no right password, the cluster's Secret may be the last copy. No consent lets a run erase it. */
async function passwordRefusals(
  wipes: readonly Step[],
  listing: Promise<unknown>,
  input: PlanInput,
  access: Tools & { readonly signal: AbortSignal },
): Promise<readonly Finding[]> {
  const stops = wipes.filter((step) => erasesCluster(step, input)).map(({ id }) => id);
  const error = await listing.catch((reason: unknown) => reason);
  const lacksPassword = access.volumeBackups?.hasPassword() === false || error instanceof WrongPasswordError;
  if (stops.length === 0 || !lacksPassword || (await readLivePassword(access)) === undefined) return [];

  const file = access.volumeBackups?.passwordFile;
  const refusal = {
    message: `the cluster may have the last copy of the volume backup password, because ${file} is missing or wrong`,
    hint: 'If the file is wrong, move it away. Then run `ichor apply`, which restores the file from the cluster.',
  };

  return [{ ...wouldBeRefused(refusal), stops }];
}

function withArguments(step: Step, args: Step['args']): Step {
  return { ...step, args: { ...step.args, ...args } };
}

function withLossMarks(step: Step, losses: readonly DatedLoss[], input: PlanInput): Step {
  if (!isWipe(step)) return step;

  const ofNode = losses.filter(({ node }) => node === step.node);
  const own = ofNode.find((loss) => loss.step.id === step.id);
  const erased = own?.claims.map(({ claim }) => claim) ?? [];
  const saved = own !== undefined && own.whyUnsaved === undefined ? coveredClaims(own, input) : [];
  const erasedBackups = erased.map((claim) => (saved.includes(claim) ? 'first' : String(own?.times.get(claim))));
  const isAllSaved = ofNode.length > 0 && ofNode.every((loss) => isWhollySaved(loss, input));

  return withArguments(step, {
    claimBackup: isAllSaved ? 'all' : 'not-all',
    ...(erased.length > 0 && { erasesClaims: erased, erasedBackups }),
  });
}

function isWhollySaved(loss: Loss, input: PlanInput): boolean {
  return loss.whyUnsaved === undefined && coveredClaims(loss, input).length === loss.claims.length;
}

/** Returns true for the deletion of a Node whose machine the plan does not wipe, as when it is dead. */
function abandonsNode(step: Step, { steps }: Plan): boolean {
  return traitsOf(step).deletesNode !== undefined && !steps.some((other) => other.node === step.node && isWipe(other));
}

const LIST_TIMEOUT_MS = 15_000;

export function readFact<T>(task: () => Promise<T>, signal: AbortSignal): Promise<Fact<T>> {
  return task().then(
    (value) => read(value, 'volume-backup'),
    (reason: unknown) => {
      signal.throwIfAborted();
      return unread<T>(messageOf(reason));
    },
  );
}

/** A node that leaves for good, or whose cluster ends, loses all its PVCs with its first wipe. Nothing mounts a folder that stays on a disk. */
function claimLoss(step: Step, { steps }: Plan, all: readonly LocalPathClaim[], input: PlanInput): Loss {
  const { node = '' } = step;
  const { observation } = input;
  const own = steps.filter((other) => other.node === node);
  const losesAll = own.some((other) => traitsOf(other).deletesNode !== undefined || erasesCluster(other, input));

  const isLost = losesAll
    ? () => step === (own.find(isWipe) ?? step)
    : wipedPathMatcher(step, nodeIn(observation, node)?.facts);
  const claims = all.filter(({ host, path }) => host === nodeObjectName(node, observation) && isLost(path));

  return {
    step,
    node,
    claims,
    whyUnsaved: whyNoSave(node, claims, input) ?? (isWipe(step) ? undefined : 'its machine is left as it is'),
  };
}

function whyNoSave(node: string, claims: readonly LocalPathClaim[], input: PlanInput): string | undefined {
  const { observation, confirmed } = input;
  const seen = nodeIn(observation, node);
  if (confirmed?.has(skipSaveToken(node)) === true) return 'you have skipped it';
  if (seen?.reached.kind !== 'secure') return `${node} is down`;
  if (registeredNode(node, observation)?.ready !== true) return `${node} is not Ready`;

  const [dead] = claims.flatMap(({ path }) => deadVolumeAt(path, seen.facts) ?? []);
  return dead && `the volume ${dead} does not work`;
}

function coveredClaims({ node, claims }: Loss, { cluster }: PlanInput): Texts {
  return claims.filter((claim) => coverageOf(cluster, node, claim) === 'covered').map(({ claim }) => claim);
}

async function withBackupTimes(
  loss: Loss,
  backups: Fact<readonly VolumeBackup[]>,
  input: PlanInput,
  access: Tools & { readonly signal: AbortSignal },
): Promise<DatedLoss> {
  const { node, claims } = loss;
  const open = nodeIn(input.observation, node)?.reached.kind === 'secure' ? await openNode(node, access) : undefined;

  const times = claims.map(async ({ claim, path }) => {
    const folder = open && (await readClaimFolder(open.session, path, open.options).catch(() => undefined));
    return [claim, backups.kind === 'read' ? backupTime(backups.value, claim, folder) : 'unknown'] as const;
  });

  return { ...loss, times: new Map(await Promise.all(times)) };
}

function findingOf(loss: DatedLoss, backups: Fact<readonly VolumeBackup[]>, input: PlanInput): Finding {
  const { node, times, whyUnsaved } = loss;
  const covered = coveredClaims(loss, input);

  const ages = [...times].map(
    ([claim, time]) =>
      `${claim} (${backupAge(time, input.now)}${covered.includes(claim) ? '' : ', and volume-backup leaves it out'})`,
  );
  const message = `${node}: this run ${isWipe(loss.step) ? 'erases' : 'abandons'} the data of ${ages.join('; ')}`;

  const hints = [
    backups.kind === 'unread' && `The backups cannot be listed: ${backups.why}.`,
    whyUnsaved !== undefined && covered.length > 0 && `Ichor takes no new backup, because ${whyUnsaved}.`,
    whyUnsaved === undefined && covered.length > 0 && 'The run takes a new one after their pods have stopped.',
  ].filter((hint) => hint !== false);
  const isSafe = backups.kind === 'read' && isWhollySaved(loss, input);

  return {
    ...byRule(isSafe ? 'volumes-backed-up' : 'volumes-not-backed-up'),
    message,
    hint: hints.length > 0 ? hints.join(' ') : undefined,
    node,
  };
}

/** The backups of a folder that has begun afresh are its predecessor's, and hold none of its files. */
function backupTime(backups: readonly VolumeBackup[], claim: string, folder: ClaimFolder | undefined): number | 'none' {
  const backup =
    folder?.kind === 'files'
      ? presentBackup(backups, claim, parseHistoryMark(folder.mark))
      : historiesOf(backups, claim).find(({ isReplaced }) => !isReplaced)?.newest;

  return backup?.takenAt ?? 'none';
}

function backupAge(time: ErasedBackup, now: number): string {
  if (typeof time === 'number') return `last backup ${oldText(now - time)}`;
  return time === 'none' ? 'no backup' : 'last backup unknown';
}

/** Without Kubernetes, the backups themselves say which PVCs a node had. */
function findingsWithoutApi(
  wipes: readonly Step[],
  backups: readonly VolumeBackup[],
  { cluster, observation, now }: PlanInput,
): readonly Finding[] {
  return wipes.flatMap((step) => {
    const { node = '' } = step;
    const { folder } = backedUpNode(cluster, node) ?? {};
    if (folder === undefined || !wipedPathMatcher(step, nodeIn(observation, node)?.facts)(folder)) return [];

    const claims = new Set(backups.filter((backup) => backup.node === node).map(({ claim }) => claim));
    const ages = [...claims].map((claim) => `${claim} (${backupAge(backupTime(backups, claim, undefined), now)})`);

    return {
      ...byRule('volumes-not-backed-up'),
      message:
        ages.length === 0
          ? `${node}: Ichor found no backup of its PVCs`
          : `${node}: this run may erase the data of ${ages.join('; ')}`,
      hint: 'Ichor takes no new backup, because the Kubernetes API is unreachable.',
      node,
    };
  });
}

function withSaves(steps: readonly Step[], losses: readonly Loss[], input: PlanInput): readonly Step[] {
  if (losses.length === 0) return steps;
  if (steps.some((step) => endsKubernetes(step, input))) return withSaveFirst(steps, losses, input);

  return steps.map((step) => {
    const loss = losses.find((candidate) => candidate.step === step);
    return loss === undefined ? step : withArguments(step, { savesClaims: coveredClaims(loss, input) });
  });
}

function endsKubernetes(step: Step, input: PlanInput): boolean {
  return (isWipe(step) && traitsOf(step).sharesOutage === true) || erasesCluster(step, input);
}

/**
 * Returns true if the cluster's objects are gone after the step. A restore of etcd, which shares its outage, brings
 * them back.
 */
export function erasesCluster(step: Step, { observation }: PlanInput): boolean {
  const { node = '' } = step;
  const { givesUpQuorum, sharesOutage } = traitsOf(step);
  if (!isWipe(step)) return false;
  if (sharesOutage === true) return givesUpQuorum === true;

  return wipedPathMatcher(step, nodeIn(observation, node)?.facts)('/var/lib/etcd') && isOnlyVoter(node, observation);
}

/** The step follows the other precautions, so that the etcd backup has no cordon, and no pod is stopped if one of them fails. */
function withSaveFirst(steps: readonly Step[], losses: readonly Loss[], input: PlanInput): readonly Step[] {
  const firstWipe = steps.findIndex(isWipe);
  const precautions = steps.slice(0, firstWipe).filter((step) => traitsOf(step).isPrecaution === true);
  const save = saveVolumes.make(draftOf(input), {
    args: { claims: losses.flatMap((loss) => coveredClaims(loss, input).map((claim) => `${loss.node} ${claim}`)) },
    because: 'the files of PVCs are erased',
    waitsFor: precautions.map(({ id }) => id),
    waitingFor: 'the backup of the PVCs',
    estimateMs: 30_000,
  });

  const position = steps.findLastIndex((step) => precautions.includes(step)) + 1;
  const later = steps
    .slice(position)
    .map((step) => (onlyWaits(step) ? step : { ...step, waitsFor: [save.id, ...step.waitsFor] }));

  return [...steps.slice(0, position), save, ...later];
}
