/**
 * The one table of Talos releases, from Talos' `pkg/machinery/compatibility`, its constants and its release notes. docs/development.md says how to
 * add one. Code reads it through `versions.ts`.
 */

export interface TalosRelease {
  readonly minor: string;
  /** The patch release that Ichor's facts describe. */
  readonly patch: string;
  /** The newest published version on `RELEASES_READ_ON`, if it is not `patch`. */
  readonly latest?: string;
  /** Set if `src/gen/talos` has document tables for this release. The conformance tests then compare Ichor with the release's Go library. */
  readonly hasTables?: true;
  /** The release from which the catalogue's extension list was taken, if it is older than `patch`. */
  readonly extensionsReadAt?: string;
  /** The version that Talos' own generator writes at `patch`. */
  readonly kubernetesDefault: string;
  readonly kubernetesOldest: string;
  readonly kubernetesNewest: string;
  readonly etcd: string;
  readonly linux: string;
  /** The oldest minor that this release's installer can upgrade from. Talos tests only upgrades from the previous minor. */
  readonly upgradesFrom: string;
}

export const RELEASES_READ_ON = '2026-11-26';

/** The newest minor on which Ichor has created, restored and rebuilt a real cluster. Tables alone do not raise it. */
export const NEWEST_TESTED_MINOR = '1.14';

/** Releases that Ichor only names, as the stages of an upgrade by hand. */
export const EARLY_RELEASES = [
  { minor: '1.2', patch: '1.2.9', oldest: '1.23', newest: '1.25' },
  { minor: '1.3', patch: '1.3.7', oldest: '1.24', newest: '1.26' },
  { minor: '1.4', patch: '1.4.8', oldest: '1.25', newest: '1.27' },
  { minor: '1.5', patch: '1.5.6', oldest: '1.26', newest: '1.28' },
  { minor: '1.6', patch: '1.6.8', oldest: '1.24', newest: '1.29' },
  { minor: '1.7', patch: '1.7.7', oldest: '1.25', newest: '1.30' },
  { minor: '1.8', patch: '1.8.4', oldest: '1.26', newest: '1.31' },
] as const;

/** Oldest first. */
export const RELEASE_ROWS = [
  {
    minor: '1.9',
    patch: '1.9.6',
    kubernetesDefault: '1.32.4',
    kubernetesOldest: '1.27',
    kubernetesNewest: '1.32',
    etcd: '3.5.21',
    linux: '6.12.25',
    upgradesFrom: '1.8',
  },
  {
    minor: '1.10',
    patch: '1.10.9',
    kubernetesDefault: '1.33.6',
    kubernetesOldest: '1.28',
    kubernetesNewest: '1.33',
    etcd: '3.5.26',
    linux: '6.12.63',
    upgradesFrom: '1.8',
  },
  {
    minor: '1.11',
    patch: '1.11.6',
    hasTables: true,
    kubernetesDefault: '1.34.1',
    kubernetesOldest: '1.29',
    kubernetesNewest: '1.34',
    etcd: '3.6.5',
    linux: '6.12.62',
    upgradesFrom: '1.9',
  },
  {
    minor: '1.12',
    patch: '1.12.11',
    hasTables: true,
    kubernetesDefault: '1.35.4',
    kubernetesOldest: '1.30',
    kubernetesNewest: '1.35',
    etcd: '3.6.11',
    linux: '6.18.42',
    upgradesFrom: '1.10',
  },
  {
    minor: '1.13',
    patch: '1.13.9',
    latest: '1.13.12',
    hasTables: true,
    kubernetesDefault: '1.36.3',
    kubernetesOldest: '1.31',
    kubernetesNewest: '1.36',
    etcd: '3.6.12',
    linux: '6.18.44',
    upgradesFrom: '1.11',
  },
  {
    minor: '1.14',
    patch: '1.14.1',
    latest: '1.14.7',
    hasTables: true,
    extensionsReadAt: '1.14.0-rc.1',
    kubernetesDefault: '1.37.0',
    kubernetesOldest: '1.32',
    kubernetesNewest: '1.37',
    etcd: '3.7.1',
    linux: '6.18.51',
    upgradesFrom: '1.12',
  },
  // Taken from the source code of the 1.15 beta, and not tested. Kubernetes 1.38 was not out yet, so the default is the newest 1.37.
  {
    minor: '1.15',
    patch: '1.15.0',
    latest: '1.15.0-beta.1',
    kubernetesDefault: '1.37.2',
    kubernetesOldest: '1.33',
    kubernetesNewest: '1.38',
    etcd: '3.7.3',
    linux: '7.3.4',
    upgradesFrom: '1.13',
  },
] as const satisfies readonly TalosRelease[];

/** The newest known patch release of each Kubernetes minor, oldest first. New clusters and the intermediate stages of an upgrade use them. */
export const KUBERNETES_RELEASES: readonly string[] = [
  '1.29.15',
  '1.30.14',
  '1.31.14',
  '1.32.13',
  '1.33.13',
  '1.34.13',
  '1.35.12',
  '1.36.8',
  '1.37.3',
];
