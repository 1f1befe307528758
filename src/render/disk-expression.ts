/**
 * Renders disk selectors in both Talos formats: the fields of `machine.install.diskSelector`, and the CEL expression that documents use.
 * The CEL matches the expression that Talos derives from those fields (machinery `InstallConfig.DiskMatchExpression`).
 */
import { IchorError } from '../base/errors.ts';
import { diskFieldExpression, diskSizeExpression } from '../talos/disk-field.ts';
import { diskPathExpression } from '../talos/disk-path.ts';
import type { DiskSelector } from '../spec/model.ts';
import { compact, type Fragment } from './setting.ts';

/** The selector fields that Talos matches as glob patterns. */
const PATTERN_FIELDS = [
  ['uuid', 'uuid'],
  ['wwid', 'wwid'],
  ['model', 'model'],
  ['serial', 'serial'],
  ['modalias', 'modalias'],
] as const;

const TYPE_EXPRESSIONS = {
  nvme: 'disk.transport == "nvme"',
  sd: 'disk.transport == "mmc"',
  virtio: 'disk.transport == "virtio"',
  hdd: 'disk.rotational',
  ssd: '!disk.rotational',
} as const;

export function diskExpression(selector: DiskSelector): string {
  if (selector.match !== undefined) return selector.match;

  const terms: string[] = [];
  if (selector.size !== undefined) terms.push(sizeTerm(selector.size));

  for (const [key, field] of PATTERN_FIELDS) {
    const pattern = selector[key];
    if (pattern !== undefined) terms.push(diskFieldExpression(field, pattern));
  }

  if (selector.name !== undefined) terms.push(diskPathExpression(selector.name));
  // Exclude disks that report no transport (SATA, NVMe …), because they might be device mapper targets.
  terms.push('disk.transport != ""');
  if (selector.type !== undefined) terms.push(TYPE_EXPRESSIONS[selector.type]);
  if (selector.busPath !== undefined) terms.push(diskFieldExpression('bus_path', selector.busPath));

  return [...terms, '!disk.readonly', '!disk.cdrom'].join(' && ');
}

/** Converts a selector to `machine.install.diskSelector`. Returns undefined if only CEL can express it. */
export function installDiskSelector(selector: DiskSelector): Fragment | undefined {
  // `diskSelector` does not support `virtio`, `name` or CEL.
  if (selector.match !== undefined || selector.name !== undefined || selector.type === 'virtio') return undefined;
  const { size, model, serial, modalias, uuid, wwid, type, busPath } = selector;
  return compact({ size, model, serial, modalias, uuid, wwid, type, busPath });
}

function sizeTerm(text: string): string {
  const term = diskSizeExpression(text);
  if (term !== undefined) return term;
  throw new IchorError('invalid-input', `disk size "${text}" is not a comparison that Talos understands`, {
    hint: 'For example, write ">= 100GB" or "<= 2TB".',
  });
}
