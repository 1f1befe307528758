/** What an import knows of the image of a machine, and the keys of the cluster file that it comes to. */
import { holdsSecret } from './secret-texts.ts';
import { valueAt } from '../patch-facts.ts';
import { effectiveOf, legacyOf } from './config-words.ts';
import type { BootedFacts, MachineConfig } from './machine-configs.ts';
import { textList, type PlainMap } from './plain-yaml.ts';
import type { ImportNote } from './note.ts';

export interface MachineImage {
  readonly talos: string;
  /** As its config names it. */
  readonly installer: string | undefined;
  /** What it runs, if the machine itself was asked. */
  readonly booted?: BootedFacts | undefined;
  readonly platform?: string | undefined;
  readonly arch?: string | undefined;
  readonly secureboot?: boolean | undefined;
  /** Those that it has besides the schematic's. */
  readonly kernelArgs: readonly string[];
}

export type ImageWords = {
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
  const installer = config.facts?.installer ?? effectiveOf(config).installer;
  return { talos, installer, booted, platform, arch, secureboot, kernelArgs };
}

/** Names the configured arguments that the file does not get. `carried`: those of `image.kernelArgs`. */
export function kernelArgumentNotes(node: string, config: MachineConfig, carried: unknown): readonly ImportNote[] {
  const left = configuredArguments(config).filter(
    (one) => !textList(carried).includes(one) && !one.startsWith('talos.platform='),
  );
  const why =
    config.facts?.booted === undefined
      ? 'only a node that boots with GRUB has them, and it keeps them'
      : 'the running kernel does not have them';
  const reason = `${why}. To give them to every install, add them to \`image.kernelArgs\`: that upgrades each node that lacks them`;
  return left.length === 0 ? [] : [{ kind: 'lost', place: node, what: `extraKernelArgs ${left.join(' ')}`, reason }];
}

/** GRUB takes them from the config, and systemd-boot ignores them. In the image, one that the kernel lacks would plan a reboot. */
function configuredArguments(config: MachineConfig): readonly string[] {
  return textList(valueAt(legacyOf(config), 'machine', 'install', 'extraKernelArgs')).filter(
    (one) => !holdsSecret(one),
  );
}
