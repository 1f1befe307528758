/**
 * Runs reboot, shutdown, reset and upgrade as sequences of phases that emit events. One sequence can preempt another (recordings 14;
 * machined's Sequence.CanTakeOver). A node works normally until its pods are drained.
 */
import { dropsWipedPartitions, hasPreShutdownPhase } from '../versions.ts';
import { LEAVE_TIMEOUT_MS, UNHEALTHY } from '../cluster/etcd.ts';
import { isContainer } from './container.ts';
import { cordonForDrain } from './drain.ts';
import { dropMember, etcdLeaveError } from './etcd.ts';
import { leaveFailedUpgrade, STAGED_KEY, whyUpgradeFails, writeBootEntry } from './install.ts';
import { powerOff, prepareKexec, restartMachine, markDownInCluster } from './power.ts';
import { setService } from './services.ts';
import type { Sequence, SequenceOptions, Stage } from './state.ts';
import { FALLBACK_KEY, setStage } from './status.ts';
import { findPartition } from './volumes.ts';
import { disksOfSystemVolumes, wipeDisk, wipePartitions, wipeSystemDisk } from './wipe.ts';
import {
  drawUuid,
  emit,
  endJob,
  logLine,
  machineOf,
  runOf,
  startJob,
  updateMachine,
  updateRun,
  type Turn,
} from './turn.ts';

export type ActionName = 'reboot' | 'shutdown' | 'reset' | 'upgrade';

const STAGES: Readonly<Record<ActionName, Stage>> = {
  reboot: 'rebooting',
  shutdown: 'shutting down',
  reset: 'resetting',
  upgrade: 'upgrading',
};

/** The jobs that belong to the running sequence. */
const SEQUENCE_JOBS = ['drain', 'leave-failed', 'api-gone', 'sequence-end'] as const;

/** Returns the actor id. The call always succeeds: a refusal appears only as an event without an actor. */
export function startSequence(turn: Turn, name: ActionName, options: SequenceOptions): string {
  const actor = drawUuid(turn, name);
  const running = runOf(turn).sequence;
  if (running !== undefined && !canTakeOver(name, options, running)) {
    emit(turn, {
      kind: 'sequence',
      sequence: name,
      action: 'noop',
      error: { code: 'locked', message: 'sequence not started: locked' },
    });
    return actor;
  }

  if (running !== undefined && isAction(running.name)) {
    const message = `sequence failed: error running phase 1 in ${running.name} sequence: task 1/1: failed, context canceled`;
    emit(
      turn,
      { kind: 'sequence', sequence: running.name, action: 'noop', error: { code: 'canceled', message } },
      running.actor,
    );
    for (const job of SEQUENCE_JOBS) endJob(turn, job);
  }

  // In a container a reset neither drains nor leaves etcd.
  beginSequence(turn, { name, actor, options: isContainer(machineOf(turn)) ? {} : options });
  return actor;
}

export function finishSequence(turn: Turn): void {
  const { sequence } = runOf(turn);
  if (sequence === undefined) return;

  // In a container, every sequence just stops the container. Nothing is wiped or restarted.
  switch (isContainer(machineOf(turn)) ? 'shutdown' : sequence.name) {
    case 'reboot':
      restartMachine(turn, sequence.options.powerCycle !== true);
      return;
    case 'shutdown':
      powerOff(turn);
      return;
    case 'upgrade':
      upgradeInstallation(turn, sequence.options);
      return;
    case 'reset':
      // apid has stopped, so no event reports a failed wipe. The node then reboots, even if it was meant to power off.
      if (!wipe(turn, sequence.options)) startJob(turn, 'panic-reboot', turn.latencies.panicReboot);
      else if (sequence.options.reset?.reboot === true) restartMachine(turn, false);
      else powerOff(turn);
      return;
    default:
  }
}

/** Runs the installer, which writes the other boot entry or fails. A staged upgrade is only recorded, and runs at the next boot. */
function upgradeInstallation(turn: Turn, { upgrade }: SequenceOptions): void {
  if (upgrade?.stage === true) {
    updateMachine(turn, { meta: { ...machineOf(turn).meta, [STAGED_KEY]: upgrade.reference ?? '' } });
    restartMachine(turn, true);
    return;
  }

  if (machineOf(turn).installation !== undefined && upgrade !== undefined) {
    const error = whyUpgradeFails(turn, upgrade.image);
    if (error !== undefined) {
      if (error === machineOf(turn).installError) leaveFailedUpgrade(turn, upgrade.image, 'sequence');
      failSequence(turn, 'exit code 1');
      return;
    }

    writeBootEntry(turn, upgrade.image);
    logLine(turn, 'upgrade successful');
    prepareKexec(turn);
  }

  startJob(turn, 'kexec', API_AFTER_INSTALL_MS);
}

/** How long the API stays up after the installer finishes. Talos loads the next kernel before it stops apid. */
const API_AFTER_INSTALL_MS = 1_000;

/** Fails the reset because etcd refused to remove the member. The pods are already stopped. */
export function abortReset(turn: Turn): void {
  if (runOf(turn).sequence?.name !== 'reset') return;
  failSequence(turn, `failed to leave cluster: ${etcdLeaveError(turn) ?? UNHEALTHY}`);
}

/** Fails the boot and reboots the node, even if the fault has been cleared meanwhile. In that case no `reason` is passed. */
export function failBoot(turn: Turn, reason = 'context canceled'): void {
  if (runOf(turn).sequence?.name === 'boot') failSequence(turn, reason);
}

/** While META holds a fallback entry, a failed sequence reverts to it (siderolabs/talos internal/app/machined/revert.go). */
export function revertUpgrade(turn: Turn): void {
  const { installation, meta } = machineOf(turn);
  const { [FALLBACK_KEY]: fallback, ...rest } = meta;
  if (fallback === undefined || installation?.previous === undefined) return;
  const { previous, ...kept } = installation;
  updateMachine(turn, { meta: rest, installation: { ...kept, current: previous, previous: installation.current } });
}

/** machined's API still answers for this long after a sequence has failed. */
const API_AFTER_FAILURE_MS = 4_000;

/**
 * machined stops all services and reboots into the previous boot entry; a failed shutdown still powers off. The reason appears only in this
 * event and on the console, and is lost after the reboot.
 */
function failSequence(turn: Turn, reason: string): void {
  const { sequence } = runOf(turn);
  if (sequence === undefined) return;

  const { name, actor } = sequence;
  const message = `sequence failed: error running phase ${countStartedPhases(turn, actor)} in ${name} sequence: task 1/1: failed, ${reason}`;
  emit(turn, { kind: 'sequence', sequence: name, action: 'noop', error: { code: 'fatal', message } }, actor);
  const fallback = machineOf(turn).meta[FALLBACK_KEY];
  if (fallback !== undefined) logLine(turn, `reverting failed upgrade, switching to "${fallback}"`);
  for (const job of SEQUENCE_JOBS) endJob(turn, job);
  stopServices(turn);
  startJob(turn, 'api-gone', API_AFTER_FAILURE_MS);
  if (name === 'shutdown') startJob(turn, 'sequence-end', turn.latencies.stop);
  else startJob(turn, 'panic-reboot', turn.latencies.panicReboot);
}

function countStartedPhases(turn: Turn, actor: string | undefined): number {
  const { events } = runOf(turn);
  const since = events.findLastIndex(({ data }) => data.kind === 'sequence' && data.action === 'start');
  const begun = events
    .slice(Math.max(0, since))
    .filter((event) => event.actor === actor && event.data.kind === 'phase' && event.data.action === 'start');
  return Math.max(1, begun.length);
}

/** A shutdown, a rollback or a rebooting apply can preempt any sequence, even an upgrade that is writing to the disk. */
function canTakeOver(requestedAction: ActionName, { takesOver }: SequenceOptions, running: Sequence): boolean {
  if (takesOver === true || running.name === 'boot') return true;
  return requestedAction === 'reboot' && (running.name === 'reboot' || running.name === 'reset');
}

function isAction(name: Sequence['name']): name is ActionName {
  return name === 'reboot' || name === 'shutdown' || name === 'reset' || name === 'upgrade';
}

function beginSequence(turn: Turn, sequence: Sequence & { readonly name: ActionName }): void {
  const { name, actor, options } = sequence;
  updateRun(turn, { sequence });
  const shown = name === 'upgrade' && options.upgrade?.stage === true ? 'stageUpgrade' : name;
  emit(turn, { kind: 'sequence', sequence: shown, action: 'start' }, actor);
  setStage(turn, STAGES[name]);
  const drain = isDraining(name, options) ? cordonForDrain(turn) : undefined;
  if (drain === undefined) {
    stopNode(turn);
    return;
  }

  emit(turn, { kind: 'phase', phase: 'drain', action: 'start' }, actor);
  emit(turn, { kind: 'task', task: 'cordonAndDrainNode', action: 'start' }, actor);
  startJob(turn, 'drain', drain.takesMs);
}

/** Ends the drain phase. If the cordon failed, a reset continues but other sequences fail. */
export function finishDrain(turn: Turn): void {
  const { sequence } = runOf(turn);
  if (sequence === undefined || !isAction(sequence.name)) return;
  if (cordonForDrain(turn)?.isCordoned !== true && sequence.name !== 'reset') {
    failSequence(turn, 'context deadline exceeded');
    return;
  }

  emit(turn, { kind: 'task', task: 'cordonAndDrainNode', action: 'stop' }, sequence.actor);
  emit(turn, { kind: 'phase', phase: 'drain', action: 'stop' }, sequence.actor);
  stopNode(turn);
}

function stopNode(turn: Turn): void {
  const { sequence } = runOf(turn);
  if (sequence === undefined) return;

  const { name, actor, options } = sequence;
  phase(turn, 'cleanup', name === 'reset' && options.reset?.graceful === true ? 'removeAllPods' : 'stopAllPods', actor);
  if (hasPreShutdownPhase(runOf(turn).version)) phase(turn, 'preShutdown', 'preShutdownServices', actor);
  phase(turn, 'dbus', 'stopDBus', actor);

  if (name === 'reset' && options.reset?.graceful === true) {
    const refusal = etcdLeaveError(turn);
    if (refusal !== undefined) {
      emit(turn, { kind: 'phase', phase: 'leave', action: 'start' }, actor);
      emit(turn, { kind: 'task', task: 'leaveEtcd', action: 'start' }, actor);
      startJob(turn, 'leave-failed', refusal === UNHEALTHY ? LEAVE_TIMEOUT_MS : 0);
      return;
    }

    dropMember(turn);
  }

  emit(turn, { kind: 'phase', phase: 'stopEverything', action: 'start' }, actor);
  emit(turn, { kind: 'task', task: 'stopAllServices', action: 'start' }, actor);
  stopServices(turn);
  const runsInstaller = name === 'upgrade' && options.upgrade?.stage !== true;
  if (name === 'reboot' ? options.powerCycle !== true : name === 'upgrade' && !runsInstaller) prepareKexec(turn);

  // apid stays up during the install, so that clients can see the installer's result.
  if (runsInstaller) logLine(turn, `performing upgrade via "${options.upgrade?.reference ?? ''}"`);
  else startJob(turn, 'api-gone', turn.latencies.apiGone);
  const work = runsInstaller ? turn.latencies.upgrade : name === 'reset' ? turn.latencies.wipe : 0;
  startJob(turn, 'sequence-end', turn.latencies.stop + work);
}

function stopServices(turn: Turn): void {
  markDownInCluster(turn, 0);
  for (const id of ['kubelet', 'etcd'])
    if (runOf(turn).services[id]?.state === 'Running') setService(turn, id, 'Stopping', 'Sending SIGTERM to task');
  updateRun(turn, { etcd: 'absent', kubelet: 'down', staticPods: {}, following: {} });
}

function isDraining(name: ActionName, { force, reset, upgrade }: SequenceOptions): boolean {
  if (name === 'shutdown') return force !== true;
  return (name === 'reset' && reset?.graceful === true) || (name === 'upgrade' && upgrade?.stage !== true);
}

function phase(turn: Turn, name: string, task: string, actor: string | undefined): void {
  emit(turn, { kind: 'phase', phase: name, action: 'start' }, actor);
  emit(turn, { kind: 'task', task, action: 'start' }, actor);
  emit(turn, { kind: 'task', task, action: 'stop' }, actor);
  emit(turn, { kind: 'phase', phase: name, action: 'stop' }, actor);
}

/** Returns false if a disk has disappeared since the call. The other disks are still wiped. */
function wipe(turn: Turn, options: SequenceOptions): boolean {
  const reset = options.reset;
  if (reset === undefined) return true;

  const { version } = runOf(turn);
  const machine = machineOf(turn);
  const disks = [...(reset.wholeDisk ? disksOfSystemVolumes(turn) : []), ...(reset.userDisks ?? [])];
  if (reset.wholeDisk) wipeSystemDisk(turn);
  else wipePartitions(turn, reset.labels, dropsWipedPartitions(version));
  const present = disks.filter((disk) => !machine.missingDisks.includes(disk));
  for (const disk of present) wipeDisk(turn, disk);

  return present.length === disks.length && reset.labels.every((label) => findPartition(machine, label) !== undefined);
}
