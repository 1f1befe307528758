/** Updates a simulated machine's hardware to match its VM. A disk keeps its content while it is backed by the same Proxmox volume. */
import type { BootImage, MachineDefinition } from '../definition.ts';
import { foreignContent } from '../machine/foreign-disk.ts';
import { metaOfMedium } from '../machine/meta-network.ts';
import { machineOf, updateMachine, type Turn } from '../machine/turn.ts';
import { wipeDisk, wipeSystemDisk } from '../machine/wipe.ts';
import { currentDiskName } from '../machine/disk-names.ts';

/** `lost` lists the kernel names of disks whose volumes were detached. */
export function updateHardware(turn: Turn, defined: MachineDefinition, lost: readonly string[]): void {
  const current = (name: string): string => currentDiskName(machineOf(turn), name);
  const definition = { ...defined, disks: defined.disks.map((disk) => ({ ...disk, name: current(disk.name) })) };
  const gone = lost.map(current);
  if (gone.includes(machineOf(turn).installation?.disk ?? '')) wipeSystemDisk(turn);
  for (const disk of gone) wipeDisk(turn, disk);
  const { definition: before, power } = machineOf(turn);

  // The cloud-init drive is written when the VM starts.
  const addresses = power ? before.addresses : definition.addresses;
  const isSame = JSON.stringify(addresses) === JSON.stringify(before.addresses);

  // The EFI disk keeps its keys, whatever image the VM gets later.
  const firmware = before.hasSecureBoot === true && { hasSecureBoot: true };
  updateMachine(turn, { definition: { ...definition, ...firmware, addresses }, ...(!isSame && { leases: addresses }) });
  if (definition.media !== undefined) registerImage(turn, definition.media);
}

/** Copies a disk image onto a disk, which yields an installed Talos without a config. EPHEMERAL is created once a config arrives. */
export function copyImage(turn: Turn, definedName: string, image: BootImage): void {
  const name = currentDiskName(machineOf(turn), definedName);
  const { definition, contents } = machineOf(turn);
  const disk = definition.disks.find((one) => one.name === name);
  if (disk === undefined) return;

  const { format, partitions } = foreignContent(disk, { kind: 'talos', talos: image.talos }, turn.world.seed);
  const copied = partitions
    .filter(({ label }) => label !== 'EPHEMERAL')
    .map((partition) => (partition.label === 'STATE' ? { ...partition, content: '' } : partition));
  updateMachine(turn, {
    contents: { ...contents, [name]: { format, partitions: copied } },
    meta: metaOfMedium(image.meta),
    installation: { disk: name, current: image, images: [] },
  });
  registerImage(turn, image);
}

function registerImage(turn: Turn, { schematic, extensions = [], kernelArgs = [] }: BootImage): void {
  if (schematic === undefined || schematic in turn.world.images) return;
  turn.world = { ...turn.world, images: { ...turn.world.images, [schematic]: { extensions, kernelArgs } } };
}
