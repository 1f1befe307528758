/** Shows machines in maintenance mode, and the nodes that are proposed for them. */
import { isBootMedium } from '../../app/onboarding/install-disks.ts';
import type { NodeProposal } from '../../app/onboarding/proposal.ts';
import { binarySize, decimalSize } from '../../base/byte-size.ts';
import { counted } from '../../base/plural.ts';
import type { Survey } from '../../observe/discovery/survey.ts';
import { hasNoKnownContent } from '../../observe/facts/disks.ts';
import type { ObservedDisk } from '../../observe/facts/observation.ts';
import { renderTable } from '../terminal/table.ts';

export function renderSurveys(machines: readonly Survey[]): string {
  return machines
    .map((machine) => {
      const { address, talos, processor, memoryBytes, link, platform } = machine;
      const facts = [
        processor === undefined ? 'processor not reported' : `${processor.model}, ${counted(processor.cores, 'core')}`,
        memoryBytes === undefined ? 'memory not reported' : binarySize(memoryBytes),
        `Talos ${talos}${platform === 'metal' ? '' : ` (${platform})`}`,
      ];
      // Hide an unknown link speed, which virtual NICs report as an unsigned -1.
      const speed = link.speedMbit > 0 && link.speedMbit < 2 ** 31 ? `, ${link.speedMbit} Mbit/s` : '';
      const disks = platform === 'container' ? [] : machine.disks.filter(({ sizeBytes }) => sizeBytes > 0);
      return [
        `${address}  ${facts.join(', ')}`,
        `  link  ${link.name} ${link.mac}${speed}`,
        ...disks.map((disk) => `  disk  ${diskSummary(disk)}`),
      ].join('\n');
    })
    .join('\n');
}

export function diskSummary(disk: ObservedDisk): string {
  const { devPath, sizeBytes, model, transport } = disk;
  return `${devPath} ${[decimalSize(sizeBytes), model, transport].filter(Boolean).join(', ')}: ${contentSummary(disk)}`;
}

function contentSummary(disk: ObservedDisk): string {
  if (isBootMedium(disk)) return 'boot medium';
  if (disk.isUnread === true) return 'content unknown';
  return hasNoKnownContent(disk) ? 'no known content' : `holds ${(disk.foreign ?? disk.contents).join(', ')}`;
}

export const ROLE_NAMES = { controlplane: 'control plane', worker: 'worker' } as const;

export function renderProposals(nodes: readonly NodeProposal[]): string {
  const rows = nodes.map(({ name, role, address, disk, hardware }) => [
    name,
    ROLE_NAMES[role],
    address,
    disk?.disk.devPath ?? '-',
    hardware.join(', ') || '-',
  ]);
  const table = renderTable(['NODE', 'ROLE', 'ADDRESS', 'INSTALL DISK', 'HARDWARE'], rows);
  return [table, ...nodes.flatMap((node) => overwriteNote(node) ?? [])].join('\n');
}

/** Warns that an install disk which looks empty may not be. Undefined for any other disk. */
export function overwriteNote({ name, disk }: NodeProposal): string | undefined {
  if (disk === undefined || !hasNoKnownContent(disk.disk)) return undefined;
  return `${disk.disk.devPath} of ${name} has no known content; it will be overwritten by \`ichor apply\`.`;
}

export const DHCP_NOTE =
  'The addresses become static. If they came from DHCP, reserve them on the DHCP server, or exclude them from its pool.';
