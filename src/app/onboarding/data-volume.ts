/** Proposes a data volume on the install disk or on a second one. After the install, making room on the install disk erases EPHEMERAL. */
import type { Fields } from '../../base/record.ts';
import { LOCAL_PATH_VOLUME } from '../../catalog/features/local-path.ts';
import type { Survey } from '../../observe/discovery/survey.ts';
import { hasNoKnownContent } from '../../observe/facts/disks.ts';
import type { ObservedDisk } from '../../observe/facts/observation.ts';
import type { NewNode } from '../../spec/edit-nodes.ts';
import { diskOptions, type DiskOption } from './install-disks.ts';
import { schedulesOnControlPlanes, type ClusterProposal, type NodeProposal } from './proposal.ts';

/** Largest first. A disk below the last row is not divided: `ichor plan` would call it too small for images and storage. */
const LAYOUTS = [
  { diskGib: 200, ephemeral: '100GiB' },
  { diskGib: 100, ephemeral: '48GiB' },
] as const;

const VOLUME_MIN_GIB = 10;
const VOLUME_SIZE = { minSize: `${VOLUME_MIN_GIB}GiB`, grow: true };

/** The class with the data volume on the install disk. */
export const DATA_VOLUME_CLASS = 'data-volume';
/** The class with the data volume on a second disk, which each node selects. */
export const DATA_DISK_CLASS = 'data-disk';

/** The size that EPHEMERAL keeps beside a data volume. Undefined if the node runs no workloads, is installed already, or lacks the room. */
export function ephemeralSize(node: NodeProposal, proposal: ClusterProposal): string | undefined {
  const { disk } = node;
  return disk !== undefined && mayGetVolume(node, proposal) ? ephemeralSizeOn(disk.disk) : undefined;
}

export function ephemeralSizeOn({ sizeBytes }: ObservedDisk): string | undefined {
  return LAYOUTS.find(({ diskGib }) => sizeBytes >= diskGib * 2 ** 30)?.ephemeral;
}

export function secondDisk(node: NodeProposal, proposal: ClusterProposal): DiskOption | undefined {
  const { machine, disk } = node;
  return disk !== undefined && mayGetVolume(node, proposal) ? spareDisk(machine, disk.disk) : undefined;
}

/** The largest internal disk beside the install disk that looks empty. It may hold a format that Talos does not know, so a person must choose it. */
export function spareDisk(machine: Survey, installDisk: ObservedDisk): DiskOption | undefined {
  return diskOptions(machine)
    .filter(({ disk }) => disk.devPath !== installDisk.devPath && disk.transport !== 'usb')
    .filter(({ disk }) => hasNoKnownContent(disk) && disk.sizeBytes > (VOLUME_MIN_GIB + 1) * 2 ** 30)
    .toSorted((left, right) => right.disk.sizeBytes - left.disk.sizeBytes)[0];
}

/** The second disk, if the user has chosen it for the data volume. */
export function dataDisk(node: NodeProposal, proposal: ClusterProposal): DiskOption | undefined {
  return proposal.dataVolumes === 'second-disk' ? secondDisk(node, proposal) : undefined;
}

function mayGetVolume({ role, machine }: NodeProposal, proposal: ClusterProposal): boolean {
  return machine.systemDisk === undefined && (role === 'worker' || schedulesOnControlPlanes(proposal));
}

/** The class that gives the node its data volume, if the user has chosen data volumes. */
export function volumeClassOf(node: NodeProposal, proposal: ClusterProposal): string | undefined {
  if ((proposal.dataVolumes ?? 'none') === 'none') return undefined;
  if (dataDisk(node, proposal) !== undefined) return DATA_DISK_CLASS;

  return ephemeralSize(node, proposal) === undefined ? undefined : DATA_VOLUME_CLASS;
}

/** The classes that some node needs. They have only `volumes`, so that they suit a later machine with other hardware. */
export function volumeClasses(proposal: ClusterProposal): readonly NewNode[] {
  const onInstallDisk = {
    EPHEMERAL: { maxSize: classEphemeralSize(proposal) },
    [LOCAL_PATH_VOLUME]: { disk: 'system', ...VOLUME_SIZE },
  };

  return [
    { name: DATA_VOLUME_CLASS, fields: { volumes: onInstallDisk } },
    { name: DATA_DISK_CLASS, fields: { volumes: { [LOCAL_PATH_VOLUME]: VOLUME_SIZE } } },
  ].filter(({ name }) => proposal.nodes.some((node) => volumeClassOf(node, proposal) === name));
}

/** The largest size that a node of the class needs. */
function classEphemeralSize(proposal: ClusterProposal): string | undefined {
  const sizes = proposal.nodes
    .filter((node) => volumeClassOf(node, proposal) === DATA_VOLUME_CLASS)
    .map((node) => ephemeralSize(node, proposal));

  return LAYOUTS.find(({ ephemeral }) => sizes.includes(ephemeral))?.ephemeral;
}

/**
 * What the node sets beside its class. local-path finds the volume by its name. A node without one is left out of that feature, since its
 * claims would lie on EPHEMERAL.
 */
export function dataVolumeFields(node: NodeProposal, proposal: ClusterProposal): Fields {
  if (!hasLocalPath(proposal)) return {};
  if (volumeClassOf(node, proposal) === undefined) return { features: { 'local-path': false } };

  const second = dataDisk(node, proposal);
  if (second !== undefined) return { volumes: { [LOCAL_PATH_VOLUME]: { disk: second.selector } } };

  const maxSize = ephemeralSize(node, proposal);
  return maxSize === classEphemeralSize(proposal) ? {} : { volumes: { EPHEMERAL: { maxSize } } };
}

/** The features that store claims on the data volumes, and back them up. */
export function localPathLines(proposal: ClusterProposal): readonly string[] {
  const line = '  local-path: { install: true, default: true } # stores PVCs on the data volumes';
  const backup = proposal.bucket
    ? ['  volume-backup: { install: true } # saves the PVCs to the bucket every night']
    : [];

  return hasLocalPath(proposal) ? ['features:', line, ...backup, ''] : [];
}

export function hasLocalPath(proposal: ClusterProposal): boolean {
  return proposal.nodes.some((node) => volumeClassOf(node, proposal) !== undefined);
}
