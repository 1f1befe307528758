/**
 * Generates groups and profiles for a matchbox server, which looks them up by file name. Files are written whole: matchbox silently skips a
 * group with invalid JSON, and the machine then gets the default group's image.
 */
import type { BootTarget, NetbootImage } from '../boot-target.ts';
import { imagesOf, profileKey } from '../boot-target.ts';
import { MADE_BY } from '../ipxe/script.ts';

/** Returns file contents by path, relative to the matchbox data folder. */
export function matchboxFiles(targets: readonly BootTarget[], server: string): ReadonlyMap<string, string> {
  const profiles = profileIds(imagesOf(targets));
  const files = new Map<string, string>();

  for (const { image } of targets) {
    const id = profiles.get(profileKey(image)) ?? image.id;
    files.set(`profiles/${id}.json`, json(profileOf(id, image, server)));
  }

  for (const target of targets) {
    const profile = profiles.get(profileKey(target.image)) ?? target.image.id;
    for (const { id, selector } of selectorsOf(target))
      files.set(`groups/${id}.json`, json({ id, name: `${target.node}; ${MADE_BY}`, profile, selector }));
  }

  return files;
}

/** A profile's id is its image's id. A number is appended if the same image is used with different kernel arguments. */
function profileIds(images: readonly NetbootImage[]): ReadonlyMap<string, string> {
  const used = new Map<string, number>();
  return new Map(
    images.map((image) => {
      const count = (used.get(image.id) ?? 0) + 1;
      used.set(image.id, count);
      return [profileKey(image), count === 1 ? image.id : `${image.id}-${count}`];
    }),
  );
}

function profileOf(id: string, { files, args, title }: NetbootImage, server: string): unknown {
  const boot =
    files.kind === 'uki'
      ? { kernel: `${server}/${files.uki}`, initrd: [], args }
      : {
          kernel: `${server}/${files.kernel}`,
          initrd: [`--name initramfs.xz ${server}/${files.initramfs}`],
          args: ['initrd=initramfs.xz', ...args],
        };
  return { id, name: `${title}; ${MADE_BY}`, boot };
}

/** matchbox requires every pair of a selector to match, so each MAC needs its own group. */
function selectorsOf({ node, macs, uuid, serial }: BootTarget): readonly {
  readonly id: string;
  readonly selector: Readonly<Record<string, string>>;
}[] {
  if (macs.length === 0) {
    if (uuid !== undefined) return [{ id: node, selector: { uuid } }];
    return serial === undefined ? [] : [{ id: node, selector: { serial } }];
  }
  return macs.map((mac, index) => ({ id: index === 0 ? node : `${node}-${index + 1}`, selector: { mac } }));
}

function json(value: unknown): string {
  return `${JSON.stringify(value, undefined, 2)}\n`;
}
