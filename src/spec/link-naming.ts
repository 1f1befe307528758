/** How an installed node names its network cards. */
import { hasPlainLinkNames } from '../catalog/platforms.ts';
import type { NodeSpec } from './model.ts';
import { ownInstaller } from './patched-installer.ts';
import { patchesMention } from './patched.ts';

/** `plain` is eth0, and `predictable` is eno1. A foreign image or a patch may set `net.ifnames` either way. */
export function linkNamingOf(node: NodeSpec): 'plain' | 'predictable' | 'unknown' {
  const { platform, image } = node;
  if ((ownInstaller(node) ?? image.schematic) !== undefined || patchesMention(node, 'ifnames')) return 'unknown';
  return hasPlainLinkNames(platform) || image.kernelArgs.includes('net.ifnames=0') ? 'plain' : 'predictable';
}
