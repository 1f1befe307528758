/**
 * The version contract is the Talos version that a config is generated for. Each version difference in Talos' generator has
 * one named predicate here (`pkg/machinery/config/contract.go`).
 */
import { IchorError } from '../base/errors.ts';
import { isAtLeastMinor } from '../catalog/version.ts';
import { NEWEST, releaseWithTables, type TalosMinor } from '../catalog/versions.ts';

/** A minor, such as `1.13`. */
export type VersionContract = `${number}.${number}`;

/** Parses `v1.13.9` or `1.13`. Returns the newest known contract for `current`, an empty string, or a minor without tables. */
export function parseContract(text: string): VersionContract {
  if (text === '' || text === 'current') return NEWEST.minor;

  const match = /^v?(\d+)\.(\d+)(?:$|\.)/.exec(text);
  if (match === null) {
    throw new IchorError('invalid-input', `${JSON.stringify(text)} is not a Talos version`, {
      hint: 'Write a version such as v1.13 or v1.13.9.',
    });
  }

  const contract = `${Number(match[1])}.${Number(match[2])}` as const;
  return isAtLeastMinor(contract, NEWEST.minor) ? NEWEST.minor : contract;
}

// --- since 1.1 and 1.2 ---

export function hasPodSecurityAdmission(contract: VersionContract): boolean {
  return isAtLeastMinor(contract, '1.1');
}

export function hasStableHostname(contract: VersionContract): boolean {
  return isAtLeastMinor(contract, '1.2');
}

export function hasDefaultSeccompProfile(contract: VersionContract): boolean {
  return isAtLeastMinor(contract, '1.2');
}

/** Older contracts use the key `allowSchedulingOnMasters`. */
export function allowsSchedulingOnControlPlanes(contract: VersionContract): boolean {
  return isAtLeastMinor(contract, '1.2');
}

export function disablesKubernetesDiscovery(contract: VersionContract): boolean {
  return isAtLeastMinor(contract, '1.2');
}

/** Only Talos 1.2 mirrored k8s.gcr.io to registry.k8s.io. */
export function mirrorsOldKubernetesRegistry(contract: VersionContract): boolean {
  return isAtLeastMinor(contract, '1.2') && !isAtLeastMinor(contract, '1.3');
}

// --- since 1.3 ---

export function checksApidKeyUsage(contract: VersionContract): boolean {
  return isAtLeastMinor(contract, '1.3');
}

export function hasAuditPolicy(contract: VersionContract): boolean {
  return isAtLeastMinor(contract, '1.3');
}

export function disablesManifestsDirectory(contract: VersionContract): boolean {
  return isAtLeastMinor(contract, '1.3');
}

/** Older contracts encrypt etcd data with AES-CBC. */
export function hasSecretboxEncryption(contract: VersionContract): boolean {
  return isAtLeastMinor(contract, '1.3');
}

// --- since 1.5 to 1.8 ---

export function hasDiskQuota(contract: VersionContract): boolean {
  return isAtLeastMinor(contract, '1.5');
}

export function hasKubePrism(contract: VersionContract): boolean {
  return isAtLeastMinor(contract, '1.6');
}

export function hasHostDns(contract: VersionContract): boolean {
  return isAtLeastMinor(contract, '1.7');
}

export function hasClusterNameOnWorkers(contract: VersionContract): boolean {
  return isAtLeastMinor(contract, '1.8');
}

export function forwardsKubeDns(contract: VersionContract): boolean {
  return isAtLeastMinor(contract, '1.8');
}

export function excludesControlPlanesFromLoadBalancers(contract: VersionContract): boolean {
  return isAtLeastMinor(contract, '1.8');
}

// --- since 1.12 ---

/** The hostname and registries have their own documents. */
export function hasNetworkDocuments(contract: VersionContract): boolean {
  return isAtLeastMinor(contract, '1.12');
}

/** Older contracts write `disablePodSecurityPolicy`. */
export function hidesPodSecurityPolicy(contract: VersionContract): boolean {
  return isAtLeastMinor(contract, '1.12');
}

/** Older contracts write `features.rbac` and `apidCheckExtKeyUsage`. */
export function hidesRbac(contract: VersionContract): boolean {
  return isAtLeastMinor(contract, '1.12');
}

/** Contracts before 1.12 add the endpoint's host to the API server's certificate SANs. */
export function addsEndpointToCertSans(contract: VersionContract): boolean {
  return !isAtLeastMinor(contract, '1.12');
}

export function usesUkiCommandLine(contract: VersionContract): boolean {
  return isAtLeastMinor(contract, '1.12');
}

// --- since 1.13 ---

/** KubeSpan has its own document. Older contracts write an empty `machine.network`. */
export function hasKubeSpanDocument(contract: VersionContract): boolean {
  return isAtLeastMinor(contract, '1.13');
}

// --- since 1.14 ---

export function hasHostDnsDocument(contract: VersionContract): boolean {
  return isAtLeastMinor(contract, '1.14');
}

export function hasDiscoveryDocuments(contract: VersionContract): boolean {
  return isAtLeastMinor(contract, '1.14');
}

export function hasUnattendedInstall(contract: VersionContract): boolean {
  return isAtLeastMinor(contract, '1.14');
}

export function hasKubernetesDocuments(contract: VersionContract): boolean {
  return isAtLeastMinor(contract, '1.14');
}

export function trimsFilesystems(contract: VersionContract): boolean {
  return isAtLeastMinor(contract, '1.14');
}

export function isolatesWorkloads(contract: VersionContract): boolean {
  return isAtLeastMinor(contract, '1.14');
}

export function hasSysctlDocument(contract: VersionContract): boolean {
  return isAtLeastMinor(contract, '1.14');
}

// --- since 1.15 ---

export function hasEtcdDocuments(contract: VersionContract): boolean {
  return isAtLeastMinor(contract, '1.15');
}

export function monitorsDisks(contract: VersionContract): boolean {
  return isAtLeastMinor(contract, '1.15');
}

export function reservesMemory(contract: VersionContract): boolean {
  return isAtLeastMinor(contract, '1.15');
}

export function checksApiServerReadiness(contract: VersionContract): boolean {
  return isAtLeastMinor(contract, '1.15');
}

export function checksTrustdKeyUsage(contract: VersionContract): boolean {
  return isAtLeastMinor(contract, '1.15');
}

// --- differences that depend on the generating program, not on the contract ---

/** `--persist` was removed in 1.13: from then on true is always written. */
export function honoursPersist(minor: TalosMinor): boolean {
  return !isAtLeastMinor(minor, '1.13');
}

/** Before 1.13, talosctl writes the KubeSpan setting only if it is enabled. */
export function writesKubeSpanOff(minor: TalosMinor): boolean {
  return isAtLeastMinor(minor, '1.13');
}

/** True before Talos 1.14. The 1.14 generator accepts just one custom CNI manifest, and no longer writes `cni: {name: none}`. */
export function supportsCniNames(minor: TalosMinor): boolean {
  return !isAtLeastMinor(minor, '1.14');
}

/** The default Kubernetes version in the minor's latest known release. */
export function defaultKubernetesVersion(minor: TalosMinor): string {
  return releaseWithTables(minor).kubernetesDefault;
}
