/** A Linux that boots within seconds: Debian's kernel for virtual machines, and an initramfs that says what it was started with and ends. */
import { existsSync, readFileSync, readdirSync } from 'node:fs';
import { homedir } from 'node:os';
import { join } from 'node:path';

/** Where `npm run test:setup` unpacks Debian's package. */
export function kernelFolder(env: Readonly<Record<string, string | undefined>> = process.env): string {
  return join(env['XDG_CACHE_HOME'] || join(homedir(), '.cache'), 'ichor', 'real', 'linux');
}

export function findKernel(): string | undefined {
  const boot = join(kernelFolder(), 'boot');
  const name = existsSync(boot) ? readdirSync(boot).find((file) => file.startsWith('vmlinuz-')) : undefined;
  return name === undefined ? undefined : join(boot, name);
}

/** Kernel arguments. In an emulator the kernel's messages, its tests of itself, tracing and hardening take seconds. */
export const QUICK: readonly string[] = [
  ...'quiet cryptomgr.notests rodata=off mitigations=off nokaslr noreplace-smp audit=0 nowatchdog no_timer_check'.split(
    ' ',
  ),
  'initcall_blacklist=init_blk_tracer,cubictcp_register,crypto_kdf108_init,init_ima,tracer_init_tracefs,trace_eval_init,ftrace_check_for_weak_functions,init_kprobe_trace',
];

export interface KernelModule {
  readonly name: string;
  readonly path: string;
}

/** Drivers of the network card in QEMU, and on x86 of its disk, as far as Debian's kernels do not have them built in, in the order in which they are loaded. */
export const NETWORK_MODULES = {
  amd64:
    'virtio_ring virtio virtio_pci_legacy_dev virtio_pci_modern_dev virtio_pci failover net_failover virtio_net virtio_blk',
  arm64: 'failover net_failover virtio_net',
} as const;

/** Undefined when one is missing. */
export function findNetworkModules(arch: keyof typeof NETWORK_MODULES = 'amd64'): readonly KernelModule[] | undefined {
  const folder = arch === 'arm64' ? arm64Folder() : kernelFolder();
  const modules = NETWORK_MODULES[arch]
    .split(' ')
    .map((name) => ({ name, path: join(folder, 'modules', `${name}.ko`) }));
  return modules.every(({ path }) => existsSync(path)) ? modules : undefined;
}

export const BUSYBOX = '/bin/busybox';

/** The same for ARM64, and Debian's iPXE for it: `npm run test:setup` unpacks them, whatever this computer is. */
export function arm64Folder(): string {
  return `${kernelFolder()}-arm64`;
}

export interface Arm64Parts {
  readonly kernel: string;
  readonly modules: readonly KernelModule[];
  readonly busybox: string;
  /** A folder with the program and its libraries, for busybox: it speaks no TLS by itself that a server of today takes. */
  readonly openssl: string;
  readonly ipxe: string;
}

export const OPENSSL_LIBRARIES: readonly string[] =
  'ld-linux-aarch64.so.1 libc.so.6 libcrypto.so.3 libssl.so.3 libz.so.1 libzstd.so.1'.split(' ');

/** Undefined when a part of it is not there. */
export function findArm64(): Arm64Parts | undefined {
  const modules = findNetworkModules('arm64');
  const at = (path: string): string => join(arm64Folder(), path);
  if (modules === undefined || !existsSync(at('openssl'))) return undefined;

  const name = readdirSync(at('boot')).find((file) => file.startsWith('vmlinuz-'));
  return name === undefined
    ? undefined
    : {
        kernel: at(`boot/${name}`),
        modules,
        busybox: at('usr/bin/busybox'),
        openssl: at('openssl'),
        ipxe: at('usr/lib/ipxe/ipxe-arm64.efi'),
      };
}

/** Its last words are `STARTED WITH` and the kernel's command line. */
export function initramfs(): Buffer {
  const init = `#!/bin/busybox sh
/bin/busybox mount -t proc proc /proc
/bin/busybox echo "STARTED WITH $(/bin/busybox cat /proc/cmdline)"
/bin/busybox poweroff -f
`;
  return initramfsWith({ folders: ['proc'], files: { 'bin/busybox': readFileSync(BUSYBOX), init: Buffer.from(init) } });
}

/** The files are programs by their path; their folders are made, and a console. */
export function initramfsWith(content: {
  readonly folders: readonly string[];
  readonly files: Readonly<Record<string, Buffer>>;
}): Buffer {
  const parents = Object.keys(content.files).flatMap((path) => {
    const parts = path.split('/').slice(0, -1);
    return parts.map((_part, index) => parts.slice(0, index + 1).join('/'));
  });
  return Buffer.concat([
    ...[...new Set(['dev', ...content.folders, ...parents])].map((name) => entry({ name, mode: 0o040755 })),
    entry({ name: 'dev/console', mode: 0o020600, device: [5, 1] }),
    ...Object.entries(content.files).map(([name, file]) => entry({ name, mode: 0o100755, content: file })),
    entry({ name: 'TRAILER!!!', mode: 0 }),
  ]);
}

interface Entry {
  readonly name: string;
  readonly mode: number;
  readonly content?: Buffer;
  readonly device?: readonly [number, number];
}

/** One file of a `newc` archive (Documentation/driver-api/early-userspace/buffer-format.rst). */
function entry({ name, mode, content = Buffer.alloc(0), device = [0, 0] }: Entry): Buffer {
  const fields = [0, mode, 0, 0, 1, 0, content.length, 0, 0, ...device, name.length + 1, 0];
  const head = `070701${fields.map((value) => value.toString(16).padStart(8, '0')).join('')}${name}\0`;
  return Buffer.concat([padded(Buffer.from(head)), padded(content)]);
}

function padded(bytes: Buffer): Buffer {
  return Buffer.concat([bytes, Buffer.alloc((4 - (bytes.length % 4)) % 4)]);
}
