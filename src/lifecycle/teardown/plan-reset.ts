/** Plans the reset of one node: what it means for the node, for etcd and for the cluster. */
import { IchorError } from '../../base/errors.ts';
import { majorityOf } from '../../base/majority.ts';
import { plural } from '../../base/plural.ts';
import { isContainer } from '../../catalog/platforms.ts';
import { isAtLeastMinor } from '../../catalog/version.ts';
import { hasEtcd, isVoter } from '../../observe/facts/node-state.ts';
import { valueOf, type NodeObservation, type ObservedDisk } from '../../observe/facts/observation.ts';
import { whyUnderHa } from '../../providers/proxmox/guard.ts';
import type { Finding } from '../../spec/finding.ts';
import { controlPlanes } from '../../spec/model.ts';
import { etcdVolumes, resetMediaFindings } from '../bring-up/index.ts';
import { GIVE_UP_HINT } from '../core/plan/invariants.ts';
import { configOf, factDigests, type Draft } from '../core/step/draft.ts';
import { ESTIMATES_MS } from '../core/step/estimates.ts';
import { captureBootState, refuseRiskyBoot } from '../power/index.ts';
import { planIsoInsertion } from '../vms/index.ts';
import { osdLabelFindings } from './ceph-disks.ts';
import { findTarget, SYSTEM_VOLUMES, type Target } from './reset-target.ts';
import { resetNode, type ResetEnd } from './steps/reset-node.ts';
import { NOTHING_CHANGED } from '../../base/no-change.ts';

export interface ResetWork {
  readonly node: string;
  /**
   * The targets to wipe: `system-disk`, volumes (`EPHEMERAL`, `u-data`) or disks (`/dev/sdb`). Empty means
   * the config and EPHEMERAL.
   */
  readonly what: readonly string[];
  /** Drains the node first, and makes a control plane leave etcd. */
  readonly graceful: boolean;
  readonly off: boolean;
  /** The node leaves the cluster, and its Node is deleted too. */
  readonly isForGood?: true;
  /** Waits for the machine to answer in maintenance mode, even without a system disk, unless it is powered off. */
  readonly mustAnswer?: true;
  /** All control planes are being wiped, under a separate consent. */
  readonly endsCluster?: true;
}

/** Adds the step that resets a node. Throws if the reset cannot work, and adds nothing if an earlier run has done it. */
export function planReset(draft: Draft, work: ResetWork): readonly Finding[] {
  if (isResetAlready(draft, work)) return [];

  const { node: name, graceful } = work;
  const binding = draft.inventory.target(name);
  const { spec: node, seen } = binding;
  const target = chooseTarget(binding, work);
  if (work.off) refuseProxmoxHa(binding, name);

  const etcd = etcdEffect(draft, binding, work, target);
  if (etcd.leavesEtcd) refuseStuckMember(draft, seen, work.isForGood === true);

  const end = resetEnd(work, target);
  if (end === 'back') refuseRiskyBoot(seen);

  const rebootMs = node.proxmox === undefined ? ESTIMATES_MS.rebootMetal : ESTIMATES_MS.rebootVirtual;
  resetNode.add(draft, {
    node: name,
    args: {
      ...captureBootState(draft, binding),
      end,
      graceful,
      leavesEtcd: etcd.leavesEtcd,
      staysInEtcd: etcd.staysInEtcd || undefined,
      ...targetArguments(seen, target),
      // No wait is needed for a container: the user wipes it and sees any failure.
      silenceMs: isContainer(node) ? 0 : rebootMs,
      destroys: etcd.loss === undefined ? target.losses : [...target.losses, ETCD_LOSSES[etcd.loss]],
      endsEtcd: etcd.loss === 'only-copy' ? true : undefined,
      mustAnswer: work.mustAnswer,
      confirm: etcd.loss === 'maybe-last-copy' ? [...target.confirm, `${name}/etcd`] : target.confirm,
    },
    because:
      etcd.loss === 'only-copy'
        ? 'you requested it; it has the only copy of etcd, so all Kubernetes data is lost'
        : resetReason(draft, seen, {
            graceful,
            isPlane: node.role === 'controlplane' && !etcd.staysInEtcd,
            comesBack: end === 'back',
            isForGood: work.isForGood === true,
          }),
    impact: 'destroys',
    preconditions: ['the other control planes are up', 'etcd keeps quorum without this node'],
    facts: factDigests(draft, seen, ['bootId', 'disks']),
    waitsFor: target.systemDisk ? planIsoInsertion(draft, name) : [],
    waitingFor: end === 'off' ? `${name} to be off` : `${name} to come up again`,
    estimateMs: rebootMs,
  });

  const bootsOwnDisk = end === 'maintenance' && !target.systemDisk;
  return [...(bootsOwnDisk ? mediaFindings(draft, seen) : []), ...osdLabelFindings(seen, target.lostDisks)];
}

type ResetBinding = ReturnType<Draft['inventory']['target']>;

/** By default a reset wipes the config, and a control plane's volumes for etcd or a worker's EPHEMERAL. */
function chooseTarget({ spec, seen }: ResetBinding, work: ResetWork): Target {
  if (isContainer(spec)) refuseContainerTargets(work);
  if (work.what.length > 0) return findTarget(seen, work.what);

  return findTarget(seen, ['STATE', ...(spec.role === 'controlplane' ? etcdVolumes(seen) : ['EPHEMERAL'])]);
}

/** Proxmox HA would restart the wiped VM after it powers off. */
function refuseProxmoxHa({ vm }: ResetBinding, name: string): void {
  const refusal = 'machine' in vm ? whyUnderHa(vm.machine, name) : undefined;
  if (refusal !== undefined) throw refusal;
}

interface EtcdEffect {
  readonly leavesEtcd: boolean;
  /** In a graceful reset, the only member of etcd stays a member if it loses only user data. */
  readonly staysInEtcd: boolean;
  /** Set if the reset wipes etcd data of which no other node is known to have a copy. */
  readonly loss: keyof typeof ETCD_LOSSES | undefined;
}

function etcdEffect(draft: Draft, { spec, seen }: ResetBinding, work: ResetWork, target: Target): EtcdEffect {
  const isGracefulMember = work.graceful && spec.role === 'controlplane';
  const staysInEtcd = isGracefulMember && hasOnlyCopy(draft, seen) && wipesOnlyUserData(target);
  const membership = { staysInEtcd, leavesEtcd: isGracefulMember && !staysInEtcd };

  const wipesEtcd = target.lostVolumes.includes(etcdVolumes(seen).at(-1) ?? '');
  if (!wipesEtcd || work.endsCluster === true) return { ...membership, loss: undefined };
  if (hasOnlyCopy(draft, seen)) return { ...membership, loss: 'only-copy' };

  return { ...membership, loss: lacksQuorum(draft, seen) ? 'maybe-last-copy' : undefined };
}

/** A node that keeps its config comes back by itself. One that loses it waits in maintenance mode. */
function resetEnd({ off }: ResetWork, { systemDisk, lostVolumes }: Target): ResetEnd {
  if (off) return 'off';
  return systemDisk || lostVolumes.includes('STATE') ? 'maintenance' : 'back';
}

function targetArguments(seen: NodeObservation, target: Target) {
  const { volumes, disks, systemDisk, lostDisks, lostVolumes, names } = target;
  const partitions = droppedPartitions(seen, target);

  return { volumes, partitions, disks, systemDisk, lostDisks, lostVolumes, wipes: names };
}

function mediaFindings(draft: Draft, seen: NodeObservation): readonly Finding[] {
  const { spec } = draft.inventory.target(seen.node);
  const listed = draft.input.cluster.nodes.find((node) => node === spec);
  return listed === undefined ? [] : resetMediaFindings(listed, seen, configOf(draft, seen.node));
}

/**
 * Detects a reset by an earlier run that was killed just after its call. Throws if the node is in maintenance mode but the targets are not
 * wiped.
 */
function isResetAlready({ inventory }: Draft, { node: name, what, off }: ResetWork): boolean {
  const present = inventory.binding(name).seen;
  if (present.reached.kind !== 'maintenance' || off) return false;
  if (what.length === 0 ? !keepsEphemeral(present) : what.every((targetName) => isWiped(present, targetName)))
    return true;

  throw new IchorError(
    'refused',
    `${name} is in maintenance mode and cannot be reset, so ${what.join(', ') || 'EPHEMERAL'} stays as it is`,
    {
      hint: `${NOTHING_CHANGED} Give the machine a config with \`ichor apply\` first, or use \`talosctl wipe disk DISK --insecure -n ${present.reached.address}\`.`,
    },
  );
}

const ETCD_LOSSES = {
  'only-copy': 'the only copy of etcd, with all Kubernetes data',
  'maybe-last-copy':
    'its etcd data, which may be the last copy of all Kubernetes data (etcd has no quorum; `ichor backup` and `ichor restore` start it again)',
};

/** Returns true if the node has etcd data and no healthy voter is observed. */
function lacksQuorum({ input }: Draft, seen: NodeObservation): boolean {
  return hasEtcd(seen) && !input.observation.nodes.some(isVoter);
}

/**
 * Returns the UUIDs of the partitions that the reset deletes. Since Talos 1.12 a reset deletes a volume's partition instead of emptying
 * it. A wiped disk loses all partitions.
 */
function droppedPartitions({ facts }: NodeObservation, { volumes, lostDisks }: Target): readonly string[] {
  const ids = isAtLeastMinor(valueOf(facts.talos) ?? '1.11', '1.12') ? volumes : [];
  return (valueOf(facts.volumes) ?? []).flatMap(({ id, disk = '', partition }) =>
    ids.includes(id) || lostDisks.includes(disk) ? (partition ?? []) : [],
  );
}

/** Returns true if EPHEMERAL survived, as after a reset of only STATE. Always false before Talos 1.12, where an emptied partition remains too. */
export function keepsEphemeral({ facts }: NodeObservation): boolean {
  const isDropped = isAtLeastMinor(valueOf(facts.talos) ?? '1.11', '1.12');
  return isDropped && valueOf(facts.disks)?.some(({ contents }) => contents.includes('EPHEMERAL')) === true;
}

/** Returns true if a machine in maintenance mode shows that this target is already wiped. */
function isWiped({ facts }: NodeObservation, targetName: string): boolean {
  const hasTalos = ({ contents }: ObservedDisk): boolean =>
    contents.includes('STATE') || contents.includes('EPHEMERAL');
  return (
    targetName === 'system-disk' && valueOf(facts.systemDisk) === null && valueOf(facts.disks)?.some(hasTalos) === false
  );
}

function wipesOnlyUserData({ systemDisk, lostVolumes }: Target): boolean {
  return !systemDisk && !lostVolumes.some((id) => SYSTEM_VOLUMES.includes(id));
}

function refuseContainerTargets({ node, what }: ResetWork): void {
  if (what.every((name) => name === 'STATE' || name === 'EPHEMERAL')) return;
  throw new IchorError('not-found', `${node} is a container: it has only STATE and EPHEMERAL, and no disks`, {
    hint: `\`ichor reset ${node}\` wipes both.`,
  });
}

function hasOnlyCopy({ inventory: { etcd } }: Draft, { node }: NodeObservation): boolean {
  return etcd.membersWith(node) === 1;
}

/**
 * etcd removes a member only if the healthy remaining members form a quorum (mayRemoveMember in etcd's server). Talos would notice only after
 * stopping the pods, and then reboot the node unchanged.
 */
function refuseStuckMember(draft: Draft, seen: NodeObservation, isForGood: boolean): void {
  const { input } = draft;
  const etcd = valueOf(seen.facts.etcd);
  if (etcd?.kind === 'silent' && lacksQuorum(draft, seen))
    throw new IchorError('refused', `${seen.node} cannot leave etcd, which has no quorum`, {
      hint: `${NOTHING_CHANGED} Bring the other control planes back first. If they are gone for good, \`ichor backup\` saves what is left, and \`ichor restore FILE\` starts etcd from it. ${GIVE_UP_HINT}`,
    });

  if (etcd?.kind !== 'member' || etcd.self.learner) return;

  const voters = draft.inventory.etcd.votersWith(seen.node);
  const force = `\`${isForGood ? `ichor reset ${seen.node} ` : ''}--no-graceful\` wipes it anyway`;
  if (voters === 1)
    throw new IchorError('refused', `${seen.node} cannot leave etcd, because it is the only member`, {
      hint: `${NOTHING_CHANGED} ${force}, which deletes all Kubernetes data. Ichor takes a backup first, for \`ichor restore\`. ${GIVE_UP_HINT}`,
    });

  const planes = controlPlanes(input.cluster);
  const up = input.observation.nodes.filter((other) => other.node !== seen.node && isVoter(other)).length;
  const needed = majorityOf(voters - 1);
  if (up >= needed) return;

  const away = [
    ...planes.map(({ name }) => name),
    ...draft.inventory.unlisted.flatMap(({ name, member }) => (member === undefined ? [] : name)),
  ].filter((name) => !input.observation.nodes.some((other) => other.node === name && isVoter(other)));
  throw new IchorError(
    'refused',
    `etcd would not let ${seen.node} leave: ${away.join(', ')} ${plural(away.length, 'is', 'are')} unavailable`,
    {
      hint: `${NOTHING_CHANGED} A member can leave a three-member etcd only while all three are up. Bring the others back first. ${GIVE_UP_HINT}`,
    },
  );
}

interface ResetCircumstances {
  readonly graceful: boolean;
  readonly isPlane: boolean;
  readonly comesBack: boolean;
  readonly isForGood: boolean;
}

function resetReason(
  { input, inventory }: Draft,
  seen: NodeObservation,
  { graceful, isPlane, comesBack, isForGood }: ResetCircumstances,
): string {
  const members = inventory.etcd.membersWith(seen.node);
  const node = isForGood || valueOf(seen.facts.kubernetesNode) == null ? '' : `; its Node stays in Kubernetes`;
  if (!graceful)
    return `you requested it; its pods are stopped without a drain${isPlane && members > 1 && !comesBack ? ', and etcd keeps it as a dead member until it joins again' : ''}${node}`;

  const leaves = isPlane && members > 0 ? ` and leaves etcd (${members - 1} of ${members} members stay)` : '';
  const joins = leaves !== '' && comesBack ? ', which it joins again' : '';
  const drain = input.observation.kubernetes.kind === 'read' ? 'it is drained' : 'it stops its pods';
  return `you requested it; ${drain}${leaves}${joins}${input.cluster.nodes.length > 1 ? node : ''}`;
}
