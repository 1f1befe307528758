/**
 * The one guard for a step that changes what lies at a mount path of a running node. Talos unmounts a volume that a pod uses, and
 * mounts over files, without an error. The pod keeps its old mount, and finds its data gone at its next start.
 */
import { IchorError } from '../../../base/errors.ts';
import { once } from '../../../base/once.ts';
import { mountPathOf } from '../../../images/disks/volume-documents.ts';
import { readLoad } from '../../../kubernetes/drain/load.ts';
import { podName } from '../../../kubernetes/drain/pods.ts';
import type { ClusterLoad } from '../../../kubernetes/drain/preview.ts';
import { readStoppedWork, workloadTitle } from '../../../kubernetes/volumes/stopped-workloads.ts';
import { nodeIn } from '../../../observe/facts/observation.ts';
import type { Finding } from '../../../spec/finding.ts';
import type { Plan } from '../plan/plan.ts';
import { wouldBeRefused } from '../plan/refusal.ts';
import { openNode } from '../step/change-node.ts';
import type { ActionOutcome, StepContext } from '../step/step-context.ts';
import { traitsOf } from '../step/step-kind.ts';
import type { Step, Texts } from '../step/step.ts';
import { isBelowMountOf, pathMatcher } from '../step/volume-paths.ts';
import { claimsIn, usesPlace, type Place } from './claim-places.ts';
import { readConfiguredMounts } from './configured-mounts.ts';
import { placeFindings } from './lost-claims.ts';
import { replicasIn } from '../../../health/longhorn/lost-replicas.ts';
import { nodeObjectName } from '../../../observe/facts/kubernetes-nodes.ts';
import { isWorkingVolume } from '../../../observe/facts/working-volumes.ts';

type Access = Pick<StepContext, 'cluster' | 'kubernetes' | 'reach' | 'observation' | 'signal'>;

/** The guard adds these arguments to a planned step. */
export type MountArguments = {
  /** The new volumes that would cover files. */
  covers?: Texts;
  /** The claims and folders that lose their data. */
  takesFrom?: Texts;
  /** This says why the step is refused now. */
  inUse?: string;
};

interface MountUse {
  readonly id: string;
  /** The step mounts the volume at a new path. */
  readonly isNew: boolean;
  /** That path already has files, which the volume would hide. */
  readonly isCovered: boolean;
  readonly owners: Texts;
  /** Undefined if they are unknown. */
  readonly users: readonly MountUser[] | undefined;
}

interface MountUser {
  readonly name: string;
  readonly isEnding: boolean;
  /** The title of a pod's workload. */
  readonly workload?: string;
}

/** Undefined if Kubernetes does not answer. */
type ReadLoad = () => Promise<ClusterLoad | undefined>;

/** A tree with more folders than this counts as data, even without a file. */
const MAX_FOLDERS = 50;

/** Marks the steps that take data from its path. Their consents, and whether they run unattended, follow from the marks. */
export async function withMountUse(plan: Plan, access: Access): Promise<Plan> {
  const read = loadReader(access);
  const warnings = new Map<string, readonly Finding[]>();
  const mark = async (step: Step): Promise<Step> => {
    const configured = await readConfiguredUse(step, access, read);
    warnings.set(step.id, configured.findings);
    if (configured.takesFrom.length > 0) return { ...step, args: { ...step.args, takesFrom: configured.takesFrom } };
    // The step asks again before it acts, and then fails if it cannot read the node.
    const uses = (await unlessUnread(readMountUse(step, access, read), access)) ?? [];
    return uses.length === 0 ? step : { ...step, args: { ...step.args, ...mountArguments(step, uses) } };
  };
  const steps = await Promise.all(plan.steps.map(mark));
  const held = await Promise.all(
    (plan.held ?? []).map(async (heldStep) => ({ ...heldStep, step: await mark(heldStep.step) })),
  );
  const refusal = refusalUnderPods(steps);
  const findings = [
    ...plan.findings,
    ...[...steps, ...held.map(({ step }) => step)].flatMap(({ id }) => warnings.get(id) ?? []),
    ...(refusal === undefined ? [] : [wouldBeRefused(refusal)]),
  ];

  return { ...plan, steps, findings, ...(held.length > 0 && { held }) };
}

/** Lifts the refusal for pods that the plan itself stops before the step. Call it once the plan has its steps for a restore. */
export async function withoutStoppedUsers(plan: Plan, access: Access): Promise<Plan> {
  const before = refusalUnderPods(plan.steps);
  if (before === undefined || !plan.steps.some((step) => traitsOf(step).holdsWorkloads)) return plan;

  const read = loadReader(access);
  const review = async (step: Step): Promise<Step> => {
    const { inUse: planned, ...args } = step.args;
    const uses = planned === undefined ? undefined : await unlessUnread(readMountUse(step, access, read), access);
    if (uses === undefined || (await read()) === undefined) return step;

    const { inUse } = mountArguments(step, withEndingWorkloads(uses, workloadsStoppedBefore(step, plan.steps)));
    return { ...step, args: { ...args, ...(inUse !== undefined && { inUse }) } };
  };
  const steps = await Promise.all(plan.steps.map(review));

  const after = refusalUnderPods(steps);
  const findings = [
    ...plan.findings.filter(({ subject }) => subject !== before.message),
    ...(after === undefined ? [] : [wouldBeRefused(after)]),
  ];

  return { ...plan, steps, findings };
}

function workloadsStoppedBefore(step: Step, steps: readonly Step[]): Texts {
  const awaited = new Set(step.waitsFor);
  for (const id of awaited)
    for (const earlier of steps.find((one) => one.id === id)?.waitsFor ?? []) awaited.add(earlier);

  return steps
    .filter((one) => awaited.has(one.id) && traitsOf(one).holdsWorkloads)
    .flatMap(({ args: { workloads } }) => (typeof workloads === 'object' ? workloads : []));
}

function withEndingWorkloads(uses: readonly MountUse[], workloads: Texts): readonly MountUse[] {
  return uses.map((use) => ({
    ...use,
    users: use.users?.map((user) => (workloads.includes(user.workload ?? '') ? { ...user, isEnding: true } : user)),
  }));
}

/** A workload that a run has just scaled down still has pods that its controller has not yet deleted. */
async function readStoppedWorkloads({ kubernetes, signal }: Access): Promise<Texts> {
  const server = kubernetes?.()?.objects;
  const stopped = server && (await readStoppedWork(server, { signal }));

  return Object.keys(stopped?.workloads ?? {});
}

/**
 * Returns the refusal of steps that change a mount while pods use it. The plan keeps such steps, so that it can be reviewed while the
 * application still runs.
 */
export function refusalUnderPods(steps: readonly Step[]): IchorError | undefined {
  const reasons = steps.flatMap(({ args: { inUse } }) => (typeof inUse === 'string' ? inUse : []));
  return reasons.length === 0 ? undefined : inUseError(reasons.join('; '));
}

/** Call right before the change. Throws under a pod, or over files that the plan did not show. Asks for a retry while pods terminate or are unknown. */
export async function guardMounts(step: Step<MountArguments>, access: Access): Promise<ActionOutcome | undefined> {
  const found = await readMountUse(step, access, loadReader(access));
  const hasUsers = mountArguments(step, found).inUse !== undefined;
  const uses = hasUsers ? withEndingWorkloads(found, await readStoppedWorkloads(access)) : found;
  const { inUse, covers = [] } = mountArguments(step, uses);
  if (inUse !== undefined) throw inUseError(inUse);

  const unplanned = covers.filter((id) => step.args.covers?.includes(id) !== true);
  if (unplanned.length > 0)
    throw new IchorError(
      'refused',
      `${unplanned.join(', ')} on ${step.node} would hide files that the plan did not show`,
      {
        hint: 'No data was lost. `ichor plan` lists those files.',
      },
    );

  if (uses.some(({ users }) => users === undefined))
    return { kind: 'retry', why: `the Kubernetes API, to see whether a pod uses the volumes of ${step.node}` };

  const ending = uses.flatMap(({ users = [] }) => users.map(({ name }) => name));
  return ending.length === 0 ? undefined : { kind: 'retry', why: `${ending.join(', ')} to terminate` };
}

function inUseError(message: string): IchorError {
  return new IchorError('refused', message, {
    hint: 'Stop the pods that use it, for example with `kubectl scale`, then run this again. If GitOps manages them, suspend it first.',
  });
}

function mountArguments({ node }: Step, uses: readonly MountUse[]): MountArguments {
  const covers = uses.flatMap(({ id, isCovered }) => (isCovered ? id : []));
  const takesFrom = [...new Set(uses.flatMap(({ owners }) => owners))];
  const reasons = uses.flatMap(({ id, isNew, users = [] }) => {
    const place = `${isNew ? mountPathOf(id) : id} on ${node}`;
    const names = users.flatMap(({ name, isEnding }) => (isEnding ? [] : name));
    return names.length === 0 ? [] : `${place} is in use by ${names.join(', ')}`;
  });

  return {
    ...(covers.length > 0 && { covers }),
    ...(takesFrom.length > 0 && { takesFrom }),
    ...(reasons.length > 0 && { inUse: reasons.join('; ') }),
  };
}

async function readMountUse(step: Step, access: Access, read: ReadLoad): Promise<readonly MountUse[]> {
  const { changesMounts } = traitsOf(step);
  if (changesMounts === undefined) return [];

  const { releases, adds = [], wipesDevice = false } = changesMounts;
  const name = step.node ?? '';
  const facts = nodeIn(access.observation, name)?.facts;
  const node = nodeObjectName(name, access.observation);
  const uses: MountUse[] = [];

  for (const id of [...releases.filter((volume) => isWorkingVolume(volume, facts)), ...adds]) {
    const isNew = adds.includes(id);
    const content = isNew ? await readContent(name, id, access) : undefined;
    const mount = { id, isNew, isCovered: content === 'files' };
    const isThere = isNew ? isBelowMountOf(id) : pathMatcher({ volumes: [id], disks: [] }, facts);
    const place = { has: isThere, mounts: [mountPathOf(id) ?? []].flat() };

    const load = await read();
    if (load !== undefined) {
      // A Pending pod has not mounted a folder that does not exist. It may be waiting for this very volume.
      const pods = content === 'absent' ? load.pods.filter(({ phase }) => phase !== 'Pending') : load.pods;
      uses.push({ ...mount, ...findUsers({ ...load, pods }, node, place) });
      continue;
    }

    // Talos refuses to wipe a device that is open, so a wipe can do without the list of pods.
    if (!wipesDevice && (isNew ? content !== 'absent' : await mayHaveFiles(name, id, access)))
      uses.push({ ...mount, owners: [mountPathOf(id) ?? id], users: undefined });
  }

  return uses;
}

/** A disk of `machine.disks` changes at a drained reboot, and a running pod keeps what the kubelet has mounted. So neither is refused under a pod. */
async function readConfiguredUse(
  step: Step,
  access: Access,
  read: ReadLoad,
): Promise<{ readonly takesFrom: Texts; readonly findings: readonly Finding[] }> {
  const name = step.node ?? '';
  const changes = await unlessUnread(readConfiguredMounts(step, access), access);
  if (changes === undefined) return { takesFrom: [`the mounts of ${name}, which cannot be read`], findings: [] };
  if (changes.length === 0) return { takesFrom: [], findings: [] };

  const load = await read();
  if (load === undefined) return { takesFrom: changes.flatMap(({ mounts = [] }) => mounts), findings: [] };

  const node = nodeObjectName(name, access.observation);
  const owners = changes.flatMap((change) =>
    change.isOfKubelet ? claimsIn(change, node, load) : findUsers(load, node, change).owners,
  );

  return {
    takesFrom: [...new Set(owners)],
    findings: changes.flatMap((change) => placeFindings({ ...change, name }, load, access.observation)),
  };
}

function findUsers(load: ClusterLoad, node: string, place: Place): Pick<MountUse, 'owners' | 'users'> {
  const isThere = place.has;
  const claims = claimsIn(place, node, load);
  const pods = load.pods.filter((pod) => pod.node === node && usesPlace(pod, place, load));
  const replicated = replicasIn(load, (replica) => replica.node === node && isThere(replica.path)).map((replica) => ({
    ...replica,
    isEnding: false,
  }));

  return {
    owners: [
      ...claims,
      ...pods.flatMap(({ hostPaths }) => hostPaths.filter(isThere)),
      ...replicated.map(({ name }) => name),
    ],
    users: [
      // A Pending pod may be running its init containers.
      ...pods
        .filter(({ phase }) => phase !== 'Succeeded' && phase !== 'Failed')
        .map((pod) => ({ name: podName(pod), isEnding: pod.endsBy !== undefined, workload: workloadTitle(pod) })),
      ...replicated.filter(({ isRunning }) => isRunning),
    ],
  };
}

async function mayHaveFiles(name: string, id: string, access: Access): Promise<boolean> {
  return ((await unlessUnread(readContent(name, id, access), access)) ?? 'files') === 'files';
}

/** Reads what lies at the volume's mount path. `folders` means that the path exists, and has no file. */
async function readContent(name: string, id: string, access: Access): Promise<'absent' | 'folders' | 'files'> {
  const node = await openNode(name, access);
  if (node === undefined) throw new IchorError('unreachable', `${name} does not answer`);

  let exists = false;
  const folders = [mountPathOf(id) ?? []].flat();

  for (const folder of folders) {
    const entries = await node.session.listFiles(folder, node.options);
    if (entries === undefined) continue;
    if (entries.some(({ isFolder }) => !isFolder) || folders.length + entries.length > MAX_FOLDERS) return 'files';

    exists = true;
    folders.push(...entries.map(({ path }) => path));
  }

  return exists ? 'folders' : 'absent';
}

function loadReader(access: Access): ReadLoad {
  return once(async () => {
    const session = access.kubernetes?.();
    return session && unlessUnread(readLoad(session, { signal: access.signal }), access);
  });
}

function unlessUnread<T>(reading: Promise<T>, { signal }: Access): Promise<T | undefined> {
  return reading.catch((reason: unknown) => {
    signal.throwIfAborted();
    if (reason instanceof IchorError) return undefined;
    throw reason;
  });
}
