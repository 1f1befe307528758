/** A plan lists two more kinds of differences beside those of the config. They have a made-up document, and no row. */
import type { SettingName } from './setting.ts';

/** True for a difference in the node's Talos image: its version, its schematic or its installer. */
export function isOfImage({ document }: Pick<SettingName, 'document'>): boolean {
  return document === 'image';
}

export function isOfTalosVersion(setting: SettingName): boolean {
  return isOfImage(setting) && setting.path === 'version';
}

/** True for a setting that the config has, and that the node does not run with. Its path is a description. */
export function isNotInEffect({ document }: Pick<SettingName, 'document'>): boolean {
  return document === 'running';
}
