/** What a person does to the virtual machine. Like the cluster, it keeps no state in memory. */
import { execFileSync } from 'node:child_process';
import { once } from 'node:events';
import { existsSync, mkdirSync, rmSync, truncateSync, readFileSync, writeFileSync } from 'node:fs';
import { connect } from 'node:net';
import { join, relative, resolve } from 'node:path';
import { setTimeout as wait } from 'node:timers/promises';
import { stripVTControlCharacters } from 'node:util';
import { cacheDirectory } from '../../support/real.ts';
import { FOLDER } from '../cluster/folder.ts';
import { each, writeFiles } from '../cluster/parts.ts';
import { VM, type VmKind } from '../cluster/site.ts';
import type { TalosVersion } from '../cluster/versions.ts';
import { offer, type VmFault } from './downloads.ts';
import { publishSmallImages } from './images.ts';
import { MEDIUM_ENTRIES, writeMedium, writeMediumWithMenu, type MediumEntry } from './medium.ts';
import { prepareVm } from './prepare.ts';
import { OVMF, qemuCommand, VM_FOLDER } from './qemu.ts';
import { enrolKey, extendRevocations } from './secure-boot.ts';
import { poll } from '../../support/poll.ts';
import { publishControlPlaneImages, relaysCommand } from './control-plane.ts';

export interface Startup {
  /** Heads this start in the console. */
  readonly title: string;
  /** The process has started when its console shows this. */
  readonly line: RegExp;
  readonly withinMs: number;
}

/** Runs named processes in the cluster's network. */
export interface Host {
  isRunning(name: string): boolean;
  consoleOf(name: string): string;
  launch(name: string, command: readonly string[], startup: Startup): Promise<void>;
  kill(name: string): Promise<void>;
}

const BOOTED = /service\[apid\]\(Running\): Health check successful|initialize sequence: done/;

/** All that the machine keeps while it is off. */
const KEPT = ['system', 'data', 'variables', 'tpm'];

export class VirtualMachine {
  readonly #host: Host;
  readonly kind: VmKind;

  constructor(host: Host, kind: VmKind) {
    this.kind = kind;
    this.#host = host;
  }

  /**
   * Powers it on. With a blank disk it boots a medium of this version, or by PXE. Resolves when the console shows `line`: by default when Talos
   * listens or has loaded a config.
   */
  async start(source: TalosVersion | 'network', line: RegExp = BOOTED): Promise<void> {
    await this.#prepare();
    if (source !== 'network') await writeMedium(source, this.kind.firmware);
    await this.#host.launch(VM.name, await qemuCommand(source === 'network' ? 'network' : 'medium', this.kind), {
      title: `power on, with ${source === 'network' ? 'PXE' : `a medium of Talos ${source}`}`,
      line,
      withinMs: 600_000,
    });
  }

  /**
   * Cuts the power, boots the medium although the disk may have Talos, and chooses this entry of the medium's menu. Resolves when the console
   * shows `line`. The next `start` tries the disk first again. Only for UEFI without Secure Boot.
   */
  async startFromMedium(talos: TalosVersion, entry: MediumEntry, line: RegExp): Promise<void> {
    if (this.kind.firmware !== 'uefi') throw new Error(`the medium for ${this.kind.firmware} has no boot menu`);

    await this.#host.kill(VM.name);
    await this.#prepare();
    await writeMediumWithMenu(talos);
    await this.#host.launch(VM.name, await qemuCommand('medium-first', this.kind), {
      title: `power on, from a medium of Talos ${talos}: ${entry}`,
      line: new RegExp(entry),
      withinMs: 600_000,
    });

    const said = this.#saidFromNow();
    writeFileSync(join(VM_FOLDER, 'keyboard'), `${SYSTEMD_BOOT_MENU.keysFor(MEDIUM_ENTRIES.indexOf(entry))}\r`);
    await poll(`${String(line)} on the console`, async () => line.exec(said())?.[0], {
      intervalMs: 200,
      timeoutMs: 600_000,
    });
  }

  async pressPowerButton(): Promise<void> {
    await tellMonitor('system_powerdown');
  }

  /** Cuts the power, and leaves both disks and the firmware's boot entries blank. A single node gets a used second disk. */
  async replaceDisks(): Promise<void> {
    await this.#host.kill(VM.name);
    for (const name of ['spare-disk', 'loose-cable']) rmSync(join(VM_FOLDER, name), { force: true });
    writeFiles(VM_FOLDER, { ...each('system data', { text: '' }), variables: { copy: OVMF.variables } });
    truncateSync(join(VM_FOLDER, 'system'), VM.systemDisk.sizeBytes);
    truncateSync(join(VM_FOLDER, 'data'), VM.dataDisk.sizeBytes);
    if (this.kind.role === 'alone') fillDataDisk();
    if (this.kind.firmware === 'secure-boot') fitSecureBoot();
    this.fitBoard('first');
    this.setFault('none');
  }

  /** Cuts the power, and leaves the system disk blank. */
  async replaceSystemDisk(): Promise<void> {
    await this.#host.kill(VM.name);
    for (const size of [0, VM.systemDisk.sizeBytes]) truncateSync(join(VM_FOLDER, 'system'), size);
  }

  /** Cuts the power, and puts a blank disk in the data disk's place. A `spare` has another serial number, and a `twin` the same. */
  async replaceDataDisk(kind: 'spare' | 'twin' = 'spare'): Promise<void> {
    await this.#host.kill(VM.name);
    for (const size of [0, VM.dataDisk.sizeBytes]) truncateSync(join(VM_FOLDER, 'data'), size);
    if (kind === 'spare') writeFileSync(join(VM_FOLDER, 'spare-disk'), '');
  }

  /** Cuts the power, and unplugs the data disk or plugs it in again. Its content stays. */
  async setDataCable(state: 'loose' | 'plugged'): Promise<void> {
    await this.#host.kill(VM.name);
    if (state === 'loose') writeFileSync(join(VM_FOLDER, 'loose-cable'), '');
    else rmSync(join(VM_FOLDER, 'loose-cable'), { force: true });
  }

  /** Cuts the power, and makes it a second-hand PC: the partitions of Windows, and a drive with an image like the Talos ISO. */
  async makeSecondHand(): Promise<void> {
    await this.replaceSystemDisk();
    execFileSync('sfdisk', ['--quiet', '--no-tell-kernel', 'system'], { cwd: VM_FOLDER, input: WINDOWS_PARTITIONS });
    execFileSync('xorriso', ISO_ARGUMENTS.split(/\s+/), { cwd: VM_FOLDER, stdio: 'pipe' });
  }

  /** Unplugs that drive from the running machine. */
  async removeStick(): Promise<void> {
    await tellMonitor('device_del stick');
    rmSync(join(VM_FOLDER, 'stick'));
  }

  /** Waits until the boot loader shows its menu, and starts this entry: a UKI's name, or GRUB's `A` or `B`. The choice holds for one boot. */
  async chooseInBootMenu(entry: string): Promise<void> {
    const { shown, names, keysFor } = this.kind.firmware === 'bios' ? GRUB_MENU : SYSTEMD_BOOT_MENU;
    const menu = await this.#nextMenu(shown);
    const entries = [...new Set(stripVTControlCharacters(menu).toLowerCase().match(names))];
    const index = entries.indexOf(entry.toLowerCase());
    if (index < 0) throw new Error(`the boot menu has ${entries.join(', ')}, and not ${entry}`);
    writeFileSync(join(VM_FOLDER, 'keyboard'), `${keysFor(index)}\r`);
  }

  /** Waits for the menu of systemd-boot, and starts its default entry with more kernel arguments. */
  async addBootArgument(argument: string): Promise<void> {
    await this.#nextMenu(SYSTEMD_BOOT_MENU.shown);
    // The firmware drops keys that come faster than the editor redraws its line. The spaces fit either end of that line.
    for (const key of `e ${argument} \r`) {
      writeFileSync(join(VM_FOLDER, 'keyboard'), key);
      await wait(250);
    }
  }

  #nextMenu(shown: RegExp): Promise<string> {
    const said = this.#saidFromNow();
    return poll('the boot menu', async () => shown.exec(said())?.[1], { intervalMs: 200, timeoutMs: 900_000 });
  }

  /** Returns a reader of what the console prints after this call. */
  #saidFromNow(): () => string {
    const all = (): string => readFileSync(this.#host.consoleOf(VM.name), 'latin1');
    const earlier = all().length;
    return () => all().slice(earlier);
  }

  /** Every request to the data disk fails until the next start. Its content stays. */
  failDataDisk(): Promise<void> {
    return tellMonitor('drive_del drive-scsi1');
  }

  /** From the next start on, it has this board's MAC and UUID. The firmware keeps its boot entries. */
  fitBoard(board: 'first' | 'spare'): void {
    if (board === 'spare') writeFileSync(join(VM_FOLDER, 'spare-board'), '');
    else rmSync(join(VM_FOLDER, 'spare-board'), { force: true });
  }

  /** Copies the disks, the firmware's variables and the TPM. The machine must be off. */
  saveSnapshot(name: string): void {
    this.#copyState(VM_FOLDER, join(FOLDER, 'snapshots', name));
  }

  hasSnapshot(name: string): boolean {
    return existsSync(join(FOLDER, 'snapshots', name));
  }

  /** The machine must be off. */
  restoreSnapshot(name: string): void {
    this.#copyState(join(FOLDER, 'snapshots', name), VM_FOLDER);
  }

  /** A firmware update that changes the Secure Boot key lists. The machine must be off. Returns what takes it back. */
  updateKeyLists(): () => void {
    const file = join(VM_FOLDER, 'variables');
    const before = readFileSync(file);
    extendRevocations(file);
    return () => writeFileSync(file, before);
  }

  /** From the next start on, two cards lead to a switch with a VLAN (switch.ts). */
  addCard(): void {
    writeFiles(VM_FOLDER, { 'second-card': { text: '' } });
  }

  /** That switch stops carrying frames without a tag. */
  makeTrunks(): void {
    writeFiles(VM_FOLDER, { trunks: { text: '' } });
  }

  setCable(card: 0 | 1, state: 'on' | 'off'): Promise<void> {
    return tellMonitor(`set_link card${card} ${state}`);
  }

  setFault(fault: VmFault): void {
    offer('fault', { text: fault });
  }

  #copyState(from: string, to: string): void {
    if (this.#host.isRunning(VM.name)) throw new Error(`${VM.name} is running: a snapshot needs it off`);
    const files = KEPT.map((name) => join(from, name)).filter((path) => existsSync(path));
    mkdirSync(to, { recursive: true });
    execFileSync('cp', ['-r', '--sparse=always', '--remove-destination', ...files, to]);
  }

  async #prepare(): Promise<void> {
    await prepareVm(this.kind);
    if (!existsSync(VM_FOLDER)) await this.replaceDisks();
    if (this.kind.role === 'worker') await publishSmallImages();
    else await this.#startRelays();
    if (!this.#host.isRunning('services')) await this.#startServices();
  }

  async #startRelays(): Promise<void> {
    publishControlPlaneImages();
    const startup = { title: "Kubernetes' components", line: /^listening$/m, withinMs: 60_000 };
    await this.#host.launch('relays', await relaysCommand(this.kind.role), startup);
  }

  #startServices(): Promise<void> {
    // The services must find the same programs and releases as this process.
    const overrides = Object.entries(process.env).flatMap(([name, value]) =>
      /^ICHOR_(?:REAL|LAB)_/.test(name) ? `${name}=${value}` : [],
    );
    const inCheckout = [
      'env',
      '-C',
      resolve('.'),
      `XDG_CACHE_HOME=${resolve(cacheDirectory(), '../..')}`,
      ...overrides,
    ];

    return this.#host.launch(
      'services',
      [...inCheckout, process.execPath, 'tools/run.js', 'test/talos/vm/services.ts'],
      {
        title: 'Image Factory, time server and switch',
        line: /^listening$/m,
        withinMs: 120_000,
      },
    );
  }
}

async function tellMonitor(command: string): Promise<void> {
  // The path of a socket may have only 107 bytes.
  const monitor = connect(relative('.', join(VM_FOLDER, 'monitor')));
  await once(monitor.resume().end(`${command}\n`), 'close');
}

const SYSTEMD_BOOT_MENU = {
  shown: /BdsDxe: starting(.*?)Boot in \d/s,
  names: /talos-v[\d.~]+\.efi/g,
  keysFor: (index: number) => String(index + 1),
};

const GRUB_MENU = {
  shown: /GNU GRUB(.*?)automatically in/s,
  names: /[ab](?= - talos)/g,
  keysFor: (index: number) => `^^${'v'.repeat(index)}`,
};

/** The TPM gets one bank, since the emulated firmware hashes each image once for each. */
function fitSecureBoot(): void {
  enrolKey(join(VM_FOLDER, 'variables'));
  writeFiles(VM_FOLDER, { tpm: 'folder' });
  execFileSync('swtpm_setup', ['--tpm2', '--tpmstate', join(VM_FOLDER, 'tpm'), '--pcr-banks', 'sha256', '--overwrite']);
}

const WINDOWS_PARTITIONS = `label: gpt
size=100MiB, type=uefi, name="EFI system partition"
size=16MiB, type=E3C9E316-0B5C-4DB8-817D-F92DF00215AE, name="Microsoft reserved partition"
type=EBD0A0A2-B9E5-4433-87C0-68B6B72699C7, name="Basic data partition"
`;

/** The label and the partitions that Talos' imager gives a hybrid ISO (pkg/imager/iso), without GRUB. */
const ISO_ARGUMENTS = `-as mkisofs -o stick -volid TALOS_V1_14_1 -iso-level 3 -append_partition 2 0xef medium -appended_part_as_gpt
  -partition_cyl_align all -partition_offset 16 EFI`;

/** One partition with ext4 takes all of it. */
function fillDataDisk(): void {
  execFileSync('sfdisk', ['--quiet', '--no-tell-kernel', 'data'], {
    cwd: VM_FOLDER,
    input: 'label: gpt\nstart=2048, name=root\n',
  });
  const size = `${VM.dataDisk.sizeBytes / 2 ** 20 - 2}M`;
  execFileSync('mkfs.ext4', ['-qF', '-E', `offset=${2 ** 20}`, 'data', size], { cwd: VM_FOLDER });
}
