/** Reads the system on a machine: Talos version, stage, extensions and the schematic that they came with. */
import { comparableVersion } from '../../catalog/builds.ts';
import { isAtLeastMinor } from '../../catalog/version.ts';
import { createMemo } from '../../base/once.ts';
import { isTalosError } from '../../talos-api/errors.ts';
import type { CallOptions, TalosNodeSession } from '../../talos-api/port.ts';
import { readBootedImage } from '../../talos-api/resources/extensions.ts';
import { readIfKnown, readOne } from '../../talos-api/resources/kind.ts';
import { kernelCmdlineKind } from '../../talos-api/resources/machine.ts';
import { rebootRequestKind, talosVersionKind, type MachineStatus } from '../../talos-api/resources/machine-status.ts';
import { unattendedInstallKind } from '../../talos-api/resources/runtime.ts';
import { contentId } from '../../images/drift.ts';
import { parseSchematic } from '../../talos/schematic/schematic.ts';
import type { KernelArguments, MachineStage } from './observation.ts';
import { shownArgument } from '../../talos/settings/shown.ts';

/**
 * Returns the release, without a builder's suffix. In maintenance mode, Talos 1.12 and earlier refuse the Version call but serve the version
 * resource.
 */
export async function readTalosVersion(session: TalosNodeSession, options: CallOptions): Promise<string> {
  try {
    return comparableVersion((await session.version(options)).tag);
  } catch (reason) {
    if (!isTalosError(reason, 'unimplemented', 'permission-denied')) throw reason;
    const found = await readOne(session, talosVersionKind, undefined, options);
    if (found === undefined || found.version === '') throw reason;
    return comparableVersion(found.version);
  }
}

/** Holds the facts that were read when the machine was contacted. */
export interface ContactedMachine {
  readonly status: MachineStatus | undefined;
  readonly talos: string | undefined;
}

/** Returns undefined while the node has not published its status yet. */
export async function readStage(
  session: TalosNodeSession,
  { status, talos }: ContactedMachine,
  options: CallOptions,
): Promise<MachineStage | undefined> {
  if (status === undefined) return undefined;
  const { stage, ready, unmet } = status;
  const mayWaitForReboot =
    (stage === 'booting' || stage === 'running') && (talos === undefined || isAtLeastMinor(talos, '1.14'));
  const pendingReboot = mayWaitForReboot ? await readPendingReboot(session, options) : [];
  return { stage, ready: ready && pendingReboot.length === 0, unmet: [...unmet, ...pendingReboot] };
}

/**
 * From Talos 1.14 on, a controller installs during the boot and then requests a reboot. Nothing else makes that request, and the install phase
 * becomes `installed` only after the reboot (siderolabs/talos runtime/unattended_install.go).
 */
async function readPendingReboot(session: TalosNodeSession, options: CallOptions): Promise<MachineStage['unmet']> {
  const install = await readIfKnown(session, unattendedInstallKind, options);
  if (install === undefined || install.phase === 'installed') return [];

  const reboot = await readIfKnown(session, rebootRequestKind, options);
  return [
    { name: 'install', reason: install.error === '' ? install.phase : `${install.phase}: ${install.error}` },
    ...(reboot === undefined ? [] : [{ name: 'reboot', reason: 'a reboot is requested' }]),
  ];
}

export interface ExtensionFacts {
  readonly extensions: readonly string[];
  /** Undefined if the image was not built by an Image Factory. */
  readonly schematic: string | undefined;
  readonly schematicText: string | undefined;
}

export async function readExtensions(session: TalosNodeSession, options: CallOptions): Promise<ExtensionFacts> {
  const { extensions, schematic } = await readBootedImage(session, options);
  return {
    extensions: extensions.map(({ name }) => name).toSorted(),
    schematic: schematic?.id,
    schematicText: schematic?.yaml,
  };
}

/** Caches parsed schematics. A cluster has only a few, and every observation of a node needs one. */
const knownArguments = createMemo<Omit<KernelArguments, 'commandLine'>>(64);

export async function readKernelArgs(
  session: TalosNodeSession,
  options: CallOptions,
): Promise<KernelArguments | undefined> {
  const [found, { schematicText }] = await Promise.all([
    readIfKnown(session, kernelCmdlineKind, options),
    readExtensions(session, options),
  ]);
  if (found === undefined || found.cmdline === '') return undefined;

  return {
    commandLine: found.cmdline.split(/\s+/).filter(Boolean).map(shownArgument),
    ...(schematicText !== undefined && knownArguments(schematicText, () => schematicArguments(schematicText))),
  };
}

/** Returns nothing if the schematic cannot be parsed, as with unknown keys from a newer Image Factory. */
function schematicArguments(schematicText: string): Omit<KernelArguments, 'commandLine'> {
  try {
    const schematic = parseSchematic(schematicText);
    const ofSchematic = (schematic.customization?.extraKernelArgs ?? []).map(shownArgument);

    return {
      ofSchematic,
      contentId: contentId(schematic),
      overlay: schematic.overlay?.name || undefined,
    };
  } catch {
    return {};
  }
}
