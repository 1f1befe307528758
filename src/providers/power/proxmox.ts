/**
 * Power control for a node's VM. There is no boot control, since Proxmox has no one-time boot; a VM with an empty disk falls through to its
 * ISO.
 */
import { IchorError } from '../../base/errors.ts';
import type { NodeSpec } from '../../spec/model.ts';
import type { NodeMachines, PowerAction } from '../proxmox/machines.ts';
import type { PowerMethod } from './port.ts';

export function createProxmoxPower(node: NodeSpec, machines: NodeMachines): PowerMethod {
  const order = (action: PowerAction) => (signal: AbortSignal) =>
    machines.power(node, action, { signal, report: () => undefined });
  return {
    name: 'proxmox',
    async read(signal) {
      const vm = await machines.look(node, signal);
      if (vm.kind !== 'there' || vm.host === undefined)
        throw new IchorError('not-found', `Proxmox shows no VM ${vm.vmid} for ${node.name}`, {
          hint: vm.kind === 'there' ? 'The token lacks permission to see the VM.' : '`ichor apply` creates the VM.',
        });

      return {
        state: vm.isRunning ? 'on' : 'off',
        detail: `VM ${vm.vmid} on ${vm.host}`,
        host: vm.host,
        machine: { uuid: vm.uuid, macs: vm.macs, isPinned: vm.isOurs || undefined },
      };
    },
    on: order('on'),
    off: order('off'),
    shutDown: order('shutdown'),
  };
}
