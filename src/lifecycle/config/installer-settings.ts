/**
 * The settings that an installer reads from the node's running config, and that nothing else reads. They decide GRUB's kernel command line and
 * how it is installed (siderolabs/talos cmd/installer/cmd/installer/install.go, internal/pkg/install). So they are applied before an upgrade.
 */
import { valueOf, type NodeObservation } from '../../observe/facts/observation.ts';
import type { ConfigDifference } from '../../observe/machine-config/diff.ts';
import { nodeImageDrift } from '../core/plan/image-drift.ts';
import type { Draft } from '../core/step/draft.ts';
import { acceptsConfigChanges } from '../core/step/repairs.ts';
import { isSendable } from './config-differences.ts';
import { INSTALL_KERNEL_ARGUMENTS, INSTALLER_BOOT_SETTINGS } from '../../talos/settings/rows/storage.ts';

export function isInstallerSetting(difference: ConfigDifference): boolean {
  return INSTALLER_BOOT_SETTINGS.has(difference);
}

/** Differences between the file and the running config that the node's next installer must find. */
export function changesForInstaller(observed: NodeObservation): readonly ConfigDifference[] {
  const config = valueOf(observed.facts.config);
  if (config === undefined || !acceptsConfigChanges(observed)) return [];
  return config.differences.filter((difference) => isInstallerSetting(difference) && isSendable(difference, config));
}

/** Returns true if the change only adds kernel arguments that the running image already has. It is deferred until the next upgrade. */
export function addsOnlyExistingKernelArgs(
  { input }: Draft,
  observed: NodeObservation,
  difference: ConfigDifference,
): boolean {
  const wanted = input.images?.get(observed.node);
  if (wanted === undefined || difference.change !== 'added' || !INSTALL_KERNEL_ARGUMENTS.is(difference)) return false;
  const started = valueOf(observed.facts.kernelArgs)?.commandLine ?? [];
  const { kernelArgs = [] } = wanted;
  const hasAll = kernelArgs.length > 0 && kernelArgs.every((argument) => started.includes(argument));
  return hasAll && nodeImageDrift(observed, wanted).kind === 'same';
}
