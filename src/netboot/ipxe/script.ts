/**
 * Generates iPXE scripts: a script per machine, and a shared script that chains to it. They use only commands that iPXE has had since 2019, so
 * that old NIC ROMs can run them. They contain no secrets, because anybody may fetch them.
 */
import { hasConfigUrl, type BootTarget } from '../boot-target.ts';
import type { MatchboxBoot } from '../existing/matchbox-tree.ts';
import { sanitizeForIpxe } from './words.ts';

export const MADE_BY = 'made by `ichor export netboot`';

/** Boots the machine from its own disk. A bare `exit` would end in the firmware's menu on UEFI. */
const LOCAL_BOOT = 'sanboot --no-describe --drive 0x80 || exit 1';

/** `dhcp` alone would also wait for an IPv6 router. */
const GET_ADDRESS = 'ifconf -c dhcp || goto failed';

/** iPXE lists only the NICs that it has a driver for. `snponly.efi` and `undionly.kpxe` see just the boot NIC. */
const NIC_NAMES = Array.from({ length: 8 }, (_, index) => `net${index}`);

/** Enough retries, ten seconds apart, to outlast a reboot of the server's computer. */
const MAX_ATTEMPTS = 18;

export interface ScriptNotes {
  readonly madeBy?: string;
  /** True if the node's disk holds a config. */
  readonly isInstalled?: boolean;
}

export function machineScript(
  { node, image }: BootTarget,
  server: string,
  { madeBy = MADE_BY, isInstalled = false }: ScriptNotes = {},
): string {
  const { files, title } = image;
  const args = image.args.join(' ');

  return lines([
    '#!ipxe',
    `# ${node}: ${title}; ${madeBy}.`,
    `# It starts Talos in memory, ${whereConfigIs(image, isInstalled)}`,
    // iPXE 2 would put all other files that it has fetched into the initrd.
    'imgfree',
    ...(files.kind === 'uki'
      ? // Without Secure Boot these arguments replace those in the UKI, so that they are given in full.
        [`kernel ${server}/${files.uki} ${args} || goto failed`]
      : [
          `kernel ${server}/${files.kernel} initrd=initramfs.xz ${args} || goto failed`,
          `initrd --name initramfs.xz ${server}/${files.initramfs} || goto failed`,
        ]),
    'boot || goto disk',
    ...retryScriptLines(`${node}: Talos could not be fetched from ${server}`, `${server}/ipxe/boot.ipxe`),
  ]);
}

/**
 * The end of a script, with the labels `failed` and `disk`. A retry starts at the first script, so that a restarted server can identify the
 * machine and decide again. If that server is down, DHCP may name a second one. The retry count is an iPXE setting, so it survives chaining.
 */
function retryScriptLines(what: string, firstScript: string): readonly string[] {
  return [
    ':failed',
    `echo ${what}`,
    'inc tries',
    `iseq \${tries} ${MAX_ATTEMPTS} && goto disk ||`,
    'prompt --timeout 10000 Trying again in 10 seconds. Press any key to boot from the disk instead. && goto disk ||',
    `chain --replace --autofree ${firstScript} ||`,
    'ifconf -c dhcp netX && isset ${proxydhcp/filename} && chain --replace --autofree ${proxydhcp/filename} || goto failed',
    ':disk',
    'clear tries ||',
    LOCAL_BOOT,
  ];
}

function whereConfigIs(image: BootTarget['image'], isInstalled: boolean): string {
  if (isInstalled) return 'using the installed version and the config on the disk.';
  return hasConfigUrl(image)
    ? 'which asks the config server for its config: there is none here.'
    : 'in maintenance: the config comes over the Talos API, never from here.';
}

/**
 * The script that chains to a machine's own (`http://…/ipxe/00-23-24-00-00-01.ipxe`). It tries the boot NIC's MAC, then the SMBIOS UUID, then
 * the other MACs.
 */
export function leadScript(server: string): string {
  return lines([
    '#!ipxe',
    `# Chains each machine to its own script; ${MADE_BY}.`,
    `chain --replace --autofree ${server}/ipxe/\${netX/mac:hexhyp}.ipxe || chain --replace --autofree ${server}/ipxe/\${uuid}.ipxe ||`,
    ...NIC_NAMES.map(
      (card) => `isset \${${card}/mac} && chain --replace --autofree ${server}/ipxe/\${${card}/mac:hexhyp}.ipxe ||`,
    ),
    `echo No script at ${server} matches this machine ($\{netX/mac}, $\{uuid}); booting from the disk`,
    LOCAL_BOOT,
  ]);
}

/**
 * The script that sends the machine's URL-encoded identity, so that the server can choose what it boots. Set `isOffline` if iPXE autoloads the
 * script before it has an address.
 */
export function identifyScript(server: string, isOffline = false): string {
  const about = [
    'mac=${netX/mac:hexhyp}',
    `macs=${NIC_NAMES.map((card) => `\${${card}/mac:hexhyp}`).join(',')}`,
    'uuid=${uuid}',
    'serial=${serial:uristring}',
    'maker=${manufacturer:uristring}',
    'product=${product:uristring}',
    // matchbox groups may select on these labels.
    'domain=${domain:uristring}',
    'hostname=${hostname:uristring}',
    'arch=${buildarch:uristring}',
  ];
  return lines([
    '#!ipxe',
    ...(isOffline ? [GET_ADDRESS] : []),
    `chain --replace --autofree ${server}/ipxe?${about.join('&')} || goto failed`,
    ...retryScriptLines(`${server} sent no boot script`, `${server}/boot.ipxe`),
  ]);
}

/** The script that boots a matchbox profile. */
export function profileScript(
  { group, kernel, initrd, args }: MatchboxBoot,
  more: readonly string[],
  server: string,
): string {
  return lines([
    '#!ipxe',
    `# From groups/${sanitizeForIpxe(group)}.json of matchbox.`,
    'imgfree',
    `kernel ${[kernel, ...args, ...more].join(' ')} || goto failed`,
    ...initrd.map((file) => `initrd ${file} || goto failed`),
    'boot || goto disk',
    ...retryScriptLines(`Talos could not be fetched from ${server}`, `${server}/boot.ipxe`),
  ]);
}

/**
 * Makes a script try the disk before anything else. On UEFI only a partition like that of Talos' systemd-boot counts. An iPXE that lacks
 * these options prints its usage, and goes on. On BIOS only `undionly.kpxe` tries: an iPXE that started from a USB drive finds that drive as
 * 0x80, and would start itself for ever.
 */
export function withDiskFirst(script: string): string {
  const [signature = '', ...rest] = script.split('\n');
  return [
    signature,
    'iseq ${netX/chip} undionly && sanboot --no-describe --drive 0x80 ||',
    'iseq ${platform} efi && sanboot --no-describe --drive 0 --label EFI --extra \\EFI\\Linux ||',
    ...rest,
  ].join('\n');
}

export function diskScript(why: string): string {
  return lines(['#!ipxe', `echo ${sanitizeForIpxe(why)}: booting from the disk`, LOCAL_BOOT]);
}

/** Asks again every ten seconds, until the machine is known or somebody at its console ends the wait. */
export function holdScript(why: string, server: string): string {
  return lines([
    '#!ipxe',
    `echo This machine is waiting: ${sanitizeForIpxe(why)}.`,
    'echo MAC ${netX/mac}, UUID ${uuid}, serial number ${serial}',
    'prompt --timeout 10000 Press any key to boot from the disk instead. && goto disk ||',
    `chain --replace --autofree ${server}/boot.ipxe || goto failed`,
    ...retryScriptLines(`${server} does not answer`, `${server}/boot.ipxe`),
  ]);
}

/** The script that iPXE 2 loads automatically from the folder of its own binary. */
export function autoexecScript(script: string): string {
  return lines([
    '#!ipxe',
    `# For iPXE 2, beside its binary on the TFTP or HTTP server; ${MADE_BY}.`,
    GET_ADDRESS,
    `chain --replace --autofree ${script} || goto failed`,
    ':failed',
    `echo ${script} could not be fetched; booting from the disk`,
    LOCAL_BOOT,
  ]);
}

/** Names of the files under `ipxe/` by which a machine finds its script. */
export function scriptNames({ macs, uuid }: BootTarget): readonly string[] {
  const named = macs.map((mac) => `${mac.toLowerCase().replaceAll(':', '-')}.ipxe`);
  return named.length > 0 || uuid === undefined ? named : [`${uuid.toLowerCase()}.ipxe`];
}

function lines(text: readonly string[]): string {
  return `${text.join('\n')}\n`;
}
