/** The kernel command line: the purpose of each argument, the arguments that Talos sets itself, and changes that break it. */
import { byRule } from '../../reference/rules/rules.ts';
import type { CatalogFinding } from '../finding.ts';
import { nearest, oneTypoAway } from '../nearest.ts';
import { isAtLeastMinor } from '../version.ts';
import type { KernelArgument } from './argument.ts';
import { KERNEL_ARGUMENTS } from './data.ts';

const BY_KEY: ReadonlyMap<string, KernelArgument> = new Map(
  KERNEL_ARGUMENTS.map((argument) => [argument.key, argument]),
);

/** Explains `key`, `key=value` or a removal `-key`; undefined when the catalogue does not know it. */
export function findKernelArgument(argument: string): KernelArgument | undefined {
  return BY_KEY.get(keyOf(argument));
}

export function keyOf(argument: string): string {
  const text = argument.startsWith('-') ? argument.slice(1) : argument;
  const equals = text.indexOf('=');
  return equals < 0 ? text : text.slice(0, equals);
}

export interface CommandLineOptions {
  readonly talos: string;
  readonly platform: string;
  readonly arch: 'amd64' | 'arm64';
  readonly medium: 'iso' | 'pxe' | 'disk' | 'installer';
  readonly secureboot?: boolean;
  /** Extra arguments as in a schematic, where `-key` and `-key=value` remove an argument. */
  readonly extra?: readonly string[];
}

/**
 * The command line that the imager writes, in its order (Talos `pkg/machinery/kernel/kernel.go` and `pkg/imager`), with the
 * extra arguments applied: `console` and `talos.platform` are replaced, everything else is appended, `-` removes.
 */
export function commandLine(wants: CommandLineOptions): readonly string[] {
  return applyExtraArgs(
    [...platformArgs(wants), ...(wants.medium === 'iso' ? ['talos.halt_if_installed=1'] : []), ...defaultArgs(wants)],
    wants.extra ?? [],
  );
}

function platformArgs({ platform, arch }: CommandLineOptions): readonly string[] {
  const consoles =
    platform === 'metal' ? (arch === 'amd64' ? ['console=tty0'] : ['console=ttyAMA0', 'console=tty0']) : [];
  return [`talos.platform=${platform}`, ...consoles];
}

function defaultArgs({ talos, secureboot, platform }: CommandLineOptions): readonly string[] {
  const is = (minor: string): boolean => isAtLeastMinor(talos, minor);
  return [
    ...(is('1.14') ? [] : ['init_on_alloc=1']),
    'slab_nomerge=',
    'pti=on',
    'consoleblank=0',
    ...(is('1.14') && platform !== 'aws' ? [] : ['nvme_core.io_timeout=4294967295']),
    'printk.devkmsg=on',
    ...(is('1.11') ? [] : ['ima_template=ima-ng', 'ima_appraise=fix', 'ima_hash=sha512']),
    ...(is('1.10') ? ['selinux=1'] : []),
    ...(is('1.12') ? ['module.sig_enforce=1'] : []),
    ...(is('1.13') ? ['proc_mem.force_override=never'] : []),
    ...(secureboot === true ? ['lockdown=confidentiality'] : []),
  ];
}

/** Applies the extra arguments in order, like Talos' `AppendAll`, so a removal also affects earlier entries of `extra`. */
function applyExtraArgs(base: readonly string[], extra: readonly string[]): readonly string[] {
  let line = base;
  const replaced = new Set<string>();

  for (const argument of extra) {
    const key = keyOf(argument);
    if (isRemoval(argument)) {
      line = line.filter((present) => !matchesRemoval(present, argument.slice(1)));
      continue;
    }

    const isReplacing = (key === 'console' || key === 'talos.platform') && !replaced.has(key);
    if (isReplacing) line = line.filter((present) => keyOf(present) !== key);
    replaced.add(key);
    line = [...line, argument];
  }

  return line;
}

function matchesRemoval(present: string, removal: string): boolean {
  return removal.includes('=') ? present === removal : keyOf(present) === removal;
}

export function isRemoval(argument: string): boolean {
  return /^-[A-Za-z]/.test(argument);
}

/** Finds mistakes in the extra arguments of a schematic. */
export function lintKernelArgs(args: readonly string[], talos: string): readonly CatalogFinding[] {
  return [...lintEnforced(args), ...args.flatMap((argument) => lintArgument(argument, talos)), ...lintGtt(args)];
}

function lintArgument(argument: string, talos: string): readonly CatalogFinding[] {
  const key = keyOf(argument);
  const known = BY_KEY.get(key);
  if (known === undefined) {
    const isTalos = key.startsWith('talos.');
    // The kernel has thousands of arguments and silently ignores unknown ones, so report only likely typos.
    const guess = isTalos ? nearest(key, BY_KEY.keys()) : oneTypoAway(key, BY_KEY.keys());
    if (!isTalos && guess === undefined) return [];

    const what = isTalos ? `Talos has no argument ${key}` : `the kernel argument ${key} is unknown to Ichor`;
    return [
      {
        ...byRule('kernel-arg-unknown'),
        message: `${what}${guess === undefined ? '' : `; did you mean ${guess}?`}`,
      },
    ];
  }

  if (known.until !== undefined && isAtLeastMinor(talos, known.until) && !isSameMinor(talos, known.until)) {
    return [
      {
        ...byRule('kernel-arg-gone'),
        message: `${key} has no effect after Talos ${known.until}: ${known.note ?? known.meaning}`,
        source: known.source,
      },
    ];
  }

  if (key === 'talos.experimental.wipe' && !isRemoval(argument)) {
    return [
      {
        severity: 'error',
        rule: 'kernel-arg-wipes',
        message: `${argument} wipes the disk at every boot`,
        hint: 'Pass the argument for one boot only, at the boot menu or in a PXE script.',
        source: known.source,
      },
    ];
  }

  return [];
}

const ENFORCED = ['slab_nomerge=', 'pti=on'];

/** Talos' KSPP check reads only the first value of a key. An appended `pti=off` passes it, so only a removal can stop the boot. */
function lintEnforced(args: readonly string[]): readonly CatalogFinding[] {
  const line = applyExtraArgs(ENFORCED, args);
  return ENFORCED.flatMap((required) => {
    const key = keyOf(required);
    const first = line.find((argument) => keyOf(argument) === key);
    if (first === required || `${first}=` === required) return [];

    const removal = args.findLast((argument) => isRemoval(argument) && keyOf(argument) === key);
    return {
      severity: 'error',
      rule: 'kernel-arg-enforced',
      message: `${removal}: Talos does not boot without ${required.replace(/=$/, '')}`,
      hint: 'Remove this entry from the kernel arguments.',
      source: BY_KEY.get(key)?.source ?? '',
    };
  });
}

function isSameMinor(talos: string, minor: string): boolean {
  return talos.replace(/^v/, '').startsWith(`${minor}.`) || talos.replace(/^v/, '') === minor;
}

/** `amdgpu.gttsize` (MiB) and `ttm.pages_limit` (pages of 4 KiB) must describe the same memory. */
function lintGtt(args: readonly string[]): readonly CatalogFinding[] {
  const mib = numericArgument(args, 'amdgpu.gttsize');
  const pages = numericArgument(args, 'ttm.pages_limit');
  if (pages !== undefined && numericArgument(args, 'hugepages') !== undefined)
    return [
      {
        ...byRule('gtt-hugepages'),
        message: 'hugepages are taken from the memory that ttm.pages_limit leaves to the GPU',
        source: BY_KEY.get('ttm.pages_limit')?.source ?? '',
      },
    ];

  if (mib === undefined || pages === undefined || mib * 256 === pages) return [];

  return [
    {
      ...byRule('gtt-sizes-differ'),
      message: `amdgpu.gttsize=${mib} is ${mib / 1024} GiB and ttm.pages_limit=${pages} is ${pages / 262_144} GiB: they must be the same size`,
      hint: `ttm.pages_limit=${mib * 256} matches amdgpu.gttsize=${mib}.`,
      source: BY_KEY.get('ttm.pages_limit')?.source ?? '',
    },
  ];
}

function numericArgument(args: readonly string[], key: string): number | undefined {
  const found = args.find((argument) => argument.startsWith(`${key}=`))?.slice(key.length + 1);
  return found !== undefined && /^\d+$/.test(found) ? Number(found) : undefined;
}
