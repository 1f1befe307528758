/** Rules of a virtual machine's disks (Talos' `config/types/hypervisor/virtual_machine_disk.go`, 1.15). */
import { byteLength } from '../checks.ts';
import { at, integer, isSet, isZero, items, text, type Field } from '../field.ts';
import { refuseRepeats, type RuleContext } from '../rule.ts';
import { machineName } from './host-resources.ts';
import { signedBytes } from './volumes.ts';

export function machineDisks(document: Field, context: RuleContext): void {
  const disks = items(at(document, 'disks'));

  for (const disk of disks) {
    machineName(at(disk, 'name'), context);
    device(disk, context);
    provision(disk, context);
  }

  refuseRepeats(
    disks.map((disk) => at(disk, 'name')),
    context,
  );
  refuseRepeats(
    disks.map((disk) => at(disk, 'bootOrder')).filter((order) => integer(order) !== 0),
    context,
  );
}

/** False for an enumeration that is unset. Talos calls that value `unknown`. */
export function isChosen(field: Field): boolean {
  return text(field) !== '' && text(field) !== 'unknown';
}

export function poolName(name: Field, context: RuleContext): void {
  if (!/^[A-Za-z0-9][\w-]{0,62}$/.test(text(name)))
    context.error(name, "a storage pool's name is required: up to 63 letters, digits, hyphens and underscores");
}

function isCdrom(disk: Field): boolean {
  return text(at(disk, 'type')) === 'cdrom';
}

function device(disk: Field, context: RuleContext): void {
  const bus = at(disk, 'bus');
  const size = at(disk, 'size');
  if (text(bus) === 'nvme') context.error(bus, 'the bus must be virtio, scsi or sata');

  if (!isCdrom(disk)) {
    if (signedBytes(size) <= 0n) context.error(size, 'a size above 0 is required');
  } else if (!isZero(size) || isChosen(at(disk, 'format')) || text(bus) === 'virtio')
    context.error(disk, 'a cdrom takes no size, no format, and not the bus virtio');
}

function provision(disk: Field, context: RuleContext): void {
  const field = at(disk, 'provision');
  const image = at(field, 'fromImage');
  const isBlank = isSet(at(field, 'blank'));
  if (isBlank === isSet(image)) context.error(field, 'provision must be one of blank and fromImage');
  if (isSet(image)) sourceImage(image, context);

  const pool = at(disk, 'pool');
  if (!isBlank || !isCdrom(disk)) poolName(pool, context);
  else if (text(pool) !== '') context.error(pool, 'an empty cdrom takes no pool');
}

function sourceImage(image: Field, context: RuleContext): void {
  const library = at(image, 'library');
  if (!/^[A-Za-z0-9-]+$/.test(text(library))) context.error(library, 'the name of a content library is required');

  const file = at(image, 'file');
  if (!/^[^./][^/]*$/.test(text(file)) || byteLength(text(file)) > 255)
    context.error(file, 'a plain file name is required');

  const digest = at(image, 'digest');
  if (!/^(?:|sha256:[\da-f]{64}|sha512:[\da-f]{128})$/.test(text(digest)))
    context.error(digest, 'the digest must be sha256: or sha512:, followed by the hash in lower-case hex');
}
