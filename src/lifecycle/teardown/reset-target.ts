/** Resolves what a reset wipes: the targets that the user names, and everything that Talos wipes along with them. */
import { decimalSize } from '../../base/byte-size.ts';
import { IchorError } from '../../base/errors.ts';
import { hasIdentity } from '../../images/disks/identity.ts';
import {
  valueOf,
  type NodeObservation,
  type ObservedDisk,
  type ObservedVolume,
} from '../../observe/facts/observation.ts';
import { directoryVolumes } from '../../observe/facts/volumes.ts';
import { requireFact } from '../../observe/facts/required-fact.ts';
import { NOTHING_CHANGED } from '../../base/no-change.ts';

export interface Target {
  /** `volumes`, `disks` and `systemDisk` are the targets in the Talos request. */
  readonly volumes: readonly string[];
  readonly disks: readonly string[];
  readonly systemDisk: boolean;
  /** `lostDisks` and `lostVolumes` list everything that is erased, including the volumes on erased disks. */
  readonly lostDisks: readonly string[];
  readonly lostVolumes: readonly string[];
  /** Display names for the step's title. */
  readonly names: readonly string[];
  readonly losses: readonly string[];
  readonly confirm: readonly string[];
}

/**
 * When Talos wipes the system disk, it also wipes every disk that holds one of these volumes (siderolabs/talos pkg/machinery/resources/block
 * GetSystemDiskPaths). Since 1.14 the last four can have their own partitions.
 */
export const SYSTEM_VOLUMES: readonly string[] = ['STATE', 'EPHEMERAL', 'ETCD', 'KUBELET', 'CRI', 'LOG'];

export function findTarget(seen: NodeObservation, what: readonly string[]): Target {
  const found = what.map((name) => resolveTargetName(seen, name));
  const systemDisk = found.some((target) => target.systemDisk === true);
  const volumes = found.flatMap((target) => target.volume ?? []);
  if (systemDisk && volumes.length > 0)
    throw new IchorError('invalid-input', `${volumes.join(', ')} and system-disk cannot be reset together`, {
      hint: 'The system disk is wiped completely. To wipe a volume on another disk too, specify that disk.',
    });

  const disks = [...new Set(found.flatMap((target) => target.disk ?? []))];
  const systemPath = systemDisk ? valueOf(seen.facts.systemDisk)?.devPath : undefined;
  const alsoWiped = systemPath === undefined ? [] : disksWipedWithSystemDisk(seen, [systemPath, ...disks]);
  const otherDisks = [...disks, ...alsoWiped.flatMap(({ disk }) => disk ?? [])];
  const lostDisks = systemPath === undefined ? otherDisks : [systemPath, ...otherDisks];
  const onDisks = lostDisks.length === 0 ? [] : volumesOf(seen).filter(({ disk = '' }) => lostDisks.includes(disk));
  const lostVolumes = [...new Set([...volumes, ...onDisks.map(({ id }) => id)])];
  const directories = lostVolumes.includes('EPHEMERAL') ? directoryVolumes(volumesOf(seen)) : [];

  return {
    volumes,
    disks,
    systemDisk,
    lostDisks,
    lostVolumes,
    names: [...(systemDisk ? ['the system disk'] : []), ...volumes, ...otherDisks],
    losses: [...found, ...alsoWiped]
      .map(({ loss }) => loss)
      .concat(directories.map((id) => `the directory volume ${id}`)),
    confirm: [...new Set([...found, ...alsoWiped].map(({ confirm }) => confirm))],
  };
}

/** The disks other than `named` that Talos wipes along with the system disk. */
function disksWipedWithSystemDisk(seen: NodeObservation, named: readonly string[]): readonly ResolvedTarget[] {
  const volumes = volumesOf(seen).filter(({ id, phase }) => SYSTEM_VOLUMES.includes(id) && phase !== 'undeclared');
  const paths = new Set(volumes.flatMap(({ disk }) => (disk === undefined || named.includes(disk) ? [] : disk)));

  return [...paths].map((path) => {
    const found = resolveTargetName(seen, path);
    const ids = volumes.filter(({ disk }) => disk === path).map(({ id }) => id);
    return {
      ...found,
      loss: `${found.loss} (Talos wipes it with the system disk, because it has ${ids.join(' and ')})`,
    };
  });
}

function volumesOf({ node, facts }: NodeObservation): readonly ObservedVolume[] {
  if (facts.volumes.kind === 'read') return facts.volumes.value;
  throw new IchorError('unreachable', `Ichor cannot tell what ${node} would lose: ${facts.volumes.why}`, {
    hint: `${NOTHING_CHANGED} Run this again.`,
  });
}

interface ResolvedTarget {
  readonly volume?: string;
  readonly disk?: string;
  readonly systemDisk?: true;
  readonly loss: string;
  readonly confirm: string;
}

function resolveTargetName(seen: NodeObservation, name: string): ResolvedTarget {
  const disks = valueOf(seen.facts.disks) ?? [];
  const systemPath = valueOf(seen.facts.systemDisk)?.devPath;
  const disk = disks.find(
    (one) => one.devPath === (name === 'system-disk' ? systemPath : fullPath(name)) || hasIdentity(one, name),
  );
  if (disk !== undefined || name === 'system-disk')
    requireFact(seen.facts.systemDisk, `the system disk of ${seen.node}`);
  if (disk !== undefined) {
    const known = { loss: diskText(disk), confirm: `${seen.node}/${disk.name}` };
    if (disk.devPath !== systemPath) return { disk: disk.devPath, ...known };
    if (name === 'system-disk') return { systemDisk: true, ...known };
    throw new IchorError('refused', `${name} is the system disk of ${seen.node}`, {
      hint: `${NOTHING_CHANGED} To wipe the system disk, specify \`system-disk\`.`,
    });
  }

  const volume = (valueOf(seen.facts.volumes) ?? []).find(
    ({ id }) => [name, `u-${name}`, `r-${name}`, `s-${name}`].includes(id) && id !== 'META',
  );

  // A reset cannot target a partition that no config document declares.
  const isOfContainer = volume?.type === 'directory' && (volume.id === 'STATE' || volume.id === 'EPHEMERAL');
  if (isOfContainer || (volume?.location !== undefined && volume.phase !== 'undeclared'))
    return { volume: volume.id, loss: volumeLoss(seen.node, volume.id), confirm: consentSubject(seen.node, volume.id) };

  requireFact(seen.facts.disks, `the disks of ${seen.node}`);
  const volumes = requireFact(seen.facts.volumes, `the volumes of ${seen.node}`).flatMap(({ id, location }) =>
    location === undefined || id === 'META' ? [] : id,
  );
  throw new IchorError('not-found', `${seen.node} has nothing called ${name} that could be wiped`, {
    hint: `The node has the volumes ${volumes.join(', ')}, the disks ${disks.map(({ devPath }) => devPath).join(', ')}, and \`system-disk\`.`,
  });
}

function fullPath(name: string): string {
  return name.startsWith('/dev/') ? name : `/dev/${name}`;
}

function diskText({ devPath, model, sizeBytes, foreign = [], contents, isUnread }: ObservedDisk): string {
  const size = decimalSize(sizeBytes);
  const found = [...new Set([...foreign, ...contents])];
  const on = isUnread === true ? 'unknown content' : found.join(', ') || 'nothing on it';
  return `${devPath} (${[model, size].filter((part) => part !== undefined).join(', ')}) with ${on}`;
}

function volumeLoss(node: string, id: string): string {
  if (id === 'STATE') return `the config of ${node} (STATE)`;
  if (id === 'EPHEMERAL') return `images, logs and pod data on ${node} (EPHEMERAL)`;
  return id === 'ETCD' ? `the etcd data of ${node} (ETCD)` : `the data on ${id}`;
}

/** The `--confirm` subject for erasing a volume. The node's name covers system volumes; any other volume must be named. */
function consentSubject(node: string, id: string): string {
  return /^[A-Z]+$/.test(id) ? node : `${node}/${id}`;
}
