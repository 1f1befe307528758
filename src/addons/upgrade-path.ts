/** Upgrade restrictions set by the add-ons' upstream projects. */
import satisfies from 'semver/functions/satisfies.js';
import validRange from 'semver/ranges/valid.js';
import { compareVersions, parseVersion } from '../catalog/version.ts';
import type { RunningAddon } from '../kubernetes/addons/observe.ts';
import type { Recipe } from './recipe.ts';
import { isOtherVersion, wantedVersion } from './release-changes.ts';

export interface VersionChange {
  readonly from: string;
  readonly to: string;
}

/** Cilium's upgrade guide allows only consecutive minors, in both directions. Longhorn's pre-upgrade hook enforces the same. */
const ONE_MINOR_AT_A_TIME: ReadonlySet<string> = new Set(['cilium', 'longhorn']);

/** Changing these add-ons may interrupt the network or volumes of other pods. */
const NETWORK_AND_STORAGE: ReadonlySet<string> = new Set(['cni', 'longhorn', 'proxmox-csi', 'local-path']);

export function disruptsPods({ name }: Recipe): boolean {
  return NETWORK_AND_STORAGE.has(name);
}

/** The running and the wanted version. Undefined if the version is unchanged, or if another chart replaces the running one. */
export function versionChange(
  recipe: Recipe,
  { version: from, release, preview }: RunningAddon,
): VersionChange | undefined {
  const { source, name } = recipe;
  const to = preview?.version ?? wantedVersion(recipe, from);

  // Argo CD's release may have another name than in the file.
  const isArgoChart = name === 'gitops' && source.kind === 'chart' && release?.chart === 'argo-cd';
  const isSameSource =
    ONE_MINOR_AT_A_TIME.has(recipe.product) || name === 'cni' || isArgoChart || isSourceOf(source, release);
  return from !== undefined && to !== undefined && isSameSource && isOtherVersion(from, to) ? { from, to } : undefined;
}

export function isSourceOf(source: Recipe['source'], release: RunningAddon['release']): boolean {
  if (source.kind === 'files') return release === undefined;
  return release?.name === source.release || release?.chart === source.chart.split('/').at(-1);
}

export function isDowngrade({ from, to }: VersionChange): boolean {
  return compareVersions(to, from) < 0;
}

/** If the change skips a minor that the product requires, returns the minor to install first, such as `1.19`. */
export function skippedMinor(product: string, change: VersionChange): string | undefined {
  const from = parseVersion(change.from);
  const to = parseVersion(change.to);
  const distance = to.minor - from.minor;
  const skips = ONE_MINOR_AT_A_TIME.has(product) && from.major === to.major && Math.abs(distance) > 1;
  return skips ? `${from.major}.${from.minor + Math.sign(distance)}` : undefined;
}

/** Says which Kubernetes the add-on's chart needs, if this one is outside its `kubeVersion`. */
export function rangeObstacle(
  name: string,
  { version, kubeVersion }: { readonly version: string; readonly kubeVersion?: string },
  kubernetes: string,
): string | undefined {
  // Helm allows commas between the conditions of a version range, but the semver library needs spaces.
  const range = kubeVersion?.replaceAll(/\s*,\s*/g, ' ');
  if (range === undefined || validRange(range) === null || satisfies(kubernetes, range, { includePrerelease: true }))
    return undefined;
  return `${name} ${version} needs Kubernetes ${range}`;
}

/** The rollback hint for a failed update. */
export function rollbackHint({ name, release }: RunningAddon, change: VersionChange | undefined): string {
  if (name === 'longhorn' && change !== undefined)
    return `Longhorn can return to ${change.from} only while no manager of ${change.to} has started: set \`version\` back and run \`ichor apply\`.`;

  const byFile =
    change === undefined
      ? 'To roll back, undo the change in the cluster file and run `ichor apply`.'
      : `To roll back, set \`version\` to ${change.from} and run \`ichor apply --confirm downgrade:addon/${name}\`.`;
  if (release === undefined) return byFile;

  return `${byFile} Without Ichor, run \`helm rollback ${release.name} ${release.revision} -n ${release.namespace}\`.`;
}
