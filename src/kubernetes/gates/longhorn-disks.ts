/**
 * Judges whether Longhorn can lose a disk, and words the cure. Longhorn does not repair itself after a wipe: it keeps the disk's old UUID, and by
 * default rebuilds no detached volume (longhorn-manager v1.12.0, controller/node_controller.go and controller/volume_controller.go).
 */
import { shellWord } from '../../base/shell-word.ts';
import {
  isBroken,
  longhornDisks,
  losingLastReplica,
  replicatedVolumes,
  type LonghornDisk,
  type ReplicaPlace,
  type ReplicatedVolume,
} from '../drain/longhorn.ts';
import type { KubernetesCallOptions, ObjectServer } from '../port.ts';

export interface Longhorn {
  readonly disks: readonly LonghornDisk[];
  readonly volumes: readonly ReplicatedVolume[];
}

export interface LonghornWait {
  readonly why: string;
  readonly hint?: string | undefined;
}

export async function readLonghorn(server: ObjectServer, options: KubernetesCallOptions): Promise<Longhorn> {
  const list = (plural: string) => server.list({ apiVersion: 'longhorn.io/v1beta2', plural }, options);
  const [nodes, volumes, replicas] = await Promise.all([list('nodes'), list('volumes'), list('replicas')]);
  const disks = longhornDisks(nodes, replicas);
  return { disks, volumes: replicatedVolumes(volumes, replicas, disks) };
}

/** True if there is such a disk, and each is broken, so that losing them costs no replica. */
export function areAllBroken(disks: readonly LonghornDisk[]): boolean {
  return disks.length > 0 && disks.every(isBroken);
}

export function whyWipeWaits(longhorn: Longhorn, isWiped: (place: ReplicaPlace) => boolean): LonghornWait | undefined {
  const { disks, volumes } = longhorn;
  if (areAllBroken(disks.filter(isWiped))) return undefined;
  const other = whyDiskNotReady({ volumes, disks: disks.filter((disk) => !isWiped(disk)) });
  const last = losingLastReplica(volumes, isWiped);
  if (other !== undefined || last.length === 0) return other;
  const idle = last.filter(({ isIdle }) => isIdle);
  return {
    why: `the wipe would take the last complete replica of ${last.map(({ name }) => name).join(', ')}`,
    hint: `Each needs a replica on another disk; raise its replica count if that is 1.${idle.length === 0 ? '' : ` ${rebuildHint(idle, disks)}`}`,
  };
}

/** Names one disk, a broken one first. The disks of a removed node never return, so they are no reason to wait. */
export function whyDiskNotReady({ disks, volumes }: Longhorn): LonghornWait | undefined {
  const awaited = disks.filter(({ notReady, isNodeGone }) => notReady !== undefined && !isNodeGone);
  const disk = awaited.find(isBroken) ?? awaited[0];
  if (disk === undefined) return undefined;
  return {
    why: `Longhorn cannot use ${disk.path} of ${disk.node}: "${disk.notReady?.message}"`,
    hint: isBroken(disk) ? registerHint(disk, volumes) : undefined,
  };
}

export function rebuildHint(volumes: readonly ReplicatedVolume[], [disk]: readonly LonghornDisk[]): string {
  const commands = volumes.map(({ name, id = name }) =>
    patch(disk, `volumes.longhorn.io ${shellWord(id)}`, { offlineRebuilding: 'enabled' }),
  );
  return withCommands('Start the applications, or let Longhorn rebuild their volumes while detached:', commands);
}

/** A disk that is merely unmounted gets the same reason as a wiped one, so a replica may go only if its volume has a sound one elsewhere. */
function registerHint(disk: LonghornDisk, volumes: readonly ReplicatedVolume[]): string {
  const place = `${disk.path} of ${disk.node}`;
  const stranded = volumes.filter(
    ({ id, replicas }) =>
      disk.replicas.some(({ volume }) => volume === id) && replicas.every(({ isInDoubt }) => isInDoubt),
  );
  if (stranded.length > 0)
    return `Delete no replica in ${place}: no Ready disk has one of ${stranded.map(({ name }) => name).join(', ')}. Bring back a disk with that data. If there is none, replace the volume from a backup.`;
  const set = (spec: object | null): string =>
    patch(disk, `nodes.longhorn.io ${shellWord(disk.node)}`, { disks: { [disk.name]: spec } });
  const stale = disk.replicas.map(({ name }) => shellWord(name)).join(' ');
  return [
    withCommands(`If ${place} was wiped, register it again. Repeat a command that Longhorn refuses while it syncs:`, [
      set({ allowScheduling: false }),
      ...(stale === '' ? [] : [`${kubectl(disk)} delete replicas.longhorn.io ${stale}`]),
      set(null),
    ]),
    withCommands("Unless the Node's annotation has brought the disk back after a minute, add it:", [
      set({ ...disk.spec, allowScheduling: true, evictionRequested: false }),
    ]),
  ].join('\n');
}

function kubectl(disk: LonghornDisk | undefined): string {
  return `kubectl -n ${shellWord(disk?.namespace ?? 'longhorn-system')}`;
}

function patch(disk: LonghornDisk | undefined, object: string, spec: object): string {
  return `${kubectl(disk)} patch ${object} --type merge -p ${shellWord(JSON.stringify({ spec }))}`;
}

/** The backticks keep a command on one line in a terminal. */
function withCommands(lead: string, commands: readonly string[]): string {
  return [lead, ...commands.map((command) => `\`${command}\``)].join('\n    ');
}
