/** Gives a node that `ichor add` writes the data volume of its peers. Adding it to the install disk later takes a wipe. */
import { DATA_DISK_CLASS, DATA_VOLUME_CLASS, ephemeralSizeOn, spareDisk } from '../../app/onboarding/data-volume.ts';
import { LOCAL_PATH_VOLUME } from '../../catalog/features/local-path.ts';
import type { Fields } from '../../base/record.ts';
import { resolveInstallTarget } from '../../lifecycle/volumes/index.ts';
import type { Survey } from '../../observe/discovery/survey.ts';
import type { ObservedDisk } from '../../observe/facts/observation.ts';
import type { NewNode } from '../../spec/edit-nodes.ts';
import type { Cluster, NodeSpec, Volume } from '../../spec/model.ts';
import { takesWorkloads } from '../../spec/node-features.ts';
import type { EffectiveConfig } from '../../talos/effective/effective-config.ts';
import { diskSummary } from '../onboarding/machines.ts';
import type { Prompts } from '../onboarding/prompts.ts';

export interface ResolvedNode {
  readonly spec: NodeSpec;
  readonly config: EffectiveConfig | undefined;
}

interface Addition {
  readonly cluster: Cluster;
  /** Undefined if the machine was not contacted. */
  readonly machine?: Survey;
  readonly prompts?: Prompts;
  readonly resolve: (entry: NewNode) => Promise<ResolvedNode | undefined>;
}

export interface EntryWithVolume {
  readonly entry: NewNode;
  /** Says which disk the volume takes, or that the node has none. */
  readonly note?: string;
}

/** Room for the partitions that Talos puts before EPHEMERAL. */
const BOOT_PARTITIONS_BYTES = 3n * 2n ** 30n;

/** Uses only the classes that `ichor init` writes, and takes a second disk only if a person chooses it. */
export async function withDataVolume(entry: NewNode, addition: Addition): Promise<EntryWithVolume> {
  const { cluster, machine, resolve } = addition;
  if (!cluster.nodes.some(dataVolumeOf)) return { entry };

  const { spec, config } = (await resolve(entry)) ?? {};
  if (spec === undefined || !takesWorkloads(cluster, spec)) return { entry };

  const target = machine && config && resolveInstallTarget(config.install, machine.disks);
  const disk = target?.kind === 'found' ? target.disk : undefined;
  const inherited = dataVolumeOf(spec);
  if (inherited !== undefined) {
    if (disk === undefined || !isOnInstallDisk(inherited)) return { entry };

    return { entry, note: neededBytes(spec) <= disk.sizeBytes ? installDiskNote(disk) : noRoomNote(entry.name, disk) };
  }

  const canChoose = disk !== undefined && machine?.systemDisk === undefined && spec.classes.length === 0;
  const chosen = canChoose
    ? ((await onSecondDisk(entry, disk, addition)) ?? (await onInstallDisk(entry, disk, spec, addition)))
    : undefined;

  return chosen ?? { entry, note: missingVolumeNote(entry.name) };
}

async function onSecondDisk(
  entry: NewNode,
  installDisk: ObservedDisk,
  { cluster, machine, prompts, resolve }: Addition,
): Promise<EntryWithVolume | undefined> {
  const spare = machine && spareDisk(machine, installDisk);
  if (spare === undefined || prompts === undefined || !usesClass(cluster, DATA_DISK_CLASS)) return undefined;

  // A class that was edited to select disks itself might take one that the question does not show.
  const volumes = (await resolve(inClass(entry, DATA_DISK_CLASS)))?.spec.volumes ?? [];
  const selectsNoDisk = volumes.every(
    (volume) => Object.keys(volume.disk).length === 0 || (isOnInstallDisk(volume) && volume.name !== LOCAL_PATH_VOLUME),
  );
  if (!selectsNoDisk) return undefined;

  const isChosen = await prompts.select(`Data volume on ${diskSummary(spare.disk)}`, [
    ['No, leave that disk unchanged', false],
    ['Yes, overwrite that disk', true],
  ]);
  if (!isChosen) return undefined;

  return {
    entry: inClass(entry, DATA_DISK_CLASS, { volumes: { [LOCAL_PATH_VOLUME]: { disk: spare.selector } } }),
    note: `The data volume overwrites ${spare.disk.devPath}.`,
  };
}

/** If the class does not fit as it is, the node gets the smaller EPHEMERAL that `ichor init` would give it. */
async function onInstallDisk(
  entry: NewNode,
  disk: ObservedDisk,
  without: NodeSpec,
  { cluster, resolve }: Addition,
): Promise<EntryWithVolume | undefined> {
  const maxSize = ephemeralSizeOn(disk);
  if (maxSize === undefined || !usesClass(cluster, DATA_VOLUME_CLASS)) return undefined;

  const isElsewhere = (volume: Volume): boolean =>
    !isOnInstallDisk(volume) && !without.volumes.some(({ name }) => name === volume.name);

  for (const own of [{}, { volumes: { EPHEMERAL: { maxSize } } }]) {
    const candidate = inClass(entry, DATA_VOLUME_CLASS, own);
    const spec = (await resolve(candidate))?.spec;
    if (spec === undefined || dataVolumeOf(spec) === undefined || spec.volumes.some(isElsewhere)) return undefined;
    if (neededBytes(spec) <= disk.sizeBytes) return { entry: candidate, note: installDiskNote(disk) };
  }

  return undefined;
}

/** EPHEMERAL comes first on the disk, and grows to its limit. */
function neededBytes({ volumes }: NodeSpec): bigint {
  return volumes
    .filter(isOnInstallDisk)
    .map(({ kind, minSizeBytes = 0n, maxSizeBytes = minSizeBytes }) =>
      kind === 'system' ? maxSizeBytes : minSizeBytes,
    )
    .reduce((sum, bytes) => sum + bytes, BOOT_PARTITIONS_BYTES);
}

function isOnInstallDisk({ kind, disk }: Volume): boolean {
  return disk.match === 'system_disk' || (kind === 'system' && Object.keys(disk).length === 0);
}

function dataVolumeOf({ volumes }: NodeSpec): Volume | undefined {
  return volumes.find(({ name }) => name === LOCAL_PATH_VOLUME);
}

function usesClass({ nodes }: Cluster, name: string): boolean {
  return nodes.some(({ classes }) => classes.includes(name));
}

function inClass(entry: NewNode, name: string, own: Fields = {}): NewNode {
  return { ...entry, fields: { role: entry.fields['role'], class: name, ...entry.fields, ...own } };
}

function installDiskNote({ devPath }: ObservedDisk): string {
  return `The data volume shares the install disk, ${devPath}, with Talos.`;
}

function noRoomNote(node: string, { devPath }: ObservedDisk): string {
  return `The volumes that ${node} inherits do not fit on ${devPath}. Before you run \`ichor apply\`, give the node a smaller \`volumes.EPHEMERAL.maxSize\` or another class.`;
}

function missingVolumeNote(node: string): string {
  return `Unlike other nodes, ${node} has no volume \`${LOCAL_PATH_VOLUME}\`, so its PVCs would be stored on EPHEMERAL. Add that volume to its entry before you run \`ichor apply\`. Adding it to the install disk later requires a wipe.`;
}
