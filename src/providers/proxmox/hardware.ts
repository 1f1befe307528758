/**
 * Finds the differences between an existing VM and the cluster file, and the edit that resolves each. Only settings that the file names are
 * compared.
 */
import type { CardSettings, VirtualMachine } from '../../spec/virtual-machine.ts';
import { matchCards } from './cards.ts';
import { pciOption } from './devices.ts';
import { disksOf, freeKey, type VmDisk, matchDataDisks } from './disks.ts';
import type { PendingOptions, VmOptions } from './port.ts';
import { isOn, parseProperties, withProperties } from './property-string.ts';
import { dataDisk, describeCard, gibibytes, mebibytes, networkCard, tpmState } from './vm-options.ts';
import { dataDiskSlot, dataDiskWwn } from '../../spec/data-disk.ts';

export interface HardwareDifference {
  /** The setting's name in the cluster file, such as `memory` or `disks.data1`. */
  readonly key: string;
  readonly from: string;
  readonly to: string;
  /**
   * When the edit takes effect. `live`: immediately. `network`: immediately, and the node may lose its connection. `cold`: after a stop and a
   * start; a guest reboot is not enough. `replace`: only when the VM is recreated.
   */
  readonly change: 'live' | 'network' | 'cold' | 'replace';
  /** An existing disk gets larger. */
  readonly growsDisk?: true;
}

export interface HardwareEdit extends HardwareDifference {
  /** The option's name in the Proxmox VM config, such as `net0`. */
  readonly option: string;
  /** For `allocate`, setting `value` creates a volume. For `grow`, `value` is the size in GiB. */
  readonly action: 'set' | 'allocate' | 'delete' | 'revert' | 'grow';
  readonly value: string;
  /** If set, `value` applies to this one property of the option. An empty value removes the property. */
  readonly property?: string;
}

export interface DesiredHardware {
  readonly vm: VirtualMachine;
  readonly hasGuestAgent?: boolean;
  /** The node's MAC addresses, which identify its primary card. */
  readonly macs?: readonly string[];
  /** The value of `ipconfig0` that gives the node its address. */
  readonly address?: string | number;
}

export function hardwareEdits(
  desired: DesiredHardware,
  config: VmOptions,
  pending: PendingOptions = {},
): readonly HardwareEdit[] {
  const taken = [...Object.keys(config), ...Object.keys(pending)];
  const next = Object.entries({ ...config, ...pending }).flatMap(([key, value]) =>
    value === null ? [] : [[key, value] as const],
  );
  const now = editsOf(desired, config, taken);
  const later = editsOf(desired, Object.fromEntries(next), taken);
  const due = now.map((edit): HardwareEdit => {
    const waits = edit.change !== 'replace' && !later.some(({ key, to }) => key === edit.key && to === edit.to);
    // If the desired value is already pending, Proxmox could not hot-plug it, so the VM needs a power cycle.
    return waits ? { ...edit, change: 'cold' } : edit;
  });

  // Revert pending values that contradict the file; they would take effect at the next power cycle.
  const stray = later
    .filter(({ option }) => option in pending && !now.some((edit) => edit.option === option))
    .map((edit): HardwareEdit => ({ ...edit, from: `${edit.from} (pending)`, change: 'live', action: 'revert' }));
  return [...due, ...stray];
}

function editsOf(desired: DesiredHardware, config: VmOptions, taken: readonly string[]): readonly HardwareEdit[] {
  return [
    ...processorEdits(desired, config),
    ...cardEdits(desired, config),
    ...settingEdits(desired, config),
    ...diskEdits(desired.vm, config, taken),
    ...deviceEdits('hostpci', desired.vm.hostpci?.map(pciOption), config),
    ...deviceEdits(
      'usb',
      desired.vm.usb?.map((mapping) => `mapping=${mapping}`),
      config,
    ),
  ];
}

type OptionValue = string | number | undefined;

/** Returns an edit, unless the file omits the setting or the VM already matches. */
function editIfDifferent(
  key: string,
  [from, to]: readonly [string, OptionValue],
  change: HardwareEdit['change'],
  edit: Partial<Pick<HardwareEdit, 'option' | 'action' | 'value' | 'property'>> = {},
): readonly HardwareEdit[] {
  if (to === undefined || String(to) === from) return [];
  return [{ key, from, to: String(to), change, option: key, action: 'set', value: String(to), ...edit }];
}

function processorEdits({ vm }: DesiredHardware, config: VmOptions): readonly HardwareEdit[] {
  const cpu = parseProperties(optionText(config, 'cpu', 'kvm64'));
  const { first, keys } = parseProperties(optionText(config, 'memory', '512'));

  // The memory option looks like `8192`, or like `current=8192` since Proxmox VE 8.1.
  const memory = keys['current'] ?? first ?? '';
  const size = (key: string, from: string, bytes: bigint | undefined): readonly HardwareEdit[] =>
    bytes === undefined
      ? []
      : editIfDifferent(key, [`${from} MiB`, `${mebibytes(bytes)} MiB`], 'cold', { value: String(mebibytes(bytes)) });
  const flags = cpu.keys['flags'] === undefined ? '' : `,flags=${cpu.keys['flags']}`;
  const model = vm.cpu?.includes(',') === true ? vm.cpu : `${vm.cpu}${flags}`;

  return [
    ...editIfDifferent('cores', [optionText(config, 'cores', '1'), vm.cores], 'cold'),
    ...editIfDifferent('sockets', [optionText(config, 'sockets', '1'), vm.sockets], 'cold'),
    ...editIfDifferent('cpu', [cpu.first ?? cpu.keys['cputype'] ?? 'kvm64', vm.cpu?.split(',')[0]], 'cold', {
      value: model,
    }),
    ...booleanEdits('numa', config['numa'], vm.numa, 'cold'),
    ...size('memory', memory, vm.memoryBytes),
    ...size('balloon', optionText(config, 'balloon', memory), vm.balloonBytes),
  ];
}

function cardEdits({ vm, macs = [] }: DesiredHardware, config: VmOptions): readonly HardwareEdit[] {
  const { first, further, unlisted } = matchCards(vm, macs, config);
  const taken = Object.keys(config);
  const listed = (vm.nics ?? []).flatMap((nic, index) => {
    const key = `nics[${index}]`;
    const found = further[index];

    // An entry describes its card in full: a card that moves up in the list must not inherit another one's VLAN.
    if (found !== undefined) return cardSettingEdits(`${key}.`, { vlan: 0, mtu: 0, ...nic }, found, config);

    const option = unlisted.shift() ?? freeKey('net', taken, 1);
    taken.push(option);
    const change = [optionText(config, option, 'none'), `${nic.mac} on ${describeCard(nic)}`] as const;
    return editIfDifferent(key, change, 'network', { option, value: networkCard(nic.mac, nic) });
  });

  return [
    ...(config[first] === undefined ? [] : cardSettingEdits('', vm, first, config)),
    ...listed,
    ...unlisted.flatMap((option) =>
      editIfDifferent('nics', [optionText(config, option), 'none'], 'network', { option, action: 'delete' }),
    ),
  ];
}

function cardSettingEdits(
  prefix: string,
  { bridge, vlan, firewall, mtu }: CardSettings,
  option: string,
  config: VmOptions,
): readonly HardwareEdit[] {
  const { keys } = parseProperties(optionText(config, option));
  const edit = (property: string, value: OptionValue) => ({ option, property, value: String(value ?? '') });

  // Proxmox would unplug the card of a running VM, and Linux would delete the VLANs and VXLAN links on it.
  const resized = editIfDifferent(
    `${prefix}mtu`,
    [keys['mtu'] ?? 'default', mtu === 0 ? 'default' : mtu],
    'cold',
    edit('mtu', mtu || ''),
  );

  // If the MTU also changes, edit an additional card while the VM is off, since the old MTU may not fit the new bridge. The first card carries
  // the node's address, so it is always changed live and tested.
  const change = prefix !== '' && resized.length > 0 ? 'cold' : 'network';
  return [
    ...editIfDifferent(`${prefix}bridge`, [keys['bridge'] ?? 'none', bridge], change, edit('bridge', bridge)),
    ...editIfDifferent(
      `${prefix}vlan`,
      [keys['tag'] ?? 'none', vlan === 0 ? 'none' : vlan],
      change,
      edit('tag', vlan || ''),
    ),
    ...editIfDifferent(
      `${prefix}firewall`,
      [onOff(isOn(keys['firewall'])), onOff(firewall)],
      change,
      edit('firewall', Number(firewall)),
    ),
    ...resized,
  ];
}

/** Builds the option values to send to Proxmox. A NIC's option is sent in full, because omitting its MAC would assign a random one. */
export function editedOptions(edits: readonly HardwareEdit[], config: VmOptions): VmOptions {
  const options: Record<string, string> = {};
  for (const { option, property, value } of edits)
    options[option] =
      property === undefined
        ? value
        : withProperties(options[option] ?? optionText(config, option), { [property]: value || undefined });

  return options;
}

function settingEdits({ vm, hasGuestAgent, address }: DesiredHardware, config: VmOptions): readonly HardwareEdit[] {
  const agent = parseProperties(optionText(config, 'agent', '0'));
  const hasAgent = vm.agent ?? hasGuestAgent;
  const agentValue = withProperties(optionText(config, 'agent', '0').replace(/^[^=,]*(,|$)/, 'enabled=0$1'), {
    enabled: Number(hasAgent),
  });
  const tags = optionText(config, 'tags').split(/[;, ]/).filter(Boolean);
  const lacking = vm.tags.filter((tag) => !tags.some((held) => held.toLowerCase() === tag.toLowerCase()));
  const hasTpm = config['tpmstate0'] !== undefined;
  const fixed = /ip6?=[\da-f:.]+\//.test(optionText(config, 'ipconfig0')) && address !== undefined;

  return [
    ...editIfDifferent('bios', [optionText(config, 'bios', 'seabios'), vm.bios], 'replace'),
    ...editIfDifferent(
      'machine',
      [optionText(config, 'machine').includes('q35') ? 'q35' : 'i440fx', vm.machine],
      'replace',
    ),
    ...editIfDifferent('scsihw', [optionText(config, 'scsihw', 'lsi'), vm.scsihw], 'cold'),
    ...editIfDifferent('agent', [onOff(isOn(agent.keys['enabled'] ?? agent.first)), onOff(hasAgent)], 'cold', {
      value: agentValue,
    }),
    // Removing a TPM would lose the keys that are sealed in it.
    ...editIfDifferent('tpm', [onOff(hasTpm), onOff(vm.tpm)], hasTpm ? 'replace' : 'cold', {
      option: 'tpmstate0',
      action: 'allocate',
      value: tpmState(vm),
    }),
    ...booleanEdits('onboot', config['onboot'], vm.onboot, 'live'),
    ...booleanEdits('protection', config['protection'], vm.protection, 'live'),
    ...editIfDifferent(
      'startup',
      [normalizeStartup(optionText(config, 'startup', 'none')), vm.startup && normalizeStartup(vm.startup)],
      'live',
    ),
    ...editIfDifferent(
      'tags',
      [tags.join(';') || 'none', lacking.length === 0 ? undefined : [...tags, ...lacking].join(';')],
      'live',
    ),
    // Proxmox writes the cloud-init drive when it starts the VM.
    ...(fixed && !hasProperties(optionText(config, 'ipconfig0'), String(address))
      ? editIfDifferent('address', [optionText(config, 'ipconfig0'), address], 'cold', { option: 'ipconfig0' })
      : []),
  ];
}

function booleanEdits(
  key: string,
  from: OptionValue,
  to: boolean | undefined,
  change: HardwareEdit['change'],
): readonly HardwareEdit[] {
  return editIfDifferent(key, [onOff(isOn(from)), onOff(to)], change, { value: String(Number(to)) });
}

/** Normalises Proxmox's `startup` option for comparison. A bare `3` is short for `order=3`. */
function normalizeStartup(text: string): string {
  return text
    .replace(/(^|,)(\d+)(?=,|$)/, '$1order=$2')
    .split(',')
    .toSorted()
    .join(',');
}

/** Disks are only grown or added. A disk that is larger than the file says, or that the file omits, is left alone. */
function diskEdits(vm: VirtualMachine, config: VmOptions, taken: readonly string[]): readonly HardwareEdit[] {
  const disks = disksOf(vm.vmid ?? 0, config);
  const wanted = vm.disks ?? [];
  const attached = matchDataDisks(wanted, disks);
  const keys = [...taken, ...wanted.map((_, index) => dataDiskSlot(index))];
  const data = wanted.flatMap((disk, index) => {
    const key = `disks.${disk.name}`;
    const found = attached[index];
    if (found !== undefined) return diskGrowthEdits(key, found, disk.sizeBytes);

    const isSlotFree = !taken.includes(dataDiskSlot(index));
    const option = isSlotFree ? dataDiskSlot(index) : freeKey('scsi', keys, 1);
    keys.push(option);

    return editIfDifferent(key, ['none', `${gibibytes(disk.sizeBytes)} GiB`], 'live', {
      option,
      action: 'allocate',
      value: dataDisk(vm, disk, isSlotFree ? undefined : dataDiskWwn(disk.name)),
    });
  });

  return [
    ...diskGrowthEdits(
      'disk',
      disks.find(({ role }) => role === 'system'),
      vm.diskBytes,
    ),
    ...data,
  ];
}

/** Settings of existing data disks that differ from the file. Ichor sets them only when it creates a disk. */
export function unappliedDiskSettings({ vmid = 0, disks = [] }: VirtualMachine, config: VmOptions): readonly string[] {
  const attached = matchDataDisks(disks, disksOf(vmid, config));
  return disks.flatMap(({ name, storage, backup }, index) => {
    const found = attached[index];
    if (found === undefined) return [];

    const isBackedUp = isOn(parseProperties(optionText(config, found.key)).keys['backup'] ?? '1');
    return [
      ...(storage === undefined || found.volume.startsWith(`${storage}:`) ? [] : [`\`storage: ${storage}\``]),
      ...(backup === undefined || backup === isBackedUp ? [] : [`\`backup: ${backup}\``]),
    ].map((setting) => `${setting} of the disk ${name}`);
  });
}

export type LargerDisk = Omit<HardwareDifference, 'change'>;

/** The disks that the file wants smaller, which Proxmox cannot do. Less than a GiB counts as a storage's rounding. */
export function largerDisks(vm: VirtualMachine, config: VmOptions): readonly LargerDisk[] {
  const disks = disksOf(vm.vmid ?? 0, config);
  const attached = matchDataDisks(vm.disks ?? [], disks);

  return [
    { key: 'disk', bytes: vm.diskBytes, found: disks.find(({ role }) => role === 'system') },
    ...(vm.disks ?? []).map(({ name, sizeBytes }, index) => ({
      key: `disks.${name}`,
      bytes: sizeBytes,
      found: attached[index],
    })),
  ].flatMap(({ key, bytes, found }) => {
    const size = Math.floor((found?.sizeBytes ?? 0) / 2 ** 30);
    return bytes === undefined || size <= gibibytes(bytes)
      ? []
      : { key, from: `${size} GiB`, to: `${gibibytes(bytes)} GiB` };
  });
}

function diskGrowthEdits(key: string, disk: VmDisk | undefined, bytes: bigint | undefined): readonly HardwareEdit[] {
  if (disk?.sizeBytes === undefined || bytes === undefined || disk.sizeBytes >= bytes) return [];
  const from = `${Number((disk.sizeBytes / 2 ** 30).toFixed(2))} GiB`;
  const value = String(gibibytes(bytes));
  return editIfDifferent(key, [from, `${value} GiB`], 'live', { option: disk.key, action: 'grow', value });
}

/** Ignores devices that root has passed through by address instead of by mapping. */
function deviceEdits(
  key: 'hostpci' | 'usb',
  wanted: readonly string[] | undefined,
  config: VmOptions,
): readonly HardwareEdit[] {
  if (wanted === undefined) return [];

  const change = key === 'usb' ? 'live' : 'cold';
  const mappingOf = (value: string): string | undefined => parseProperties(value).keys['mapping'];
  const keys = Object.keys(config).filter((option) => new RegExp(`^${key}\\d+$`).test(option));
  const left = keys.filter((option) => mappingOf(optionText(config, option)) !== undefined);
  const set = wanted.flatMap((value) => {
    const at = left.findIndex((option) => mappingOf(optionText(config, option)) === mappingOf(value));
    const [held] = at < 0 ? [] : left.splice(at, 1);
    if (held !== undefined && hasProperties(optionText(config, held), value)) return [];

    const option = held ?? freeKey(key, keys);
    keys.push(option);
    const whole = held === undefined ? value : withProperties(optionText(config, held), parseProperties(value).keys);
    return editIfDifferent(key, [optionText(config, option, 'none'), whole], change, { option });
  });

  return [
    ...set,
    ...left.flatMap((option) =>
      editIfDifferent(key, [optionText(config, option), 'none'], change, { option, action: 'delete' }),
    ),
  ];
}

/** True if the property string has all the `wanted` values. A missing flag counts as off, except `rombar`, which is on by default. */
function hasProperties(text: string, wanted: string): boolean {
  const { keys } = parseProperties(text);
  return Object.entries(parseProperties(wanted).keys).every(
    ([key, value]) => (keys[key] ?? (key === 'rombar' ? '1' : '0')) === value,
  );
}

function optionText(config: VmOptions, key: string, absent = ''): string {
  return String(config[key] ?? absent);
}

function onOff(value: boolean): string;
function onOff(value: boolean | undefined): string | undefined;
function onOff(value: boolean | undefined): string | undefined {
  return value === undefined ? undefined : value ? 'on' : 'off';
}
