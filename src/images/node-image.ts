/** Derives a node's image from its hardware, features and `image` settings. */
import { comparableVersion } from '../catalog/builds.ts';
import { planImage, type ImagePlan } from './plan-image.ts';
import { contentId, type WantedImage } from './drift.ts';
import type { ImagePart, ImageRequest } from './image-request.ts';
import { parseInstallerImage, PUBLIC_FACTORY } from './urls.ts';
import { isVirtual } from '../spec/is-virtual.ts';
import type { Cluster, NodeSpec } from '../spec/model.ts';
import { createPatchReader } from '../spec/patch-facts.ts';
import { patchedInstaller } from '../spec/patched-installer.ts';
import { featureImage, featuresOf, type FeatureImageNeeds } from '../spec/node-features.ts';
import { VANILLA_SCHEMATIC_ID } from '../talos/schematic/schematic.ts';
import { patchedValues } from '../spec/patched.ts';

/** The image from hardware, features and the person's own settings: features add extensions, arguments, modules and sysctls. */
export function imageOf(cluster: Cluster, node: NodeSpec): ImagePlan {
  const added = featureAdditions(cluster, node);
  return planWith(imageRequest(cluster, node, added), added);
}

/** The image that the node would have if the cluster file pinned no installer or schematic id. */
export function unpinnedImageOf(cluster: Cluster, node: NodeSpec): ImagePlan {
  const added = featureAdditions(cluster, node);
  const { installer: _installer, schematic: _schematic, ...request } = imageRequest(cluster, node, added);
  return planWith(request, added);
}

/** The node's image plus its META values, for the first boot. Only ISO, UKI and disk image differ from `imageOf`. */
export function firstBootImageOf(cluster: Cluster, node: NodeSpec): ImagePlan {
  const added = featureAdditions(cluster, node);
  return planWith({ ...imageRequest(cluster, node, added), ...(node.meta && { meta: node.meta }) }, added);
}

/** Picks the image for a boot asset. Nodes share a kernel, because Ichor passes META on its command line. */
export function imageOfAsset(cluster: Cluster, node: NodeSpec, asset: string): ImagePlan {
  if (asset === 'iso') return mediaImageOf(cluster, node);
  return ['uki', 'diskImage', 'qcow2', 'pxe'].includes(asset)
    ? firstBootImageOf(cluster, node)
    : imageOf(cluster, node);
}

/** The image for the node's USB stick or ISO: the first-boot image, unless `boot.media` pins another. */
export function mediaImageOf(cluster: Cluster, node: NodeSpec): ImagePlan {
  const { media } = node.boot;
  if (media === undefined) return firstBootImageOf(cluster, node);

  const { installer: _, ...image } = node.image;
  const schematic = media.schematic ?? image.schematic;

  return firstBootImageOf(cluster, {
    ...node,
    talos: media.talos ?? node.talos,
    image: { ...image, ...(schematic !== undefined && { schematic }) },
  });
}

/** `imageOf` for the nodes of one cluster: machines that ask for the same image share one plan. */
export function createImagePlanner(cluster: Cluster): (node: NodeSpec) => ImagePlan {
  const plans = new Map<string, ImagePlan>();
  return (node) => {
    const added = featureAdditions(cluster, node);
    const request = imageRequest(cluster, node, added);
    const key = JSON.stringify([request, added]);
    const plan = plans.get(key) ?? planWith(request, added);
    plans.set(key, plan);
    return plan;
  };
}

function imageRequest(cluster: Cluster, node: NodeSpec, added: FeatureImageNeeds): ImageRequest {
  const { hardware, image, platform, talos } = node;
  return {
    talos,
    platform,
    hardware,
    ...image,
    ...pinnedImage(node),
    extensions: withFeatures(
      image.extensions,
      added.extensions.map(({ value }) => value),
    ),
    kernelArgs: [...added.kernelArgs.map(({ value }) => value), ...image.kernelArgs],
    use: {
      isVirtual: isVirtual(node) || undefined,
      serviceConfigs: [...serviceConfigs(cluster, node)],
      modules: added.modules.map(({ value }) => value),
    },
  };
}

/** An installer set by a patch takes precedence, and the node's other assets then use its schematic. */
function pinnedImage(node: NodeSpec): Partial<Pick<ImageRequest, 'installer' | 'schematic' | 'secureboot'>> {
  const installer = patchedInstaller(node, createPatchReader());
  if (installer === undefined) return {};
  const parsed = parseInstallerImage(installer);
  if (parsed.kind !== 'factory') return { installer };
  return { installer, schematic: parsed.schematicId, secureboot: parsed.secureboot };
}

/** The image settings from the node's features. The user's kernel arguments take precedence. */
function featureAdditions(cluster: Cluster, node: NodeSpec): FeatureImageNeeds {
  const added = featureImage(cluster, node);
  const own = new Set(node.image.kernelArgs.map(argumentKey));
  return { ...added, kernelArgs: added.kernelArgs.filter(({ value }) => !own.has(argumentKey(value))) };
}

function planWith(request: ImageRequest, added: FeatureImageNeeds): ImagePlan {
  const plan = planImage(request);
  return {
    ...plan,
    modules: [
      ...new Map(
        [...plan.modules, ...added.modules.map(({ value }) => value)].map((module) => [module.name, module]),
      ).values(),
    ],
    sysctls: { ...Object.fromEntries(added.sysctls.map(({ value }) => value)), ...plan.sysctls },
    explain: [
      ...plan.explain.map((part) => attributeToFeature(part, [...added.extensions, ...added.kernelArgs])),
      ...moduleAndSysctlComponents(added),
    ],
  };
}

/** The image that each node should run. */
export function wantedImages(cluster: Cluster): ReadonlyMap<string, WantedImage> {
  const planOf = createImagePlanner(cluster);
  return new Map(cluster.nodes.map((node) => [node.name, wantedImage(planOf(node))]));
}

/** The image that a node should run, to compare it with the running one. */
export function wantedImage(plan: ImagePlan): WantedImage {
  const { talos, schematicId, schematicIdOlder, urls } = plan;
  const installer = parseInstallerImage(urls.installer);

  // An installer pinned in the cluster file overrides the computed schematic.
  const isNamed = installer.kind === 'factory' && installer.schematicId !== schematicId;
  const isPlain = installer.kind === 'factory' && installer.schematicId === VANILLA_SCHEMATIC_ID;
  const content = isPlain
    ? { extensions: [], kernelArgs: [], contentId: VANILLA_SCHEMATIC_ID }
    : contentOf(plan, isNamed ? 'named' : installer.kind);
  const { extensions, kernelArgs } = plan;
  const isListed = (isPlain || content.kernelArgs === undefined) && extensions.length + kernelArgs.length > 0;

  return {
    talos: comparableVersion(talos),
    ...content,
    listed: isListed ? { extensions, kernelArgs } : undefined,
    installer: urls.installer,
    schematicId: isNamed ? installer.schematicId : schematicId,
    schematicIdOlder: schematicIdOlder === undefined || isNamed ? undefined : schematicIdOlder,
  };
}

/** The installer's content, as far as the spec describes it. The content is unknown if the spec gives just a schematic id. */
function contentOf(
  { schematic, extensions, kernelArgs, explain }: ImagePlan,
  installer: 'named' | 'factory' | 'vanilla' | 'custom',
): Pick<WantedImage, 'extensions' | 'kernelArgs' | 'contentId' | 'mayHaveMore'> {
  switch (installer) {
    case 'factory':
      return schematic === undefined ? {} : { extensions, kernelArgs, contentId: contentId(schematic) };
    case 'custom':
      if (extensions.length === 0) return {};
      return explain.some(({ because }) => because === 'image.extensions')
        ? { extensions }
        : { extensions, mayHaveMore: true };
    default:
      return {};
  }
}

/**
 * Adds the features' extensions to the user's list, and sorts it. With nothing to add, the order is kept, because the schematic id
 * depends on it.
 */
function withFeatures(written: readonly string[], added: readonly string[]): readonly string[] {
  if (added.length === 0) return written;
  const own = new Set(written.map(shortName));
  return [...written, ...new Set(added.filter((name) => !own.has(name)))].toSorted((left, right) =>
    shortName(left) < shortName(right) ? -1 : 1,
  );
}

/** The ExtensionServiceConfig names from features and patches. Always a list, because undefined would skip the lint rule. */
function serviceConfigs(cluster: Cluster, node: NodeSpec): readonly string[] {
  const patched = patchedValues(node).flatMap(({ kind, keys, text }) =>
    kind === 'ExtensionServiceConfig' && keys[0] === 'name' ? text : [],
  );
  return [...featuresOf(cluster, node).flatMap(({ definition }) => definition.serviceConfigs ?? []), ...patched];
}

function attributeToFeature(
  part: ImagePart,
  added: readonly { readonly value: string; readonly feature: string }[],
): ImagePart {
  if (part.because !== 'image.extensions' && part.because !== 'image.kernelArgs') return part;
  const owner = added.find(({ value }) => value === part.text);
  return owner === undefined ? part : { ...part, because: `feature ${owner.feature}` };
}

function moduleAndSysctlComponents({ modules, sysctls }: ReturnType<typeof featureImage>): readonly ImagePart[] {
  return [
    ...modules.map(({ value: { name, parameters = [] }, feature }): ImagePart => ({
      kind: 'kernel-module',
      text: [name, ...parameters].join(' '),
      because: `feature ${feature}`,
      purpose: `needed by ${feature}`,
    })),
    ...sysctls.map(({ value: [key, value], feature }): ImagePart => ({
      kind: 'sysctl',
      text: `${key}=${value}`,
      because: `feature ${feature}`,
      purpose: `needed by ${feature}`,
    })),
  ];
}

function shortName(name: string): string {
  return name.replace(/^siderolabs\//, '');
}

function argumentKey(text: string): string {
  return text.replace(/^-/, '').split('=')[0] ?? text;
}

export function factoryOf({ image }: NodeSpec): string {
  return image.factory ?? PUBLIC_FACTORY;
}

/** The host of the node's factory. The user names this host to consent to publishing the schematic. */
export function factoryHost(node: NodeSpec): string {
  return new URL(factoryOf(node)).host;
}
