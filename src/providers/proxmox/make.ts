/** Creates a node's VM and starts it. Continues from any state: no image, no VM, a locked VM, a stopped one. */
import { IchorError, messageOf } from '../../base/errors.ts';
import { derivedUuid } from '../../spec/made-identity.ts';
import { edit, awaitVmTask, requireVm, start, update } from './calls.ts';
import { checkBridges } from './cards.ts';
import { checkMappings } from './devices.ts';
import type { HardwareEdit } from './hardware.ts';
import { read, type VmReading, type VmContext } from './observe-vm.ts';
import { checkRights } from './rights.ts';
import { checkStorages } from './storages.ts';
import { vmOptions } from './vm-options.ts';

export type VmOutcome = { readonly kind: 'accepted' } | { readonly kind: 'retry'; readonly why: string };

export const ACCEPTED: VmOutcome = { kind: 'accepted' };

export async function ensureVmRunning(work: VmContext): Promise<VmOutcome> {
  const found = await read(work);
  if (found === 'absent') return create(work);
  if (found === 'hidden' || !found.machine.isOurs)
    throw new IchorError(
      'refused',
      `the virtual machine ${work.vmid} (${found === 'hidden' ? 'which the token cannot see' : found.machine.name}) was not created by Ichor for ${work.node.name}`,
      { hint: 'The VM was not touched. Choose another `proxmox.vmid`.' },
    );

  if (found.machine.isRunning) return ACCEPTED;

  const locked = retryIfLocked(found);
  if (locked !== undefined) return locked;

  // A killed run may have stopped the VM for a change, or not yet grown its imported disk.
  await editAndStart(work, found, () => found.machine.isCopy !== true);
  return ACCEPTED;
}

export function retryIfLocked({ machine: { lock, vmid }, host }: VmReading): VmOutcome | undefined {
  return lock === undefined ? undefined : { kind: 'retry', why: `VM ${vmid} on ${host} to be unlocked (${lock})` };
}

/** Checks privileges, storages and devices. Resolves with the image's volume id once the image is on the host. */
export async function prepare(work: VmContext, host: string): Promise<string> {
  const { session, signal } = work;
  const place = { ...work, host };
  await checkRights(session, place, (message) => work.report(message), signal);
  await checkStorages(session, place, signal);
  await checkMappings(session, place, signal);
  await checkBridges(session, place, signal);

  return work.provideImage(host);
}

/** Applies the chosen hardware edits to a stopped VM and starts it. On failure, starts the VM with its previous settings. */
export async function editAndStart(
  work: VmContext,
  before: VmReading,
  isChosen: (edit: HardwareEdit) => boolean,
): Promise<void> {
  const edits = before.edits.filter((one) => one.change !== 'replace' && isChosen(one));
  const undoable = edits.filter(({ action }) => action === 'set' || action === 'delete');

  try {
    await edit(work, before, isChosen);
    await start(work, before.host);
  } catch (reason) {
    const isRefusal = reason instanceof IchorError && ['failed', 'permission-denied'].includes(reason.code);
    if (!isRefusal || edits.length === 0) throw reason;

    await restore(
      work,
      before,
      undoable.map(({ option }) => option),
    );
    await start(work, before.host);
    throw new IchorError('failed', `${messageOf(reason)}. VM ${work.vmid} was restarted with its previous settings`, {
      cause: reason,
      hint: `Correct the \`proxmox\` settings of ${work.node.name} in the cluster file, or fix the cause on ${before.host}.`,
    });
  }
}

/** Puts these options back to the values of `before`. */
export async function restore(work: VmContext, before: VmReading, options: readonly string[]): Promise<void> {
  const now = await requireVm(work);
  const changed = [...new Set(options)].filter((option) => now.config[option] !== before.config[option]);
  const revert = [...new Set(options)].filter((option) => option in now.pending && !changed.includes(option));
  if (changed.length + revert.length === 0) return;

  await update(work, now, {
    set: Object.fromEntries(Object.entries(before.config).filter(([option]) => changed.includes(option))),
    delete: changed.filter((option) => before.config[option] === undefined),
    revert,
  });
}

async function create(work: VmContext): Promise<VmOutcome> {
  // If the image's content is unknown, add the guest agent's device. Without it, an agent in the image would block the boot forever.
  const { cluster, node, session, host, vmid, signal, hasGuestAgent = true } = work;
  const iso = await prepare(work, host);
  const uuid = node.identity.uuid ?? derivedUuid(cluster.name, vmid);
  const { tags = '', ...wanted } = vmOptions({ ...work, iso, hasGuestAgent, uuid });
  work.report(`creating VM ${vmid} on ${host}`);
  const creation = await session.create(host, vmid, wanted, { signal });

  // The next poll shows who owns the id.
  if (creation.kind === 'taken') return { kind: 'retry', why: `Proxmox to show who owns VM ${vmid}: ${creation.why}` };

  await awaitVmTask(work, `creating VM ${vmid} on ${host}`, creation.task);
  await setTags(work, tags);
  await edit(work, await requireVm(work), ({ action }) => action === 'grow');
  await start(work, host);

  return ACCEPTED;
}

/** Tags are set separately, because pool permissions do not cover them in the create call. A datacenter may also forbid them. */
async function setTags(work: VmContext, tags: string | number): Promise<void> {
  try {
    await update(work, await requireVm(work), { set: { tags } });
  } catch (reason) {
    if (!(reason instanceof IchorError) || !['failed', 'permission-denied'].includes(reason.code)) throw reason;
    work.report(`VM ${work.vmid} could not be tagged: ${reason.message}`);
  }
}
