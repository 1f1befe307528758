/** Single-board computers boot only with the files of their overlay, and only as arm64 on bare metal. */
import { BOARD_PROFILES, guessBoard, findBoard } from '../../catalog/hardware/boards.ts';
import { nearest } from '../../catalog/nearest.ts';
import { isAtLeastMinor } from '../../catalog/version.ts';
import { isNewerThanExtensionList } from '../../catalog/versions.ts';
import { byRule } from '../../reference/rules/rules.ts';
import type { Finding } from '../finding.ts';
import type { ImageWants, NodeSpec } from '../model.ts';
import { ownInstaller } from '../patched-installer.ts';
import { findingAt, type LintedCluster, type LintRule, type Problem } from './rule.ts';

export const boardRule: LintRule = {
  name: 'a board gets an image that it can boot',
  check: (cluster) => cluster.nodes.flatMap((node) => checkNode(cluster, node)),
};

type Overlay = NonNullable<ImageWants['overlay']>;
type OptionalProblems = readonly (Problem | false)[];

export function overlayOf({ image, hardware }: NodeSpec): Overlay | undefined {
  return image.overlay ?? hardware.flatMap((name) => findBoard(name)?.overlay ?? [])[0];
}

function checkNode(cluster: LintedCluster, node: NodeSpec): readonly Finding[] {
  const overlay = overlayOf(node);
  if (overlay === undefined) return [];

  const path = ['nodes', node.name];
  const written = node.image.overlay === undefined ? [] : [...nameProblems(node, overlay), ...optionProblems(overlay)];

  return [...written, ...machineProblems(node, overlay)]
    .filter((problem) => problem !== false)
    .map((problem) =>
      findingAt(cluster, { ...problem, node: node.name }, [...path, 'image', 'overlay'], [...path, 'hardware'], path),
    );
}

/** Checks the board overlay against the official overlays. The Image Factory looks up an overlay by its name alone. */
function nameProblems(spec: NodeSpec, { name, image: source }: Overlay): OptionalProblems {
  const { name: node, image, talos } = spec;
  const board = findBoard(name);
  const isOfficial = (image.factory ?? ownInstaller(spec) ?? image.schematic) === undefined;
  const suggestion =
    guessBoard(name) ??
    nearest(
      name,
      BOARD_PROFILES.map((one) => one.name),
    );
  if (board === undefined)
    return [
      {
        severity: isOfficial && !isNewerThanExtensionList(talos) ? 'error' : 'warning',
        rule: 'overlay-unknown',
        message: `\`${name}\` is not an official overlay that Ichor knows, and the public Image Factory builds only official ones`,
        hint:
          suggestion === undefined
            ? '`ichor explain hardware` lists the boards. For a community build, set `image.installer`.'
            : `Did you mean \`${suggestion}\`?`,
      },
    ];

  const official = board.overlay?.image ?? '';
  return [
    board.since !== undefined &&
      !isAtLeastMinor(talos, board.since) && {
        severity: isOfficial ? 'error' : 'warning',
        rule: 'hardware-needs-newer-talos',
        message: `the overlay \`${name}\` needs Talos ${board.since} or later, but \`${node}\` is set to ${talos}`,
      },
    image.arch !== 'arm64' && {
      ...byRule('hardware-arch'),
      message: `the overlay \`${name}\` is for arm64, but \`${node}\` is ${image.arch}`,
      hint: 'Remove `image.arch`.',
    },
    isOfficial &&
      !source.includes(official) && {
        severity: 'warning',
        rule: 'overlay-unknown',
        message: `the Image Factory takes the overlay \`${name}\` from ${official}, not from ${source}`,
        hint: `Write \`image: ${official}\`. For a community build, set \`image.installer\`.`,
      },
  ];
}

const PI_OPTIONS = ['configTxt', 'configTxtAppend'];

function optionProblems({ name, options = {} }: Overlay): OptionalProblems {
  const source = findBoard(name)?.overlay?.image;
  if (source === undefined) return [];

  const warn = (message: string, hint: string): Problem => ({
    ...byRule('overlay-option'),
    message,
    hint,
  });

  return Object.entries(options).map(([key, value]) => {
    if (!source.endsWith('raspberrypi'))
      return (
        PI_OPTIONS.includes(key) &&
        warn(`\`${key}\` has no effect on \`${name}\`: only a Raspberry Pi has a config.txt`, 'Remove the option.')
      );

    if (!PI_OPTIONS.includes(key))
      return warn(
        `the overlay \`${name}\` has no option \`${key}\``,
        'Lines for config.txt belong in `configTxtAppend`.',
      );

    if (typeof value !== 'string')
      return warn(`the overlay option \`${key}\` must be a string`, `Write \`${key}: |\` and the lines below it.`);

    return (
      key === 'configTxt' &&
      value !== '' &&
      !/^\s*kernel=/m.test(value) &&
      warn(
        '`configTxt` replaces the whole config.txt, and without its line `kernel=u-boot.bin` the board does not boot',
        'Use `configTxtAppend` to add lines.',
      )
    );
  });
}

function machineProblems({ name, hardware, image, platform }: NodeSpec, overlay: Overlay): OptionalProblems {
  const other = hardware.find((one) => one !== overlay.name && findBoard(one) !== undefined);
  return [
    other !== undefined && {
      severity: image.overlay === undefined ? 'error' : 'warning',
      rule: 'two-boards',
      message: `\`${name}\` lists the boards ${overlay.name} and ${other}, but an image can have only one overlay`,
      hint: 'Keep only one board.',
    },
    image.secureboot && {
      ...byRule('board-boot'),
      message: `\`${name}\` asks for Secure Boot, but the images of ${overlay.name} are built without it`,
      hint: 'Remove `image.secureboot`.',
    },
    platform !== 'metal' && {
      ...byRule('board-boot'),
      message: `\`${name}\` has the platform ${platform}, but the images of ${overlay.name} are for metal`,
      hint: 'Write `platform: metal`, or remove the board.',
    },
  ];
}
