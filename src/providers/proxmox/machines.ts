/** Manages the nodes' VMs from creation to deletion. A VM without Ichor's mark is never changed or deleted. */
import { IchorError } from '../../base/errors.ts';
import { onceFor } from '../../base/once.ts';
import type { Clock } from '../../base/system.ts';
import type { Cluster, NodeSpec } from '../../spec/model.ts';
import type { ProxmoxApi } from '../../spec/virtual-machine.ts';
import { provideImage } from './boot-image.ts';
import { awaitVmTask, requireVm, start, stop } from './calls.ts';
import {
  adopt,
  changeCold,
  changeLive,
  changeNetwork,
  ejectIso,
  insertIso,
  type GuestCallbacks,
  type PlannedChange,
} from './change.ts';
import type { PlannedVm } from './guard.ts';
import { observeVm, type VmObservation, type VmContext } from './observe-vm.ts';
import { ACCEPTED, ensureVmRunning, prepare, retryIfLocked, type VmOutcome } from './make.ts';
import type { ProxmoxSession } from './port.ts';
import { checkRights } from './rights.ts';
import { deletePlanned, requireDeletable, replaceSystemDisk, stopPlanned } from './teardown.ts';
import { DEFAULTS } from './vm-options.ts';

export type { FoundMachine, VmObservation } from './observe-vm.ts';

export interface NodeMachinesOptions {
  readonly cluster: Cluster;
  readonly clock: Clock;
  /** Called once for each API; rejects when its token is not available. */
  readonly open: (api: ProxmoxApi) => Promise<ProxmoxSession>;
  readonly imageOf: (node: NodeSpec) => BootImage;
}

export interface BootImage {
  /** The Image Factory URL of the ISO, or of the disk image with `source: qcow2`. */
  readonly iso: string;
  /** Whether the image contains qemu-guest-agent; undefined if only the schematic's id is known. */
  readonly hasGuestAgent?: boolean;
}

/** A step's context satisfies this interface. */
export interface Caller {
  readonly signal: AbortSignal;
  report(message: string): void;
}

/** `off` cuts the power, and `shutdown` asks the guest to shut down. */
export type PowerAction = 'on' | 'off' | 'shutdown' | 'reset';

/** A call resolves when Proxmox shows its effect, or with the reason why it cannot continue for now. */
export interface NodeMachines {
  look(node: NodeSpec, signal: AbortSignal): Promise<VmObservation>;
  /** Downloads the image, creates the VM and starts it, skipping what is done already. A stopped VM gets the file's hardware before it starts. */
  make(node: NodeSpec, caller: Caller): Promise<VmOutcome>;
  /** Throws unless the token, storages and devices allow the work. For `replace` the host downloads the image. */
  prepare(node: NodeSpec, purpose: 'replace' | 'delete', caller: Caller): Promise<VmOutcome>;
  /** Requires that the VM has the node's mark, MAC address or UUID. Succeeds if it is already in the requested state. */
  power(node: NodeSpec, action: PowerAction, caller: Caller): Promise<void>;
  stop(node: NodeSpec, planned: PlannedVm, caller: Caller): Promise<VmOutcome>;
  delete(node: NodeSpec, planned: PlannedVm, caller: Caller): Promise<VmOutcome>;
  replaceSystemDisk(node: NodeSpec, planned: PlannedVm & { system: string }, caller: Caller): Promise<VmOutcome>;
  ejectIso(node: NodeSpec, caller: Caller): Promise<VmOutcome>;
  insertIso(node: NodeSpec, planned: PlannedVm, caller: Caller): Promise<VmOutcome>;
  adopt(node: NodeSpec, planned: PlannedVm, caller: Caller): Promise<VmOutcome>;
  changeLive(node: NodeSpec, planned: PlannedChange, caller: Caller): Promise<VmOutcome>;
  changeNetwork(
    node: NodeSpec,
    planned: PlannedVm,
    caller: Caller,
    isReachable: () => Promise<boolean>,
  ): Promise<VmOutcome>;
  changeCold(node: NodeSpec, planned: PlannedChange, caller: Caller, guest: GuestCallbacks): Promise<VmOutcome>;
}

export function createNodeMachines(options: NodeMachinesOptions): NodeMachines {
  const sessions = new Map<string, Promise<ProxmoxSession>>();
  const images = new Map<string, Promise<string>>();
  const workOn = async (node: NodeSpec, caller: Caller): Promise<VmContext> => {
    const { cluster, clock } = options;
    const { proxmox: vm } = node;

    // Validation has already checked that these fields are set.
    if (vm?.api === undefined || vm.host === undefined || vm.vmid === undefined)
      throw new IchorError('internal', `the virtual machine of ${node.name} is not managed by Ichor`);

    const { api, isoStorage: storage = DEFAULTS.isoStorage } = vm;
    const session = await cacheUnlessFailed(sessions, JSON.stringify(api), () => options.open(api));
    const { iso: url, hasGuestAgent } = options.imageOf(node);
    const { signal } = caller;
    const report = (message: string): void => caller.report(message);
    const content = vm.source === 'qcow2' ? 'import' : 'iso';
    const provide = (host: string): Promise<string> =>
      cacheUnlessFailed(images, JSON.stringify([api, host, storage, url]), () =>
        provideImage({ session, clock, report }, { host, storage, content, url }, signal),
      );

    return {
      cluster,
      clock,
      session,
      node,
      vm,
      host: vm.host,
      vmid: vm.vmid,
      hasGuestAgent,
      signal,
      report,
      provideImage: provide,
    };
  };

  return {
    look: async (node, signal) => observeVm(await workOn(node, { signal, report: () => undefined })),
    make: async (node, caller) => ensureVmRunning(await workOn(node, caller)),
    prepare: async (node, purpose, caller) => prepareFor(await workOn(node, caller), purpose),
    power: async (node, action, caller) => power(await workOn(node, caller), action),
    stop: async (node, planned, caller) => stopPlanned(await workOn(node, caller), planned),
    delete: async (node, planned, caller) => deletePlanned(await workOn(node, caller), planned),
    replaceSystemDisk: async (node, planned, caller) => replaceSystemDisk(await workOn(node, caller), planned),
    ejectIso: async (node, caller) => ejectIso(await workOn(node, caller)),
    insertIso: async (node, planned, caller) => insertIso(await workOn(node, caller), planned),
    adopt: async (node, planned, caller) => adopt(await workOn(node, caller), planned),
    changeLive: async (node, planned, caller) => changeLive(await workOn(node, caller), planned),
    changeNetwork: async (node, planned, caller, isReachable) =>
      changeNetwork(await workOn(node, caller), planned, isReachable),
    changeCold: async (node, planned, caller, guest) => changeCold(await workOn(node, caller), planned, guest),
  };
}

async function prepareFor(work: VmContext, purpose: 'replace' | 'delete'): Promise<VmOutcome> {
  const reading = await requireVm(work);
  const { host } = reading;

  // Someone may have taken a snapshot while the plan awaited confirmation.
  requireDeletable(work, reading, purpose === 'delete' ? 'vm' : 'disk');
  if (purpose === 'replace') await prepare(work, host);
  else await checkRights(work.session, { ...work, host, purpose }, (message) => work.report(message), work.signal);
  return retryIfLocked(reading) ?? ACCEPTED;
}

async function power(work: VmContext, action: PowerAction): Promise<void> {
  const { node, vmid, session, signal } = work;
  const { machine, host } = await requireVm(work);
  const { macs, uuid } = node.identity;
  const isNamed = machine.macs.some((mac) => macs.includes(mac)) || (uuid !== undefined && machine.uuid === uuid);
  if (machine.ofCluster !== undefined || !(isNamed || (machine.isOurs && machine.isCopy !== true)))
    throw new IchorError(
      'identity-mismatch',
      `VM ${vmid} on ${host} (${machine.name}) is not the machine of ${node.name}`,
      {
        hint: 'The VM was not touched. Check `proxmox.vmid` and `mac` in the cluster file.',
      },
    );

  if (!machine.isRunning) await (action === 'on' || action === 'reset' ? start(work, host) : undefined);
  else if (action === 'reset')
    await awaitVmTask(work, `resetting VM ${vmid} on ${host}`, await session.reset(host, vmid, { signal }));
  else if (action !== 'on') await stop(work, host, action === 'shutdown');
}

/** A failure is not cached, so the next caller retries. */
function cacheUnlessFailed<Value>(
  made: Map<string, Promise<Value>>,
  key: string,
  create: () => Promise<Value>,
): Promise<Value> {
  const value = onceFor(made, key, create);
  value.catch(() => made.delete(key));
  return value;
}
