/**
 * Converts an imported machine's installer into the `platform` and `image` keys. Lists the image's contents if they are known, so that the
 * user can edit them.
 */
import { IchorError } from '../../base/errors.ts';
import { keyOf } from '../../catalog/kernel-args/kernel-args.ts';
import { contentId } from '../../images/drift.ts';
import { planImage } from '../../images/plan-image.ts';
import { isPublicFactory, parseInstallerImage } from '../../images/urls.ts';
import type { ImportedImageKeys, MachineImage } from '../../spec/import/machine-image.ts';
import { valueAt } from '../../spec/patch-facts.ts';
import { textList, type PlainMap } from '../../spec/import/plain-yaml.ts';
import { holdsSecret } from '../../spec/import/hidden-values.ts';
import { withoutUnsetKeys } from '../../spec/import/talhelper/devices.ts';
import { VANILLA_SCHEMATIC_ID, type Schematic } from '../../talos/schematic/schematic.ts';
import type { ImportNote } from '../../spec/import/note.ts';

export function importedImageKeys(
  machine: MachineImage,
  schematics: ReadonlyMap<string, Schematic>,
): ImportedImageKeys {
  const { installer, booted, talos } = machine;
  const parsed = installer === undefined ? undefined : parseInstallerImage(installer);
  const factory = parsed?.kind === 'factory' ? parsed : undefined;
  const platform = machine.platform ?? factory?.platform ?? 'metal';
  const id =
    booted === undefined ? (factory?.schematicId ?? VANILLA_SCHEMATIC_ID) : (booted.schematic ?? VANILLA_SCHEMATIC_ID);
  const schematic = schematics.get(id);
  const kernelArgs = machine.kernelArgs.filter((argument) => keyOf(argument) !== 'talos.platform');
  const isCustom = parsed?.kind === 'custom' && booted?.schematic === undefined;
  const content = isCustom
    ? { installer: withTag(parsed.reference, talos), kernelArgs: nonEmpty(kernelArgs) }
    : ((schematic && schematicAsImageKeys(schematic, { ...machine, platform, kernelArgs })) ?? {
        schematic: id,
        kernelArgs: nonEmpty(kernelArgs),
      });
  const address = factory === undefined ? undefined : `https://${factory.host}`;

  // The QEMU guest agent extension implies a VM, so write `hardware: [qemu]`, which includes that extension.
  const extensions = textList(valueAt(content, 'extensions'));
  const isGuest = extensions.includes(GUEST_AGENT);
  const image = withoutUnsetKeys({
    ...content,
    extensions: nonEmpty(extensions.filter((name) => name !== GUEST_AGENT)),
    factory: isPublicFactory(address) ? undefined : address,
    secureboot: (machine.secureboot ?? factory?.secureboot) === true ? true : undefined,
    arch: machine.arch === 'arm64' ? 'arm64' : undefined,
  });

  // META exists only on the first-boot media, where it gives the machine its address.
  const hasMeta = !('schematic' in content) && (schematic?.customization?.meta ?? []).length > 0;
  return {
    ...(platform !== 'metal' && { platform }),
    ...(isGuest && { hardware: ['qemu'] }),
    ...(Object.keys(image).length > 0 && { image }),
    ...(hasMeta && { boot: { primary: 'iso', media: { schematic: id } } }),
  };
}

/** Returns a note for each schematic that the cluster file refers to by id even though its content is known. */
export function pinnedNotes(
  images: readonly ImportedImageKeys[],
  schematics: ReadonlyMap<string, Schematic>,
): readonly ImportNote[] {
  return [...new Set(images.map(({ image }) => String(image?.['schematic'])))].flatMap((id) => {
    const schematic = schematics.get(id);
    if (schematic === undefined) return [];

    const { systemExtensions, extraKernelArgs: _arguments, meta: _meta, ...rest } = schematic.customization ?? {};
    const parts =
      Object.keys(rest)
        .map((key) => `\`${key}\``)
        .join(', ') || 'content';
    const extensions = systemExtensions?.officialExtensions?.join(', ') || 'none';
    const reason = `the keys of \`image\` cannot express this schematic's ${parts}, so the cluster file uses the schematic id. Its extensions: ${extensions}. To change them, submit a new schematic and use the new id`;

    return [{ kind: 'check', place: 'image.schematic', what: id.slice(0, 12), reason }];
  });
}

const GUEST_AGENT = 'qemu-guest-agent';

/** Expresses a schematic as `image` keys. Undefined if the keys would produce a different image or reveal a secret. */
function schematicAsImageKeys(
  schematic: Schematic,
  { talos, platform = 'metal', kernelArgs: more }: MachineImage,
): PlainMap | undefined {
  const { overlay, customization = {} } = schematic;
  const extensions = (customization.systemExtensions?.officialExtensions ?? []).map((name) =>
    name.replace(/^siderolabs\//, ''),
  );
  const kernelArgs = [...new Set([...(customization.extraKernelArgs ?? []), ...more])];
  if (kernelArgs.some(holdsSecret)) return undefined;

  try {
    const plan = planImage({
      talos,
      platform,
      arch: 'amd64',
      extensions,
      kernelArgs,
      overlay,
    });
    if (plan.schematic === undefined || contentId(plan.schematic) !== contentId(schematic)) return undefined;
  } catch (reason) {
    if (reason instanceof IchorError) return undefined;
    throw reason;
  }

  return {
    overlay: overlay && withoutUnsetKeys({ ...overlay }),
    extensions: nonEmpty(extensions),
    kernelArgs: nonEmpty(kernelArgs),
  };
}

/** Sets the tag to the running version, since an upgrade leaves the old tag in the config. */
function withTag(reference: string, talos: string): string {
  return reference.replace(/:v\d+\.\d+\.\d+$/, `:${talos}`);
}

function nonEmpty(list: readonly string[]): readonly string[] | undefined {
  return list.length > 0 ? list : undefined;
}
