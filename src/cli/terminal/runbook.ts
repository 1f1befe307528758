/** Renders a machine's runbook as Markdown: its details, location and recovery steps. The page contains no secrets. */
import { shellWord } from '../../base/shell-word.ts';
import { firmwareOrder, isHaltRemoved, isNetwork, mediaOf, USB_BEHIND_DISK } from '../../catalog/boot.ts';
import { isContainer } from '../../catalog/platforms.ts';
import { OUT_OF_SERVICE } from '../../health/object-facts.ts';
import { mediaImageOf } from '../../images/node-image.ts';
import { consoleUrl } from '../../providers/proxmox/console.ts';
import { configOf } from '../../render/configured.ts';
import { controlPlanes, type Cluster, type NodeSpec } from '../../spec/model.ts';
import { addressArguments, eitherCardKeys, isSelectedByOwnMac } from '../../spec/network/card-swap.ts';
import { consoleOf, DEFAULT_POWER, DEVICE_KINDS, canPowerOnUnattended } from '../../spec/power.ts';
import { DISK_RESET_ENTRY, ISO_RESET_ENTRY } from '../../reference/start-over.ts';

type Row = readonly [label: string, value: string | undefined];

export function renderRunbook(cluster: Cluster, node: NodeSpec): string {
  const steps = isContainer(node) ? containerSteps(node) : machineSteps(cluster, node);
  return [
    `# ${text(node.name)} in the cluster ${text(cluster.name)}`,
    table([...machineRows(node), ...accessRows(node)]),
    ...(node.proxmox !== undefined || isContainer(node)
      ? []
      : [...firmwareSection(node), ...bootMediaSection(cluster, node)]),
    '## If the node is not responding',
    'Work through these steps until the node is back.',
    [...steps, joinStep(cluster, node)]
      .map((step, index) => `${index + 1}. ${step.replaceAll('\n', '\n   ')}`)
      .join('\n'),
    `Test these steps before you need them: ${commandSnippet('drill node', node)} reboots the machine through its firmware. Record the date in \`notes.lastDrill\`.`,
    ...(cluster.nodes.length > 1 ? heldPodsSection(node) : []),
    ...(node.proxmox !== undefined || isContainer(node) ? [] : newBoardSection(cluster, node)),
  ].join('\n\n');
}

function machineRows(node: NodeSpec): readonly Row[] {
  const { notes = {}, identity, address, install, proxmox, hardware } = node;
  const disk = Object.entries(install.disk ?? {}).map(([key, value]) => `${key} ${value}`);
  const addresses = {
    static: 'static, but may differ in maintenance mode',
    reserved: 'reserved at the DHCP server',
  };

  return [
    ['Machine', optionalText(notes.description)],
    ['Location', optionalText(notes.location)],
    ['Role', node.role === 'worker' ? 'worker' : 'control plane'],
    ['VM', proxmox && text(`${proxmox.vmid ?? ''} on ${proxmox.host ?? 'Proxmox VE'}`.trim())],
    ['Hardware', optionalText(hardware.join(', '))],
    ['Address', address.kind === 'dhcp' ? 'from DHCP' : `${address.ip} (${addresses[address.kind]})`],
    ['MAC', optionalText(identity.macs.join(', '))],
    ['Serial number', optionalText(identity.serial)],
    ['UUID', identity.uuid],
    ['System disk', optionalText(install.device ?? disk.join(', '))],
    ['Talos', node.talos],
  ];
}

function accessRows({ power = DEFAULT_POWER, proxmox, notes }: NodeSpec): readonly Row[] {
  const screen = power.console ?? consoleUrl(proxmox) ?? consoleOf(power);
  const methods = [
    ...DEVICE_KINDS.flatMap((kind) => (power[kind] === undefined ? [] : `${kind} at ${power[kind].host}`)),
    ...(power.wol === undefined ? [] : ['Wake-on-LAN']),
    ...(power.command === undefined ? [] : ['your own command']),
    ...(proxmox?.api === undefined ? [] : ['Proxmox VE']),
  ];

  return [
    // Strip any credentials from the console URL.
    [
      'Console',
      screen === undefined ? 'not configured' : code(screen.replace(/\/\/[^/@\s]*@/, '//')).replaceAll('|', '\\|'),
    ],
    ['Power', methods.length === 0 ? 'by hand' : text(methods.join(', '))],
    ['Last drill', optionalText(notes?.lastDrill)],
  ];
}

function firmwareSection({ boot, image, notes, power }: NodeSpec): readonly string[] {
  const hasOwnOrder = notes?.firmware?.some((note) => /boot order|\bfirst\b/i.test(note)) === true;
  const sources = firmwareOrder(boot, power?.netboot);
  const order = sources.join(', then ');
  const settings = [
    hasOwnOrder
      ? `Recommended boot order: ${order}. If a note below gives a different order, that is the machine's actual setting.`
      : `Boot order: ${order}${sources[0] === 'disk' && sources.length > 1 ? ' (the disk is skipped while it is empty)' : ''}`,
    `Secure Boot: ${image.secureboot ? 'on' : 'off'}`,
    ...([power?.shelly, power?.tasmota].some((plug) => plug?.acRestore === true)
      ? ['Power on automatically after a power outage (often called "Restore on AC power loss")']
      : []),
  ];

  return ['## Firmware settings', list([...settings, ...(notes?.firmware ?? []).map(text)])];
}

function bootMediaSection(cluster: Cluster, node: NodeSpec): readonly string[] {
  const { boot, image, notes, talos } = node;
  const before = isHaltRemoved(image.kernelArgs)
    ? "If the USB drive comes first, it runs its own Talos with the disk's config, which undoes upgrades."
    : 'If the USB drive comes first, an installed machine halts at every boot.';

  return [
    '## Boot media',
    list([
      ...(mediaOf(boot).includes('usb') ? [`${USB_BEHIND_DISK}. ${before}`] : []),
      ...(boot.server === undefined ? [] : [`Boot server: ${code(boot.server)}`]),
      ...(notes?.spareMedia ?? []).map((spare) => `Spare: ${text(spare)}`),
      `${commandSnippet('image usb', node)} writes a USB drive with Talos ${boot.media?.talos ?? talos}. ISO download: ${code(mediaImageOf(cluster, node).urls.iso)}`,
    ]),
  ];
}

function machineSteps(cluster: Cluster, node: NodeSpec): readonly string[] {
  const power = node.power ?? DEFAULT_POWER;
  const { on, off, bootMenu } = power.manual === false ? {} : power.manual;
  const isRemote = canPowerOnUnattended(power) || node.proxmox?.api !== undefined;
  const byHand = [
    off ?? 'hold the power button until the machine turns off',
    `wait ${power.offMs / 1_000} seconds`,
    on ?? 'press the power button',
  ];
  const cycle = isRemote ? `Run ${commandSnippet('power cycle', node)}. To do it manually,` : 'To do this,';
  const menu = bootMenu === undefined ? "the firmware's boot menu" : `the boot menu (${text(bootMenu)})`;

  return [
    `**Is it on?** ${commandSnippet('status --node', node)} distinguishes "powered off" from "unreachable" if Ichor can read the power state. Otherwise, check the machine itself. ${isRemote ? `If it is off, run ${commandSnippet('power on', node)}.` : 'If it is off, switch it on.'}`,
    `**Check the console.**\n${list(symptoms(node))}`,
    `**Power-cycle the machine once.** ${cycle} ${node.proxmox === undefined ? text(byHand.join(', then ')) : 'stop and start the VM in Proxmox'}. Allow up to ${power.bootMs / 60_000} minutes for it to boot.`,
    `**If this started after an upgrade, boot the previous image.** No data is lost. In the Talos boot menu, choose the previous version. Do not choose an entry that says "Reset". This applies to one boot only, so run ${commandSnippet('rollback', node)} afterwards to make it permanent. Then revert the change in the cluster file.`,
    `**Reset the node to maintenance mode.** ${lossText(cluster, node)}\n${list(waysToWipe(cluster, node, menu))}`,
  ];
}

function symptoms({ proxmox, boot, power }: NodeSpec): readonly string[] {
  const ofMetal = [
    'If the screen is blank, check the power supply. If the fans spin but the firmware does not start, clear the CMOS and re-enter the settings above.',
    `If the firmware finds nothing to boot, restore the boot order (${firmwareOrder(boot, power?.netboot).join(', then ')}).`,
  ];
  return [
    ...(proxmox === undefined ? ofMetal : ['If the VM does not start, check its task log in Proxmox.']),
    `If Talos says that it is already installed but was booted from other media, remove the media or put the disk ${power?.netboot === true ? 'ahead of it' : 'first'} in the boot order.`,
    'If the Talos dashboard shows no address or the wrong one, check the cable, switch port, VLAN and DHCP.',
    ...(proxmox === undefined
      ? ['If the mainboard or network card was replaced, do not wipe the node. Follow the last section instead.']
      : []),
  ];
}

function lossText(cluster: Cluster, { role }: NodeSpec): string {
  const loss = 'This erases the machine config and all local pod data.';
  if (role === 'worker') return loss;
  return controlPlanes(cluster).length === 1
    ? `${loss} This node has the only copy of etcd, so make sure that you have a backup.`
    : `${loss} It also erases the node's etcd data, so first check with \`ichor status\` that the other members have quorum.`;
}

function waysToWipe(cluster: Cluster, node: NodeSpec, menu: string): readonly string[] {
  const isOnlyPlane = node.role === 'controlplane' && controlPlanes(cluster).length === 1;
  const rebuild = isOnlyPlane ? '`ichor rebuild`' : commandSnippet('rebuild --node', node);
  if (node.proxmox?.api !== undefined)
    return [
      `${rebuild} gives the VM a new system disk. If the VM does not answer, the command prints the \`--confirm\` flag that you need to add.`,
    ];

  const { power = DEFAULT_POWER, boot } = node;
  const entry = `choose ${ISO_RESET_ENTRY}, which wipes the whole system disk`;
  const canNetboot = mediaOf(boot, power.netboot).some((medium) => isNetwork(medium));
  const iso = shellWord(mediaImageOf(cluster, node).urls.iso);

  return [
    `If the Talos API is reachable, run ${rebuild}.`,
    `If the machine still boots from disk, open the Talos boot menu and choose ${DISK_RESET_ENTRY}.`,
    ...(canNetboot
      ? [
          `Over the network: run \`ichor serve netboot\` without \`--standalone\`. Then, on the same computer and as the same user, run ${commandSnippet('power boot', node, `--from pxe --wipe --confirm ${shellWord(`erase:${node.name}`)}`)}. This wipes the whole system disk.`,
        ]
      : []),
    ...(power.redfish === undefined
      ? []
      : [
          `Through its BMC: ${commandSnippet('power boot', node, `--from cd --url ${iso}`)}. On the console, ${entry}.`,
        ]),
    `From ${node.proxmox === undefined ? 'a USB drive' : 'its ISO'}: select it in ${menu}. In the Talos menu, ${entry}. Then boot from ${node.proxmox === undefined ? 'the USB drive' : 'the ISO'} again.`,
  ];
}

function heldPodsSection({ name }: NodeSpec): readonly string[] {
  const taint = (value: string): string =>
    code(`ichor kubectl -- taint node ${shellWord(name)} ${OUT_OF_SERVICE}${value}`);
  return [
    '## While the node is down',
    `Kubernetes does not move StatefulSet pods or their volumes off a dead node. To release them, run ${taint('=nodeshutdown:NoExecute')}. **First make sure that the machine is off.** If it is still running, two pods could write to the same volume and corrupt it. When the node is back, run ${taint('-')}.`,
  ];
}

function newBoardSection(cluster: Cluster, node: NodeSpec): readonly string[] {
  const [mac = ''] = node.identity.macs;
  const keys = isSelectedByOwnMac(node) ? eitherCardKeys(node, [mac, 'NEW']) : undefined;
  const ids = (['uuid', 'serial'] as const).flatMap((key) => (node.identity[key] === undefined ? [] : `\`${key}\``));
  const bound = (configOf(cluster, node)?.host.encrypted ?? []).filter((volume) => !volume.keys.includes('static'));
  const afterwards = `set \`mac\` to just NEW${ids.length === 0 ? '' : `, correct ${ids.join(' and ')}`}`;

  return [
    '## A new mainboard or network card',
    "The node keeps its disk and its data. Below, NEW stands for the new card's MAC address in lower case. You can find it on the card's label or in the firmware setup.",
    ...(bound.length === 0
      ? []
      : [
          `**A new mainboard cannot unlock ${bound.map(({ name }) => text(name)).join(', ')}**, since the keys depend on the old board's UUID or TPM. Before the swap, add a \`static\` key, apply it, and reboot. Replacing only the network card is safe.`,
        ]),
    keys === undefined
      ? '**Before the swap**, make sure that the node’s `link` or `links` also select the new card, and run `ichor apply`. If they cannot, use the console.'
      : `**Before the swap**, add this to the node's entry in the cluster file and run \`ichor apply\`. Never install both cards at the same time.\n\n\`\`\`yaml\n${keys.join('\n')}\n\`\`\``,
    `**If you have already swapped the hardware**, use the console. In the Talos boot menu, press \`e\` and add ${code(addressArguments(node, 'NEW'))} to the kernel arguments, leaving out the colons in NEW. This applies to one boot only, and is not possible with Secure Boot.`,
    `**Once the node is up**, ${keys === undefined ? '' : 'remove the lines you added, '}${afterwards}, and run \`ichor apply\` before the next reboot.`,
  ];
}

function containerSteps(node: NodeSpec): readonly string[] {
  return [
    `**Is it running?** ${commandSnippet('status --node', node)}. Check the container's log, and restart the container.`,
    '**Reset the node to maintenance mode.** This erases its config and data. Stop the container, empty `/system/state` and `/var` in its volumes, and start it without `USERDATA`.',
  ];
}

function joinStep(cluster: Cluster, node: NodeSpec): string {
  const seen = '`ichor discover` lists the machine once it is in maintenance mode.';
  return node.role === 'controlplane' && controlPlanes(cluster).length === 1
    ? `**Bring the node back.** ${seen} \`ichor restore\` restores the cluster from a backup. Do not run \`ichor apply\`, which would create an empty cluster.`
    : `**Bring the node back.** ${seen} ${commandSnippet('apply --node', node)} waits for the machine and joins it to the cluster.`;
}

function commandSnippet(command: string, { name }: NodeSpec, flags = ''): string {
  return code(`ichor ${command} ${shellWord(name)} ${flags}`.trim());
}

function table(rows: readonly Row[]): string {
  const lines = rows.flatMap(([label, value]) => (value === undefined ? [] : `| ${label} | ${value} |`));
  return ['| | |', '|---|---|', ...lines].join('\n');
}

function list(items: readonly string[]): string {
  return items.map((item) => `- ${item}`).join('\n');
}

function optionalText(value: string | undefined): string | undefined {
  return value === undefined || value === '' ? undefined : text(value);
}

/** Escapes Markdown syntax in user-written text. */
function text(value: string): string {
  return oneLine(value)
    .replaceAll(/[\\`*_[\]<>|&~#]/g, String.raw`\$&`)
    .replace(/^(\d*)([-+.)])(?= )/, String.raw`$1\$2`);
}

function code(value: string): string {
  return `\`${oneLine(value).replaceAll('`', "'")}\``;
}

function oneLine(value: string): string {
  return value.replaceAll(/[\s\p{Cc}]+/gu, ' ').trim();
}
