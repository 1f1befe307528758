/**
 * Tracks the Talos image installed on nodes that always boot from the network, because the boot server must serve the same image. It is the
 * running image until the disk is rewritten, which only machined's log reveals. Pure.
 */
import * as z from 'zod';

const diskImage = z.object({ talos: z.string(), schematic: z.string() });

export type DiskImage = z.infer<typeof diskImage>;

export const diskImages = z.object({
  /** The active boot entry. */
  current: diskImage,
  /** The fallback boot entry, if known. */
  before: diskImage.optional(),
  /** The id of the boot during which the disk was written. Absent once `current` has been observed running. */
  writtenIn: z.string().optional(),
  /** True if the written image was started but never observed running. */
  isTried: z.boolean().optional(),
});

export type DiskImages = z.infer<typeof diskImages>;

/** Records that `image` is running in the boot `bootId`. */
export function afterRunning(known: DiskImages | undefined, image: DiskImage, bootId: string): DiskImages {
  // An image written during this boot only takes effect at the next one.
  if (known?.writtenIn === bootId) return known;
  if (known !== undefined && isSameImage(known.current, image)) return withBefore(image, known.before);
  return withBefore(image, known?.current);
}

export function afterWriting(known: DiskImages, image: DiskImage, bootId: string): DiskImages {
  const before = isSameImage(known.current, image) ? known.before : known.current;
  return { ...withBefore(image, before), writtenIn: bootId };
}

/** Swaps the active and fallback boot entries. */
export function afterReverting(known: DiskImages, bootId: string): DiskImages {
  return known.before === undefined ? known : { ...withBefore(known.before, known.current), writtenIn: bootId };
}

/** Records an attempt to start the newly written image, from the disk or from a boot server. */
export function afterStart(known: DiskImages): DiskImages {
  return known.writtenIn === undefined ? known : { ...known, isTried: true };
}

/**
 * Picks the image to serve. A new image that was started but never observed running failed to boot. Talos then reverts to the previous boot
 * entry, and serving the new image again would fail forever.
 */
export function imageToServe({ current, before, isTried }: DiskImages): DiskImage {
  return isTried === true && before !== undefined ? before : current;
}

function isSameImage(one: DiskImage, other: DiskImage): boolean {
  return one.talos === other.talos && one.schematic === other.schematic;
}

function withBefore(current: DiskImage, before: DiskImage | undefined): DiskImages {
  return { current, before };
}
