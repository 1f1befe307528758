/**
 * Talos version compatibility: supported Kubernetes versions, upgrade paths, and known bad releases. From Talos'
 * `pkg/machinery/compatibility`, its constants and release notes, and operators' reports.
 */
import { IchorError } from '../base/errors.ts';
import { byRule } from '../reference/rules/rules.ts';
import type { CatalogFinding } from './finding.ts';
import {
  EARLY_RELEASES,
  KUBERNETES_RELEASES,
  NEWEST_TESTED_MINOR,
  RELEASE_ROWS,
  type TalosRelease,
} from './releases.ts';
import { compareVersions, isAtLeastMinor, minorOf, parseVersion, tagOf, tryParseVersion } from './version.ts';

export const RELEASES: readonly TalosRelease[] = RELEASE_ROWS;

const WITH_TABLES = RELEASE_ROWS.filter((row) => 'hasTables' in row);

/** A minor with generated document tables. */
export type TalosMinor = (typeof WITH_TABLES)[number]['minor'];

/** Oldest first. */
export const TALOS_MINORS: readonly TalosMinor[] = WITH_TABLES.map(({ minor }) => minor);

/** The oldest release that Ichor supports. */
export const OLDEST = WITH_TABLES.reduce((first) => first);

/** The newest release with generated tables. Configs for later minors are read and written by its rules. */
export const NEWEST = WITH_TABLES.reduce((_, last) => last);

export function releaseOf(talos: string): TalosRelease | undefined {
  const wanted = minorOf(talos);
  return RELEASES.find(({ minor }) => minor === wanted);
}

function earlyRelease(talos: string): (typeof EARLY_RELEASES)[number] | undefined {
  return EARLY_RELEASES.find(({ minor }) => minor === minorOf(talos));
}

/** The Talos release whose config schemas (document tables) apply to this version. */
export function releaseWithTables(talos: string): typeof NEWEST {
  const found = tryParseVersion(talos) && WITH_TABLES.findLast(({ minor }) => isAtLeastMinor(talos, minor));
  if (found !== undefined) return found;
  const message = `${JSON.stringify(talos)} is not a Talos version that Ichor writes configs for`;
  throw new IchorError('invalid-input', message, { hint: `Use v${OLDEST.minor} or later.` });
}

/**
 * True if the Talos version is newer than Ichor's tables. Validation is then left to the node: unknown settings pass through, and validation
 * errors become warnings.
 */
export function isBeyondTables(talos: string): boolean {
  if (tryParseVersion(talos) === undefined || !isAtLeastMinor(talos, OLDEST.minor)) return false;
  return compareVersions(talos, releaseWithTables(talos).patch) > 0;
}

/** True if Ichor has the tables of this version's own minor, if only those of an earlier patch release. */
export function isOfKnownMinor(talos: string): boolean {
  return minorOf(talos) === releaseWithTables(talos).minor;
}

/** A version that stands for any future patch release of a minor, for reading configs without refusing unknown settings. */
export function futurePatchOf(talos: string): string {
  return `v${minorOf(talos)}.9999`;
}

/** One release per earlier minor, newest first. A node of this version may still use their config format. */
export function earlierReleases(talos: string): readonly string[] {
  return WITH_TABLES.slice(0, WITH_TABLES.indexOf(releaseWithTables(talos)))
    .map(({ patch }) => tagOf(patch))
    .toReversed();
}

/** The version for a new cluster: the newest known patch release of this minor, by default the newest one that ran on real nodes. */
export function recommendedRelease(minor: string = NEWEST_TESTED_MINOR): string {
  const { patch = earlyRelease(minor)?.patch ?? `${minorOf(minor)}.0`, latest = patch } = releaseOf(minor) ?? {};
  return tagOf(compareVersions(latest, patch) > 0 ? latest : patch);
}

/** The newest known patch release of this version's Kubernetes minor. */
export function recommendedKubernetes(version: string): string {
  const minor = minorOf(version);
  return tagOf(KUBERNETES_RELEASES.find((release) => minorOf(release) === minor) ?? `${minor}.0`);
}

export interface KubernetesRange {
  /** The supported Kubernetes minors range from `oldest` to `newest`, inclusive. */
  readonly oldest: string;
  readonly newest: string;
  /** The Kubernetes version that `talosctl gen config` uses by default. Absent if Talos is newer than the catalogue. */
  readonly default?: string;
  /** False if the range is extrapolated from earlier minors, because the catalogue lacks this Talos version. */
  readonly isKnown: boolean;
}

/** The Kubernetes minors that a Talos version runs. */
export function kubernetesRange(talos: string): KubernetesRange {
  const known = releaseOf(talos);
  if (known !== undefined) {
    return {
      oldest: known.kubernetesOldest,
      newest: known.kubernetesNewest,
      default: known.kubernetesDefault,
      isKnown: true,
    };
  }

  const early = earlyRelease(talos);
  if (early !== undefined) return { oldest: early.oldest, newest: early.newest, isKnown: true };

  // Talos 1.N runs Kubernetes 1.(N+18) to 1.(N+23): true of every minor from 1.9 to 1.15.
  const { major, minor } = parseVersion(talos);
  return { oldest: `${major}.${minor + 18}`, newest: `${major}.${minor + 23}`, isKnown: false };
}

export function supportsKubernetes(talos: string, kubernetes: string): boolean {
  const { oldest, newest } = kubernetesRange(talos);
  const minor = minorOf(kubernetes);
  return compareVersions(minor, oldest) >= 0 && compareVersions(minor, newest) <= 0;
}

/** Reports a Kubernetes version that this Talos does not support. For a Talos newer than the catalogue, this is only a warning. */
export function lintKubernetes(talos: string, kubernetes: string): readonly CatalogFinding[] {
  if (supportsKubernetes(talos, kubernetes)) return [];

  const range = kubernetesRange(talos);
  return [
    {
      severity: range.isKnown && !isNewerThanCatalogue(talos) ? 'error' : 'warning',
      rule: 'kubernetes-outside-range',
      message: `Talos ${tagOf(talos)} supports Kubernetes ${range.oldest} to ${range.newest}, not ${tagOf(kubernetes)}`,
      hint: range.default === undefined ? undefined : `This Talos version defaults to Kubernetes v${range.default}.`,
      source: 'https://docs.siderolabs.com/talos/latest/getting-started/support-matrix',
    },
  ];
}

interface KnownDefect {
  /** `from` is the first affected version, and `until` is the first fixed one. */
  readonly from: string;
  readonly until: string;
  readonly severity: 'error' | 'warning' | 'notice';
  readonly why: string;
  /** A report that shows the defect. Without one, the finding says that the defect is unconfirmed. */
  readonly source?: string;
  /** If set, the defect affects only clusters whose settings match this pattern. */
  readonly onlyWith?: RegExp;
}

const KNOWN_BAD: readonly KnownDefect[] = [
  {
    from: '1.13.2',
    until: '1.13.4',
    severity: 'error',
    why: 'pod sandboxes fail (containerd: cannot find shim for sandbox), as an operator reports',
  },
  {
    from: '1.13.1',
    until: '1.13.2',
    severity: 'warning',
    why: 'its makers withdrew it as broken',
    source: 'https://github.com/siderolabs/talos/issues/13312',
  },
  {
    from: '1.13.3',
    until: '1.13.4',
    severity: 'warning',
    why: "a whole number in the scheduler's config keeps all control plane pods from starting",
    source: 'https://github.com/siderolabs/talos/issues/13445',
    onlyWith: /KubeSchedulerConfiguration/,
  },
  {
    from: '1.12.0',
    until: '1.12.2',
    severity: 'notice',
    why: "its OOM controller may keep killing pods, among them Cilium's",
    source: 'https://github.com/siderolabs/talos/issues/12526',
  },
  {
    from: '1.12.0-0',
    until: '1.13.0',
    severity: 'warning',
    why: 'a registry mirror does not fall back to the upstream registry when it fails, as an operator reports',
    source: 'https://github.com/siderolabs/talos/issues/12972',
    onlyWith: /mirrors|RegistryMirrorConfig/,
  },
];

/** The given release, or the first one after it that upgrades do not refuse. */
function firstSoundRelease(talos: string): string {
  const refused = KNOWN_BAD.find(
    ({ from, until, severity }) =>
      severity === 'error' && compareVersions(talos, from) >= 0 && compareVersions(talos, until) < 0,
  );

  return refused === undefined ? talos : firstSoundRelease(refused.until);
}

/** Community support for a minor ends with the next one, and its makers publish patch releases until the one after that. */
export function isTalosSupported(talos: string): boolean {
  return isAtLeastMinor(talos, TALOS_MINORS.at(-2) ?? NEWEST.minor);
}

/** Kubernetes maintains its three newest minors. */
export function isKubernetesSupported(kubernetes: string): boolean {
  return isAtLeastMinor(kubernetes, minorOf(KUBERNETES_RELEASES.at(-3) ?? kubernetes));
}

/** True if the Talos minor is newer than every minor for which Ichor has config schemas (document tables). */
export function isNewerThanCatalogue(talos: string): boolean {
  return compareVersions(minorOf(talos), NEWEST.minor) > 0;
}

/** True if the Talos release is newer than the one from which the catalogue's extension list was taken. */
export function isNewerThanExtensionList(talos: string): boolean {
  const known = releaseOf(talos);
  return (
    isNewerThanCatalogue(talos) || (known !== undefined && compareVersions(talos, known.latest ?? known.patch) > 0)
  );
}

/** With workload isolation, containerd of these releases restarts for minutes at each boot (siderolabs/talos#14374). */
export function stallsWithIsolation(talos: string): boolean {
  return minorOf(talos) === '1.14' && !isAtLeastMinor(talos, '1.14.2');
}

/** True if a new cluster should not start with this release. */
export function hasSeriousDefect(talos: string): boolean {
  return stallsWithIsolation(talos) || versionAdvice(talos).some(({ severity }) => severity === 'error');
}

/** Findings about installing or upgrading to this version. An `error` means that it must not be used. */
export function versionAdvice(
  talos: string,
  uses: (setting: RegExp) => boolean = () => true,
): readonly CatalogFinding[] {
  const version = parseVersion(talos);
  const findings: CatalogFinding[] = [];

  for (const bad of KNOWN_BAD) {
    if (compareVersions(version, bad.from) < 0 || compareVersions(version, bad.until) >= 0) continue;
    if (bad.onlyWith !== undefined && !uses(bad.onlyWith)) continue;

    findings.push({
      severity: bad.severity,
      rule: 'talos-known-bad',
      message: `Talos ${tagOf(talos)}: ${bad.why}${bad.source === undefined ? ' (unconfirmed)' : ''}`,
      hint: `Use v${firstSoundRelease(bad.until)} or later.`,
      source: bad.source,
    });
  }

  if (version.prerelease !== undefined) {
    findings.push({
      ...byRule('talos-prerelease'),
      message: `Talos ${tagOf(talos)} is a pre-release`,
      hint: 'Use a stable release for production clusters.',
    });
  }

  if (isNewerThanCatalogue(talos)) {
    findings.push({
      ...byRule('talos-newer-than-catalogue'),
      message: `Talos ${tagOf(talos)} is newer than the catalogue (${NEWEST.minor}): Ichor checks its configs, extensions and partitions by the rules of ${NEWEST.minor}`,
    });
  }

  return findings;
}

/** False if a node with this version erases EPHEMERAL in an upgrade, unless the call asks it not to. */
export function upgradeKeepsData(running: string): boolean {
  return isAtLeastMinor(running, '1.8');
}

/**
 * What all control planes must run before Talos 1.11 brings etcd 3.6. From an older etcd, voters can turn into learners, and removed members
 * can return.
 */
export const BEFORE_ETCD_36 = { talos: 'v1.10.9', etcd: 'v3.5.26' } as const;

/**
 * The versions to upgrade through, ending with the target. Talos tests only upgrades between adjacent minors, so each minor in between is
 * visited at its newest known patch release. A downgrade is a single hop, which `lintUpgrade` checks.
 */
export function upgradePath(from: string, to: string): readonly string[] {
  const start = parseVersion(from);
  const end = parseVersion(to);
  const hops: string[] = [];
  if (minorOf(from) === '1.10' && compareVersions(from, BEFORE_ETCD_36.talos) < 0 && isAtLeastMinor(to, '1.11'))
    hops.push(BEFORE_ETCD_36.talos);

  for (let minor = start.minor + 1; minor < end.minor; minor += 1) {
    hops.push(recommendedRelease(`${start.major}.${minor}`));
  }

  return compareVersions(from, to) === 0 ? [] : [...hops, tagOf(to)];
}

/** Reasons against an upgrade from one Talos version straight to another. */
export function lintUpgrade(from: string, to: string): readonly CatalogFinding[] {
  const start = parseVersion(from);
  const end = parseVersion(to);
  const distance = end.minor - start.minor + (end.major - start.major) * 1000;
  const source =
    'https://docs.siderolabs.com/talos/latest/configure-your-talos-cluster/lifecycle-management/upgrading-talos';
  const findings = [...versionAdvice(to)];

  if (distance > 1) {
    findings.push({
      ...byRule('talos-upgrade-skips-minor'),
      message: `going from Talos ${tagOf(from)} to ${tagOf(to)} skips ${distance - 1 === 1 ? 'a minor' : `${distance - 1} minors`}`,
      hint: `Upgrade to ${upgradePath(from, to).join(', then ')}.`,
      source,
    });
  }

  if (distance < 0) {
    findings.push({
      severity: distance < -1 ? 'error' : 'warning',
      rule: 'talos-downgrade',
      message: `going from Talos ${tagOf(from)} to ${tagOf(to)} is a downgrade to an older minor version. That version must support the node's current config. etcd cannot be downgraded by more than one minor version`,
      source,
    });
  }

  return findings;
}
