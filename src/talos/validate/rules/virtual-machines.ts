/** Rules of virtual machines, their profiles, libraries and storage pools (Talos' `config/types/hypervisor` and `storage`, 1.15). */
import { isRecord } from '../../../base/record.ts';
import { configValues } from '../../config-values.ts';
import { quote } from '../checks.ts';
import { at, integer, isSet, isTrue, items, text, type Field } from '../field.ts';
import { all, refuseRepeats, type DocumentRules, type RuleContext } from '../rule.ts';
import { idList, machineName, sliceName } from './host-resources.ts';
import { interfaceName } from './links.ts';
import { isChosen, machineDisks, poolName } from './virtual-machine-disks.ts';
import { signedBytes } from './volumes.ts';

export const virtualMachineRules: DocumentRules = {
  VirtualMachineConfig: all(name, basics, cpu, topology, pinning, video, machineDisks, interfaces, cloudInit),
  VirtualMachineProfileConfig: all(name, profile, profileCpu),
  ContentLibraryConfig: all(name, library),
  StoragePoolConfig: (document, context) => poolName(at(document, 'name'), context),
};

function name(document: Field, context: RuleContext): void {
  machineName(at(document, 'name'), context);
}

function basics(document: Field, context: RuleContext): void {
  if (isSet(at(document, 'profile'))) machineName(at(document, 'profile'), context);
  for (const field of [at(document, 'powerState'), at(document, 'firmware', 'type')]) {
    if (!isChosen(field)) context.error(field, `${field.path.join('.')} is required`);
  }

  const secureBoot = at(document, 'firmware', 'secureBoot', 'enabled');
  if (isTrue(secureBoot) && text(at(document, 'firmware', 'type')) === 'bios')
    context.error(secureBoot, 'Secure Boot needs the firmware type uefi');

  const memory = at(document, 'memory');
  if (signedBytes(at(memory, 'size')) <= 0n) context.error(at(memory, 'size'), 'a memory size above 0 is required');
  if (isSet(at(memory, 'numa'))) idList(at(memory, 'numa', 'nodes'), context, 16_383);
}

const MAX_MILLICORES = 175_921_860_444;

function cpu(document: Field, context: RuleContext): void {
  const field = at(document, 'cpu');
  if (integer(at(field, 'count')) === 0) context.error(at(field, 'count'), 'cpu.count is required');
  if (text(at(field, 'slice')) !== '') sliceName(at(field, 'slice'), context);

  const limit = at(field, 'limit');
  const millicores = Number(/^(\d+)m$/.exec(text(limit))?.[1] ?? 0);
  if (text(limit) !== '' && (millicores < 10 || millicores > MAX_MILLICORES))
    context.error(limit, 'the CPU limit must be 10 or more millicores, such as 1500m');
}

function topology(document: Field, context: RuleContext): void {
  const field = at(document, 'cpu', 'topology');
  const factors = ['sockets', 'cores', 'threads'].map((key) => at(field, key));
  const product = factors.reduce((count, factor) => count * integer(factor), 1);
  if (factors.some(isSet) && product !== integer(at(document, 'cpu', 'count')))
    context.error(field, 'sockets, cores and threads must all be set, and their product must be cpu.count');
}

function pinning(document: Field, context: RuleContext): void {
  const field = at(document, 'cpu', 'topology', 'pinning');
  const pins = items(at(field, 'vcpus'));

  for (const pin of pins) {
    idList(at(pin, 'cpus'), context);
    if (integer(at(pin, 'vcpu')) >= integer(at(document, 'cpu', 'count')))
      context.error(at(pin, 'vcpu'), 'vcpu must be less than cpu.count');
  }

  refuseRepeats(
    pins.map((pin) => at(pin, 'vcpu')),
    context,
  );
  if (text(at(field, 'emulator')) !== '') idList(at(field, 'emulator'), context);
}

/** The sizes of video memory that each model takes, in MiB. */
const VIDEO_MEMORY = new Map([
  ['vga', [1, 2, 4, 8, 16, 32, 64, 128, 256, 512]],
  ['bochs', [4, 8, 16, 32, 64, 128, 256]],
  ['virtio', []],
  ['cirrus', []],
]);

function video(document: Field, context: RuleContext): void {
  const model = at(document, 'video', 'model');
  const memory = at(document, 'video', 'vramMiB');
  const sizes = VIDEO_MEMORY.get(text(model) || 'vga');

  if (sizes === undefined) context.error(model, `the model must be one of ${[...VIDEO_MEMORY.keys()].join(', ')}`);
  else if (integer(memory) !== 0 && !sizes.includes(integer(memory)))
    context.error(
      memory,
      sizes.length === 0 ? 'this model takes no vramMiB' : `vramMiB must be one of ${sizes.join(', ')}`,
    );
  else if (integer(memory) !== 0 && text(model) === '')
    context.warning(memory, 'without a model, vramMiB has no effect on arm64');
}

function interfaces(document: Field, context: RuleContext): void {
  const list = items(at(document, 'networking', 'interfaces'));

  for (const one of list) {
    name(one, context);
    interfaceName(at(one, 'link'), context);

    const address = at(one, 'hardwareAddr');
    const isUsable = /^.[02468ace](?::..){5}$/.test(text(address)) && /[^0:]/.test(text(address));
    if (text(address) !== '' && !isUsable)
      context.error(address, `${quote(text(address))} is not a unicast MAC address`);
  }

  refuseRepeats(
    list.map((one) => at(one, 'name')),
    context,
  );
}

function cloudInit(document: Field, context: RuleContext): void {
  const field = at(document, 'guest', 'cloudInit');
  if (!isSet(field)) return;

  poolName(at(field, 'pool'), context);
  if (['metaData', 'userData', 'networkConfig'].every((key) => text(at(field, key)) === ''))
    context.error(field, 'metaData, userData or networkConfig is required');

  const network = at(field, 'networkConfig');
  if (configValues(text(network)) === undefined) context.error(network, 'networkConfig is not valid YAML');

  const metaData = at(field, 'metaData');
  const values = text(metaData) === '' ? {} : configValues(text(metaData))?.[0];

  if (!isRecord(values)) context.error(metaData, 'metaData must be a YAML map');
  else if (!('instance-id' in values))
    context.warning(metaData, 'without an instance-id in metaData, a change of userData may have no effect');
}

/** A text that libvirt's XML can hold as a name. */
const PLAIN_WORD = /^[^ /\\\t\n\r<>&"']+$/;

function profile(document: Field, context: RuleContext): void {
  const own = at(document, 'name');
  if (/^(?:host$|legacy$|passthrough$|compat-)/.test(text(own)))
    context.error(own, `the name ${quote(text(own))} is reserved`);

  const machine = at(document, 'machine');
  if (!/^(?:(?:q35|pc|virt)$|(?:pc-q35|pc-i440fx|virt)-.)/.test(text(machine)) || !PLAIN_WORD.test(text(machine)))
    context.error(machine, 'the machine must be q35, pc or virt, or a version such as pc-q35-9.2');
}

function profileCpu(document: Field, context: RuleContext): void {
  const field = at(document, 'cpu');
  const mode = at(field, 'mode');
  const model = at(field, 'model');
  const fallback = at(field, 'fallback');
  const features = items(at(field, 'features'));

  if (!isChosen(mode)) context.error(mode, 'cpu.mode is required');
  else if (text(mode) === 'custom') {
    if (!PLAIN_WORD.test(text(model))) context.error(model, 'the mode custom needs the name of a CPU model');
    if (!['', 'forbid', 'allow'].includes(text(fallback))) context.error(fallback, 'fallback must be forbid or allow');
  } else if (text(model) !== '' || text(fallback) !== '' || features.length > 0)
    context.error(mode, 'model, fallback and features need the mode custom');

  for (const feature of features) {
    if (!PLAIN_WORD.test(text(at(feature, 'name'))) || !isChosen(at(feature, 'policy')))
      context.error(feature, 'a feature needs a name and a policy');
  }

  refuseRepeats(
    features.map((feature) => at(feature, 'name')),
    context,
  );
}

function library(document: Field, context: RuleContext): void {
  const volume = at(document, 'backing', 'volume');
  if (!/^[A-Za-z0-9-]+$/.test(text(volume))) context.error(volume, 'backing.volume must be the name of a volume');
}
