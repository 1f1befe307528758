/** The edits of the cluster file that the cluster has not received. No check or rule may expect their effect. */
import type { Probe } from '../catalog/probes/probe.ts';
import type { ConfigDifference } from '../observe/machine-config/diff.ts';
import type { Cluster, Endpoint } from '../spec/model.ts';
import { shortName } from '../catalog/extensions/extensions.ts';
import { shownArgument } from '../observe/machine-config/redact.ts';
import { volumeNameOf } from '../talos/volume-ids.ts';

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
  readonly runningEndpoint?: Endpoint | undefined;
  /** No control plane was given the file's VIP. */
  readonly isVipNew: boolean;
  /** A phrase for each change. Versions and removed nodes are left to their own rules. */
  readonly changes: readonly string[];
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
  return settings.some(({ document, path }) =>
    path.includes('systemDiskEncryption')
      ? name === id
      : document.includes('VolumeConfig/') && (name === undefined || document.endsWith(`/${name}`)),
  );
}

/** True if an edit would bring what the probe looks for. An unrelated edit excuses nothing. */
export function isProbePending(node: PendingOnNode, probe: Probe): boolean {
  if (probe.kind === 'extension') return isExtensionPending(node, probe.name);
  if (probe.kind === 'kernel-argument') return isArgumentPending(node, probe.argument);
  if (probe.kind === 'volume') return isVolumePending(node, probe.id);
  if (probe.kind === 'provisioner-path') return isVolumePending(node, probe.volume);
  const [place, word] = settingOf(probe) ?? [];
  return node.settings.some(({ document, path, to, content }) => {
    if (place?.test(`${document} ${path}`) !== true) return false;
    const words = [document, path, to, content?.to].join(' ').split(/[^\w.-]+/);
    return word === undefined || words.some((one) => one === word || one.endsWith(`.${word}`));
  });
}

const MODULES = /^KernelModuleConfig| machine\.kernel\./;

/** Where the setting is that the probe verifies, and the word that names it there. */
function settingOf(probe: Probe): readonly [place: RegExp, word?: string] | undefined {
  if (probe.kind === 'sysctl') return [/^SysctlConfig| machine\.sysctls/, probe.key];
  if (probe.kind === 'kernel-module') return [MODULES, probe.name];
  // Talos names a status after its document: `WatchdogTimerStatuses` reports on `WatchdogTimerConfig`.
  if (probe.kind === 'resource') return [new RegExp(`^${probe.type.replace(/(Statuses)?\..*/, '')}`)];
  if (probe.kind === 'watchdog') return [/^WatchdogTimerConfig/];
  if (probe.kind === 'node-address') return [/\bnodeIP\b/];
  if (probe.kind === 'link' || probe.kind === 'link-address')
    return [/^(?!Kube|Sys)\w+Config|network\.interfaces/, probe.prefix];
  // These files are devices and parameters of modules.
  return probe.kind === 'file' || probe.kind === 'file-content' ? [MODULES, probe.path.replace(/.*\//, '')] : undefined;
}
