/** Rules of the volume documents (Talos' `config/types/block`). */
import { celProblem } from '../../cel/check.ts';
import { parseByteSize } from '../../values/sizes.ts';
import { byteLength, quote } from '../checks.ts';
import { at, integer, isSet, isTrue, isZero, items, text } from '../field.ts';
import type { Field } from '../field.ts';
import { all, since } from '../rule.ts';
import type { DocumentRule, DocumentRules, RuleContext } from '../rule.ts';
import { nfsMount } from './nfs.ts';

export const volumeRules: DocumentRules = {
  UserVolumeConfig: all(volumeName(34), userVolume, mountOwner, maintenance),
  RawVolumeConfig: all(volumeName(34), partition, encryption),
  SwapVolumeConfig: all(volumeName(34), partition, encryption),
  ExistingVolumeConfig: all(volumeName(), existingVolume, maintenance),
  ExternalVolumeConfig: all(volumeName(34), externalVolume),
  VolumeConfig: systemVolume,
  ZswapConfig: zswap,
  DiskSMARTConfig: (document, context) => notNegative(document, 'interval', context),
  FilesystemTrimConfig: trim,
  FilesystemScrubConfig: (document, context) => scrub(at(document, 'interval'), context),
};

/** Checks a volume's name. A GPT label is 36 characters, of which a prefix such as `u-` takes two. */
export function volumeName(maxLength?: number): DocumentRule {
  return (document, context) => {
    const name = at(document, 'name');
    if (text(name) === '') context.error(name, 'a name is required');
    else if (maxLength !== undefined && byteLength(text(name)) > maxLength)
      context.error(name, `the name is longer than ${maxLength} characters`);
    if (!/^[A-Za-z0-9-]*$/.test(text(name))) context.error(name, 'the name may hold only letters, digits and hyphens');
  };
}

function partition(document: Field, context: RuleContext): void {
  provisioning(at(document, 'provisioning'), context, { isRequired: true, hasSizes: true });
}

function userVolume(document: Field, context: RuleContext): void {
  const type = text(at(document, 'volumeType')) || 'partition';
  if (type === 'tmpfs' && since(context, '1.15')) {
    tmpfs(document, context);
    return;
  }

  switch (type) {
    case 'directory':
      directory(document, context);
      return;
    case 'disk':
    case 'partition':
      provisioning(at(document, 'provisioning'), context, { isRequired: true, hasSizes: type === 'partition' });
      filesystem(at(document, 'filesystem'), context);
      encryption(document, context);
      return;
    default:
      context.error(
        at(document, 'volumeType'),
        `the volume type ${quote(type)} is not supported for user volumes: use partition, disk or directory`,
      );
  }
}

function directory(document: Field, context: RuleContext): void {
  for (const key of ['provisioning', 'filesystem']) {
    const field = at(document, key);
    if (!isZero(field)) context.error(field, `a volume of type directory takes no ${key}`);
  }

  if (isEncrypted(document))
    context.error(at(document, 'encryption'), 'a volume of type directory takes no encryption');
  const mount = at(document, 'mount');

  // Talos 1.14 allows only `secure`, 1.13 allows no mount options, and 1.12 does not check them.
  if (since(context, '1.14') && isSet(at(mount, 'disableAccessTime'))) {
    context.error(at(mount, 'disableAccessTime'), 'a volume of type directory takes no mount.disableAccessTime');
  } else if (context.minor === '1.13' && !isZero(mount)) {
    context.error(mount, 'a volume of type directory takes no mount options');
  }
}

function tmpfs(document: Field, context: RuleContext): void {
  const settings = at(document, 'provisioning');
  const size = at(settings, 'maxSize');

  if (isZero(size)) context.error(size, 'a volume of type tmpfs needs provisioning.maxSize');
  else if (sizeText(size).startsWith('-')) context.error(size, 'maxSize cannot be negative');
  else if (sizeText(size).endsWith('%') && Math.floor(Number.parseFloat(sizeText(size))) > 50)
    context.warning(size, 'the volume may take more than half of the memory, which the OOM killer cannot free');

  const unusable = [
    ...[at(settings, 'minSize'), at(settings, 'diskSelector'), at(document, 'filesystem')].filter(
      (one) => !isZero(one),
    ),
    ...[at(settings, 'grow'), at(document, 'trim'), at(document, 'scrub')].filter(isSet),
    ...(isEncrypted(document) ? [at(document, 'encryption')] : []),
  ];
  for (const field of unusable) context.error(field, `a volume of type tmpfs takes no ${field.path.join('.')}`);
}

export const MAX_USER_ID = 2 ** 32 - 2;

function mountOwner(document: Field, context: RuleContext): void {
  for (const key of ['owner', 'group']) {
    const id = at(document, 'mount', key);
    if (integer(id) > MAX_USER_ID) context.error(id, `${key} must be at most ${MAX_USER_ID}`);
  }

  const mode = at(document, 'mount', 'mode');
  if (integer(mode) > 0o7777) context.error(mode, 'the mode must be at most 0o7777');
}

function existingVolume(document: Field, context: RuleContext): void {
  const match = at(document, 'discovery', 'volumeSelector', 'match');
  if (text(match) === '') context.error(match, 'a volume selector is required');
  else selector(match, 'volume', context);
}

function externalVolume(document: Field, context: RuleContext): void {
  const type = at(document, 'filesystemType');
  const types = since(context, '1.15') ? ['virtiofs', 'nfs'] : ['virtiofs'];
  if (!types.includes(text(type))) {
    context.error(
      type,
      `the filesystem type ${quote(text(type))} is not supported for external volumes: use ${types.join(' or ')}`,
    );
    return;
  }

  const other = at(document, 'mount', text(type) === 'nfs' ? 'virtiofs' : 'nfs');
  if (isSet(other)) context.error(other, `a volume of type ${text(type)} takes no ${other.path.join('.')}`);

  if (text(type) === 'nfs') nfsMount(at(document, 'mount', 'nfs'), context);
  else virtiofsMount(at(document, 'mount', 'virtiofs'), context);
}

function virtiofsMount(virtiofs: Field, context: RuleContext): void {
  if (!isSet(virtiofs)) context.error(virtiofs, 'mount.virtiofs is required');
  else if (text(at(virtiofs, 'tag')) === '') context.error(at(virtiofs, 'tag'), 'a virtiofs tag is required');
}

const SYSTEM_VOLUMES = ['STATE', 'EPHEMERAL', 'IMAGECACHE'];
/** System volumes that are directories on EPHEMERAL unless the config gives them a partition. */
const PROMOTABLE_VOLUMES = ['ETCD', 'CRI', 'KUBELET', 'LOG'];

function systemVolume(document: Field, context: RuleContext): void {
  const name = at(document, 'name');
  const allowed = since(context, '1.14') ? [...SYSTEM_VOLUMES, ...PROMOTABLE_VOLUMES] : SYSTEM_VOLUMES;
  if (!allowed.includes(text(name))) {
    context.error(name, `only ${allowed.join(', ')} are system volumes, not ${quote(text(name))}`);
    return;
  }

  if (text(name) === 'STATE') stateVolume(document, context);
  if (since(context, '1.14')) mountOfSystemVolume(document, context);
  provisioning(at(document, 'provisioning'), context, { isRequired: false, hasSizes: true });
  encryption(document, context);
  maintenance(document, context);
}

function stateVolume(document: Field, context: RuleContext): void {
  const settings = at(document, 'provisioning');
  if (!isZero(settings)) context.error(settings, 'the STATE volume takes no provisioning');
  for (const key of items(at(document, 'encryption', 'keys'))) {
    if (isTrue(at(key, 'lockToState')))
      context.error(at(key, 'lockToState'), 'a key of the STATE volume cannot be locked to STATE');
  }
}

function mountOfSystemVolume(document: Field, context: RuleContext): void {
  const name = text(at(document, 'name'));
  const mount = at(document, 'mount');
  if ((name === 'STATE' || name === 'IMAGECACHE') && !isZero(mount))
    context.error(mount, `the ${name} volume takes no mount options`);
  const xfs = at(document, 'filesystem', 'xfs');
  if (name === 'IMAGECACHE' && isSet(xfs)) context.error(xfs, 'the IMAGECACHE volume takes no filesystem options');
  if (!PROMOTABLE_VOLUMES.includes(name) || isZero(mount)) return;

  if (isZero(at(document, 'provisioning')))
    context.error(mount, `the ${name} volume takes mount options only on a partition of its own (provisioning)`);
}

interface ProvisioningNeeds {
  readonly isRequired: boolean;
  readonly hasSizes: boolean;
}

function provisioning(field: Field, context: RuleContext, needs: ProvisioningNeeds): void {
  const match = at(field, 'diskSelector', 'match');
  if (text(match) !== '') selector(match, 'disk', context);
  else if (needs.isRequired) context.error(match, 'a disk selector is required');
  const minField = at(field, 'minSize');
  const maxField = at(field, 'maxSize');
  if (!needs.hasSizes) {
    const given = [minField, maxField].find((size) => !isZero(size));
    if (given !== undefined) context.error(given, 'minSize and maxSize are not allowed here: the whole disk is used');
    if (isSet(at(field, 'grow')) && !since(context, '1.15'))
      context.error(at(field, 'grow'), 'grow is not allowed here before Talos 1.15: the whole disk is used');
    return;
  }

  if (isZero(minField) && isZero(maxField)) {
    if (needs.isRequired) context.error(field, 'minSize or maxSize is required');
    return;
  }

  if (isGreater(minField, maxField)) context.error(minField, 'minSize is greater than maxSize');
  if (sizeText(minField).startsWith('-') && since(context, '1.13'))
    context.error(minField, 'minSize cannot be negative');
}

/** Percentages and negative sizes depend on the disk, so they are not compared. */
function isGreater(minField: Field, maxField: Field): boolean {
  const low = sizeText(minField);
  const high = sizeText(maxField);
  if (low === '' || high === '' || high.includes('%') || high.startsWith('-')) return false;
  return (parseByteSize(low.replace(/^-/, '')) ?? 0n) > (parseByteSize(high) ?? 0n);
}

/** A size field as text. For `maxSize`, this is the byte size if set, or else the percentage. */
export function sizeText(field: Field): string {
  const { value } = field;
  if (typeof value === 'object' && value !== null && value.kind === 'size')
    return value.bytes ?? value.percentage ?? '';
  return text(field);
}

const FILESYSTEMS = ['none', 'xfs', 'ext4'];

function filesystem(field: Field, context: RuleContext): void {
  const type = text(at(field, 'type')) || 'none';
  const allowed = since(context, '1.14') ? [...FILESYSTEMS, 'btrfs'] : FILESYSTEMS;
  if (!allowed.includes(type)) {
    context.error(
      at(field, 'type'),
      `the filesystem type ${quote(type)} is not supported for user volumes: use ${allowed.slice(1).join(' or ')}`,
    );
    return;
  }

  // The default file system is xfs.
  if (type === 'xfs' || type === 'none') return;

  if (isTrue(at(field, 'projectQuotaSupport')))
    context.error(at(field, 'projectQuotaSupport'), 'project quotas need xfs');
  else if (isSet(at(field, 'xfs'))) context.error(at(field, 'xfs'), 'xfs options need the filesystem xfs');
}

function isEncrypted(document: Field): boolean {
  const field = at(document, 'encryption');
  return (text(at(field, 'provider')) || 'none') !== 'none' || items(at(field, 'keys')).length > 0;
}

function encryption(document: Field, context: RuleContext): void {
  const field = at(document, 'encryption');
  if (!isEncrypted(document)) return;

  const provider = at(field, 'provider');
  if (text(provider) !== 'luks2')
    context.error(provider, `the encryption provider ${quote(text(provider) || 'none')} is not supported: use luks2`);
  const keys = at(field, 'keys');
  if (items(keys).length === 0) context.error(keys, 'encryption needs at least one key');
  const slots = new Set<number>();
  for (const key of items(keys)) encryptionKey(key, slots, context);
}

function encryptionKey(key: Field, slots: Set<number>, context: RuleContext): void {
  const slot = integer(at(key, 'slot'));
  if (slots.has(slot)) context.error(at(key, 'slot'), `the key slot ${slot} is used twice`);
  slots.add(slot);

  if (!['static', 'nodeID', 'kms', 'tpm'].some((kind) => isSet(at(key, kind)))) {
    context.error(key, `the key in slot ${slot} has no type: write one of static, nodeID, kms, tpm`);
  }

  for (const pcr of items(at(key, 'tpm', 'options', 'pcrs'))) {
    if (integer(pcr) < 0 || integer(pcr) > 23)
      context.error(pcr, `the TPM PCR ${integer(pcr)} is not between 0 and 23`);
  }
}

function maintenance(document: Field, context: RuleContext): void {
  trim(at(document, 'trim'), context);
  scrub(at(document, 'scrub', 'interval'), context);
}

const MIB = 2n ** 20n;

function trim(settings: Field, context: RuleContext): void {
  for (const key of ['interval', 'chunkDelay']) notNegative(settings, key, context);

  const chunk = at(settings, 'chunkSize');
  const chunkBytes = signedBytes(chunk);
  if (text(chunk).startsWith('-') || (chunkBytes > 0n && chunkBytes < MIB))
    context.error(chunk, 'chunkSize must be at least 1MiB');

  const length = at(settings, 'minLength');
  if (text(length).startsWith('-') || signedBytes(length) > 128n * MIB)
    context.error(length, 'minLength must be between 0 and 128MiB');
}

/** The bytes of a size. An unset size and a percentage count as 0. */
export function signedBytes(size: Field): bigint {
  const bytes = parseByteSize(sizeText(size).replace(/^-/, '')) ?? 0n;
  return sizeText(size).startsWith('-') ? -bytes : bytes;
}

export function notNegative(parent: Field, key: string, context: RuleContext): void {
  if (integer(at(parent, key)) < 0) context.error(at(parent, key), `the ${key} cannot be negative`);
}

const TEN_SECONDS = 10_000_000_000;

function scrub(interval: Field, context: RuleContext): void {
  if (integer(interval) !== 0 && integer(interval) < TEN_SECONDS)
    context.error(interval, 'the interval must be at least 10s');
}

function zswap(document: Field, context: RuleContext): void {
  const percent = at(document, 'maxPoolPercent');
  if (integer(percent) < 0 || integer(percent) > 100)
    context.error(percent, 'maxPoolPercent must be between 0 and 100');
}

function selector(match: Field, environment: 'disk' | 'volume', context: RuleContext): void {
  const problem = celProblem(text(match), environment, context.minor);
  if (problem !== undefined) context.error(match, `the selector is not valid: ${problem}`);
}
