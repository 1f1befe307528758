/** Proposes a data volume on the install disk or on a second one. After the install, making room on the install disk erases EPHEMERAL. */
import type { Fields } from '../../base/record.ts';
import { LOCAL_PATH_VOLUME } from '../../catalog/features/local-path.ts';
import { hasNoKnownContent } from '../../observe/facts/disks.ts';
import { diskOptions, type DiskOption } from './install-disks.ts';
import { schedulesOnControlPlanes, type ClusterProposal, type NodeProposal } from './proposal.ts';

/** Largest first. A disk below the last row is not divided: `ichor plan` would call it too small for images and storage. */
const LAYOUTS = [
  { diskGib: 200, ephemeral: '100GiB' },
  { diskGib: 100, ephemeral: '48GiB' },
] as const;

const VOLUME_MIN_GIB = 10;

/** The size that EPHEMERAL keeps beside a data volume. Undefined if the node runs no workloads, is installed already, or lacks the room. */
export function ephemeralSize(node: NodeProposal, proposal: ClusterProposal): string | undefined {
  const { disk } = node;
  if (disk === undefined || !mayGetVolume(node, proposal)) return undefined;
  return LAYOUTS.find(({ diskGib }) => disk.disk.sizeBytes >= diskGib * 2 ** 30)?.ephemeral;
}

/** The largest internal disk beside the install disk that looks empty. It may hold a format that Talos does not know, so a person must choose it. */
export function secondDisk(node: NodeProposal, proposal: ClusterProposal): DiskOption | undefined {
  if (node.disk === undefined || !mayGetVolume(node, proposal)) return undefined;

  return diskOptions(node.machine)
    .filter(({ disk }) => disk.devPath !== node.disk?.disk.devPath && disk.transport !== 'usb')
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

/**
 * The node's `volumes`, if the user has chosen data volumes. local-path finds the volume by its name. A node without one is left out of that
 * feature, since its claims would lie on EPHEMERAL.
 */
export function dataVolumeFields(node: NodeProposal, proposal: ClusterProposal): Fields {
  if (!hasLocalPath(proposal)) return {};
  const volumes = volumesOf(node, proposal);
  return volumes === undefined ? { features: { 'local-path': false } } : { volumes };
}

function volumesOf(node: NodeProposal, proposal: ClusterProposal): Fields | undefined {
  if ((proposal.dataVolumes ?? 'none') === 'none') return undefined;

  const size = { minSize: `${VOLUME_MIN_GIB}GiB`, grow: true };
  const second = dataDisk(node, proposal);
  if (second !== undefined) return { [LOCAL_PATH_VOLUME]: { disk: second.selector, ...size } };

  const maxSize = ephemeralSize(node, proposal);
  return maxSize === undefined
    ? undefined
    : { EPHEMERAL: { maxSize }, [LOCAL_PATH_VOLUME]: { disk: 'system', ...size } };
}

/** The features that store claims on the data volumes, and back them up. */
export function localPathLines(proposal: ClusterProposal): readonly string[] {
  const line = '  local-path: { install: true, default: true } # stores claims on the data volumes';
  const backup = proposal.bucket
    ? ['  volume-backup: { install: true } # saves the claims to the bucket every night']
    : [];

  return hasLocalPath(proposal) ? ['features:', line, ...backup, ''] : [];
}

export function hasLocalPath(proposal: ClusterProposal): boolean {
  return proposal.nodes.some((node) => volumesOf(node, proposal) !== undefined);
}
