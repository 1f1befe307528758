/** What is known of the installer that has written a node's system. */
import { imageAt } from '../../catalog/kubernetes-upgrade.ts';
import { compareInstallers, isCustomInstaller, type InstallerVerdict } from '../../images/same-installer.ts';
import { parseInstallerImage } from '../../images/urls.ts';
import type { InstallerRecord } from '../../kubernetes/installer-record.ts';
import { valueOf, type NodeObservation } from './observation.ts';

export interface InstallerState {
  readonly verdict: InstallerVerdict;
  /** The last installer that is known for the node. */
  readonly from?: string | undefined;
}

/**
 * Only a record proves that the installer differs. The config can only prove that it is the same: an upgrade leaves the old installer in there.
 * Undefined while the facts are not read.
 */
export function installerState(seen: NodeObservation, wanted: string): InstallerState | undefined {
  if (valueOf(seen.facts.kubernetesNode) == null) return undefined;
  const record = installerRecord(seen);
  if (record === undefined) return byConfig(seen, wanted);
  const { image, writtenIn } = record;
  if (image === undefined) return { verdict: 'unknown' };
  if (writtenIn !== undefined) {
    if (writtenIn === valueOf(seen.facts.bootId)) return { verdict: image === wanted ? 'differs' : 'unknown' };
    // A node whose installer or first boot has failed comes back with the old image, and reports the same.
    if (seen.facts.bootId.kind === 'unread' || valueOf(seen.facts.isUpgradeBoot) !== true)
      return { verdict: 'unknown' };
  }
  return { verdict: compareInstallers(image, wanted), from: image };
}

/** The record of the node's present installation. */
export function installerRecord({ facts }: NodeObservation): InstallerRecord | undefined {
  const node = valueOf(facts.kubernetesNode);
  const record = node?.installer;
  return record?.talos === valueOf(facts.talos) && record?.machineId === node?.machineId ? record : undefined;
}

function byConfig({ facts }: NodeObservation, wanted: string): InstallerState | undefined {
  if (!isCustomInstaller(wanted)) return { verdict: 'same' };
  const [config, talos] = [valueOf(facts.config), valueOf(facts.talos)];
  if (config === undefined || talos === undefined) return undefined;
  const difference = config.differences.find(({ path }) => /\b(install|installer)\.image$/.test(path));
  if (difference === undefined) return { verdict: 'same' };
  const { from } = difference;
  if (from === undefined) return { verdict: 'unknown' };
  // The node was upgraded since, and the tags of that repository are plain versions.
  const isOlderTag = /^v\d+\.\d+\.\d+$/.test(parseInstallerImage(from).talos ?? '') && !from.includes('@');
  const isSame = compareInstallers(isOlderTag ? imageAt(from, talos) : from, wanted) === 'same';
  return { verdict: isSame ? 'same' : 'unknown', from };
}
