/** Proposes a data volume on the install disk. After the install, making room for one erases EPHEMERAL. */
import type { Fields } from '../../base/record.ts';
import { LOCAL_PATH_VOLUME } from '../../catalog/features/local-path.ts';
import { schedulesOnControlPlanes, type ClusterProposal, type NodeProposal } from './proposal.ts';

/** Largest first. A disk below the last row is not divided: `ichor plan` would call it too small for images and storage. */
const LAYOUTS = [
  { diskGib: 200, ephemeral: '100GiB' },
  { diskGib: 100, ephemeral: '48GiB' },
] as const;

/** The size that EPHEMERAL keeps beside a data volume. Undefined if the node runs no workloads, is installed already, or lacks the room. */
export function ephemeralSize({ role, machine, disk }: NodeProposal, proposal: ClusterProposal): string | undefined {
  if (disk === undefined || machine.systemDisk !== undefined) return undefined;
  if (role === 'controlplane' && !schedulesOnControlPlanes(proposal)) return undefined;
  return LAYOUTS.find(({ diskGib }) => disk.disk.sizeBytes >= diskGib * 2 ** 30)?.ephemeral;
}

/**
 * The node's `volumes`, if the user has chosen data volumes. local-path finds the volume by its name. A node without one is left out of that
 * feature, since its claims would lie on EPHEMERAL.
 */
export function dataVolumeFields(node: NodeProposal, proposal: ClusterProposal): Fields {
  if (!hasLocalPath(proposal)) return {};
  const maxSize = ephemeralSize(node, proposal);
  if (maxSize === undefined) return { features: { 'local-path': false } };
  return { volumes: { EPHEMERAL: { maxSize }, [LOCAL_PATH_VOLUME]: { disk: 'system', minSize: '10GiB', grow: true } } };
}

/** The feature that stores claims on the data volumes. */
export function localPathLines(proposal: ClusterProposal): readonly string[] {
  const line = '  local-path: { install: true, default: true } # stores claims on the data volumes';
  return hasLocalPath(proposal) ? ['features:', line, ''] : [];
}

function hasLocalPath(proposal: ClusterProposal): boolean {
  return proposal.hasDataVolumes === true && proposal.nodes.some((node) => ephemeralSize(node, proposal) !== undefined);
}
