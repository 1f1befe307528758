/**
 * Checks the install disk and volumes against a machine's actual disks before sending its config. Reports missing disks, lack of space,
 * foreign data and existing Talos installs.
 */
import { shellWord } from '../../base/shell-word.ts';
import { lintInstallDiskSize } from '../../images/disks/install-disk.ts';
import { observedBudgets, installDiskUse } from '../../images/disks/node-budget.ts';
import { describeResolvedDisk, resolveDiskSelector } from '../../images/disks/selector.ts';
import { declaredVolumes, type DeclaredVolume } from '../../images/disks/volume-documents.ts';
import { valueOf, type NodeObservation, type ObservedDisk } from '../../observe/facts/observation.ts';
import { byRule } from '../../reference/rules/rules.ts';
import { diskExpression } from '../../render/disk-expression.ts';
import type { Finding } from '../../spec/finding.ts';
import { overlayOf } from '../../spec/lint/boards.ts';
import { kernelNameIn } from '../../spec/lint/disk-choice.ts';
import type { Cluster, NodeSpec } from '../../spec/model.ts';
import { configValues } from '../../talos/config-values.ts';
import { effectiveConfig } from '../../talos/effective/effective-config.ts';
import { isDiskAt, resolveInstallDisk } from './install-disk.ts';
import { sharedDiskProblem } from '../../spec/lint/volumes.ts';
import { hasWrongFormat } from './used-disk.ts';
import { nameOfDocument } from '../../talos/settings/setting.ts';
import { ISO_RESET_ENTRY } from '../../reference/start-over.ts';
import { reinstallText } from '../../catalog/reinstall.ts';
import { isOnlyControlPlane } from '../core/step/admissions.ts';

export type VolumeFinding = Pick<Finding, 'severity' | 'rule' | 'message' | 'hint'>;

/** A node with its observed facts and desired config. The config determines the install disk. */
export interface InstallingNode {
  readonly node: NodeSpec;
  readonly observed: NodeObservation;
  readonly config: string;
}

export function volumeFindings(cluster: Cluster, installing: InstallingNode): readonly VolumeFinding[] {
  const { node, observed, config } = installing;
  const disks = valueOf(observed.facts.disks);
  if (disks === undefined || node.platform === 'container') return [];
  if (observed.reached.kind === 'secure')
    return [...installDiskMoved(cluster, installing), ...sharedDiskFindings(installing)];
  if (observed.reached.kind !== 'maintenance') return [];

  const target = installTarget(config, observed, disks);
  const { address } = observed.reached;

  return [
    ...existingInstallFindings(node, observed, target),
    ...(target === undefined ? [] : sizeFindings(cluster, node, target)),
    ...budgetFindings(node, disks, target),
    ...declaredVolumes(config).flatMap((volume) => selectorFindings(node, volume, { disks, target, address })),
    ...userDiskFindings(installing, disks),
  ];
}

/** Judges only kernel names, since a link or a RAID device may appear once Talos has its config. */
function userDiskFindings({ node, config }: InstallingNode, disks: readonly ObservedDisk[]): readonly VolumeFinding[] {
  if (!config.includes('disks')) return [];
  return (effectiveConfig(configValues(config) ?? []).userDisks ?? [])
    .filter((path) => kernelNameIn({ path }) !== undefined && !disks.some(({ devPath }) => devPath === path))
    .map((path) => ({
      ...byRule('volume-disk-missing'),
      message: `${node.name}: \`machine.disks\` uses ${path}, which the machine does not have`,
      hint: 'Correct its `device`. `ichor discover` lists the disks.',
    }));
}

/** Reports an install disk that `machine.disks` also names, by whatever link or selector. */
export function sharedDiskFindings({ node, observed, config }: InstallingNode): readonly VolumeFinding[] {
  if (!config.includes('disks')) return [];

  const chosen = resolveInstallDisk(config, valueOf(observed.facts.disks) ?? []);
  if (chosen.kind !== 'found') return [];

  const { userDisks = [] } = effectiveConfig(configValues(config) ?? []);
  const isShared = userDisks.some((path) => isDiskAt(chosen.disk, path));

  return isShared ? [sharedDiskProblem(node.name, chosen.disk.devPath)] : [];
}

/** Reports a running node whose `install.disk` does not select its system disk, since the next install would go to the wrong disk. */
export function installDiskMoved(
  cluster: Cluster,
  { node, observed, config }: InstallingNode,
): readonly VolumeFinding[] {
  const disks = valueOf(observed.facts.disks);
  const system = valueOf(observed.facts.systemDisk);
  if (disks === undefined || node.platform === 'container') return [];

  const chosen = resolveInstallDisk(config, disks);
  if (system == null || chosen.kind !== 'found' || chosen.disk.devPath === system.devPath) return [];

  const way = reinstallText(node.name, { wholeDisk: true, isAlone: isOnlyControlPlane(cluster, node) });
  const move = isBoard(node, system.devPath)
    ? boardHint(node, system.devPath, chosen.disk)
    : `To move Talos to ${chosen.disk.devPath}, run ${way}. Otherwise correct \`install.disk\`, or the patch that sets it, since a new install would overwrite that disk.`;

  return [
    {
      ...byRule('install-disk-is-another'),
      message: `${node.name}: \`install.disk\` matches ${chosen.disk.devPath}, but Talos runs from ${system.devPath}`,
      hint: move,
    },
  ];
}

/** The current or future system disk; undefined if it is not certain. */
function installTarget(
  config: string,
  observed: NodeObservation,
  disks: readonly ObservedDisk[],
): ObservedDisk | undefined {
  const chosen = resolveInstallDisk(config, disks);
  if (chosen.kind === 'found') return chosen.disk;
  const system = valueOf(observed.facts.systemDisk);
  return disks.find(({ devPath }) => devPath === system?.devPath);
}

function existingInstallFindings(
  node: NodeSpec,
  observed: NodeObservation,
  target: ObservedDisk | undefined,
): readonly VolumeFinding[] {
  const system = valueOf(observed.facts.systemDisk);
  if (system == null) return [];

  const talos = valueOf(observed.facts.talos);
  const isElsewhere = target !== undefined && target.devPath !== system.devPath;

  // A reset leaves the wanted Talos and no data, so a new install would change nothing.
  const isAsNew = talos === node.talos && target !== undefined && !target.contents.includes('EPHEMERAL');
  if (isAsNew && !isElsewhere) return [];

  return [
    {
      severity: isElsewhere ? 'error' : 'warning',
      rule: 'already-installed',
      message: `${node.name}: Talos${talos === undefined ? '' : ` ${talos}`} is already installed on ${system.devPath}${isElsewhere ? `, and \`install.disk\` matches ${target.devPath}` : ''}. Ichor does not reinstall the machine, which boots the existing install with the new config`,
      hint: isBoard(node, system.devPath)
        ? boardHint(node, system.devPath, isElsewhere ? target : undefined)
        : BY_BOOT_MENU,
    },
  ];
}

/** In maintenance mode, Talos refuses to wipe the disk that holds its META. */
const BY_BOOT_MENU = `To reinstall the machine instead, start the ISO and choose ${ISO_RESET_ENTRY} in its boot menu.`;

/** A board has no boot medium besides its system disk, so that disk must not be wiped. */
function isBoard(node: NodeSpec, system: string): boolean {
  return overlayOf(node) !== undefined || (isMemoryCard(system) && node.image.arch === 'arm64');
}

function isMemoryCard(devPath: string): boolean {
  return devPath.startsWith('/dev/mmcblk');
}

function boardHint(node: NodeSpec, system: string, other: ObservedDisk | undefined): string {
  const isCard = isMemoryCard(system);
  const image = `the disk image from \`ichor image urls --node ${shellWord(node.name)}\``;
  if (other === undefined)
    return `A board runs the image that was written to its disk. To start afresh, write ${image} to that disk.`;

  return `Keep ${system} as \`install.disk\`${isCard ? ' (`sd`)' : ''}, and give \`volumes.EPHEMERAL.disk\` the selector of ${other.devPath}. Or, if the board can boot from ${other.devPath}, write ${image} to that disk and remove ${isCard ? 'the card' : system}.`;
}

/** Checks the install disk's size, since workload data that fills it causes the node's images to be evicted. */
function sizeFindings(cluster: Cluster, node: NodeSpec, disk: ObservedDisk): readonly VolumeFinding[] {
  return lintInstallDiskSize({ disk, ...installDiskUse(cluster, node, BigInt(disk.sizeBytes)) }).map(
    ({ severity, rule, message, hint }) => ({
      severity,
      rule,
      message: `${node.name}: ${message}`,
      hint,
    }),
  );
}

function budgetFindings(
  node: NodeSpec,
  disks: readonly ObservedDisk[],
  target: ObservedDisk | undefined,
): readonly VolumeFinding[] {
  return observedBudgets(node, disks, target?.devPath ?? null).flatMap(({ devPath, budget }) =>
    budget.findings.map(({ severity, rule, message, hint }) => ({
      severity,
      rule,
      message: `${node.name} ${devPath}: ${message}`,
      hint,
    })),
  );
}

interface MachineDisks {
  readonly disks: readonly ObservedDisk[];
  readonly target: ObservedDisk | undefined;
  /** Where the machine waits in maintenance mode. */
  readonly address: string;
}

function selectorFindings(
  node: NodeSpec,
  volume: DeclaredVolume,
  { disks, target, address }: MachineDisks,
): readonly VolumeFinding[] {
  const { kind, match, document } = volume;
  if (kind === 'system' || match === undefined) return [];

  const name = nameOfDocument({ document }) ?? '';
  const isWholeDisk = volume.type === 'disk';

  // A message quotes the selector as the user wrote it.
  const written = node.volumes.find((one) => one.name === name && diskExpression(one.disk) === match)?.disk;
  const resolved = resolveDiskSelector(written ?? match, {
    disks,
    systemDisk: target?.devPath,
  });
  const what = `${node.name}: volume \`${name}\``;

  switch (resolved.kind) {
    case 'none':
      return [
        {
          ...byRule('volume-disk-missing'),
          message: `${what} has no disk: ${resolved.why}`,
          hint: 'Correct the `disk` setting of the volume. `ichor discover` shows a selector for each disk.',
        },
      ];
    case 'many':
      return [
        {
          severity:
            isWholeDisk ||
            disks.some(
              ({ devPath, foreign }) =>
                foreign !== undefined &&
                devPath !== target?.devPath &&
                resolved.disks.some((one) => one.devPath === devPath),
            )
              ? 'error'
              : 'warning',
          rule: 'volume-disk-ambiguous',
          message: `${what}: ${describeResolvedDisk(resolved)}; ${isWholeDisk ? 'Talos fails a whole-disk volume unless exactly one does' : 'Talos uses the first that has room'}`,
          hint: 'Use the selector that `ichor discover` shows for the disk.',
        },
      ];
    case 'one':
      return chosenDiskFindings(
        what,
        volume,
        disks.find(({ devPath }) => devPath === resolved.disk.devPath),
        { target, address },
      );
    case 'unknown':
      return [];
  }
}

function chosenDiskFindings(
  what: string,
  volume: DeclaredVolume,
  taken: ObservedDisk | undefined,
  { target, address }: Omit<MachineDisks, 'disks'>,
): readonly VolumeFinding[] {
  const isWholeDisk = volume.type === 'disk';
  if (isWholeDisk && taken !== undefined && taken === target)
    return [
      {
        ...byRule('volume-disk-missing'),
        message: `${what} has no disk: it needs a whole one, and matches only the install disk ${taken.devPath}`,
        hint: 'Select another disk, or remove `volumeType: disk`. `ichor discover` shows a selector for each disk.',
      },
    ];

  if (taken?.foreign === undefined || taken.devPath === target?.devPath) return [];
  if (isWholeDisk && !hasWrongFormat(taken, { volume })) return [];

  return [
    {
      ...byRule('volume-disk-foreign'),
      message: `${what} would be created on ${taken.devPath}, which holds ${taken.foreign.join(', ')}`,
      hint: `Install the node without this volume, and add it afterwards: Ichor then asks before it erases the disk. Or erase it now with \`talosctl wipe disk ${shellWord(taken.name)} --insecure -n ${address}\`.`,
    },
  ];
}
