/** The machines that `ichor discover` has found: a row for each, and below it what the cluster file needs to know. */
import { contentText } from '../../app/onboarding/install-disks.ts';
import { decimalSize } from '../../base/byte-size.ts';
import { renderIdentity } from '../../images/disks/identity.ts';
import type { DiscoveredMachine } from '../../observe/discovery/discover.ts';
import { renderTable } from './table.ts';

/** A VIP stands in the row of the machine that holds it, if that machine was found at its own address too. */
export function renderMachines(found: readonly DiscoveredMachine[]): string {
  const machines = found.filter((one) => !found.some((other) => isVipOf(one, other)));
  const rows = machines.map((machine) => {
    if ('why' in machine) return [machine.address, machine.kind];
    const { address, kind, isShared, node = 'not in the file', talos = '', identity } = machine;
    const vips = found.filter((one) => isVipOf(one, machine)).map((one) => `VIP ${one.address}`);
    return [address, [kind, ...(isShared === true ? ['VIP'] : vips)].join(', '), node, talos, identity.macs.join(' ')];
  });
  const [header, ...lines] = renderTable(['ADDRESS', 'STATE', 'NODE', 'TALOS', 'MAC'], rows).split('\n');
  const blocks = machines.map((machine, index) => [lines[index], ...detailsOf(machine)].join('\n  '));

  return [header, ...blocks].join('\n');
}

function isVipOf(vip: DiscoveredMachine, holder: DiscoveredMachine): boolean {
  if ('why' in vip || 'why' in holder || vip.isShared !== true || holder.isShared === true) return false;

  return vip.identity.macs.some((mac) => holder.identity.macs.includes(mac));
}

function detailsOf(machine: DiscoveredMachine): readonly string[] {
  if ('why' in machine) return [machine.why];

  const disks = machine.disks
    .filter((disk) => !disk.cdrom && !disk.readonly)
    .map((disk) => {
      const selector = disk.selector === undefined ? '' : ` ${renderIdentity(disk.selector)}`;
      const holds = (disk.foreign ?? []).length === 0 ? '' : `, holds ${contentText(disk)}`;
      return `${disk.devPath} ${decimalSize(disk.sizeBytes)}${selector}${holds}`;
    });

  return machine.hardware.length === 0 ? disks : [...disks, `hardware: ${machine.hardware.join(', ')}`];
}
