/** Decides which of an extension's kernel modules a config must list. The extensions' manuals list more than that. */
import { isAtLeastMinor } from '../version.ts';
import type { Extension } from './extension.ts';

/** udev loads these when it finds their device. */
const LOADED_BY_UDEV = [
  'thunderbolt',
  'thunderbolt_net',
  'snd-usb-audio',
  'uvcvideo',
  'joydev',
  'snd-hda-intel',
  'earth-pt3',
  'dvb_usb_dvbsky',
];
const ONLY_FOR_DISPLAYS = ['nvidia_drm', 'nvidia_modeset'];
/** The kernel requests these at their first use. From Talos 1.14 on it cannot, because `CONFIG_MODPROBE_PATH` is empty. */
const LOADED_ON_DEMAND = ['btrfs', 'nfsd', 'binfmt_misc', 'dm_round-robin', 'drbd_transport_tcp'];

export function unlistedModules({ modules = [] }: Extension, listed: readonly string[]): readonly string[] {
  // Talos loads a module's dependencies with it.
  const loaded = listed.flatMap((name) => (/^nvidia[_-]/.test(name) ? [name, 'nvidia'] : name));
  return modules.filter((wanted) => !loaded.some((name) => sameModule(name, wanted)));
}

export function mustBeListed(module: string, talos: string): boolean {
  if (isLoadedOnDemand(module)) return isAtLeastMinor(talos, '1.14');
  return !LOADED_BY_UDEV.includes(module) && !ONLY_FOR_DISPLAYS.includes(module);
}

export function isLoadedOnDemand(module: string): boolean {
  return LOADED_ON_DEMAND.includes(module);
}

/** The kernel treats `-` and `_` as the same. */
function sameModule(left: string, right: string): boolean {
  return left.replaceAll('-', '_') === right.replaceAll('-', '_');
}
