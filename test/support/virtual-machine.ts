/** Machines with real firmware, in QEMU: without KVM, bounded in time, and each ended by its own id. */
import { spawn } from 'node:child_process';
import { closeSync, copyFileSync, mkdtempSync, openSync, readFileSync, rmSync, watch } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { stripVTControlCharacters } from 'node:util';
import { messageOf } from '../../src/base/errors.ts';
import type { Lan } from './lan.ts';

/** `secure`: UEFI by PXE with Secure Boot on, which trusts Debian's test key alone; `arm64`: UEFI by PXE on another processor. */
export type Firmware = 'bios' | 'uefi' | 'uefi-http' | 'secure' | 'arm64';

export interface StickSystem {
  readonly kernel: string;
  readonly initramfs: string;
  readonly commandLine: string;
}

export interface MachineOptions {
  readonly firmware: Firmware;
  readonly mac: string;
  /** Of a second card, which has no cable. */
  readonly otherMac?: string;
  readonly uuid?: string;
  readonly serial?: string;
  /** Raw disk image that the firmware tries after the network. */
  readonly disk?: string;
  /** Raw disk image that the firmware tries in place of the network. */
  readonly stick?: string;
  /** A file that Linux finds as a disk. Nothing boots from it. */
  readonly data?: string;
  /** Started in place of what the firmware finds, as from a stick. */
  readonly system?: StickSystem;
  /** Ends the machine when its console shows this, or when this has happened elsewhere. */
  readonly until: string | Promise<unknown>;
  readonly timeoutMs?: number;
}

/** A busy machine takes ten times as long as a quiet one. */
export const LONGEST_MS = 240_000;

/** In one file, which keeps its variables in memory: writing them to an emulated flash chip takes two seconds. */
const OVMF = '/usr/share/ovmf/OVMF.fd';
const SECURE_OVMF = '/usr/share/OVMF/OVMF_CODE_4M.secboot.fd';
const SECURE_VARIABLES = '/usr/share/OVMF/OVMF_VARS_4M.snakeoil.fd';
export const AAVMF = '/usr/share/AAVMF/AAVMF_CODE.fd';

export interface RunningMachine {
  /** Resolves when its console has shown this; rejects when the machine ended before. */
  shows(text: string): Promise<void>;
  /** Ends a line at its serial console. */
  pressEnter(): void;
  readonly ended: Promise<void>;
  /** Switches it off, and gives everything that it wrote to its console. */
  end(): Promise<string>;
}

/** Everything that it wrote to its console; rejects when it is over before `until` came. */
export async function boot(lan: Pick<Lan, 'plug'>, options: MachineOptions): Promise<string> {
  const { until } = options;
  const machine = switchOn(lan, options);
  const ended = machine.ended.then(() => Promise.reject(new Error('the machine ended too early')));

  try {
    await Promise.race([typeof until === 'string' ? machine.shows(until) : until, ended]);
  } catch (reason) {
    throw new Error(`${messageOf(reason)}:\n${await machine.end()}`);
  }

  return machine.end();
}

export function switchOn(lan: Pick<Lan, 'plug'>, options: Omit<MachineOptions, 'until'>): RunningMachine {
  const { firmware, mac, uuid = '4c4c4544-0042-3510-8052-b4c04f500001', serial = 'SN-01' } = options;
  const { stick, disk = stick, system, timeoutMs = LONGEST_MS } = options;
  const folder = mkdtempSync(join(tmpdir(), 'ichor-vm-'));
  const { tap, launcher } = lan.plug();
  const [program = '', ...before] = [...launcher, firmware === 'arm64' ? 'qemu-system-aarch64' : 'qemu-system-x86_64'];

  // The console goes to a file. Node's pipes are sockets, which hold fewer than 300 of QEMU's one-byte writes,
  // and UEFI consoles lose text whenever the reader falls further behind than that.
  const consoleFile = join(folder, 'console.log');
  const output = openSync(consoleFile, 'a');
  const child = spawn(
    program,
    [
      ...before,
      ...`-accel tcg,thread=multi -m 1024 -nographic -no-reboot -uuid ${uuid}`.split(' '),
      // Without a source of randomness Linux collects some for a second.
      ...(firmware === 'arm64' ? [] : ['-cpu', 'qemu64,+rdrand']),
      ...`-smbios type=1,serial=${serial},uuid=${uuid},manufacturer=QEMU,product=Test`.split(' '),
      ...`-netdev tap,id=n0,ifname=${tap},script=no,downscript=no`.split(' '),
      ...`-device virtio-net-pci,netdev=n0,mac=${mac}${cardOptions(options)}`.split(' '),
      ...(options.otherMac === undefined ? [] : ['-device', `virtio-net-pci,mac=${options.otherMac},romfile=`]),
      ...(system === undefined
        ? []
        : ['-kernel', system.kernel, '-initrd', system.initramfs, '-append', system.commandLine]),
      ...firmwareArguments(firmware, folder),
      ...(options.data === undefined ? [] : ['-drive', `if=virtio,format=raw,readonly=on,file=${options.data}`]),
      ...(disk === undefined
        ? []
        : [
            ...`-drive if=none,id=d0,format=raw,file=${disk}`.split(' '),
            ...'-device virtio-blk-pci,drive=d0,bootindex=1'.split(' '),
          ]),
    ],
    { stdio: ['pipe', output, output] },
  );
  closeSync(output);
  let text = '';
  const waiters = new Set<() => void>();
  const readConsole = (): void => {
    text = readFileSync(consoleFile, 'latin1');
    for (const check of waiters) check();
  };
  const watcher = watch(consoleFile, readConsole);
  readConsole();
  const timer = setTimeout(() => child.kill('SIGKILL'), timeoutMs);
  const ended = new Promise<void>((resolve) => {
    child.once('close', () => {
      clearTimeout(timer);
      watcher.close();
      readConsole();
      rmSync(folder, { recursive: true, force: true });
      resolve();
    });
  });

  return {
    shows(wanted) {
      return new Promise((resolve, reject) => {
        const check = (): void => {
          if (!text.includes(wanted)) return;
          waiters.delete(check);
          resolve();
        };
        waiters.add(check);
        check();
        void ended.then(() => reject(new Error(`the console never said "${wanted}"`)));
      });
    },
    pressEnter: () => void child.stdin?.write('\n'),
    ended,
    async end() {
      child.kill('SIGKILL');
      await ended;
      return plainConsole(text);
    },
  };
}

function cardOptions({ firmware, system, stick }: Omit<MachineOptions, 'until'>): string {
  const order = (system ?? stick) === undefined ? ',bootindex=0' : '';
  // QEMU's ROM for UEFI is iPXE, and would hide the firmware's own PXE.
  return firmware === 'bios' ? order : `${order},romfile=`;
}

function firmwareArguments(firmware: Firmware, folder: string): readonly string[] {
  if (firmware === 'bios') return [];

  const isSecure = firmware === 'secure';
  const isArm = firmware === 'arm64';
  const flash = (code: string, variables: string): readonly string[] => {
    copyFileSync(variables, join(folder, 'vars.fd'));
    return [
      ...`-drive if=pflash,format=raw,unit=0,readonly=on,file=${code}`.split(' '),
      ...`-drive if=pflash,format=raw,unit=1,file=${join(folder, 'vars.fd')}`.split(' '),
    ];
  };

  return [
    ...(isArm
      ? flash(AAVMF, AAVMF.replace('CODE', 'VARS'))
      : isSecure
        ? flash(SECURE_OVMF, SECURE_VARIABLES)
        : ['-bios', OVMF]),
    // Drawing its logo takes a second.
    ...'-vga none'.split(' '),
    // Newer EDK2 has no network without a source of randomness.
    ...'-device virtio-rng-pci'.split(' '),
    ...(isArm ? '-machine virt -cpu cortex-a57'.split(' ') : []),
    ...(isSecure
      ? '-machine q35,smm=on -global driver=cfi.pflash01,property=secure,value=on -global ICH9-LPC.disable_s3=1'.split(
          ' ',
        )
      : []),
    ...(firmware === 'uefi-http' ? ['IPv4PXESupport', 'IPv6PXESupport'] : []).flatMap((key) => [
      '-fw_cfg',
      `name=opt/org.tianocore/${key},string=n`,
    ]),
  ];
}

/** Without control sequences for the cursor. */
function plainConsole(text: string): string {
  return stripVTControlCharacters(text).replaceAll('\r', '');
}

/** A disk that a BIOS starts: it says the text and stops. */
export function bootSector(text: string): Buffer {
  const sector = Buffer.alloc(2 ** 20);
  // Data is at 0; the text is behind the code, which BIOS loads to 0x7c00. The BIOS prints each of its characters (INT 10h, function 0Eh)
  // until a zero comes.
  const code = Buffer.from('31c08ed8fcbe177c' + 'ac08c07406b40ecd10ebf5' + 'f4ebfd90', 'hex');
  sector.set(code);
  sector.write(text, code.length, 'latin1');
  sector.set([0x55, 0xaa], 510);

  return sector;
}
