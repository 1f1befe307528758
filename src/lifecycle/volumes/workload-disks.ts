/** Tells a disk with old data from the live volume of a workload, by what Kubernetes and the hypervisor report. */
import { shellWord } from '../../base/shell-word.ts';
import { nodeObjectName } from '../../observe/facts/kubernetes-nodes.ts';
import { unread, valueOf, type Fact, type ObservedDisk } from '../../observe/facts/observation.ts';
import { diskNamedIn } from '../../observe/facts/spare-disks.ts';
import type { AttachedVolume } from '../../kubernetes/attached-volumes.ts';
import { isCsiVolume } from '../../providers/proxmox/disks.ts';
import { byRule } from '../../reference/rules/rules.ts';
import type { Finding } from '../../spec/finding.ts';
import type { VolumeWork } from './volume-work.ts';

/** The name of the persistent volume that the disk is known to be. */
export function workloadOn(work: VolumeWork, disk: ObservedDisk): string | undefined {
  const machine = valueOf(work.observed.facts.virtualMachine);
  const ofDriver = machine?.kind === 'there' ? machine.disks.filter(isCsiVolume) : [];
  return (
    valueOf(attachedTo(work))?.find((volume) => volume.disk === disk.devPath)?.claim ??
    ofDriver.find(({ wwn = '', serial = '' }) => diskNamedIn([wwn, serial], [disk]) !== undefined)?.volume
  );
}

const MAX_NAMED_CLAIMS = 5;

/** Undefined only if Kubernetes has answered, and every volume that it has attached to the node is another disk. */
export function doubtAbout(work: VolumeWork, { devPath }: ObservedDisk): Finding | undefined {
  const node = work.node.name;
  const attached = attachedTo(work);
  const claims = (valueOf(attached) ?? []).flatMap(({ disk, claim }) => (disk === undefined ? claim : [])).toSorted();
  if (attached.kind === 'read' && claims.length === 0) return undefined;

  const more = claims.length > MAX_NAMED_CLAIMS ? ` and ${claims.length - MAX_NAMED_CLAIMS} more` : '';
  return {
    ...byRule('volumes-lost'),
    node,
    message:
      attached.kind === 'read'
        ? `${node}: ${devPath} may be one of the volumes that Kubernetes has attached there: ${claims.slice(0, MAX_NAMED_CLAIMS).join(', ')}${more}`
        : `${node}: Ichor cannot tell whether Kubernetes has attached ${devPath} as a volume: ${attached.why}`,
    hint: `Before you consent, check that it is the disk that you mean. \`ichor talosctl ${shellWord(node)} -- get disks\` shows its model and size.`,
  };
}

function attachedTo({ draft: { input }, node }: VolumeWork): Fact<readonly AttachedVolume[]> {
  const { attachedVolumes: all = unread('it was not asked') } = input.observation;
  const name = nodeObjectName(node.name, input.observation);
  return all.kind === 'read' ? { ...all, value: all.value.filter((volume) => volume.node === name) } : all;
}
