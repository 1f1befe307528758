/** Tells an edit of a node's image from an image that the node has lost, for each extension and kernel argument. */
import type { ImageFaults } from '../../../health/pending-edits.ts';
import { extensionDrift, isFactoryImage, type WantedImage } from '../../../images/drift.ts';
import { installerRecord } from '../../../observe/facts/installer.ts';
import { valueOf, type NodeObservation } from '../../../observe/facts/observation.ts';
import {
  argumentId,
  extensionId,
  SCHEMATIC_ID,
  type AppliedValues,
} from '../../../observe/machine-config/applied-values.ts';
import type { ConfigDifference } from '../../../observe/machine-config/diff.ts';
import { lackedArguments, lackedExtensions, nodeImageDrift } from './image-drift.ts';
import { INSTALLER_IMAGE } from '../../../talos/settings/rows/storage.ts';

/** Returns what the record keeps of an image. A schematic is the same in every Talos version. */
export function imageValue(image: WantedImage): string {
  return isFactoryImage(image) ? image.schematicId : image.installer;
}

/** An install or upgrade leaves the image's name in the config or on the Node, even if the node then boots another one. */
export function isImageNew(seen: NodeObservation, wanted: WantedImage): boolean {
  const { facts } = seen;
  if (installerRecord(seen)?.image === wanted.installer) return false;
  if (!isFactoryImage(wanted)) return valueOf(facts.config)?.differences.some(isInstallerChange) === true;

  const named = valueOf(facts.configKinds);
  const image = nodeImageDrift(seen, wanted);
  if (named === undefined || image.kind !== 'differs') return false;

  const isNamed = [wanted.schematicId, wanted.schematicIdOlder].some(
    (id) => id !== undefined && id === named.installerSchematic,
  );
  return !isNamed && image.drift.reasons.some(({ kind }) => kind === 'schematic');
}

export function isInstallerChange(difference: ConfigDifference): boolean {
  return INSTALLER_IMAGE.is(difference);
}

/** Returns the points in which the node differs both from the file and from the image that was applied. */
export function imageFaults(seen: NodeObservation, wanted: WantedImage, applied: AppliedValues): ImageFaults {
  const { added, removed } = extensionDrift(valueOf(seen.facts.extensions) ?? [], wanted);
  const wasApplied = (name: string): boolean => applied.has(extensionId(name));

  return {
    extensions: [
      ...new Set([...added, ...lackedExtensions(seen, wanted)].filter(wasApplied)),
      ...removed.filter((name) => !wasApplied(name)),
    ],
    kernelArgs: lackedArguments(seen, wanted).filter((argument) => applied.has(argumentId(argument))),
    hasOtherSchematic: applied.hasOtherThan(SCHEMATIC_ID, valueOf(seen.facts.schematic) ?? ''),
  };
}
