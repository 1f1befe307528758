/** The edits of the cluster file that the cluster has not received. No check or rule may expect their effect. */
import { basename } from 'node:path/posix';
import type { Probe } from '../catalog/probes/probe.ts';
import type { ConfigDifference } from '../observe/machine-config/diff.ts';
import type { Cluster, Endpoint } from '../spec/model.ts';
import { shortName } from '../catalog/extensions/extensions.ts';
import { volumeNameOf } from '../talos/volume-ids.ts';
import { shownArgument } from '../talos/settings/shown.ts';
import { type SettingMatcher, matchSettings, anyOf, nameOfDocument } from '../talos/settings/setting.ts';
import { NODE_IP } from '../talos/settings/rows/kubelet.ts';
import { SYSCTLS, KERNEL_MODULES, EXTENSION_SERVICES, WATCHDOG } from '../talos/settings/rows/host.ts';
import { SYSTEM_DISK_ENCRYPTION, VOLUME_DOCUMENTS } from '../talos/settings/rows/storage.ts';
import { LINKS } from '../talos/settings/rows/network.ts';

export interface PendingEdits {
  /** The running nodes that have edits. */
  readonly nodes: readonly PendingOnNode[];
  /** The nodes with a difference that only a record of values could tell from a fault. It counts as a fault. */
  readonly undecidedNodes?: readonly string[];
  /** The nodes of the file that have never joined. */
  readonly newNodes: readonly string[];
  /** The machines that still work, but are no longer in the file. */
  readonly removedNodes: readonly string[];
  readonly newAddons: readonly string[];
  /** The endpoint of all nodes, if the file has another. */
  readonly runningEndpoint?: Endpoint;
  /** No control plane was given the file's VIP. */
  readonly isVipNew: boolean;
  /** A phrase for each change. Versions and removed nodes are left to their own rules. */
  readonly changes: readonly string[];
  /** Says when and why a run has reverted one of the changes. */
  readonly reverted?: string;
}

export interface PendingOnNode {
  readonly name: string;
  /** The file asks for other extensions, kernel arguments or another installer than the node was given. */
  readonly hasNewImage: boolean;
  readonly imageFaults?: ImageFaults;
  readonly settings: readonly ConfigDifference[];
}

/** What a new image does not excuse, because the node differs in it from the image that was applied too. */
export interface ImageFaults {
  /** Missing or unexpected, by their short names. */
  readonly extensions: readonly string[];
  readonly kernelArgs: readonly string[];
  readonly hasOtherSchematic: boolean;
}

export function isExtensionPending({ hasNewImage, imageFaults }: PendingOnNode, name: string): boolean {
  return hasNewImage && imageFaults?.extensions.includes(shortName(name)) !== true;
}

export function isArgumentPending({ hasNewImage, imageFaults }: PendingOnNode, argument: string): boolean {
  return hasNewImage && imageFaults?.kernelArgs.includes(shownArgument(argument)) !== true;
}

export function pendingOn(pending: PendingEdits | undefined, name: string): PendingOnNode {
  return pending?.nodes.find((node) => node.name === name) ?? { name, hasNewImage: false, settings: [] };
}

/** The cluster with the endpoint that clients use today. */
export function withRunningEndpoint(cluster: Cluster, pending: PendingEdits | undefined): Cluster {
  if (pending === undefined || (!pending.isVipNew && pending.runningEndpoint === undefined)) return cluster;

  const { vip: _, ...withoutVip } = cluster.network;
  return {
    ...cluster,
    endpoint: pending.runningEndpoint ?? cluster.endpoint,
    network: pending.isVipNew ? withoutVip : cluster.network,
  };
}

/** `id` is Talos' id, such as `u-data`. Without it, any volume counts. */
export function isVolumePending({ settings }: PendingOnNode, id?: string): boolean {
  const name = id && volumeNameOf(id);

  return settings.some((edit) =>
    SYSTEM_DISK_ENCRYPTION.has(edit)
      ? name === id
      : VOLUME_DOCUMENTS.has(edit) && (name === undefined || nameOfDocument(edit) === name),
  );
}

/** True if an edit would bring what the probe looks for. An unrelated edit excuses nothing. */
export function isProbePending(node: PendingOnNode, probe: Probe): boolean {
  if (probe.kind === 'extension') return isExtensionPending(node, probe.name);
  if (probe.kind === 'kernel-argument') return isArgumentPending(node, probe.argument);
  if (probe.kind === 'volume') return isVolumePending(node, probe.id);
  if (probe.kind === 'provisioner-path') return isVolumePending(node, probe.volume);

  const { setting, word } = settingProbedBy(probe) ?? {};
  return node.settings.some((edit) => {
    if (setting?.has(edit) !== true) return false;

    const words = [edit.document, edit.path, edit.to, edit.content?.to].join(' ').split(/[^\w.-]+/);
    return word === undefined || words.some((one) => one === word || one.endsWith(`.${word}`));
  });
}

/** The setting that the probe verifies, and the word that names it there. */
function settingProbedBy(probe: Probe): { readonly setting: SettingMatcher; readonly word?: string } | undefined {
  switch (probe.kind) {
    case 'sysctl':
      return { setting: SYSCTLS, word: probe.key };
    case 'kernel-module':
      return { setting: KERNEL_MODULES, word: probe.name };
    // These files are devices and parameters of modules.
    case 'file':
    case 'file-content':
      return { setting: KERNEL_MODULES, word: basename(probe.path) };
    // Talos names a status after its document: `WatchdogTimerStatuses` reports on `WatchdogTimerConfig`.
    case 'resource':
      return { setting: matchSettings(probe.type.replace(/(Statuses|Configs)?\..*/, 'Config')) };
    case 'watchdog':
      return { setting: WATCHDOG };
    case 'node-address':
      return { setting: NODE_IP };
    case 'link':
    case 'link-address':
      return { setting: anyOf(LINKS, EXTENSION_SERVICES), word: probe.prefix };
    default:
      return undefined;
  }
}
