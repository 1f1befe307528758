/** Rejects an image if the factory's build of an extension differs from the pinned digest. */
import { IchorError } from '../../base/errors.ts';
import { visibleText } from '../../base/visible-text.ts';
import { shortName } from '../../catalog/extensions/extensions.ts';
import type { ImageFactory } from './port.ts';

export interface PinnedImage {
  readonly node: string;
  readonly talos: string;
  /** Keyed by short extension name. */
  readonly digests: Readonly<Record<string, string>>;
}

export async function verifyPins(
  factory: ImageFactory,
  { node, talos, digests }: PinnedImage,
  signal: AbortSignal,
): Promise<void> {
  const { host } = new URL(factory.base);
  const offered = await factory.extensions(talos, signal);

  for (const [name, digest] of Object.entries(digests)) {
    const found = offered.find((extension) => shortName(extension.name) === name)?.digest;
    if (found === digest) continue;

    const has = found === undefined ? 'no such extension' : visibleText(found);
    throw new IchorError(
      'refused',
      `${node} pins the extension ${name} to ${digest}, but ${host} has ${has} for Talos ${talos}`,
      {
        hint: 'Each Talos version has its own builds. Check the new digest and write it into `image.extensions`, or remove the pin.',
      },
    );
  }
}
