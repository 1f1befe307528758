/**
 * Resolves the install disk from a device name, v1alpha1's `diskSelector` or a CEL expression. As in Talos, the first match in kernel order
 * wins.
 */
import type { DiskDefinition } from '../definition.ts';
import type { DesiredInstall } from './config.ts';
import { evaluateDiskExpression } from './disk-expression.ts';
import { diskLinks } from './disk-links.ts';
import type { Machine } from './state.ts';
import { textAt, type Tree } from './tree.ts';
import { parseSize } from '../../spec/size.ts';

export type DiskChoice =
  | { readonly kind: 'found'; readonly disk: DiskDefinition }
  | { readonly kind: 'missing'; readonly reason: string };

export function presentDisks(machine: Machine): readonly DiskDefinition[] {
  return machine.definition.disks.filter((disk) => !machine.missingDisks.includes(disk.name));
}

export function chooseDisk(machine: Machine, desired: DesiredInstall): DiskChoice {
  const disks = presentDisks(machine);
  if (desired.match !== undefined)
    return first(
      disks.filter((disk) => evaluateDiskExpression(desired.match ?? '', disk, false)),
      `no disk matches the expression "${desired.match}"`,
    );

  if (desired.selector !== undefined) {
    const match = selectorExpression(desired.selector);
    return first(
      disks.filter((disk) => !disk.readonly && !disk.cdrom && evaluateDiskExpression(match, disk, false)),
      'no disk found matching provided parameters',
    );
  }

  const device = desired.device ?? '';
  const name = device.replace(/^\/dev\//, '');
  const found = disks.filter((disk) => disk.name === name || diskLinks(disk).includes(device));
  return first(found, `failed to get disk ${device}: no such file or directory`);
}

function first(disks: readonly DiskDefinition[], reason: string): DiskChoice {
  const [disk] = disks;
  return disk === undefined ? { kind: 'missing', reason } : { kind: 'found', disk };
}

const PATTERN_FIELDS = {
  model: 'model',
  serial: 'serial',
  modalias: 'modalias',
  uuid: 'uuid',
  wwid: 'wwid',
  busPath: 'bus_path',
};

const TYPE_TERMS: Readonly<Record<string, string>> = {
  nvme: 'disk.transport == "nvme"',
  sd: 'disk.transport == "mmc"',
  hdd: 'disk.rotational',
  ssd: '!disk.rotational',
};

/** The CEL expression that Talos makes of a `diskSelector` (`InstallConfig.DiskMatchExpression`). */
export function selectorExpression(selector: Tree): string {
  const terms = Object.entries(PATTERN_FIELDS).flatMap(([key, field]) => {
    const pattern = textAt(selector, key);
    return pattern === undefined ? [] : `glob(${JSON.stringify(pattern)}, disk.${field})`;
  });
  const type = textAt(selector, 'type');
  if (type !== undefined) terms.push(TYPE_TERMS[type] ?? 'false');
  const [, operator = '==', size] = /^\s*(==|>=|<=|>|<)?\s*(.+)$/.exec(textAt(selector, 'size') ?? '') ?? [];
  if (size !== undefined) terms.push(`disk.size ${operator} ${parseSize(size)}u`);

  // Talos does not support a selector on the name.
  if (textAt(selector, 'name') !== undefined) terms.push('false');
  return terms.join(' && ') || 'true';
}

export function diskType(disk: DiskDefinition): 'nvme' | 'sd' | 'hdd' | 'ssd' {
  if (disk.transport === 'nvme') return 'nvme';
  if (disk.transport === 'mmc') return 'sd';
  return disk.rotational === true ? 'hdd' : 'ssd';
}
