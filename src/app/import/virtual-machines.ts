/** Finds the Proxmox VM of each imported node. Changes nothing. */
import { IchorError } from '../../base/errors.ts';
import type { ProxmoxSession } from '../../providers/proxmox/port.ts';
import type { MachineConfig } from '../../spec/import/machine-configs.ts';
import type { ImportNote } from '../../spec/import/note.ts';

interface RunningVm {
  readonly vmid: number;
  readonly host: string;
  /** The VM's SMBIOS UUID and MACs, in lower case. */
  readonly hardwareIds: readonly string[];
}

/** Sets `proxmox.vmid` and `proxmox.node` on each node that matches exactly one running VM. Adds a note for every other node. */
export async function withVirtualMachines(
  configs: readonly MachineConfig[],
  session: ProxmoxSession,
  signal: AbortSignal,
): Promise<{ readonly configs: readonly MachineConfig[]; readonly notes: readonly ImportNote[] }> {
  const { running, notes } = await readVms(session, signal);
  const placed = configs.map((config) => {
    const { facts = {} } = config;
    const hardwareIds = [facts.uuid ?? [], facts.macs ?? []].flat().map((mark) => mark.toLowerCase());
    const matches = hardwareIds.map((mark) => running.filter((vm) => vm.hardwareIds.includes(mark)));
    const [vm] = matches.find(({ length }) => length === 1) ?? [];
    if (vm !== undefined)
      return { ...config, facts: { ...facts, values: { ...facts.values, proxmox: { node: vm.host, vmid: vm.vmid } } } };

    const reason =
      matches.flat().length > 0
        ? 'several running VMs have the UUID or MAC of this node: set `proxmox.vmid` and `proxmox.node` yourself'
        : 'no running VM has the UUID or MAC of this node. If the node is a VM, grant the token VM.Audit on that VM';
    notes.push({ kind: 'check', place: config.file, what: 'no VM on Proxmox', reason });

    return config;
  });

  return { configs: placed, notes };
}

/** Lists the running VMs. Stopped VMs are skipped, because a VM restored from a backup has the same UUID and MACs as the original. */
async function readVms(session: ProxmoxSession, signal: AbortSignal) {
  const running: RunningVm[] = [];
  const notes: ImportNote[] = [];
  const silentHosts = new Set<string>();

  for (const { vmid, host } of await session.machines({ signal })) {
    try {
      if (silentHosts.has(host) || !(await session.status(host, vmid, { signal })).isRunning) continue;
      const hardwareIds = Object.entries((await session.config(host, vmid, { signal })) ?? {})
        .filter(([key]) => /^(smbios1|net\d+)$/.test(key))
        .flatMap(([, value]) => String(value).toLowerCase().split(/[,=]/));
      running.push({ vmid, host, hardwareIds });
    } catch (reason) {
      if (!(reason instanceof IchorError) || signal.aborted) throw reason;

      if (reason.code === 'unreachable' || reason.code === 'deadline') silentHosts.add(host);
      notes.push({
        kind: 'check',
        place: `Proxmox host ${host}`,
        what: 'not all VMs were read',
        reason: reason.message,
      });
    }
  }

  return { running, notes };
}
