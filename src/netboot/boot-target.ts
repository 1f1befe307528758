/** The files that a machine fetches and runs when it boots from the network, and their paths on the server. Pure. */
import { HALT_ARGUMENT, mediaOf } from '../catalog/boot.ts';
import { commandLine, keyOf } from '../catalog/kernel-args/kernel-args.ts';
import { IchorError } from '../base/errors.ts';
import type { ImagePlan } from '../images/plan-image.ts';
import type { NodeSpec } from '../spec/model.ts';
import { decodeMeta, META_KEYS, metaKernelArgs } from '../talos/meta/transport.ts';
import { isTrustedRoot } from './http/kernel-arguments.ts';
import { commandEndIn } from './ipxe/words.ts';
import { hasSecretUrl } from '../base/secret-guesses.ts';

export interface NetbootImage {
  /** An id derived from the Talos version, schematic and platform. Each id has its own folder and matchbox profile. */
  readonly id: string;
  readonly title: string;
  readonly talos: string;
  readonly schematicId: string;
  readonly arch: 'amd64' | 'arm64';
  readonly files: NetbootFiles;
  /** The whole kernel command line except `initrd=`. */
  readonly args: readonly string[];
}

/** Paths under the server's root. */
export type NetbootFiles =
  | { readonly kind: 'kernel'; readonly kernel: string; readonly initramfs: string }
  /** Secure Boot accepts only a signed UKI, whose kernel command line is built in. */
  | { readonly kind: 'uki'; readonly uki: string };

export interface BootTarget {
  readonly node: string;
  readonly macs: readonly string[];
  readonly uuid?: string;
  readonly serial?: string;
  /** The machine's DHCP reservation. */
  readonly reserved?: string;
  readonly usesHttpBoot: boolean;
  readonly image: NetbootImage;
}

/** x86 and arm64 kernels silently truncate a longer command line. */
const MAX_COMMAND_LINE_LENGTH = 2048;

export interface BootArguments {
  /** The kernel arguments from the Image Factory. If absent, they are computed locally. */
  readonly args?: readonly string[];
  /** Arguments that point to a config server (`http/kernel-arguments.ts`). They hold no secret. */
  readonly config?: readonly string[];
}

export function bootTarget(node: NodeSpec, image: ImagePlan, { args, config = [] }: BootArguments = {}): BootTarget {
  const { macs, uuid, serial } = node.identity;
  // Passing META on the command line keeps the address private and lets nodes share a kernel. A UKI has META built in.
  const own = [...(args ?? computedArgs(node, image)), ...metaKernelArgs(node.meta ?? [], image.talos)];
  for (const argument of own) refuseSecret(node.name, argument);
  const line = checkCommandLineLength(node.name, [...own, ...config]);

  return {
    node: node.name,
    macs,
    uuid,
    serial,
    reserved: node.address.kind === 'reserved' ? node.address.ip : undefined,
    usesHttpBoot: mediaOf(node.boot).includes('http'),
    image: netbootImage(image, line),
  };
}

/** Adds the arguments that point to a config server (`http/kernel-arguments.ts`), unless the image already names one. */
export function withConfigArguments(target: BootTarget, config: readonly string[]): BootTarget {
  const { image, node } = target;
  const more = hasConfigUrl(image) ? config.filter((argument) => !argument.startsWith('talos.config')) : config;
  return {
    ...target,
    image: { ...image, args: bootArguments(checkCommandLineLength(node, [...image.args, ...more])) },
  };
}

function checkCommandLineLength(node: string, line: readonly string[]): readonly string[] {
  const length = line.join(' ').length + ' initrd=initramfs.xz'.length;
  if (length <= MAX_COMMAND_LINE_LENGTH) return line;

  throw new IchorError(
    'invalid-input',
    `the kernel command line of ${node} has ${length} characters, but the limit is ${MAX_COMMAND_LINE_LENGTH}`,
    { hint: 'Remove some arguments, or put the static network into the config instead of META.' },
  );
}

function netbootImage(plan: ImagePlan, args: readonly string[]): NetbootImage {
  const { talos, platform, arch, secureboot, schematicId } = plan;
  const profile = `${platform}-${arch}${secureboot ? '-secureboot' : ''}`;
  const folder = `assets/talos/${talos}/${schematicId}/${profile}`;

  return {
    id: `talos-${talos}-${schematicId.slice(0, 12)}-${profile}`,
    title: `Talos ${talos} ${profile}, schematic ${schematicId}`,
    talos,
    schematicId,
    arch,
    files: secureboot
      ? { kind: 'uki', uki: `${folder}/${profile}-uki.efi` }
      : { kind: 'kernel', kernel: `${folder}/vmlinuz`, initramfs: `${folder}/initramfs.xz` },
    args: bootArguments(args),
  };
}

/**
 * Rejects arguments that iPXE would interpret. iPXE has no quoting, so an operator would end the arguments and start a command, both in our
 * scripts and in those that matchbox generates.
 */
function bootArguments(args: readonly string[]): readonly string[] {
  for (const argument of args) {
    const word = commandEndIn(argument) ?? /\S*\$\{\S*/.exec(argument)?.[0];
    if (word === undefined) continue;
    throw new IchorError('invalid-input', `iPXE cannot pass on the kernel argument ${JSON.stringify(argument)}`, {
      hint: `iPXE would interpret ${JSON.stringify(word)} as script syntax. Remove the argument, or build it into an image that boots without iPXE.`,
    });
  }
  return args;
}

function computedArgs(
  node: NodeSpec,
  { schematic, talos, platform, arch, secureboot, kernelArgs }: ImagePlan,
): readonly string[] {
  if (schematic === undefined)
    throw new IchorError(
      'invalid-input',
      `the image of ${node.name} is specified by its schematic id, so only the factory knows its kernel arguments`,
      { hint: 'Add --download to fetch the arguments from the Image Factory.' },
    );
  return commandLine({ talos, platform, arch, medium: 'pxe', secureboot, extra: kernelArgs });
}

/** Anybody on the network can read scripts and profiles: they must not contain a config, a join token or a password. */
function refuseSecret(node: string, argument: string): void {
  const key = keyOf(argument);
  const isConfig = key === 'talos.config.inline' || (key === 'talos.config.early' && !isTrustedRoot(argument));
  const isSecret = key === 'talos.config.oauth.client_secret' || hasSecretUrl(argument) || hasSecretMeta(argument);
  if (!isConfig && !isSecret) return;

  throw new IchorError(
    'refused',
    `the kernel argument ${key} of ${node} carries ${isConfig ? 'a machine config' : 'a secret'}, but anybody on the network can read boot scripts`,
    {
      hint: 'Remove the argument. The machine then waits in maintenance mode, and `ichor apply` sends its config over the encrypted Talos API.',
    },
  );
}

/** True if the argument holds a secret META value. The factory includes a schematic's META values in its kernel command line. */
function hasSecretMeta(argument: string): boolean {
  const encoded = /^talos\.environment=INSTALLER_META_BASE64=(.+)$/.exec(argument)?.[1];
  if (encoded === undefined) return false;

  try {
    return decodeMeta(encoded).some(
      ({ key, value }) =>
        key === META_KEYS.uniqueMachineToken ||
        key === META_KEYS.downloadUrlCode ||
        /passphrase|privateKey|presharedKey/i.test(value),
    );
  } catch {
    // Talos cannot decode this value either.
    return false;
  }
}

/** Splits the content of a factory's `cmdline-…` file into arguments. */
export function parseCommandLine(text: string): readonly string[] {
  return text
    .trim()
    .split(/\s+/)
    .filter((argument) => argument !== '' && !argument.startsWith('initrd=') && keyOf(argument) !== HALT_ARGUMENT);
}

/** The distinct images, in node order. */
export function imagesOf(targets: readonly BootTarget[]): readonly NetbootImage[] {
  return [...new Map(targets.map(({ image }) => [profileKey(image), image])).values()];
}

/** Identifies a boot profile by image and kernel arguments, since two nodes may boot the same image with different arguments. */
export function profileKey({ id, args }: NetbootImage): string {
  return `${id}\0${args.join(' ')}`;
}

/** Whether Talos asks a server for its config, instead of waiting for one in maintenance. */
export function hasConfigUrl({ args }: NetbootImage): boolean {
  return args.some((argument) => keyOf(argument) === 'talos.config');
}
