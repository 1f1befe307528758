/** The facts that an import has about a machine's image, and the resulting cluster file keys. */
import { holdsSecret } from './hidden-values.ts';
import { valueAt } from '../patch-facts.ts';
import { effectiveConfigOf, legacyDocumentOf } from './config-keys.ts';
import type { BootedFacts, MachineConfig } from './machine-configs.ts';
import { textList, type PlainMap } from './plain-yaml.ts';
import type { ImportNote } from './note.ts';

export interface MachineImage {
  readonly talos: string;
  /** The installer image reference. */
  readonly installer: string | undefined;
  /** The running image, if the machine was queried. */
  readonly booted?: BootedFacts;
  readonly platform?: string;
  readonly arch?: string;
  readonly secureboot?: boolean;
  /** Kernel arguments beyond those of the schematic. */
  readonly kernelArgs: readonly string[];
}

export type ImportedImageKeys = {
  readonly platform?: string;
  readonly hardware?: readonly string[];
  readonly image?: PlainMap;
  readonly boot?: PlainMap;
};

export function machineImage(config: MachineConfig, talos: string): MachineImage {
  const { booted, platform, arch, secureboot, kernelArgs: known = [] } = config.facts ?? {};
  const kernelArgs = [
    ...configuredArguments(config).filter((one) => booted?.commandLine.includes(one)),
    ...known.filter((one) => !holdsSecret(one)),
  ];
  const installer = config.facts?.installer ?? effectiveConfigOf(config).installer;

  return { talos, installer, booted, platform, arch, secureboot, kernelArgs };
}

/** Reports configured kernel arguments that are not imported. `carried` is the imported `image.kernelArgs`. */
export function kernelArgumentNotes(node: string, config: MachineConfig, carried: unknown): readonly ImportNote[] {
  const droppedArguments = configuredArguments(config).filter(
    (one) => !textList(carried).includes(one) && !one.startsWith('talos.platform='),
  );
  const why =
    config.facts?.booted === undefined
      ? 'these arguments apply only to nodes that boot with GRUB, and those nodes keep them'
      : 'the running kernel does not have these arguments';
  const reason = `${why}. To apply them to every install, add them to \`image.kernelArgs\`: that upgrades each node that lacks them`;

  return droppedArguments.length === 0
    ? []
    : [{ kind: 'lost', place: node, what: `extraKernelArgs ${droppedArguments.join(' ')}`, reason }];
}

/** The config's `extraKernelArgs`, which GRUB uses and systemd-boot ignores. Importing an argument that is not in effect would cause a reboot. */
function configuredArguments(config: MachineConfig): readonly string[] {
  return textList(valueAt(legacyDocumentOf(config), 'machine', 'install', 'extraKernelArgs')).filter(
    (one) => !holdsSecret(one),
  );
}
