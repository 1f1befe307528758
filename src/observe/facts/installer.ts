/** Determines which installer wrote a node's system. */
import { retagImage } from '../../catalog/kubernetes-upgrade.ts';
import { compareInstallers, isCustomInstaller, type InstallerVerdict } from '../../images/same-installer.ts';
import { parseInstallerImage } from '../../images/urls.ts';
import type { InstallerRecord } from '../../kubernetes/installer-record.ts';
import { valueOf, type NodeObservation } from './observation.ts';
import { INSTALLER_IMAGE } from '../../talos/settings/rows/storage.ts';

export interface InstallerState {
  readonly verdict: InstallerVerdict;
  /** The last installer that is known for the node. */
  readonly from?: string;
}

/**
 * Compares the node's installer with the wanted one. The result is undefined until the facts are read. A difference
 * needs proof: the installer record on the Node, or a schematic that the node reports.
 */
export function installerState(seen: NodeObservation, wanted: string): InstallerState | undefined {
  if (valueOf(seen.facts.kubernetesNode) == null) return undefined;

  const record = installerRecord(seen);
  if (record === undefined) return installerStateFromConfig(seen, wanted);

  const from = recordedInstaller(seen);
  if (from !== undefined) return { verdict: compareInstallers(from, wanted), from };
  if (record.image === wanted && record.writtenIn === valueOf(seen.facts.bootId)) return { verdict: 'differs' };

  // An Image Factory's image needs no record, since the node reports its schematic.
  const isReported = !isCustomInstaller(wanted) && valueOf(seen.facts.schematic) !== undefined;
  return { verdict: isReported ? 'same' : 'unknown' };
}

/** Returns the installer of the running image, if the record proves it. */
export function recordedInstaller(seen: NodeObservation): string | undefined {
  const { image, writtenIn } = installerRecord(seen) ?? {};
  if (writtenIn === undefined) return image;
  const bootId = valueOf(seen.facts.bootId);
  // After a failed install or first boot, the node returns with the old image, which reports the same version.
  return bootId !== undefined && bootId !== writtenIn && valueOf(seen.facts.isUpgradeBoot) === true ? image : undefined;
}

/** Returns the record of the node's present installation. */
export function installerRecord({ facts }: NodeObservation): InstallerRecord | undefined {
  const node = valueOf(facts.kubernetesNode);
  const record = node?.installer;
  return record?.talos === valueOf(facts.talos) && record?.machineId === node?.machineId ? record : undefined;
}

/** By itself the config proves only a match, since an upgrade by talosctl or a rollback leaves it as it is. */
function installerStateFromConfig({ facts }: NodeObservation, wanted: string): InstallerState | undefined {
  if (!isCustomInstaller(wanted)) return { verdict: 'same' };

  const config = valueOf(facts.config);
  const talos = valueOf(facts.talos);
  if (config === undefined || talos === undefined) return undefined;

  const difference = config.differences.find(INSTALLER_IMAGE.is);
  if (difference === undefined) return { verdict: 'same' };

  const { from } = difference;
  if (from === undefined) return { verdict: 'unknown' };

  const named = parseInstallerImage(from);
  if (named.kind === 'factory' && named.schematicId === valueOf(facts.schematic) && named.talos === talos)
    return { verdict: compareInstallers(from, wanted), from };

  // If the tag is a plain version, the node may have been upgraded since, so compare at the running version.
  const isOlderTag = /^v\d+\.\d+\.\d+$/.test(named.talos ?? '') && !from.includes('@');
  const isSame = compareInstallers(isOlderTag ? retagImage(from, talos) : from, wanted) === 'same';
  return { verdict: isSame ? 'same' : 'unknown', from };
}
