/** Selects the nodes whose images a command is about: those of the cluster file or, without one, the plain images. */
import { existsSync } from 'node:fs';
import { resolve } from 'node:path';
import { DEFAULT_PLAIN_IMAGE, PLAIN_IMAGES, plainImageCluster } from '../../../app/onboarding/plain-images.ts';
import { selectNodes } from '../../../app/project/cluster-file.ts';
import { defaultFile } from '../../../app/project/default-file.ts';
import { missingFileHint, nearbyClusterFile } from '../../../app/project/other-files.ts';
import { IchorError } from '../../../base/errors.ts';
import { imageOfAsset } from '../../../images/node-image.ts';
import type { ImageUrls } from '../../../images/urls.ts';
import type { Cluster, NodeSpec } from '../../../spec/model.ts';
import { requireCluster } from '../../cluster-file.ts';
import type { IchorContext } from '../../context.ts';
import { say } from '../../output.ts';

const PLAIN_NAMES = Object.keys(PLAIN_IMAGES);

interface ImageSource {
  readonly file?: string;
  /** The user's own image file, which is used in place of the selected image. */
  readonly image?: string;
}

/**
 * Whoever names a file or a node, or has a cluster file under another name, means that cluster. They get an error, since a plain image
 * would lack their extensions and version.
 */
export async function selectImages(
  context: IchorContext,
  source: ImageSource,
  names: readonly string[] = [],
): Promise<{ readonly cluster: Cluster; readonly nodes: readonly NodeSpec[] }> {
  const { cwd } = context;
  const { file, image } = source;
  if (isFileAlone(source, names)) {
    const cluster = await plainImageCluster();
    return { cluster, nodes: selectNodes(cluster, [DEFAULT_PLAIN_IMAGE]) };
  }

  if (hasClusterFile(context, file)) {
    const cluster = await requireCluster(context, file);
    return { cluster, nodes: selectNodes(cluster, names) };
  }

  const isUnnamed = names.length === 0;
  if (isUnnamed ? nearbyClusterFile(cwd) !== undefined : names.some((name) => !PLAIN_NAMES.includes(name)))
    throw new IchorError('not-found', `there is no cluster file ${defaultFile(cwd)}`, {
      hint: `${missingFileHint(cwd)} For plain Talos, specify one of ${PLAIN_NAMES.join(', ')}.`,
    });

  const cluster = await plainImageCluster();
  const chosen = isUnnamed ? [DEFAULT_PLAIN_IMAGE] : names;
  const others = PLAIN_NAMES.filter((name) => !chosen.includes(name)).join(', ');

  if (image === undefined) {
    say(context, `There is no cluster file, so the image is plain Talos ${cluster.talos} for ${chosen.join(', ')}.`);
    if (isUnnamed) say(context, `For another one, add one of ${others}.`);
  }

  return { cluster, nodes: selectNodes(cluster, chosen) };
}

/** Like `selectImages`, for a command that takes one image. With a cluster file whose nodes differ in that asset, a node or an image file must be named. */
export async function selectImage(
  context: IchorContext,
  source: ImageSource,
  name: string | undefined,
  asset: keyof ImageUrls = 'iso',
): Promise<{ readonly cluster: Cluster; readonly node: NodeSpec }> {
  const { cluster, nodes } = await selectImages(context, source, name === undefined ? [] : [name]);
  const [node] = nodes;
  const isChosen = name !== undefined || isFileAlone(source, []) || !hasClusterFile(context, source.file);
  const urls = new Set(nodes.map((one) => imageOfAsset(cluster, one, asset).urls[asset]));
  if (node !== undefined && (isChosen || urls.size === 1)) return { cluster, node };

  throw new IchorError('invalid-input', `no node of ${cluster.file} was named, and their images differ`, {
    hint: `Add one of ${nodes.map((one) => one.name).join(', ')}.`,
  });
}

/** An image file needs no cluster file, whose secrets root could not open under sudo. */
function isFileAlone({ file, image }: ImageSource, names: readonly string[]): boolean {
  return image !== undefined && file === undefined && names.length === 0;
}

function hasClusterFile({ cwd }: IchorContext, file: string | undefined): boolean {
  return file !== undefined || existsSync(resolve(cwd, defaultFile(cwd)));
}
