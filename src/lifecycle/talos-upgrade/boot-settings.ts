/** Chooses the config changes that an upgrade stages, so that they take effect with the first boot of its image. */
import { isAtLeastMinor } from '../../catalog/version.ts';
import type { ImageDrift } from '../../images/drift.ts';
import { valueOf, type NodeObservation } from '../../observe/facts/observation.ts';
import type { ConfigDifference } from '../../observe/machine-config/diff.ts';
import { changesWithReboot, isSendable, mayShareReboot, requestRebootConsent } from '../config/index.ts';
import type { Draft } from '../core/step/draft.ts';
import { acceptsConfigChanges } from '../core/step/repairs.ts';
import { isWholeDocument } from '../../talos/settings/setting.ts';
import { KERNEL_MODULES, MACHINE_FILES, EXTENSION_SERVICES, UDEV_RULES } from '../../talos/settings/rows/host.ts';
import { RUNTIME_SPEC, CONTAINERD_FILES } from '../../talos/settings/rows/registries.ts';
import { overlayGuards } from './overlay-guards.ts';
import { nodesLosingNvidiaRuntime } from '../../observe/facts/nvidia-nodes.ts';

export interface BootSettings {
  /** The changes that the upgrade makes. */
  readonly changes: readonly ConfigDifference[];
  /** The changes without which the boot may not finish, or is not safe. */
  readonly needed: readonly ConfigDifference[];
  /** Those of `needed` that only the new Talos takes. They are sent during its first boot, which waits for them. */
  readonly late: readonly ConfigDifference[];
  /** The changes that belong to the image, and that wait for a consent. */
  readonly held: readonly ConfigDifference[];
}

export function bootSettings(
  draft: Draft,
  observed: NodeObservation,
  { added, removed }: Pick<ImageDrift['extensions'], 'added' | 'removed'>,
): BootSettings {
  const config = valueOf(observed.facts.config);
  if (config === undefined || !acceptsConfigChanges(observed)) return { changes: [], needed: [], late: [], held: [] };

  const losesRuntime = nodesLosingNvidiaRuntime(draft.input.cluster, draft.input.observation).includes(observed);
  const changesExtensions = added.length + removed.length > 0 || losesRuntime;
  const guards = overlayGuards(draft, observed, added);
  const needed = config.differences.filter(
    (one) =>
      isSendable(one, config) &&
      one.effect?.kind !== 'reboot' &&
      (isAwaitedAtBoot(one) || guards.includes(one) || (changesExtensions && configuresExtensions(one))),
  );
  const due = changesWithReboot(observed);
  const isShared = takesRebootChanges(draft, observed);

  return {
    changes: [...needed, ...(isShared ? due : [])],
    needed: [...needed, ...(isShared && changesExtensions ? due.filter(configuresExtensions) : [])],
    late: canStage(observed) ? [] : needed,
    held: isShared || !changesExtensions ? [] : due.filter(configuresExtensions),
  };
}

/** True if the node has settings that need a reboot, and its upgrade may apply them. */
export function takesRebootChanges(draft: Draft, observed: NodeObservation): boolean {
  const due = changesWithReboot(observed);
  if (due.length === 0) return false;
  const isFree =
    canStage(observed) && mayShareReboot(draft, { id: `upgrade/${observed.node}`, node: observed.node }, due);
  return isFree || requestRebootConsent(draft, observed.node, due);
}

/** False if the next change rewrites the config in documents that the running Talos does not know. */
function canStage({ facts }: NodeObservation): boolean {
  return valueOf(facts.config)?.isRewritten !== true || isAtLeastMinor(valueOf(facts.talos) ?? '1.14', '1.14');
}

/** An extension's service waits for its document, or for a device of its modules. Talos does not finish booting until the service runs. */
function isAwaitedAtBoot(difference: ConfigDifference): boolean {
  // The old image needs what is removed, if the node falls back to it.
  if (difference.change === 'removed' && isWholeDocument(difference)) return false;

  return EXTENSION_SERVICES.has(difference) || KERNEL_MODULES.has(difference);
}

/** The settings that may name a runtime, a program or a device of an extension. containerd does not start with a default runtime that is gone. */
function configuresExtensions(difference: ConfigDifference): boolean {
  return [MACHINE_FILES, CONTAINERD_FILES, RUNTIME_SPEC, UDEV_RULES, KERNEL_MODULES].some((setting) =>
    setting.has(difference),
  );
}
