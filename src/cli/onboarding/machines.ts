/** Shows machines in maintenance mode, and the nodes that are proposed for them. */
import { bootableDisks, contentText, isBootable, isBootMedium } from '../../app/onboarding/install-disks.ts';
import type { NodeProposal } from '../../app/onboarding/proposal.ts';
import { binarySize, decimalSize } from '../../base/byte-size.ts';
import { counted } from '../../base/plural.ts';
import type { Survey } from '../../observe/discovery/survey.ts';
import { hasNoKnownContent } from '../../observe/facts/disks.ts';
import type { ObservedDisk } from '../../observe/facts/observation.ts';
import { renderTable } from '../terminal/table.ts';
import { missingTimeText } from '../../observe/facts/missing-time.ts';
import { MEMORY_HINT, memoryShortage } from '../../catalog/memory.ts';
import { timeHint } from '../../catalog/time.ts';
import { groupBy } from '../../base/node-names.ts';

export function renderSurveys(machines: readonly Survey[]): string {
  return machines
    .map((machine) => {
      const { address, talos, processor, memoryBytes, link, platform, missingTime } = machine;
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
        ...(missingTime?.isOverdue === true ? [`  time  ${missingTimeText(missingTime)}`] : []),
      ].join('\n');
    })
    .join('\n');
}

export function diskSummary(disk: ObservedDisk): string {
  const { devPath, sizeBytes, model, transport } = disk;
  return `${devPath} ${[decimalSize(sizeBytes), model, transport].filter(Boolean).join(', ')}: ${contentSummary(disk)}`;
}

function contentSummary(disk: ObservedDisk): string {
  if (isBootMedium(disk)) return 'boot media';
  if (disk.isUnread === true) return 'content unknown';
  if (hasNoKnownContent(disk)) return 'no known content';
  return `holds ${contentText(disk)}${isBootable(disk) ? ' (bootable)' : ''}`;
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

  return [table, ...diskNotes(...nodes)].join('\n');
}

/** `install on /dev/sda (256 GB), which erases Windows` */
export function installText({ systemDisk }: Survey, disk: ObservedDisk): string {
  const place = `${disk.devPath} (${decimalSize(disk.sizeBytes)})`;
  if (systemDisk !== undefined) return `Talos is already on ${place}`;
  const content = contentText(disk);
  return content === ''
    ? `overwrite ${place}: ${contentSummary(disk)}`
    : `install on ${place}, which erases ${content}`;
}

/** Says what the installs overwrite, once for the nodes that lose the same, and which other systems they leave. */
export function diskNotes(...nodes: readonly NodeProposal[]): readonly string[] {
  const installs = nodes.flatMap(({ name, machine, disk }) =>
    disk === undefined || machine.systemDisk !== undefined ? [] : { name, machine, disk: disk.disk },
  );
  const groups = [...groupBy(installs, ({ disk }) => overwriteNote('', disk)).values()];

  return [
    ...groups.map((alike) => overwriteNote(alike.map(({ name }) => name).join(', '), alike[0].disk)),
    ...installs.flatMap(({ name, machine, disk }) =>
      bootableDisks(machine)
        .filter((other) => other !== disk)
        .map(
          ({ devPath }) =>
            `Another operating system remains on ${devPath} of ${name}, and the firmware may boot it. Put ${disk.devPath} first in the boot order.`,
        ),
    ),
  ];
}

function overwriteNote(name: string, disk: ObservedDisk): string {
  const place = `${disk.devPath} on ${name}`;
  const content = contentText(disk);
  if (content === '') return `${place} has no recognised data. \`ichor apply\` will overwrite it.`;
  return `The install erases ${content} from ${place}. \`ichor apply\` asks first.`;
}

/** Warns of machines that are too small for their roles. A container reports the memory of its host. */
export function memoryWarnings(...nodes: readonly NodeProposal[]): readonly string[] {
  const warnings = nodes.flatMap(({ name, role, machine }) => {
    const shortage = machine.platform === 'container' ? undefined : memoryShortage(role, machine.usableMemoryBytes);
    return shortage === undefined ? [] : `warning: ${name} has ${shortage}`;
  });

  return warnings.length === 0 ? [] : [...warnings, `  hint: ${MEMORY_HINT}`];
}

/** Warns of machines without time, unless the file names another way to get it. */
export function timeWarnings(nodes: readonly NodeProposal[], timeservers: readonly string[]): readonly string[] {
  const hints = new Set<string>();
  const warnings: string[] = [];

  for (const { name, machine } of nodes) {
    const missing = machine.missingTime;
    if (missing?.isOverdue !== true) continue;
    if (timeservers.some((server) => missing.usesNts || !missing.servers.includes(server))) continue;
    warnings.push(`warning: ${name} ${missingTimeText(missing)}, and cannot start without it`);
    hints.add(`  hint: ${timeHint(missing.usesNts)}`);
  }

  return [...warnings, ...hints];
}

/** True if the node keeps an address that may be a DHCP lease. */
export function keepsAddress({ address, machine }: NodeProposal): boolean {
  return address === machine.address && machine.platform !== 'container';
}

export const DHCP_NOTE =
  'These addresses will become static. If they came from DHCP, reserve them or exclude them from the DHCP pool.';
