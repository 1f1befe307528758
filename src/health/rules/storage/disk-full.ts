import { binarySize } from '../../../base/byte-size.ts';
import { EARLY_IMAGE_CLEARING } from '../../../catalog/image-space.ts';
import type { Rule } from '../../rule.ts';
import { nodeObjectOf, onNodes } from '../../search.ts';
import { conditional, inspect, thenApply, type Remedy } from '../../remedy.ts';
import { kubeletArgs, kubeletConfig } from '../settings.ts';
import type { FolderSize } from '../../evidence.ts';
import { fullMounts } from '../../facts.ts';
import { removeHostFile } from '../host-files.ts';
import { YOUR_PATCHES } from '../../file-terms.ts';

const THRESHOLDS = Object.entries(EARLY_IMAGE_CLEARING).map(([key, value]) => `\`${key}: ${value}\``);
const CLEAR_IMAGES = [`give the kubelet ${THRESHOLDS.join(' and ')} in ${YOUR_PATCHES}`, thenApply(), '.'];
const ENLARGE = " Otherwise enlarge the disk, or move pods' data to a volume of its own.";
const IMAGES = '/var/lib/containerd';
const CONTENTS: ReadonlyMap<string, string> = new Map([
  [IMAGES, ' (images and containers)'],
  ['/var/lib/kubelet', " (pods' volumes, also those on other disks)"],
  ['/var/lib/longhorn', ' (replicas at their nominal size)'],
]);

export const diskFull: Rule = {
  id: 'disk-full',
  component: 'disk',
  reads: ['observation'],
  title: "The node's disk is full",
  why: "Images, logs and pods' files share EPHEMERAL. The kubelet evicts pods when space or inodes fall below its thresholds, by default at 90% full.",
  settings: [
    ...kubeletConfig('imageGCHighThresholdPercent', 'imageGCLowThresholdPercent', 'evictionHard', 'evictionSoft'),
    ...kubeletArgs('eviction-hard'),
  ],
  remedy: [
    inspect('ichor doctor'),
    ' shows the largest directories. If unused images fill it, ',
    ...CLEAR_IMAGES,
    ENLARGE,
  ],
  texts: { kubelet: ['DiskPressure', 'no space left on device'] },
  find: onNodes((node, { podImage }) => {
    const { facts, largestFolders = [] } = node;
    // The images have the most files, so theirs is the folder that runs out of time.
    const largest =
      largestFolders.find(({ path, sizeBytes }) => path === IMAGES && sizeBytes === undefined) ?? largestFolders[0];
    const isPressed = facts.kubernetesNode?.hasDiskPressure === true;
    const full = fullMounts(node);

    return {
      severity:
        isPressed || full.some(({ sizeBytes, availableBytes }) => availableBytes < sizeBytes * 0.01)
          ? 'error'
          : 'warning',
      // The kubelet's thresholds may be at fault, so only a measured disk is called full.
      message: full.length === 0 ? "The node's free disk space is below the kubelet's threshold" : undefined,
      evidence: [
        ...(isPressed ? ['the Node has DiskPressure'] : []),
        ...full.map(
          ({ mountedOn, sizeBytes, availableBytes }) =>
            `${mountedOn}: ${binarySize(availableBytes)} of ${binarySize(sizeBytes)} are free`,
        ),
        ...(largest ? [`largest: ${largestFolders.map(sizeText).join(', ')}`] : []),
      ],
      remedy: largest && remedyFor(largest.path, nodeObjectOf(node), podImage),
    };
  }),
};

function sizeText({ path, sizeBytes }: FolderSize): string {
  return `${path} ${sizeBytes === undefined ? 'not measured' : binarySize(sizeBytes)}${CONTENTS.get(path) ?? ''}`;
}

function remedyFor(path: string, nodeObject: string, image?: string): Remedy {
  const look = [inspect('ichor talosctl NODE -- usage --all --humanize --depth 2', path), ` shows what is in ${path}.`];
  if (path === IMAGES) return [...look, ' To remove unused images, ', ...CLEAR_IMAGES, ENLARGE];
  if (path === '/var/lib/etcd') return ['Shrink the database with ', conditional('ichor etcd defrag'), '.', ENLARGE];
  if (/^\/var\/(log$|mnt\/|lib\/(kubelet|longhorn)$)/.test(path))
    return [...look, ' Make the pod that writes there store less, or delete PVCs that you no longer need.', ENLARGE];

  return [
    ...look,
    ' Delete a file that you no longer need with ',
    removeHostFile(nodeObject, '/PATH', image),
    '.',
    ENLARGE,
  ];
}
