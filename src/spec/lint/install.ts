/** Checks the install disk, and obsolete settings in `machine.install`. */
import { isAtLeastMinor } from '../../catalog/version.ts';
import { byRule } from '../../reference/rules/rules.ts';
import { matchesAnyDisk, type InstallTarget } from '../../talos/effective/storage.ts';
import type { Finding } from '../finding.ts';
import { isVirtual } from '../is-virtual.ts';
import type { NodeSpec } from '../model.ts';
import { listAt, valueAt, type PatchDocument } from '../patch-facts.ts';
import { ownInstaller } from '../patched-installer.ts';
import type { Path } from '../tree.ts';
import { overlayOf } from './boards.ts';
import { contentLinkIn, isNvmeOnly, kernelNameIn, neverMatches, type DiskChoice } from './disk-choice.ts';
import {
  findingAt,
  findingIn,
  isRendered,
  type ConfigRule,
  type ConfiguredCluster,
  type LintedCluster,
  type LintRule,
  type Problem,
} from './rule.ts';
import { lacksNvme } from './virtual-machine.ts';

export const installConfigRules: readonly ConfigRule[] = [
  {
    name: 'every machine has a stable install disk selector',
    check: (cluster) => cluster.nodes.flatMap((node) => checkDisk(cluster, node)),
  },
  { name: 'install disks have different serial numbers', check: checkSerials },
  {
    name: 'kernel arguments and extensions are in the image, not in machine.install',
    check: (cluster) => cluster.nodes.flatMap((node) => checkInstallPatches(cluster, node)),
  },
];

export const installRules: readonly LintRule[] = [
  {
    name: 'the Talos version of the node supports the install disk selector',
    check: (cluster) => cluster.nodes.flatMap((node) => checkExpression(cluster, node)),
  },
];

function checkExpression(cluster: LintedCluster, node: NodeSpec): readonly Finding[] {
  if (!isUnknownExpression(node)) return [];
  const message = `\`${node.name}\` chooses its install disk by an expression, which needs Talos 1.14 or later, but the node runs ${node.talos}`;
  const hint = 'Use serial, wwid, model, type, size or busPath.';
  const problem = { ...byRule('install-disk-expression'), message, hint, node: node.name } as const;
  return [findingAt(cluster, problem, ...specPaths(node))];
}

function isUnknownExpression(node: NodeSpec): boolean {
  return node.install.disk?.match !== undefined && !isAtLeastMinor(node.talos, '1.14');
}

function specPaths({ name }: NodeSpec): readonly Path[] {
  const path = ['nodes', name, 'install'];
  return [[...path, 'disk', 'match'], [...path, 'disk'], [...path, 'device'], path, ['nodes', name]];
}

/** Platforms that need an install disk. The others start from a ready disk image. */
const PLATFORMS_NEEDING_INSTALL_DISK = ['metal'];

const CONFIG_KINDS = ['v1alpha1', 'UnattendedInstallConfig'];
const CONFIG_PATHS: readonly Path[] = [
  ['provisioning', 'diskSelector', 'match'],
  ['machine', 'install', 'diskSelector'],
  ['machine', 'install', 'disk'],
];

function checkDisk(cluster: ConfiguredCluster, node: NodeSpec): readonly Finding[] {
  const target = cluster.configOf(node)?.install;
  if (target === undefined || isUnknownExpression(node)) return [];

  const problem =
    target.kind === 'none'
      ? missingDiskProblem(node)
      : (anyDiskProblem(node, target) ?? installDiskProblem(cluster, node, choiceOf(target)));
  if (problem === undefined) return [];

  const place = pathsOf(target);
  return [
    findingIn(
      cluster,
      { ...problem, node: node.name },
      { node, config: place, kinds: CONFIG_KINDS, spec: specPaths(node) },
    ),
  ];
}

/** The fields that can have set the target. A path in a patch does not replace a selector. */
function pathsOf(target: InstallTarget): readonly Path[] {
  if (target.kind === 'none') return [];

  return target.kind === 'selector' ? CONFIG_PATHS.filter((path) => path.at(-1) !== 'disk') : CONFIG_PATHS;
}

/** Only a notice, because hypervisors reuse serial numbers across VMs. */
function checkSerials(cluster: ConfiguredCluster): readonly Finding[] {
  const owners = new Map<string, string>();
  return cluster.nodes.flatMap((node) => {
    const serial = serialOf(cluster.configOf(node)?.install);
    // A pattern may match the disks of several machines.
    if (serial === undefined || serial.includes('*')) return [];

    const owner = owners.get(serial) ?? node.name;
    owners.set(serial, owner);
    if (owner === node.name) return [];

    const message = `disk serial ${serial} is used on \`${owner}\` and \`${node.name}\``;
    const spec = [['nodes', node.name, 'install', 'disk', 'serial'], ...specPaths(node)];
    const problem = { ...byRule('duplicate-disk-serial'), message, node: node.name };
    return [findingIn(cluster, problem, { node, config: CONFIG_PATHS, kinds: CONFIG_KINDS, spec })];
  });
}

function serialOf(target: InstallTarget | undefined): string | undefined {
  if (target?.kind === 'selector') return target.selector['serial'];
  // One expression with alternatives may list the disks of all machines.
  if (target?.kind !== 'expression' || /\|\||\?|!\s*\(/.test(target.match)) return undefined;
  return /disk\.serial\s*==\s*["']([^"']+)["']/.exec(target.match)?.[1];
}

function choiceOf(target: InstallTarget): DiskChoice {
  switch (target.kind) {
    case 'path':
      return { path: target.path };
    case 'expression':
      return { expression: target.match };
    case 'selector':
      return {
        path: target.selector['name'],
        type: target.selector['type'],
      };
    case 'none':
      return {};
  }
}

function anyDiskProblem(node: NodeSpec, target: InstallTarget): Problem | undefined {
  if (!matchesAnyDisk(target)) return undefined;
  return {
    ...byRule('install-disk-any'),
    message: `the install disk selector of \`${node.name}\` matches any disk, so Ichor installs only if the machine has a single disk`,
    hint: 'Use the selector that `ichor discover` shows for the disk.',
  };
}

function missingDiskProblem(node: NodeSpec): Problem | undefined {
  if (!PLATFORMS_NEEDING_INSTALL_DISK.includes(node.platform)) return undefined;
  return {
    severity: 'error',
    rule: 'nowhere-to-install',
    message: `\`${node.name}\` has no \`install.disk\`, which platform ${node.platform} needs`,
    hint: `Write \`install: {disk: ${overlayOf(node) === undefined ? 'nvme' : 'sd'}}\`, or the selector that \`ichor discover\` shows for the disk.`,
  };
}

/** Flags unreliable disk choices. A label lasts only until the first install, and a kernel name only until a disk is added. */
function installDiskProblem(cluster: ConfiguredCluster, node: NodeSpec, choice: DiskChoice): Problem | undefined {
  const link = contentLinkIn(choice);
  if (link !== undefined) {
    return {
      ...byRule('install-disk-by-label'),
      message: `\`${node.name}\` selects its install disk by its contents (${link}). Installing wipes them, so the next install finds no disk`,
      hint: 'Choose the disk by serial, WWID or another hardware property.',
    };
  }

  const unmatchable = neverMatches(choice);
  if (unmatchable !== undefined) {
    return {
      ...byRule('install-disk-never'),
      message: `the install disk of \`${node.name}\` is chosen by an expression that no disk matches: ${unmatchable.why}. The machine would stay in maintenance without an error message`,
      hint: unmatchable.hint,
    };
  }

  const isOfficial = (ownInstaller(node) ?? node.image.factory) === undefined;
  if (overlayOf(node)?.name === 'rpi_5' && isOfficial && isNvmeOnly(choice))
    return {
      ...byRule('board-boot'),
      message: `\`${node.name}\` would install to an NVMe disk, and the official overlay of the Raspberry Pi 5 is reported not to boot from one`,
      hint: 'Install to the SD card and put `volumes.EPHEMERAL` on the NVMe disk, or set `image.installer` to a community build.',
    };

  if (lacksNvme(cluster, node) && isNvmeOnly(choice))
    return {
      ...byRule('install-disk-on-vm'),
      message: `\`${node.name}\` is a virtual machine on Proxmox VE and would install to an NVMe disk. Unless the host passes an NVMe disk through, the VM stays in maintenance mode`,
      hint: 'Write `install: {disk: virtio}`.',
    };

  const device = kernelNameIn(choice);
  // A board's SD card or eMMC has a fixed number.
  if (overlayOf(node) !== undefined && device?.includes('mmcblk') === true) return undefined;
  if (device === undefined || ((node.platform !== 'metal' || isVirtual(node)) && node.proxmox?.hasMoreDisks !== true))
    return undefined;

  return {
    ...byRule('install-disk-by-name'),
    message: `\`${node.name}\` installs to ${device}, but device names can change between boots. If that device is missing, the machine stays in maintenance mode without an error`,
    hint: hasStableSelector(node)
      ? 'Remove the disk from the patch, so that `install.disk` takes effect.'
      : 'Use the selector that `ichor discover` shows for the disk.',
  };
}

function hasStableSelector({ install: { disk } }: NodeSpec): boolean {
  return disk !== undefined && disk.name === undefined && disk.match === undefined;
}

function checkInstallPatches(cluster: ConfiguredCluster, node: NodeSpec): readonly Finding[] {
  return cluster
    .patchesOf(node)
    .documents.flatMap((document) => [
      ...checkKernelArguments(cluster, node, document),
      ...checkInstallExtensions(cluster, node, document),
      ...checkExtensionFiles(cluster, node, document),
    ]);
}

/**
 * Since the 1.12 contract, generated configs set `grubUseUKICmdline: true`, which conflicts with `extraKernelArgs`. If a patch sets it to
 * false, GRUB uses the arguments, but systemd-boot (UEFI) does not.
 */
function checkKernelArguments(cluster: ConfiguredCluster, node: NodeSpec, document: PatchDocument): readonly Finding[] {
  const path = ['machine', 'install', 'extraKernelArgs'];
  if (listAt(document.value, ...path).length === 0 || !isAtLeastMinor(node.talos, '1.12')) return [];

  const where = document.place(path);
  const host = cluster.configOf(node)?.host;
  if (host?.hasInstallArguments === false) return [];

  const isForGrub = host?.usesImageArguments === false;
  // Beside this document, Talos refuses the field, and that error has the same advice.
  const documents = cluster.configOf(node)?.documents?.() ?? [];
  if (isForGrub && documents.some(({ kind }) => kind === 'UnattendedInstallConfig')) return [];

  const message = isForGrub
    ? 'kernel arguments in `machine.install.extraKernelArgs` apply only with GRUB. A machine installed with UEFI boots with the command line of the image'
    : `kernel arguments in \`machine.install.extraKernelArgs\` are refused by Talos ${node.talos}, which boots with the command line of the image`;

  return [
    {
      severity: isForGrub ? 'notice' : 'error',
      rule: 'kernel-args-ignored',
      message,
      hint: 'Move the arguments to `image: {kernelArgs: […]}`.',
      node: node.name,
      where,
    },
  ];
}

function checkInstallExtensions(
  cluster: ConfiguredCluster,
  node: NodeSpec,
  document: PatchDocument,
): readonly Finding[] {
  const path = ['machine', 'install', 'extensions'];
  const images = listAt(document.value, ...path).map((extension) => String(valueAt(extension, 'image') ?? ''));
  if (!images.some((image) => isRendered(cluster, node, image))) return [];

  const where = document.place(path);
  const message = '`machine.install.extensions` is deprecated and ignored by installers of the Image Factory';

  return [
    {
      ...byRule('install-extensions-ignored'),
      message,
      hint: 'List the extensions under `hardware`, `features` or `image: {extensions: […]}`.',
      node: node.name,
      where,
    },
  ];
}

function checkExtensionFiles(cluster: ConfiguredCluster, node: NodeSpec, document: PatchDocument): readonly Finding[] {
  return listAt(document.value, 'machine', 'files').flatMap((file, index) => {
    const path = valueAt(file, 'path');
    if (typeof path !== 'string' || !path.startsWith('/var/lib/extensions') || !isRendered(cluster, node, path))
      return [];

    const where = document.place(['machine', 'files', index]);
    return [
      {
        ...byRule('file-without-effect'),
        message: `the file ${path} does nothing: Talos reads no list of extensions from disk`,
        hint: 'List the extensions under `hardware` or `image: {extensions: […]}`.',
        node: node.name,
        where,
      } satisfies Finding,
    ];
  });
}
