/** Checks that the volumes, pools, profiles and CPU slices to which documents refer exist and fit (Talos' `config/container`, 1.15). */
import { quote } from './checks.ts';
import { at, isSet, isTrue, items, text, type Field } from './field.ts';
import { refuseRepeats, type RuleContext } from './rule.ts';
import { volumeKey } from './rules/containers.ts';
import { cpusOf, parseIdList } from './rules/host-resources.ts';
import { documentsOf, firstDocument, legacyField, NOWHERE, type WholeConfig } from './whole-config.ts';

const MOUNTABLE = ['UserVolumeConfig', 'ExistingVolumeConfig', 'ExternalVolumeConfig', 'InlineDataVolumeConfig'];

export function documentReferences(config: WholeConfig, context: RuleContext): void {
  containers(config, context);
  backingVolumes(config, 'ContentLibraryConfig', ['backing', 'volume'], context);
  backingVolumes(config, 'StoragePoolConfig', ['volume', 'name'], context);

  for (const machine of documentsOf(config, 'VirtualMachineConfig')) {
    const users = [at(machine, 'guest', 'cloudInit'), ...items(at(machine, 'disks'))];
    for (const pool of users.map((user) => at(user, 'pool')).filter((name) => text(name) !== ''))
      resolve(pool, documentsOf(config, 'StoragePoolConfig'), 'StoragePoolConfig', context);

    if (context.mode !== 'container') cpuSlice(machine, config, context);
  }
}

/** Returns the candidate with this name, and reports an error if there is none. */
function resolve(name: Field, candidates: readonly Field[], what: string, context: RuleContext): Field | undefined {
  const found = candidates.find((candidate) => text(at(candidate, 'name')) === text(name));
  if (found === undefined) context.error(name, `there is no ${what} named ${quote(text(name))}`);
  return found;
}

function isInline(volume: Field): boolean {
  return volume.owner?.kind === 'InlineDataVolumeConfig';
}

function isReadOnly(volume: Field): boolean {
  return isInline(volume) || isTrue(at(volume, 'mount', 'readOnly'));
}

function containers(config: WholeConfig, context: RuleContext): void {
  const list = documentsOf(config, 'ContainerConfig');
  const profiles = [
    ...documentsOf(config, 'SeccompProfileConfig'),
    ...items(legacyField(config, 'machine', 'seccompProfiles')),
  ];

  for (const container of list) {
    const mounts = items(at(container, 'mounts')).map((mount) => at(mount, volumeKey(mount)));
    for (const mount of mounts.filter(isSet)) volumeMount(mount, config, context);

    const profile = at(container, 'security', 'seccompProfile', 'localhostProfile');
    if (text(profile) !== '') resolve(profile, profiles, 'SeccompProfileConfig', context);
  }

  const rawVolumes = list.flatMap((one) => items(at(one, 'devices'))).map((device) => at(device, 'rawVolume', 'name'));
  for (const name of rawVolumes) resolve(name, documentsOf(config, 'RawVolumeConfig'), 'RawVolumeConfig', context);
  refuseRepeats(rawVolumes, context);
}

function volumeMount(mount: Field, config: WholeConfig, context: RuleContext): void {
  const volume = resolve(at(mount, 'name'), documentsOf(config, ...MOUNTABLE), 'volume', context);
  if (volume === undefined) return;

  const field = at(mount, 'options');
  const options = items(field).map(text);

  if (isInline(volume)) {
    if (options.includes('rw') || options.includes('rshared'))
      context.error(field, 'an inline data volume takes neither rw nor rshared');
  } else if (isReadOnly(volume) && !options.includes('ro'))
    context.error(field, 'the volume is read-only, so the mount needs the option ro');
}

/** Each library, and each pool, needs a writable volume of its own. */
function backingVolumes(config: WholeConfig, kind: string, path: readonly string[], context: RuleContext): void {
  const names = documentsOf(config, kind).map((document) => at(document, ...path));

  for (const name of names) {
    const volume = resolve(name, documentsOf(config, ...MOUNTABLE), 'volume', context);
    if (volume !== undefined && isReadOnly(volume)) context.error(name, `the volume ${quote(text(name))} is read-only`);
  }

  refuseRepeats(names, context);
}

/** A machine without a slice runs on the CPUs that no slice has. */
function cpuSlice(machine: Field, config: WholeConfig, context: RuleContext): void {
  const root = at(firstDocument(config, 'CPUPartitionConfig') ?? NOWHERE, 'virtualMachines');
  const slices = items(at(root, 'slices'));
  const name = at(machine, 'cpu', 'slice');
  if (!isSet(root) && text(name) === '') return;

  const shared = slices.reduce((left, slice) => left.difference(cpusOf(slice)), cpusOf(root));
  if (text(name) === '' && shared.size === 0) {
    context.error(name, 'the slices of CPUPartitionConfig take all CPUs of the virtual machines: choose one of them');
    return;
  }

  const slice = text(name) === '' ? undefined : resolve(name, slices, 'slice of CPUPartitionConfig', context);
  const usable = slice === undefined ? shared : cpusOf(slice);
  const pinning = at(machine, 'cpu', 'topology', 'pinning');

  for (const pin of [at(pinning, 'emulator'), ...items(at(pinning, 'vcpus')).map((one) => at(one, 'cpus'))]) {
    if (parseIdList(text(pin))?.isSubsetOf(usable) === false)
      context.error(pin, 'CPUPartitionConfig does not give these CPUs to this virtual machine');
  }
}
