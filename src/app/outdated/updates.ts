/**
 * Chooses each component's newest patch and newest compatible version. Each choice is compatible with both the current and the chosen versions
 * of the other components, so any subset can be written. Pure.
 */
import { rangeObstacle, skippedMinor } from '../../addons/upgrade-path.ts';
import { ciliumNeededFor, FLUX_RELEASES } from '../../catalog/addon-releases.ts';
import { compareVersions, minorOf, tryParseVersion } from '../../catalog/version.ts';
import { kubernetesRange, supportsKubernetes, versionAdvice } from '../../catalog/versions.ts';
import type { Component } from './components.ts';
import type { Release } from './feeds.ts';
import { untestedNotes } from './untested.ts';

/** The versions that a component can be updated to. None is older than its current version. All are undefined if no release is known. */
export interface Update {
  readonly patch: string | undefined;
  readonly compatible: string | undefined;
  readonly latest: string | undefined;
  /** Whether `compatible` has another major version, which may need other values. */
  readonly isNewMajor: boolean;
  /** Why `compatible` lies beyond Ichor's tables, in sentences. */
  readonly notTested: readonly string[];
  /** The next minor after `compatible`, and why it is incompatible. */
  readonly heldBack: { readonly version: string; readonly why: string } | undefined;
}

export function findUpdate(component: Component, all: readonly Component[]): Update {
  const current = currentVersions(component).at(-1);
  const prefix = /^v/.exec(component.file ?? component.fallback ?? current ?? '')?.[0] ?? '';
  const styled = (version: string | undefined): string | undefined =>
    component.releases.length === 0 ? undefined : version?.replace(/^v?/, prefix);
  const newer = component.releases
    .filter(({ version }) => STABLE.test(version) && (current === undefined || compare(version, current) > 0))
    .toSorted((left, right) => compare(right.version, left.version));
  const obstacle = obstacleFor(component, all);
  const fitting = newer.filter((release) => obstacle(release) === undefined).map(({ version }) => version);
  const beyond = newer.filter(({ version }) => fitting[0] === undefined || compare(version, fitting[0]) > 0);
  const next = beyond.find(({ version }) => seriesOf(version) === seriesOf(beyond.at(-1)?.version ?? ''));
  const compatible = styled(fitting[0] ?? current);
  const present = all.map((one) => ({ name: one.name, version: currentVersions(one).at(-1) ?? '' }));

  return {
    patch: styled(fitting.find((version) => seriesOf(version) === seriesOf(current ?? '')) ?? current),
    compatible,
    latest: styled(newer[0]?.version ?? current),
    isNewMajor: current !== undefined && majorOf(fitting[0] ?? current) !== majorOf(current),
    notTested: [...new Set(untestedNotes({ name: component.name, version: compatible ?? '' }, present))],
    heldBack: next && { version: next.version.replace(/^v?/, prefix), why: obstacle(next) ?? '' },
  };
}

/** Returns `version` if it is newer than the version in the cluster file, or than the running one if the file does not control it. */
export function ifNewer(
  { file, running, fallback, unwritable }: Component,
  version: string | undefined,
): string | undefined {
  const order = unwritable === undefined ? [file, running[0], fallback] : [running[0], file];
  const present = order.find((one) => one !== undefined && isExact(one));
  return version !== undefined && present !== undefined && compare(version, present) > 0 ? version : undefined;
}

/** Kubernetes and the add-ons limit each other through their releases. The limits of Talos come from Ichor's tables. */
export function needsReleasesOf(name: string, other: string): boolean {
  return (name === 'talos') === (other === 'talos');
}

/** False for a range such as `1.18.x`, and for a tag such as `latest`. */
export function isExact(version: string): boolean {
  return /^v?\d+(\.\d+){2,3}([-+][\w.+-]+)?$/.test(version);
}

/** Compares two versions. Also handles non-semver tags, such as the four-part tags of AMD's device plugin. */
export function compare(left: string, right: string): number {
  const one = tryParseVersion(left);
  const other = tryParseVersion(right);
  return one && other
    ? compareVersions(one, other)
    : left.replace(/^v/, '').localeCompare(right.replace(/^v/, ''), 'en', { numeric: true });
}

export const STABLE: RegExp = /^v?\d+(\.\d+){2,3}$/;

function majorOf(version: string): string | undefined {
  return /\d+/.exec(version)?.[0];
}

function seriesOf(version: string): string | undefined {
  return /\d+\.\d+/.exec(version)?.[0];
}

/** The versions in the file and in the cluster, oldest first. */
export function currentVersions({ file, running, fallback }: Component): readonly string[] {
  const known = [file ?? [], running].flat();
  return (known.length > 0 ? known : [fallback ?? '']).filter(isExact).toSorted(compare);
}

type Obstacle = (release: Release) => string | undefined;

function obstacleFor(component: Component, all: readonly Component[]): Obstacle {
  const kubernetes = all.filter(({ name }) => name === 'kubernetes');
  const present = kubernetes.flatMap(currentVersions);
  if (component.nodes === undefined) {
    const coming = kubernetes.flatMap((one) => findUpdate(one, all).compatible ?? []);
    return (release) =>
      skippedMinorObstacle(component, release) ??
      fluxObstacle(component, release, present) ??
      [...present, ...coming].map((version) => rangeObstacle(component.name, release, version)).find(Boolean);
  }

  return ({ version }) => {
    if (tryParseVersion(version) === undefined) return 'it is not a release';
    const isPatch = seriesOf(version) === seriesOf(currentVersions(component).at(-1) ?? '');
    if (component.name === 'talos') return talosObstacle(version, isPatch ? [] : present);
    return isPatch ? undefined : all.map((other) => kubernetesObstacle(version, other, all)).find(Boolean);
  };
}

function talosObstacle(talos: string, kubernetes: readonly string[]): string | undefined {
  if (kubernetes.some((version) => !supportsKubernetes(talos, version)))
    return `it needs Kubernetes ${kubernetesRange(talos).oldest} or later`;
  return versionAdvice(talos).find(({ severity }) => severity === 'error')?.message;
}

function kubernetesObstacle(kubernetes: string, other: Component, all: readonly Component[]): string | undefined {
  const { name, file, releases } = other;
  // `apply` upgrades Talos first, so only the file's version counts.
  if (name === 'talos' && file !== undefined) {
    if (supportsKubernetes(file, kubernetes)) return undefined;
    const { compatible = file } = findUpdate(other, all);
    return supportsKubernetes(compatible, kubernetes)
      ? `it needs the update to Talos ${compatible} first. Run this command again afterwards`
      : `Talos ${compatible} supports Kubernetes only up to ${kubernetesRange(compatible).newest}`;
  }

  const [version] = currentVersions(other);
  if (other.nodes !== undefined || version === undefined) return undefined;

  const needed = name === 'cilium' ? ciliumNeededFor(kubernetes, version) : undefined;
  if (needed !== undefined) return `upgrade Cilium to ${needed} first`;

  return rangeObstacle(
    name,
    releases.find((release) => compare(release.version, version) === 0) ?? { version },
    kubernetes,
  );
}

function skippedMinorObstacle(component: Component, { version: to }: Release): string | undefined {
  const [from = ''] = currentVersions(component);
  const next = tryParseVersion(from) && tryParseVersion(to) && skippedMinor(component.name, { from, to });
  return next && `it must be upgraded one minor version at a time, so apply ${next} first`;
}

/** A minor beyond the table needs at least what the newest one in it needs. A patch release needs no more than its minor. */
function fluxObstacle(component: Component, { version }: Release, kubernetes: readonly string[]): string | undefined {
  const series = seriesOf(version) ?? '';
  if (component.name !== 'flux' || series === seriesOf(currentVersions(component).at(-1) ?? '')) return undefined;
  const known = FLUX_RELEASES.findLast((one) => compare(minorOf(one.version), series) >= 0) ?? FLUX_RELEASES[0];
  const release = { version, kubeVersion: `>=${known.kubernetesOldest}` };
  return kubernetes.map((one) => rangeObstacle('flux', release, one)).find(Boolean);
}
