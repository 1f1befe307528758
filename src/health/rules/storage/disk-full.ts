import { binarySize } from '../../../base/byte-size.ts';
import { EVICTION_THRESHOLD_PERCENT, EARLY_IMAGE_CLEARING } from '../../../catalog/image-space.ts';
import type { Rule } from '../../rule.ts';
import { onNodes } from '../../search.ts';
import { conditional, inspect } from '../../remedy.ts';
import { kubeletArgs, kubeletConfig } from '../settings.ts';

const THRESHOLDS = Object.entries(EARLY_IMAGE_CLEARING).map(([key, value]) => `\`${key}: ${value}\``);

export const diskFull: Rule = {
  id: 'disk-full',
  component: 'disk',
  reads: ['observation'],
  title: "The node's disk is full",
  why: "Images, logs and pods' files share EPHEMERAL. The kubelet evicts pods once it is 90% full.",
  settings: [
    ...kubeletConfig('imageGCHighThresholdPercent', 'imageGCLowThresholdPercent', 'evictionHard', 'evictionSoft'),
    ...kubeletArgs('eviction-hard'),
  ],
  remedy: [
    inspect('ichor status --evidence'),
    ` shows what fills it. If unused images do, give the kubelet ${THRESHOLDS.join(' and ')} in a patch, and run `,
    conditional('ichor apply'),
    ". Otherwise enlarge the disk, or move pods' data to a volume of its own.",
  ],
  texts: { kubelet: ['DiskPressure', 'no space left on device'] },
  find: onNodes(({ mounts = [], facts }) => {
    const isPressed = facts.kubernetesNode?.hasDiskPressure === true;
    const full = mounts.filter(
      ({ sizeBytes, availableBytes }) => availableBytes < sizeBytes * (1 - Number(EVICTION_THRESHOLD_PERCENT) / 100),
    );
    return {
      severity:
        isPressed || full.some(({ sizeBytes, availableBytes }) => availableBytes < sizeBytes * 0.01)
          ? 'error'
          : 'warning',
      evidence: [
        ...(isPressed ? ['the Node has DiskPressure'] : []),
        ...full.map(
          ({ mountedOn, sizeBytes, availableBytes }) =>
            `${mountedOn}: ${binarySize(availableBytes)} of ${binarySize(sizeBytes)} are free`,
        ),
      ],
    };
  }),
};
