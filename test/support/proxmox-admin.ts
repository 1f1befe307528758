/** A person at Proxmox' own interface, beside Ichor. */
import type { SimulatedProxmox } from '../../src/sim/proxmox/proxmox.ts';

export type VmConfig = Readonly<Record<string, string>>;

export function proxmoxAdmin(proxmox: SimulatedProxmox | undefined, host = 'atlas') {
  const call = async (method: string, path: string, form: VmConfig = {}) => {
    const authorization = 'PVEAPIToken=a@pve!b=00000000-0000-4000-8000-000000000000';
    const reply = await proxmox?.answer({ method, path, form: new URLSearchParams(form).toString(), authorization });
    if (method !== 'GET' && reply?.status !== 200) throw new Error(reply?.reason);
    return JSON.parse(reply?.body ?? '{}').data;
  };
  return {
    call,
    /** Null when there is no such VM. */
    config: (vmid: number): Promise<VmConfig> => call('GET', `/nodes/${host}/qemu/${vmid}/config?current=1`),
    set: (vmid: number, form: VmConfig) => call('POST', `/nodes/${host}/qemu/${vmid}/config`, form),
    snapshot: (vmid: number, snapname: string) => call('POST', `/nodes/${host}/qemu/${vmid}/snapshot`, { snapname }),
    replicate: (vmid: number) => call('POST', '/cluster/replication', { id: `${vmid}-0` }),
    manage: (vmid: number) => call('POST', '/cluster/ha/resources', { sid: `vm:${vmid}` }),
  };
}
