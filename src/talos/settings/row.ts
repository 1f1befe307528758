/** What the table knows of a setting. A row that leaves a column out inherits it from the row of the enclosing setting. */
import type { ChangeEffect, VersionedEffect } from './effect.ts';
import type { SettingMatcher } from './setting.ts';

export interface Row {
  /** The setting, in the old form and in the documents that succeed it. */
  readonly setting: SettingMatcher;
  /** How a change takes effect on a running node. */
  readonly effect?: VersionedEffect;
  /** The effect of a removal, where it is another. */
  readonly removal?: ChangeEffect;
  /** What outlives an edit. */
  readonly memory?: Memory;
  /** What shows the setting in effect. Without one, Ichor knows only that the node has accepted it. */
  readonly readBack?: ReadBackSource;
  readonly visibility?: Visibility;
  /** What a run tests after a change. Default: `pods`. */
  readonly test?: SettingTest;
}

/** `registries` is the pod test, and also that images still resolve. */
export type SettingTest = 'none' | 'pods' | 'registries';

export type Visibility =
  /** The value describes the machine, and may be shown and stored. */
  | 'public'
  /** Free text, which may hold a credential. It is shown only where the user has written it in the clear, and is never stored. */
  | 'text'
  /** The value is never shown. Talos itself hides almost all of these before it shows a config. */
  | 'secret';

/** What can remember a setting after the config has changed it. `aftereffects/memories.ts` says what each one keeps. */
export type Memory =
  | 'kernel'
  | 'module'
  | 'link'
  | 'card'
  | 'udev'
  | 'etcFile'
  | 'hostsFile'
  | 'trustedRoots'
  | 'podResolver'
  | 'kubelet'
  | 'containers';

/** The kernel's own values, or one of the comparisons with Talos' resources in `observe/read-back/`. */
export type ReadBackSource = 'kernel' | ReadBackName;

export type ReadBackName =
  | 'address'
  | 'route'
  | 'link'
  | 'dhcp'
  | 'vip'
  | 'hostname'
  | 'resolvers'
  | 'timeServers'
  | 'certificateNames'
  | 'mirrors'
  | 'extensionServices'
  | 'watchdog'
  | 'kernelLog'
  | 'clusterName'
  | 'endpoint'
  | 'ranges'
  | 'domain'
  | 'kubeProxy'
  | 'kubePrism'
  | 'discovery'
  | 'kubeSpan'
  | 'labels'
  | 'annotations'
  | 'taints';
