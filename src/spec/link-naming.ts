/** How an installed node names its network cards. */
import { hasPlainLinkNames } from '../catalog/platforms.ts';
import type { NodeSpec } from './model.ts';

/** `plain` is eth0, and `predictable` is eno1. A foreign image or a patch may set `net.ifnames` either way. */
export function linkNamingOf({ platform, image, patches }: NodeSpec): 'plain' | 'predictable' | 'unknown' {
  if ((image.installer ?? image.schematic) !== undefined || patches.some(({ text }) => text.includes('ifnames')))
    return 'unknown';
  return hasPlainLinkNames(platform) || image.kernelArgs.includes('net.ifnames=0') ? 'plain' : 'predictable';
}
