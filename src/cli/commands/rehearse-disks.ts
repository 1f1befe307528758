/** Where a rehearsal's disks differ from what the file says. */
import { configOf } from '../../render/configured.ts';
import { machinesFor } from '../../sim/from-cluster.ts';
import type { Cluster, NodeSpec } from '../../spec/model.ts';
import { matchesAnyDisk } from '../../talos/effective/storage.ts';
import type { IchorContext } from '../context.ts';
import { say } from '../output.ts';

/** An empty selector suffices to run a node with data disks, but not to install one. A rehearsal always installs, and knows the system disk. */
export function withSimulatedInstallDisks(context: IchorContext, cluster: Cluster): Cluster {
  const isOpen = (node: NodeSpec): boolean =>
    node.proxmox?.api === undefined && matchesAnyDisk(configOf(cluster, node)?.install ?? { kind: 'none' });
  if (!cluster.nodes.some(isOpen)) return cluster;

  const machines = machinesFor(cluster);
  const nodes = cluster.nodes.map((node, index) => {
    const [system, ...others] = machines[index]?.disks ?? [];
    if (!isOpen(node) || system?.wwid === undefined || others.length === 0) return node;

    say(
      context,
      `A sample WWID selects the install disk of ${node.name}. Its selector matches any disk, and its volumes need a second one: an installed node runs like that, but a real install is refused until \`install.disk\` selects one disk.`,
    );

    return { ...node, install: { ...node.install, disk: { wwid: system.wwid } } };
  });

  return { ...cluster, nodes };
}

/** The storage in the rendered configs that simulated machines accept, but do not build. */
export function unsimulatedStorage(cluster: Cluster): readonly string[] {
  const documents = cluster.nodes.flatMap((node) => configOf(cluster, node)?.documents?.() ?? []);
  const names = documents.flatMap(({ kind, name }) => {
    if (kind === 'RAIDArrayConfig') return 'RAID arrays';
    if (kind === 'LVMVolumeGroupConfig' || kind === 'LVMLogicalVolumeConfig') return 'LVM';
    return kind === 'VolumeConfig' && name === 'IMAGECACHE' ? 'the image cache' : [];
  });

  return [...new Set(names)];
}
