/**
 * The command with which Talos' imager builds a node's installer, for extensions that no Image Factory offers. Its flags and profiles are those
 * of cmd/installer/cmd/imager/root.go and pkg/imager/profile/default.go. No test runs the imager.
 */
import { IchorError } from '../base/errors.ts';
import { shellWord } from '../base/shell-word.ts';
import { findExtension, shortName } from '../catalog/extensions/extensions.ts';
import { tagOf } from '../catalog/version.ts';
import type { SchematicOverlay } from '../talos/schematic/schematic.ts';
import type { OfficialExtension, OfficialOverlay } from './factory/port.ts';
import type { ImagePlan } from './plan-image.ts';

/** What an Image Factory lists for the image's Talos version. */
export interface OfficialImages {
  readonly extensions: readonly OfficialExtension[];
  readonly overlays: readonly OfficialOverlay[];
}

export interface ImagerCommand {
  /** A command for a POSIX shell, on several lines. */
  readonly command: string;
  /** The words in it that the user must replace with the images of their extensions. */
  readonly placeholders: readonly string[];
  /** The archive that it writes. */
  readonly output: string;
}

const FOLDER = '_out';
const ANY_EXTENSION = 'IMAGE_OF_YOUR_EXTENSION';

/** `pins` has the digests that the cluster file demands, by extension. Throws if the factory lacks an official extension or the overlay. */
export function imagerCommand(
  image: ImagePlan,
  official: OfficialImages,
  pins: Readonly<Record<string, string>> = {},
): ImagerCommand {
  const { talos, arch, platform, secureboot, kernelArgs, schematic } = image;
  const listed = image.extensions.map((name) => extensionImage(name, talos, official, pins[name]));
  const extensions = listed.some(({ isOwn }) => isOwn) ? listed : [...listed, placeholder(ANY_EXTENSION)];

  const flags = [
    `--arch=${arch}`,
    `--platform=${platform}`,
    ...extensions.map(({ reference }) => `--system-extension-image=${reference}`),
    ...kernelArgs.map((argument) => `--extra-kernel-arg=${argument}`),
    ...(schematic?.overlay === undefined ? [] : overlayFlags(schematic.overlay, talos, official)),
  ];
  const mounts = `-v "$PWD/${FOLDER}:/out"${secureboot ? ' -v "$PWD/secureboot:/secureboot:ro"' : ''}`;
  const imager = `ghcr.io/siderolabs/imager:${tagOf(talos)} ${secureboot ? 'secureboot-installer' : 'installer'}`;

  return {
    command: [`docker run --rm -t ${mounts}`, imager, ...flags.map(shellWord)].join(' \\\n  '),
    placeholders: extensions.flatMap(({ reference, isPlaceholder }) => (isPlaceholder ? reference : [])),
    output: `${FOLDER}/installer-${arch}${secureboot ? '-secureboot' : ''}.tar`,
  };
}

interface ExtensionImage {
  readonly reference: string;
  readonly isOwn: boolean;
  readonly isPlaceholder?: true;
}

function extensionImage(name: string, talos: string, official: OfficialImages, pin?: string): ExtensionImage {
  const offered = official.extensions.find((one) => shortName(one.name) === name);
  if (offered !== undefined) return { reference: `${offered.ref}@${pin ?? offered.digest}`, isOwn: false };
  if (findExtension(name, talos).kind !== 'unknown') throw notOffered(`extension ${name}`, talos);
  if (name.includes('/')) return { reference: pin === undefined ? name : `${name}@${pin}`, isOwn: true };

  return placeholder(`IMAGE_OF_${name.toUpperCase().replaceAll(/\W/g, '_')}`);
}

function placeholder(reference: string): ExtensionImage {
  return { reference, isOwn: true, isPlaceholder: true };
}

function overlayFlags({ name, options = {} }: SchematicOverlay, talos: string, official: OfficialImages): string[] {
  const offered = official.overlays.find((one) => one.name === name);
  if (offered === undefined) throw notOffered(`overlay ${name}`, talos);

  return [
    `--overlay-name=${name}`,
    `--overlay-image=${offered.ref}@${offered.digest}`,
    ...Object.entries(options).map(([key, value]) => `--overlay-option=${key}=${optionText(key, value)}`),
  ];
}

/** The flag takes only text, and reads text that begins with `@` as a path. */
function optionText(key: string, value: unknown): string {
  if (typeof value === 'string' && !value.startsWith('@')) return value;

  throw new IchorError(
    'invalid-input',
    `the imager's command line cannot carry the value of the overlay option ${key}`,
    {
      hint: 'Take the option out of the cluster file for now, and give it to the imager in a YAML file, with --overlay-option=@FILE.',
    },
  );
}

function notOffered(what: string, talos: string): IchorError {
  return new IchorError('not-found', `the Image Factory lists no ${what} for Talos ${tagOf(talos)}`, {
    hint: 'Check its name and `talos` in the cluster file.',
  });
}
