/** Decides which values of the file count as applied to a node. A value that the node has lost stays in the record, so its loss stays a fault. */
import { diffExtensions, isFactoryImage, type WantedImage } from '../../../images/drift.ts';
import { valueOf, type NodeObservation } from '../../../observe/facts/observation.ts';
import { enclosingIds, MARK_DIGITS } from '../../../observe/machine-config/applied-settings.ts';
import {
  argumentId,
  extensionId,
  IMAGE_ID,
  SCHEMATIC_ID,
  valueEntry,
  type AppliedValues,
} from '../../../observe/machine-config/applied-values.ts';
import { settingValuesIn } from '../../../observe/machine-config/diff.ts';
import type { Digest } from '../../../observe/machine-config/digest.ts';
import { nodeImageDrift } from '../plan/image-drift.ts';
import { imageValue, isInstallerChange } from '../plan/pending-image.ts';
import { shownArgument } from '../../../talos/settings/shown.ts';

export interface ValuesInput {
  readonly seen: NodeObservation;
  /** The file's config, in the form that the node has. */
  readonly form: string;
  readonly image: WantedImage | undefined;
  readonly before: AppliedValues | undefined;
  /** The marks of the file's settings, including deleted ones that the node still has. */
  readonly marks: ReadonlySet<string>;
  readonly digest: Digest;
}

type Candidate = readonly [id: string, value: unknown, isApplied: boolean];

/** Without an earlier record, nothing shows whether a difference is an edit or a fault. The file's value is then recorded, and so excuses nothing. */
export function appliedValueEntries(input: ValuesInput): ReadonlySet<string> {
  const { before, marks, digest } = input;
  const entries = [...settingCandidates(input), ...imageCandidates(input)].flatMap(([id, value, isApplied]) =>
    isApplied || before === undefined ? valueEntry(digest, id, value) : (before.entryOf(id) ?? []),
  );
  const former = [...[...marks].flatMap((mark) => before?.entryOfMark(mark) ?? []), ...unwantedParts(input)];
  return new Set(new Map([...former, ...entries].map((entry) => [entry.slice(0, MARK_DIGITS), entry])).values());
}

function settingCandidates({ seen, form, digest }: ValuesInput): readonly Candidate[] {
  const differences = valueOf(seen.facts.config)?.differences ?? [];
  const open = new Set(differences.flatMap(({ place, isInert }) => (isInert ? [] : place)));

  return [...settingValuesIn(form)].map(([id, value]) => [
    id,
    value,
    open.size === 0 || !enclosingIds(id).some((enclosing) => open.has(digest(enclosing))),
  ]);
}

function imageCandidates({ seen, image }: ValuesInput): readonly Candidate[] {
  if (image === undefined) return [[IMAGE_ID, '', true]];

  const { extensions, kernelArgs } = runningImageParts(seen);
  const compared = nodeImageDrift(seen, image);
  const isApplied = isFactoryImage(image)
    ? compared.kind === 'same' ||
      (compared.kind === 'differs' && compared.drift.reasons.every(({ kind }) => kind !== 'schematic'))
    : valueOf(seen.facts.config)?.differences.some(isInstallerChange) === false;
  const { added, kept, removed } = diffExtensions(extensions, image.extensions ?? image.listed?.extensions ?? []);

  // Only the node knows what else a pinned image has.
  const unlisted = isApplied && (image.extensions === undefined || image.mayHaveMore === true) ? removed : [];
  return [
    [IMAGE_ID, imageValue(image), isApplied],
    [SCHEMATIC_ID, isApplied ? (valueOf(seen.facts.schematic) ?? '') : image.schematicId, isApplied],
    ...[...added, ...kept, ...unlisted].map((name): Candidate => [extensionId(name), true, !added.includes(name)]),
    ...(image.kernelArgs ?? image.listed?.kernelArgs ?? [])
      .map(shownArgument)
      .map((argument): Candidate => [argumentId(argument), true, kernelArgs.includes(argument)]),
  ];
}

/** What the file has dropped stays applied until the node runs without it. */
function unwantedParts({ seen, before }: ValuesInput): readonly string[] {
  const { extensions, kernelArgs } = runningImageParts(seen);
  return [...extensions.map(extensionId), ...kernelArgs.map(argumentId)].flatMap((id) => before?.entryOf(id) ?? []);
}

function runningImageParts({
  facts,
}: NodeObservation): Readonly<Record<'extensions' | 'kernelArgs', readonly string[]>> {
  return {
    extensions: diffExtensions(valueOf(facts.extensions) ?? [], []).removed,
    kernelArgs: valueOf(facts.kernelArgs)?.commandLine ?? [],
  };
}
