/** Fills a bundle with the assets, schematics and images of a cluster's nodes. A rerun keeps existing files. */
import { copyFile, mkdir, rename } from 'node:fs/promises';
import { join } from 'node:path';
import type { Clock } from '../../base/system.ts';
import { schematicId } from '../../talos/schematic/schematic.ts';
import type { AssetCache } from '../cache/asset-cache.ts';
import type { DownloadProgress } from '../cache/meter.ts';
import type { ImageFactory } from '../factory/port.ts';
import { readPublishedChecksum } from '../factory/published-checksum.ts';
import type { Fetch } from '../http.ts';
import type { ImagePlan } from '../plan-image.ts';
import type { ImageUrls } from '../urls.ts';
import { blobPath, writeBundle } from './bundle.ts';
import type { Bundle, BundledAsset, BundledImage } from './bundle.ts';
import { pullImage } from './pull.ts';

export type BundledAssetName = Extract<
  keyof ImageUrls,
  'iso' | 'kernel' | 'initramfs' | 'cmdline' | 'uki' | 'diskImage'
>;

export interface BundleRequest {
  readonly folder: string;
  /** One image plan for each kind of node. */
  readonly plans: readonly ImagePlan[];
  /** The boot assets to include for each plan. */
  readonly assets: readonly BundledAssetName[];
  /** Images that only need an ISO, for boot media pinned to an older Talos. */
  readonly media?: readonly ImagePlan[];
  /** Images with a node's META values. Only their UKIs and disk images are included. */
  readonly firstBoot?: readonly ImagePlan[];
  /** Container images for Kubernetes and the add-ons. Installers are always included. */
  readonly images?: readonly string[];
  readonly signal?: AbortSignal;
  /** Called with a description when each step starts. */
  readonly onStep?: (text: string) => void;
  /** Download progress of the current boot asset. */
  readonly onProgress?: (progress: DownloadProgress) => void;
}

export interface BundleDependencies {
  readonly factory: ImageFactory;
  readonly cache: AssetCache;
  readonly fetch: Fetch;
  readonly clock: Clock;
  /** Hosts of the registries that use plain HTTP. */
  readonly insecure?: readonly string[];
}

export async function exportBundle(deps: BundleDependencies, request: BundleRequest): Promise<Bundle> {
  await mkdir(join(request.folder, 'blobs'), { recursive: true });
  const schematics = await collectSchematics(deps, request);
  const assets = await collectAssets(deps, request);
  const images = await collectImages(deps, request);
  const bundle: Bundle = { v: 1, assets: [...assets], schematics: [...schematics], images: [...images] };
  await writeBundle(request.folder, bundle);

  return bundle;
}

async function collectSchematics(
  { factory }: BundleDependencies,
  { plans, media = [], firstBoot = [], signal, onStep }: BundleRequest,
): Promise<Bundle['schematics']> {
  const found = new Map<string, string>();
  for (const plan of [...plans, ...media, ...firstBoot]) {
    if (found.has(plan.schematicId)) continue;

    onStep?.(`schematic ${plan.schematicId.slice(0, 12)}`);
    if (plan.schematic === undefined) {
      found.set(plan.schematicId, (await factory.read(plan.schematicId, signal)) ?? '');
      continue;
    }

    const { id } = await factory.submit(plan.schematic, signal);
    const identity = schematicId(plan.schematic);
    found.set(id, id === identity.id ? identity.canonical : (identity.canonicalOlder ?? identity.canonical));
  }

  return [...found].map(([id, canonical]) => ({ id, canonical }));
}

async function collectAssets(
  { cache, fetch }: BundleDependencies,
  { folder, plans, assets, media = [], firstBoot = [], signal, onStep, onProgress }: BundleRequest,
): Promise<readonly BundledAsset[]> {
  const found = new Map<string, BundledAsset>();
  const wanted = [
    ...media.map((plan) => ({ plan, names: ['iso'] as const })),
    ...firstBoot.map((plan) => ({ plan, names: assets.filter((name) => name === 'uki' || name === 'diskImage') })),
    ...plans.map((plan) => ({ plan, names: assets })),
  ];

  for (const { plan, names } of wanted) {
    const { urls, schematicId: id, talos } = plan;
    for (const name of names) {
      const url = urls[name];
      if (found.has(url)) continue;

      const file = new URL(url).pathname.split('/').at(-1) ?? '';
      onStep?.(`${file} of ${id.slice(0, 12)}`);
      const checksum = await readPublishedChecksum(fetch, url, signal);
      const asset = await cache.get({
        url,
        checksum,
        signal,
        onProgress,
      });
      const path = blobPath(folder, asset.sha256);
      await copyFile(asset.path, `${path}.new`);
      await rename(`${path}.new`, path);
      found.set(url, { schematicId: id, talos, file, sha256: asset.sha256, sizeBytes: asset.sizeBytes });
    }
  }

  return [...found.values()];
}

async function collectImages(
  deps: BundleDependencies,
  { folder, plans, images = [], signal, onStep }: BundleRequest,
): Promise<readonly BundledImage[]> {
  const architectures = [...new Set(plans.map(({ arch }) => arch))];
  const references = new Set([...plans.map(({ urls }) => urls.installer), ...images]);
  const found: BundledImage[] = [];

  for (const reference of references) {
    onStep?.(`image ${reference}`);
    found.push(await pullImage(reference, { ...deps, folder, architectures, signal }));
  }

  return found;
}
