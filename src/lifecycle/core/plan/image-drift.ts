/** Compares a node's running image with the desired one. Only an upgrade changes the image; applying a config does not. */
import {
  diffExtensions,
  imageDrift,
  isFactoryImage,
  type ImageDrift,
  type WantedImage,
} from '../../../images/drift.ts';
import type { ConfigDifference } from '../../../observe/machine-config/diff.ts';
import { valueOf, type NodeObservation } from '../../../observe/facts/observation.ts';
import { shownArgument } from '../../../talos/settings/shown.ts';
import { isWholeDocument } from '../../../talos/settings/setting.ts';
import { INSTALLER_IMAGE } from '../../../talos/settings/rows/storage.ts';

export type NodeImageDrift =
  | { readonly kind: 'same' }
  | { readonly kind: 'differs'; readonly drift: ImageDrift }
  /** The node is not installed for this cluster yet, or did not report its image. */
  | { readonly kind: 'unknown'; readonly why: string };

export function nodeImageDrift(observed: NodeObservation, wanted: WantedImage): NodeImageDrift {
  const { reached, facts } = observed;
  if (reached.kind !== 'secure') return { kind: 'unknown', why: `${observed.node} is ${reached.kind}` };
  if (facts.talos.kind === 'unread') return { kind: 'unknown', why: facts.talos.why };
  if (facts.extensions.kind === 'unread') return { kind: 'unknown', why: facts.extensions.why };

  // A node that runs from memory has not installed anything.
  if (valueOf(facts.systemDisk) === null) return { kind: 'unknown', why: `${observed.node} runs from memory` };

  const schematic = valueOf(facts.schematic);
  const { ofSchematic: kernelArgs, contentId, commandLine = [] } = valueOf(facts.kernelArgs) ?? {};
  const drift = imageDrift(
    {
      talos: facts.talos.value,
      extensions: facts.extensions.value,
      schematic,
      kernelArgs,
      contentId,
      commandLine,
      configuredInstaller: namesInstaller(observed) ? wanted.installer : undefined,
    },
    wanted.kernelArgs === undefined ? wanted : { ...wanted, kernelArgs: wanted.kernelArgs.map(shownArgument) },
  );

  return drift.reasons.length === 0 ? { kind: 'same' } : { kind: 'differs', drift };
}

/** Expresses image drift as config differences, for reporting drift that the plan leaves alone. */
export function driftDifferences(drift: ImageDrift): readonly ConfigDifference[] {
  return drift.reasons.flatMap((reason): readonly ConfigDifference[] => {
    switch (reason.kind) {
      case 'version':
      case 'schematic':
      case 'installer':
        return [{ document: 'image', path: reason.kind, change: 'changed', from: reason.from, to: reason.to }];
      case 'extensions':
        return [
          ...reason.added.map((to) => ({ document: 'image', path: 'extensions', change: 'added', to }) as const),
          ...reason.removed.map(
            (from) => ({ document: 'image', path: 'extensions', change: 'removed', from }) as const,
          ),
        ];
      case 'arguments':
        return drift.kernelArgs.added.map((to) => ({ document: 'image', path: 'kernelArgs', change: 'added', to }));
      case 'config-only':
        return [];
    }
  });
}

/**
 * Lists extension and kernel argument mismatches on a node that runs the right schematic. Installing the same image again helps only with
 * GRUB's arguments.
 */
export function contentGaps(observed: NodeObservation, wanted: WantedImage): readonly string[] {
  if (!isFactoryImage(wanted) || nodeImageDrift(observed, wanted).kind !== 'same') return [];
  return [...extensionGaps(observed, wanted), ...argumentGaps(observed, wanted)];
}

/** Returns the extensions that the file lists beside a pinned schematic, and that the node does not run. */
export function lackedExtensions({ facts }: Pick<NodeObservation, 'facts'>, wanted: WantedImage): readonly string[] {
  if (facts.extensions.kind === 'unread') return [];
  return diffExtensions(facts.extensions.value, wanted.listed?.extensions ?? []).added;
}

function extensionGaps({ facts }: NodeObservation, wanted: WantedImage): readonly string[] {
  if (facts.extensions.kind === 'unread') return [];
  if (wanted.extensions === undefined) {
    const lacking = lackedExtensions({ facts }, wanted).join(', ');
    return lacking === '' ? [] : [`the node does not get ${lacking}, which the pinned schematic lacks`];
  }

  const { added, removed } = diffExtensions(facts.extensions.value, wanted.extensions);
  return [
    ...(added.length === 0 ? [] : [`it does not report the extensions ${added.join(', ')} of its schematic`]),
    ...(removed.length === 0
      ? []
      : [`it reports the extensions ${removed.join(', ')}, which are not in its schematic`]),
  ];
}

function argumentGaps(observed: NodeObservation, wanted: WantedImage): readonly string[] {
  const missing = lackedArguments(observed, wanted);
  return missing.length === 0 ? [] : [`it was started without the kernel arguments ${missing.join(' ')}`];
}

/** Returns the file's kernel arguments that the running kernel was started without. */
export function lackedArguments({ facts }: NodeObservation, wanted: WantedImage): readonly string[] {
  const running = valueOf(facts.kernelArgs);
  const asked = wanted.kernelArgs ?? wanted.listed?.kernelArgs;
  if (running === undefined || asked === undefined) return [];
  const present = new Set(running.commandLine);
  // A leading `-` removes one of Talos' default arguments.
  return asked.map(shownArgument).filter((text) => !text.startsWith('-') && !present.has(text));
}

/** Returns whether the running config already asks for the wanted installer. */
function namesInstaller({ facts }: NodeObservation): boolean {
  const config = valueOf(facts.config);
  return (
    config !== undefined &&
    !config.differences.some((difference) => !isWholeDocument(difference) && INSTALLER_IMAGE.overlaps(difference))
  );
}
