/** A simulated worker whose PVC `default/notes` lies on a data disk, with spare disks to take its place. */
import { sleep } from '../../src/base/system.ts';
import { machineOf, updateMachine } from '../../src/sim/machine/turn.ts';
import { replaceFolder } from '../../src/sim/machine/written-files.ts';
import { backedUpWorld, deployWithClaim, fileWithBackups, passNight, setFiles } from './backed-up-volumes.ts';
import { FILE } from './edited-cluster.ts';
import type { OperatorWorld, WorldOptions } from './example-world.ts';

export const NODE = 'w-1';
export const FOLDER = 'pvc-1111_default_notes';
export const SPARES = ['NEW', 'NEWER', 'NEWEST'];

export function withDisk(serial: string): string {
  const volumes = `volumes: { local-path-provisioner: { minSize: 1GiB, disk: { serial: ${serial} } } }`;

  return fileWithBackups('', FILE.replace('w-1: {', `w-1: { ${volumes},`));
}

/** Last night's backup has `good`. */
export async function backedUpOnDataDisk(): Promise<OperatorWorld> {
  const spares = SPARES.map((serial, index) => ({
    name: `nvme${index}n1`,
    serial,
    sizeBytes: 2 ** 37,
    transport: 'nvme' as const,
  }));
  const machine: WorldOptions['machine'] = (made) => ({ ...made, disks: [...made.disks, ...spares] });

  const world = await backedUpWorld(withDisk('OLD'), { machine });
  setFiles(world, NODE, deployWithClaim(world, NODE, 'notes'), { note: 'good' });
  await passNight(world, NODE);

  return world;
}

/** The node boots without the disk. */
export async function unplugDisk({ simulation, clock }: OperatorWorld, serial = 'OLD'): Promise<void> {
  const disk = serial === 'OLD' ? 'sdb' : `nvme${SPARES.indexOf(serial)}n1`;
  simulation.fault(NODE, { kind: 'disk-missing', disk });
  simulation.fault(NODE, { kind: 'restart' });

  await clock.run(sleep(clock, 10 * 60_000));
}

/** What a blank disk leaves that the volume's selector still matches. */
export function blankDisk(world: OperatorWorld): void {
  world.simulation.act(NODE, (turn) =>
    updateMachine(turn, { writtenFiles: replaceFolder(machineOf(turn), '/var/mnt/local-path-provisioner', {}) }),
  );
}

export function deleteVolume(world: OperatorWorld, id = '1111'): Promise<void> {
  const volume = { apiVersion: 'v1', plural: 'persistentvolumes', name: `pvc-${id}` };

  return world.withKubernetes(async ({ objects }) =>
    objects.remove(volume, String((await objects.get(volume))?.metadata['uid'])),
  );
}
