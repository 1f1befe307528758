/**
 * Compares a node's running image with its desired image: version, schematic, extensions and kernel arguments. Any difference requires an
 * upgrade. Pure.
 */
import { shortName } from '../catalog/extensions/extensions.ts';
import { keyOf } from '../catalog/kernel-args/kernel-args.ts';
import { compareVersions, tagOf } from '../catalog/version.ts';
import { schematicId, VANILLA_SCHEMATIC_ID, type Schematic } from '../talos/schematic/schematic.ts';
import { parseInstallerImage } from './urls.ts';

/** The difference between the running list and the desired list. All entries are sorted. */
export interface ListDiff {
  readonly added: readonly string[];
  readonly removed: readonly string[];
  readonly kept: readonly string[];
}

/** Rows of `ExtensionStatuses` that are not real extensions. */
const NOT_EXTENSIONS: readonly string[] = ['schematic', 'modules.dep'];

/** Compares two extension lists. The `siderolabs/` prefix is optional. */
export function diffExtensions(running: readonly string[], wanted: readonly string[]): ListDiff {
  return diffLists(
    running.map(shortName).filter((name) => !NOT_EXTENSIONS.includes(name)),
    wanted.map(shortName),
  );
}

/** The image as the node reports it. Unreadable facts are absent. */
export interface RunningImage {
  readonly talos: string;
  /** The schematic id, which Talos reports as the version of the pseudo-extension `schematic`. Absent if no factory built the image. */
  readonly schematic?: string;
  readonly extensions: readonly string[];
  /** The kernel arguments of the running schematic, from the extension row `schematic`. */
  readonly kernelArgs?: readonly string[];
  /** `contentId` of the running schematic. */
  readonly contentId?: string;
  /** All arguments that the kernel was started with. */
  readonly commandLine?: readonly string[];
  /** `machine.install.image` of the running config. */
  readonly configuredInstaller?: string;
}

export interface WantedImage {
  readonly talos: string;
  readonly schematicId: string;
  readonly schematicIdOlder?: string;
  /** The `contentId()` of the wanted schematic. Absent if Ichor knows the schematic's id but not its content. */
  readonly contentId?: string;
  /** The wanted extensions. Absent if just a schematic id is known, or if the spec lists none for a custom installer. */
  readonly extensions?: readonly string[];
  /** `extensions` are only those that hardware and features need of a custom installer, which may have more. */
  readonly mayHaveMore?: boolean;
  /** The schematic's kernel arguments, if known. */
  readonly kernelArgs?: readonly string[];
  /** Extensions and arguments that the spec lists next to a pinned image. If the image lacks them, no upgrade adds them. */
  readonly listed?: { readonly extensions: readonly string[]; readonly kernelArgs: readonly string[] };
  readonly installer: string;
}

export type DriftReason =
  | { readonly kind: 'version'; readonly from: string; readonly to: string }
  | { readonly kind: 'schematic'; readonly from: string; readonly to: string }
  /** The node reports the wanted content, but a different installer installed it. */
  | { readonly kind: 'installer'; readonly from: string; readonly to: string }
  /** The extension sets differ. Used for images without a schematic id. */
  | { readonly kind: 'extensions'; readonly added: readonly string[]; readonly removed: readonly string[] }
  /** The node runs the wanted schematic, but GRUB has started it without some of its kernel arguments. */
  | { readonly kind: 'arguments' }
  /** The config names an installer that the node does not run: applying a config changed nothing. */
  | { readonly kind: 'config-only'; readonly configured: string };

export interface ImageDrift {
  /** Empty if the node runs the desired image. Any reason requires an upgrade, even if the Talos version is unchanged. */
  readonly reasons: readonly DriftReason[];
  readonly extensions: ListDiff;
  readonly kernelArgs: ListDiff;
  readonly text: readonly string[];
}

export function imageDrift(running: RunningImage, wanted: WantedImage): ImageDrift {
  const extensions = extensionDrift(running.extensions, wanted);
  const kernelArgs = diffLists(
    running.kernelArgs ?? wanted.kernelArgs ?? [],
    wanted.kernelArgs ?? running.kernelArgs ?? [],
  );
  const reasons: DriftReason[] = [];
  if (compareVersions(running.talos, wanted.talos) !== 0)
    reasons.push({ kind: 'version', from: tagOf(running.talos), to: tagOf(wanted.talos) });
  reasons.push(...contentReasons(running, wanted, extensions));
  const configured = running.configuredInstaller;
  if (configured !== undefined && reasons.length > 0 && isDesiredInstaller(configured, wanted))
    reasons.push({ kind: 'config-only', configured });

  return {
    reasons,
    extensions,
    kernelArgs,
    text: [
      ...reasons.flatMap(reasonText),
      ...diffText('extensions', extensions),
      ...diffText('kernel arguments', kernelArgs),
      ...orderText(running.kernelArgs ?? [], wanted.kernelArgs ?? []),
    ],
  };
}

export function extensionDrift(
  running: readonly string[],
  { extensions = running, mayHaveMore }: WantedImage,
): ListDiff {
  const diff = diffExtensions(running, extensions);
  return mayHaveMore === true ? { ...diff, removed: [] } : diff;
}

export function installerDrift(from: string | undefined, to: string): ImageDrift {
  const reason = { kind: 'installer', from: from ?? 'unknown', to } as const;
  return { reasons: [reason], extensions: diffLists([], []), kernelArgs: diffLists([], []), text: reasonText(reason) };
}

export function argumentDrift(lacked: readonly string[]): ImageDrift {
  const kernelArgs = diffLists([], lacked);
  const text = diffText('kernel arguments', kernelArgs);
  return { reasons: [{ kind: 'arguments' }], extensions: diffLists([], []), kernelArgs, text };
}

/** Whether the schematic's id describes the installer completely. */
export function isFactoryImage(wanted: WantedImage): boolean {
  return parseInstallerImage(wanted.installer).kind === 'factory';
}

function contentReasons(running: RunningImage, wanted: WantedImage, extensions: ListDiff): readonly DriftReason[] {
  const { added, removed } = extensions;
  if (!isFactoryImage(wanted))
    return added.length + removed.length === 0 ? [] : [{ kind: 'extensions', added, removed }];

  const ids = [wanted.schematicId, wanted.schematicIdOlder].filter((id) => id !== undefined);
  // Stock Talos images report no schematic. They are equivalent to the empty schematic.
  const isPlain = running.schematic === undefined && running.extensions.length === 0;
  const isSame =
    (running.schematic !== undefined && ids.includes(running.schematic)) ||
    (isPlain && ids.includes(VANILLA_SCHEMATIC_ID)) ||
    hasSameContent(isPlain ? { ...running, contentId: VANILLA_SCHEMATIC_ID, kernelArgs: [] } : running, wanted);

  return isSame ? [] : [{ kind: 'schematic', from: running.schematic ?? 'none', to: wanted.schematicId }];
}

/**
 * A schematic id that ignores details with no effect on the installed system: extension order, and META (boot media only). Kernel arguments
 * are excluded too, and compared separately by their effect.
 */
export function contentId({ overlay, customization = {} }: Schematic): string {
  const { extraKernelArgs: _arguments, meta: _meta, systemExtensions, ...rest } = customization;
  const names = [...new Set(systemExtensions?.officialExtensions)].toSorted();
  return schematicId({
    overlay,
    customization: { ...rest, ...(names.length > 0 && { systemExtensions: { officialExtensions: names } }) },
  }).id;
}

/** True if the images have equal content. A different id alone does not justify a reboot. */
function hasSameContent(running: RunningImage, wanted: WantedImage): boolean {
  if (wanted.contentId === undefined || running.contentId !== wanted.contentId) return false;
  if (running.kernelArgs === undefined || wanted.kernelArgs === undefined) return false;

  const schematicArgs = running.kernelArgs;
  const bootArgs = running.commandLine ?? [];
  const wantedArgs = wanted.kernelArgs;

  return [...schematicArgs, ...wantedArgs].map(settingOf).every((setting) => {
    const of = (args: readonly string[]): string => args.filter((text) => settingOf(text) === setting).join(' ');
    // With GRUB, arguments can come from `machine.install.extraKernelArgs` instead of the schematic.
    return of(wantedArgs) === (of(schematicArgs) === '' ? of(bootArgs) : of(schematicArgs));
  });
}

/** Groups the arguments whose order matters: the last `console=` is the main console, and `hugepages=` uses the preceding page size. */
function settingOf(argument: string): string {
  const key = keyOf(argument);
  return /^(default_)?hugepages(z)?$/.test(key) ? 'hugepages' : key;
}

function isDesiredInstaller(configured: string, wanted: WantedImage): boolean {
  if (configured === wanted.installer) return true;
  const parsed = parseInstallerImage(configured);
  return parsed.kind === 'factory' && parsed.schematicId === wanted.schematicId && parsed.talos === tagOf(wanted.talos);
}

function reasonText(reason: DriftReason): readonly string[] {
  switch (reason.kind) {
    case 'version':
      return [`Talos ${reason.from} → ${reason.to}`];
    case 'schematic':
      return [`schematic ${reason.from.slice(0, 12)} → ${reason.to.slice(0, 12)}`];
    case 'installer':
      return [`installer ${reason.from} → ${reason.to}`];
    case 'extensions':
    case 'arguments':
      return [];
    case 'config-only':
      return [`the config already specifies ${reason.configured}, but only an upgrade changes the running system`];
  }
}

/** Reports settings whose arguments were only reordered. */
function orderText(running: readonly string[], wanted: readonly string[]): readonly string[] {
  return [...new Set(wanted.map(settingOf))].flatMap((setting) => {
    const of = (args: readonly string[]): readonly string[] => args.filter((text) => settingOf(text) === setting);
    const before = of(running);
    const after = of(wanted);
    const isReordered =
      before.join(' ') !== after.join(' ') && before.toSorted().join(' ') === after.toSorted().join(' ');
    return isReordered ? `kernel arguments in a new order: ${after.join(' ')}` : [];
  });
}

function diffText(what: string, { added, removed }: ListDiff): readonly string[] {
  const parts = [...added.map((name) => `+${name}`), ...removed.map((name) => `−${name}`)];
  return parts.length === 0 ? [] : [`${what} ${parts.join(' ')}`];
}

function diffLists(running: readonly string[], wanted: readonly string[]): ListDiff {
  const before = new Set(running);
  const after = new Set(wanted);

  return {
    added: [...after].filter((name) => !before.has(name)).toSorted(),
    removed: [...before].filter((name) => !after.has(name)).toSorted(),
    kept: [...before].filter((name) => after.has(name)).toSorted(),
  };
}
