/**
 * Puts gates, the etcd backup, the saving of kept Secrets and the pod probe around the steps that need them. The runner applies this to every plan. It
 * reads traits, so a new operation cannot forget a precaution.
 */
import { SKIP_GATES } from '../consent/consent.ts';
import { isVoter, mayHideEtcd, hasEtcd, isResetting } from '../../../observe/facts/node-state.ts';
import { NO_ETCD_HERE, nodeIn, valueOf, type NodeObservation } from '../../../observe/facts/observation.ts';
import { checkGates } from './check-gates.ts';
import { draftOf, fleetOf, type Draft, type PlanInput } from '../step/draft.ts';
import { criticalPathMs, ESTIMATES_MS } from '../step/estimates.ts';
import { saveEtcd, type SaveEtcdArguments } from './save-etcd.ts';
import { saveKept } from './save-kept.ts';
import { traitsOf } from '../step/step-kind.ts';
import type { Step } from '../step/step.ts';
import { verifyBackup } from './verify-backup.ts';
import { withProbes } from './with-probes.ts';
import type { ProbeMemory } from '../step/step-context.ts';
import { preparingSteps, type Plan } from '../plan/plan.ts';

/** Describes the copies of etcd that a plan erases. */
interface EtcdLoss {
  readonly steps: readonly Step[];
  readonly nodes: readonly NodeObservation[];
  /** True if no observed healthy member keeps the data. */
  readonly isLastCopy: boolean;
}

const ETCD_VOLUMES = new Set(['EPHEMERAL', 'ETCD']);

export function withPrecautions(plan: Plan, input: PlanInput, probes?: ProbeMemory, isRollout = true): Plan {
  return withProbes(withGatesAndBackups(plan, input), input, probes, isRollout);
}

function withGatesAndBackups(plan: Plan, input: PlanInput): Plan {
  if (!plan.steps.some(mayNeedPrecaution)) return plan;

  const draft = draftOf(input);
  const loss = etcdLoss(draft, plan.steps);
  const backup = backupBeforeWipe(input, plan.steps, loss);
  addGates(draft, plan.steps);
  if (backup !== undefined)
    saveEtcd.add(draft, { ...nextPrecautionFields(draft, 'data is erased', 'the backup'), args: backup });
  addKeptSecrets(draft, plan.steps, loss);

  for (const args of plan.steps.flatMap((step) => traitsOf(step).restores ?? []))
    verifyBackup.add(draft, {
      ...nextPrecautionFields(draft, 'etcd is restored from this backup', 'the file to be read'),
      args,
    });

  const stated = plan.steps.map((step) => withStatedRisk(step, loss, backup));
  const steps = withRoutineBackup(draft, afterPrecautions(stated, draft.steps));
  return { ...plan, steps, estimateMs: criticalPathMs(steps) };
}

function mayNeedPrecaution(step: Step): boolean {
  const { destroys, emptiesEtcd, needsBackup, restores } = traitsOf(step);
  return Boolean(destroys ?? emptiesEtcd ?? needsBackup ?? restores);
}

/** Returns the common fields of a precaution step. Each waits for the previous one, so that no needless backup is taken if a gate fails. */
function nextPrecautionFields({ steps }: Draft, because: string, waitingFor: string) {
  return { because, waitingFor, waitsFor: steps.slice(-1).map(({ id }) => id), estimateMs: ESTIMATES_MS.apply };
}

function etcdLoss({ input, inventory: { etcd } }: Draft, all: readonly Step[]): EtcdLoss {
  const planes = new Set(fleetOf(input).nodes.flatMap(({ name, role }) => (role === 'controlplane' ? name : [])));
  const steps = all.filter((step) => {
    const seen = mayNeedPrecaution(step) ? nodeIn(input.observation, step.node ?? '') : undefined;
    return seen !== undefined && (planes.has(seen.node) || hasEtcd(seen)) && erasesEtcd(step, seen);
  });
  const isErased = ({ node }: { readonly node: string }): boolean => steps.some((step) => step.node === node);
  const nodes = input.observation.nodes.filter(isErased);
  const isKept = etcd.voters.some((voter) => voter.healthy && !isErased(voter));

  // A sole member also holds a last copy: after two bootstraps, the other voters belong to a different etcd cluster.
  return { steps, nodes, isLastCopy: !isKept || nodes.some(({ node }) => etcd.membersWith(node) === 1) };
}

/** Returns true if the step may erase etcd data. Any destructive step counts, unless it is known to wipe only other volumes and disks. */
function erasesEtcd(step: Step, { facts }: NodeObservation): boolean {
  const { destroys, emptiesEtcd, leavesCluster, wipes } = traitsOf(step);
  if (destroys === undefined) return emptiesEtcd === true;
  if (wipes === undefined || leavesCluster === true || wipes.volumes.some((id) => ETCD_VOLUMES.has(id))) return true;
  const disks = valueOf(facts.volumes)?.flatMap(({ id, disk }) => (ETCD_VOLUMES.has(id) ? (disk ?? []) : []));
  return wipes.disks.some((disk) => disks?.includes(disk) !== false);
}

function mayHaveEtcd(seen: NodeObservation): boolean {
  const { etcd } = seen.facts;
  if (seen.reached.kind === 'maintenance') return mayHideEtcd(seen);
  return etcd.kind === 'unread' ? etcd.why !== NO_ETCD_HERE : hasEtcd(seen);
}

/** Returns undefined if no backup is needed or no node can supply one. */
function backupBeforeWipe(
  { observation }: PlanInput,
  steps: readonly Step[],
  loss: EtcdLoss,
): SaveEtcdArguments | undefined {
  const isAskedFor = steps.some((step) => traitsOf(step).needsBackup === 'wipe');
  const sources = isAskedFor ? observation.nodes.filter(hasEtcd) : loss.isLastCopy ? loss.nodes : [];

  // Skip nodes that are already being wiped. They can no longer be read, and the interrupted run has saved their databases.
  const readable = sources.filter((seen) => seen.reached.kind === 'secure' && mayHaveEtcd(seen) && !isResetting(seen));
  if (readable.length === 0) return undefined;

  const holders = readable.map(({ node }) => node);
  const [source] = steps.flatMap((step) => traitsOf(step).restores ?? []);
  if (source !== undefined)
    return { occasion: 'recovery', holders, ...(source.revision === undefined && { into: source.path }) };

  return { occasion: 'wipe', holders, ...(!readable.some(isVoter) && { mayBeUnreadable: true }) };
}

/** Adds a warning to the wipe's consent if it may erase the last copy of etcd without a backup. */
function withStatedRisk(step: Step, loss: EtcdLoss, backup: SaveEtcdArguments | undefined): Step {
  if (!loss.isLastCopy || !loss.steps.includes(step) || (backup !== undefined && !backup.mayBeUnreadable)) return step;

  const { destroys } = traitsOf(step);
  const seen = loss.nodes.find(({ node }) => node === step.node);
  if (destroys === undefined || seen === undefined || !mayHaveEtcd(seen) || isResetting(seen)) return step;

  const risk = backup?.holders?.includes(seen.node)
    ? 'its etcd database, with no backup if it cannot be read'
    : 'any etcd data on it, which cannot be backed up';
  return { ...step, args: { ...step.args, destroys: [...destroys.destroys, risk] } };
}

function endsCluster(step: Step): boolean {
  return traitsOf(step).givesUpQuorum === true;
}

/** Returns true if an earlier run has wiped a machine. A blank machine counts if it still has a Node or, with the API down, is a control plane. */
function hasTeardownBegun({ inventory, input }: Draft): boolean {
  return inventory.bindings.some(
    ({ spec, seen, registered, vm }) =>
      (seen.reached.kind === 'maintenance' || vm.kind === 'absent') &&
      (input.observation.kubernetes.kind === 'read' ? registered !== undefined : spec.role === 'controlplane'),
  );
}

/** Gates are checked only before a teardown begins, since a partly wiped cluster would fail them. */
function addGates(draft: Draft, steps: readonly Step[]): void {
  const { cluster, confirmed } = draft.input;
  const first = steps.find(endsCluster)?.node;
  if (first === undefined || !cluster.gates?.length || confirmed?.has(SKIP_GATES) || hasTeardownBegun(draft)) return;

  checkGates.add(draft, {
    ...nextPrecautionFields(draft, 'the cluster is wiped', 'the gates to pass'),
    args: { first },
  });
}

/**
 * Adds the step that saves the `keep` Secrets before a wipe. A restore brings its own Secrets, and an install has none,
 * so neither gets the step.
 */
function addKeptSecrets(draft: Draft, steps: readonly Step[], loss: EtcdLoss): void {
  const { cluster, observation } = draft.input;
  const isWiped = loss.steps.map(traitsOf).some(({ wipes, leavesCluster }) => wipes !== undefined || leavesCluster);
  if (cluster.keep === undefined || !isWiped) return;

  const { file } = cluster.keep;
  const isResumed = steps.some(endsCluster) && observation.kubernetes.kind === 'unread' && hasTeardownBegun(draft);
  if (isResumed && cluster.addonFiles?.[file] !== undefined) return;

  saveKept.add(draft, {
    ...nextPrecautionFields(draft, 'a control plane is wiped', 'the Secrets to be saved'),
    args: { file, isLastCopy: loss.isLastCopy },
  });
}

/** Makes the steps wait for the last precaution. Only the wait for unreachable machines may run earlier. */
function afterPrecautions(steps: readonly Step[], precautions: readonly Step[]): readonly Step[] {
  const last = precautions.at(-1);
  if (last === undefined) return steps;

  const early = preparingSteps(steps);
  return [
    ...early,
    ...precautions,
    ...steps.filter((step) => !early.includes(step)).map((step) => withDependency(step, last)),
  ];
}

/** The backup before an upgrade is taken as late as possible: when the first control plane has its turn. */
function withRoutineBackup(draft: Draft, steps: readonly Step[]): readonly Step[] {
  const guarded = steps.filter(
    (step) => traitsOf(step).needsBackup !== undefined && traitsOf(step).needsBackup !== 'wipe',
  );
  const [first] = guarded;
  if (first === undefined || saveEtcd.among(draft.steps).length > 0) return steps;

  const because = traitsOf(first).upgrades === undefined ? first.reason.fact : 'control planes are upgraded';
  const backup = saveEtcd.make(draft, {
    ...nextPrecautionFields(draft, because, 'the backup'),
    args: {
      occasion: traitsOf(first).needsBackup ?? 'routine',
      ...(guarded.some((step) => traitsOf(step).isAllowedOutage) && { mustOutliveNode: true }),
    },
    waitsFor: first.waitsFor,
  });

  return steps.flatMap((step) => [
    ...(step === first ? [backup] : []),
    guarded.includes(step) ? withDependency(step, backup) : step,
  ]);
}

function withDependency(step: Step, { id }: Step): Step {
  return { ...step, waitsFor: [id, ...step.waitsFor] };
}
