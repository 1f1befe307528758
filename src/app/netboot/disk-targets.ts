/** Fetches images on demand: the installed image of a node that always netboots, and images that were deferred in favour of a matchbox profile. */
import { messageOf } from '../../base/errors.ts';
import type { BootTarget } from '../../netboot/boot-target.ts';
import type { DiskImage } from '../../netboot/boot/disk-image.ts';
import type { BootNode } from '../../netboot/boot/directory.ts';
import type { ServedFile } from '../../netboot/http/served-file.ts';
import type { Cluster, NodeSpec } from '../../spec/model.ts';
import { monotonic, type Clock } from '../../base/system.ts';
import { createTargetFetcher } from './boot-targets.ts';
import type { FetchImage, ServerHost } from './host.ts';

export interface DiskTargets {
  /** Returns undefined until the image is downloaded. */
  find(node: BootNode, image: DiskImage): BootTarget | undefined;
  /** The image that the cluster file specifies for the node. Undefined until it is downloaded. */
  findConfiguredTarget(node: BootNode): BootTarget | undefined;
  readonly files: ReadonlyMap<string, ServedFile>;
}

export interface DiskTargetOptions {
  readonly clock: Clock;
  readonly fetchImage: FetchImage;
  cluster(): Cluster;
}

type ImageFetchState = { readonly target: BootTarget } | { readonly triedAt: number };

/** Retry delay while the Image Factory is unreachable. */
const TRY_AGAIN_MS = 15_000;

export function createDiskTargets(host: ServerHost, { clock, fetchImage, cluster }: DiskTargetOptions): DiskTargets {
  const files = new Map<string, ServedFile>();
  const fetched = new Map<string, ImageFetchState>();

  async function fetch(key: string, name: string, image?: DiskImage): Promise<void> {
    const spec = cluster();
    const node = spec.nodes.find((one) => one.name === name);
    if (node === undefined) return;

    try {
      const found = await createTargetFetcher(spec, { fetchImage })(
        image === undefined ? node : withImage(node, image),
      );
      for (const [path, asset] of found.files) files.set(path, { ...asset, tag: asset.sha256 });
      fetched.set(key, { target: found.target });
    } catch (reason) {
      const what =
        image === undefined ? `the image of ${name}` : `${name} has Talos ${image.talos} on its disk, and that image`;
      if (!host.signal.aborted) host.warn(`${what} cannot be fetched: ${messageOf(reason)}`);
    }
  }

  function findOrFetch(key: string, name: string, image?: DiskImage): BootTarget | undefined {
    const found = fetched.get(key);
    if (found !== undefined && 'target' in found) return found.target;

    if (found === undefined || monotonic(clock) - found.triedAt >= TRY_AGAIN_MS) {
      fetched.set(key, { triedAt: monotonic(clock) });
      void fetch(key, name, image);
    }

    return undefined;
  }

  return {
    files,
    find({ name, target }, image) {
      if (target.image.talos === image.talos && target.image.schematicId === image.schematic) return target;
      return findOrFetch(`${name} ${image.talos} ${image.schematic}`, name, image);
    },
    findConfiguredTarget: ({ name, target }) => findOrFetch(`${name} ${target.image.id}`, name),
  };
}

/** Drops the node's patches, because an installer set there would override the schematic. */
function withImage(node: NodeSpec, { talos, schematic }: DiskImage): NodeSpec {
  const { installer: _, ...image } = node.image;
  return { ...node, talos, patches: [], image: { ...image, schematic } };
}
