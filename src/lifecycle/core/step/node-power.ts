/**
 * All steps reboot, shut down and reset nodes through this module. If Talos cannot perform the action, the step asks the user to do it and waits
 * for the same result.
 */
import { isContainer } from '../../../catalog/platforms.ts';
import { nodeIn, valueOf } from '../../../observe/facts/observation.ts';
import type { RebootMode } from '../../../spec/model.ts';
import type { ResetRequest } from '../../../talos-api/port-node.ts';
import type { NodeStep } from './step.ts';
import { changeNode, machinesOf, specOf, type OpenNode } from './change-node.ts';
import { followSequence } from './follow-sequence.ts';
import type { ActionOutcome, ManualTask, StepContext } from './step-context.ts';
import { messageOf } from '../../../base/errors.ts';

export type PowerRequest =
  /** `isPowerCycle` forces a reboot through the firmware. Otherwise `--reboot-mode` applies, or else the node's mode. */
  | { readonly kind: 'reboot'; readonly isPowerCycle?: boolean }
  | { readonly kind: 'shutdown' }
  | { readonly kind: 'reset'; readonly reset: ResetRequest };

/** Reboots, shuts down or resets the node. The caller must drain the node first if necessary. */
export async function sendPower(node: OpenNode, context: StepContext, request: PowerRequest): Promise<ActionOutcome> {
  const machine = context.reach.machines().find(({ name }) => name === node.name);
  if (machine !== undefined && isContainer(machine)) return askPerson(node, context, request);

  const { session, options } = node;
  const seen = nodeIn(context.observation, node.name);
  const vm = seen && valueOf(seen.facts.virtualMachine);

  // Shut down through Proxmox, since its HA manager would restart a VM that powers itself off.
  if (request.kind === 'shutdown' && vm?.kind === 'there' && vm.isHaManaged === true)
    await machinesOf(context).power(specOf(context, node.name), 'shutdown', context);
  else if (request.kind === 'reboot')
    await session.reboot(
      { mode: request.isPowerCycle === true ? 'powercycle' : rebootModeOf(context, node.name) },
      options,
    );
  // `force` skips only Talos' own drain, which kills pods after a minute.
  else if (request.kind === 'shutdown') await session.shutdown({ force: true }, options);
  else {
    if (wipesSystemDisk(request.reset)) await announceWipe(node.name, context);
    await followSequence(node, { name: 'reset', actorId: (await session.reset(request.reset, options)).actorId });
  }

  return { kind: 'accepted' };
}

/** Talos takes an empty list of partitions for the whole system disk. */
function wipesSystemDisk({ partitions = [], mode }: ResetRequest): boolean {
  return partitions.length === 0 && mode !== 'user-disks';
}

/** Comes before the call, so that the record exists even if the run is killed right after it. */
async function announceWipe(node: string, { bootServers, report }: StepContext): Promise<void> {
  await bootServers
    ?.announceWipe(node)
    .catch((reason: unknown) =>
      report(
        `warning: Ichor cannot notify boot servers of the wipe (${messageOf(reason)}). If \`ichor serve netboot\` runs, type \`boot ${node}\` in its terminal`,
        'notice',
      ),
    );
}

export function rebootModeOf({ rebootMode, reach }: StepContext, node: string): RebootMode {
  return rebootMode ?? reach.machines().find(({ name }) => name === node)?.rebootMode ?? 'default';
}

/**
 * Asks the user to perform the action. In a container Talos refuses Reboot and Shutdown. It accepts Reset but only stops, without wiping
 * or leaving etcd.
 */
async function askPerson(node: OpenNode, context: StepContext, request: PowerRequest): Promise<ActionOutcome> {
  const { name, session, options } = node;
  if (request.kind === 'reboot')
    return manualOutcome({ action: 'restart', wipe: [] }, `restart the container of ${name}`);
  if (request.kind === 'shutdown') return manualOutcome({ action: 'stop', wipe: [] }, `stop the container of ${name}`);

  const { graceful, reboot, partitions = [] } = request.reset;
  const seen = nodeIn(context.observation, name);
  if (graceful && seen !== undefined && valueOf(seen.facts.etcd)?.kind === 'member') await session.etcdLeave(options);
  const wipe = partitions.map(({ label }) => label);
  const emptied = `stop the container of ${name}, empty ${wipe.map((id) => FOLDERS[id] ?? id).join(' and ')} in its volumes`;
  if (!reboot) return manualOutcome({ action: 'stop', wipe }, `${emptied}, and leave it stopped`);

  // Talos reads a config from USERDATA if STATE has none.
  const start = wipe.includes('STATE') ? 'start it again without USERDATA' : 'start it again';
  return manualOutcome({ action: 'restart', wipe }, `${emptied}, and ${start}`);
}

/** The paths of Talos' volumes inside a container. */
const FOLDERS: Readonly<Record<string, string>> = { STATE: '/system/state', EPHEMERAL: '/var' };

function manualOutcome(task: ManualTask, instruction: string): ActionOutcome {
  return { kind: 'manual', task, instruction };
}

export function rebootNode(step: NodeStep, context: StepContext): Promise<ActionOutcome> {
  return changeNode(step, context, (node) => drainAndReboot(node, context), { goesAway: true });
}

/** Drains the node, then reboots it. */
export async function drainAndReboot(node: OpenNode, context: StepContext): Promise<ActionOutcome> {
  const clearing = await context.clearNode();
  return clearing.kind === 'retry' ? clearing : sendPower(node, context, { kind: 'reboot' });
}
