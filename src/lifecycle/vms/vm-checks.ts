/** Findings about the nodes' VMs, from the facts that Proxmox reports. */
import { nodeIn, valueOf, type NodeObservation, type Observation } from '../../observe/facts/observation.ts';
import type { FoundMachine } from '../../providers/proxmox/machines.ts';
import { byRule } from '../../reference/rules/rules.ts';
import type { Finding } from '../../spec/finding.ts';
import type { Cluster, NodeSpec } from '../../spec/model.ts';
import { findingAboutNode } from '../core/step/node-finding.ts';

/** Reports control plane snapshots, and VMs that Ichor did not create and leaves for their owner to decide on. */
export function machineFindings(node: NodeSpec, observed: NodeObservation): readonly Finding[] {
  const machine = valueOf(observed.facts.virtualMachine);
  if (machine?.kind !== 'there') return [];
  if (observed.reached.kind === 'unreachable' && !matchesSpec(node, machine))
    return [
      findingAboutNode(node, {
        ...byRule('foreign-vm'),
        message: `${node.name}: the virtual machine ${machine.vmid} exists${machine.name === undefined ? ', and the token has no permission to see it' : ` on ${machine.host}, called ${machine.name}`}; Ichor did not create it`,
        hint: 'The VM is not changed. Choose another `proxmox.vmid`. If it is the right VM, set its MAC address as `mac` and adopt it.',
      }),
    ];

  if (machine.snapshot === undefined || node.role !== 'controlplane') return [];

  return [
    findingAboutNode(node, {
      ...byRule('vm-snapshot'),
      message: `${node.name}: its virtual machine has the snapshot ${machine.snapshot}, and a rollback to it would bring old etcd data back`,
      hint: 'Remove the snapshot in Proxmox. To back up etcd, use `ichor backup`.',
    }),
  ];
}

/** Groups unreadable VMs by error, since one token or server is usually the cause for all. */
export function unseenMachines(cluster: Cluster, observation: Observation): readonly Finding[] {
  const names = new Map<string, string[]>();
  for (const { name, proxmox } of cluster.nodes) {
    const fact = nodeIn(observation, name)?.facts.virtualMachine;
    if (proxmox?.api === undefined || fact === undefined || fact.kind === 'read') continue;
    names.set(fact.why, [...(names.get(fact.why) ?? []), name]);
  }

  return [...names].map(([why, nodes]) => {
    const where = cluster.originOf(['nodes', nodes[0] ?? '', 'proxmox'])?.where;
    return {
      ...byRule('vm-unread'),
      message: `Ichor cannot check the virtual machines of ${nodes.join(', ')}: ${why}`,
      where,
    };
  });
}

/** True if the node's VM is off or not created yet, so that it is not expected to answer. */
export function isOff({ facts }: NodeObservation): boolean {
  const machine = valueOf(facts.virtualMachine);
  return machine?.kind === 'absent' || (machine?.kind === 'there' && !machine.isRunning);
}

/** True if this is the spec's machine, even if another program or person created it. */
function matchesSpec(node: NodeSpec, machine: FoundMachine): boolean {
  const hasUuid = machine.uuid !== undefined && machine.uuid === node.identity.uuid;
  return machine.isOurs || hasUuid || machine.macs.some((mac) => node.identity.macs.includes(mac));
}
