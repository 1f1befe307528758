/** Determines which installer wrote a node's system. */
import { retagImage } from '../../catalog/kubernetes-upgrade.ts';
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
 * Compares the node's installer with the wanted one. Undefined until the facts are read. Only the installer record on the Node can prove a
 * difference. The machine config can prove just a match, since an upgrade by talosctl or a rollback leaves it as it is.
 */
export function installerState(seen: NodeObservation, wanted: string): InstallerState | undefined {
  if (valueOf(seen.facts.kubernetesNode) == null) return undefined;
  const record = installerRecord(seen);
  if (record === undefined) return installerStateFromConfig(seen, wanted);
  const { image, writtenIn } = record;
  if (image === undefined) return { verdict: 'unknown' };
  if (writtenIn !== undefined) {
    if (writtenIn === valueOf(seen.facts.bootId)) return { verdict: image === wanted ? 'differs' : 'unknown' };
    // After a failed install or first boot, the node returns with the old image, which reports the same version.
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

function installerStateFromConfig({ facts }: NodeObservation, wanted: string): InstallerState | undefined {
  if (!isCustomInstaller(wanted)) return { verdict: 'same' };
  const [config, talos] = [valueOf(facts.config), valueOf(facts.talos)];
  if (config === undefined || talos === undefined) return undefined;
  const difference = config.differences.find(({ path }) => /\b(install|installer)\.image$/.test(path));
  if (difference === undefined) return { verdict: 'same' };
  const { from } = difference;
  if (from === undefined) return { verdict: 'unknown' };
  // If the tag is a plain version, the node may have been upgraded since, so compare at the running version.
  const isOlderTag = /^v\d+\.\d+\.\d+$/.test(parseInstallerImage(from).talos ?? '') && !from.includes('@');
  const isSame = compareInstallers(isOlderTag ? retagImage(from, talos) : from, wanted) === 'same';
  return { verdict: isSame ? 'same' : 'unknown', from };
}
