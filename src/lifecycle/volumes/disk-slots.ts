/** A volume finds a Proxmox data disk through its slot. This check keeps Talos from creating the volume on another disk in that slot. */
import { hasIdentity } from '../../images/disks/identity.ts';
import { resolveDiskSelector } from '../../images/disks/selector.ts';
import { valueOf, type NodeObservation } from '../../observe/facts/observation.ts';
import { matchDataDisks } from '../../providers/proxmox/disks.ts';
import { dataDiskExpression, dataDiskSlot, qemuDiskLink } from '../../spec/data-disk.ts';
import type { Finding } from '../../spec/finding.ts';
import type { NodeSpec } from '../../spec/model.ts';
import { volumeNameOf } from '../../talos/volume-ids.ts';
import { findingAboutNode } from '../core/step/node-finding.ts';

/** A wrong slot is an error only if the volume is new or is being `recreated`, since Talos finds existing volumes by label. */
export function diskSlotFindings(node: NodeSpec, { facts }: NodeObservation, recreated?: string): readonly Finding[] {
  const machine = valueOf(facts.virtualMachine);
  const wanted = node.proxmox?.disks;
  if (machine?.kind !== 'there' || wanted === undefined) return [];

  const attached = matchDataDisks(wanted, machine.disks);
  const disks = valueOf(facts.disks);
  const existing = (valueOf(facts.volumes) ?? []).flatMap(({ id, location }) =>
    location === undefined || id === recreated ? [] : volumeNameOf(id),
  );

  return wanted.flatMap(({ name }, index) => {
    const slot = dataDiskSlot(index);
    const match = dataDiskExpression(name, index);
    const own = attached[index];
    if (own?.key === slot) return [];

    const other = machine.disks.find(({ key, wwn }) => key === slot && wwn === undefined);
    const takesOther =
      other !== undefined && disks?.some((disk) => hasIdentity(disk, qemuDiskLink(`drive-${slot}`))) !== false;
    const takesNone =
      own !== undefined &&
      own.wwn === undefined &&
      disks !== undefined &&
      resolveDiskSelector(match, { disks }).kind === 'none';
    if (!takesOther && !takesNone) return [];

    const why = takesOther ? `that slot holds ${other.serial ?? other.volume}` : `the disk is attached as ${own?.key}`;
    return node.volumes
      .filter(({ disk }) => disk.match === match)
      .map((volume) =>
        findingAboutNode(node, {
          severity: existing.includes(volume.name) ? 'warning' : 'error',
          rule: 'volume-disk-slot',
          message: `${node.name}: volume \`${volume.name}\` looks for the disk ${name} in ${slot}, but ${why}`,
          hint: 'List `proxmox.disks` in the order of their slots. Or attach the disk first, and give the volume the selector that `ichor discover` shows for it.',
        }),
      );
  });
}
