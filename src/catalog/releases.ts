/**
 * The one table of Talos releases, from Talos' `pkg/machinery/compatibility`, its constants and its release notes. docs/development.md says how to
 * add one. Code reads it through `versions.ts`.
 */

export interface TalosRelease {
  readonly minor: string;
  /** The patch release that Ichor's facts describe. */
  readonly patch: string;
  /** The newest published version on `RELEASES_READ_ON`, if it is not `patch`. The list of extensions covers it. */
  readonly latest?: string;
  /** Set if `src/gen/talos` has document tables for this release. The conformance tests then compare Ichor with the release's Go library. */
  readonly hasTables?: true;
  /** The version that Talos' own generator writes at `patch`. */
  readonly kubernetesDefault: string;
  readonly kubernetesOldest: string;
  readonly kubernetesNewest: string;
  readonly etcd: string;
  readonly linux: string;
  /** The oldest minor that this release's installer can upgrade from. Talos tests only upgrades from the previous minor. */
  readonly upgradesFrom: string;
}

export const RELEASES_READ_ON = '2027-01-08';

/** The newest minor on which Ichor has created, restored and rebuilt a real cluster. Tables alone do not raise it. */
export const NEWEST_TESTED_MINOR = '1.15';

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
    latest: '1.13.14',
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
    patch: '1.14.9',
    hasTables: true,
    kubernetesDefault: '1.37.1',
    kubernetesOldest: '1.32',
    kubernetesNewest: '1.37',
    etcd: '3.7.5',
    linux: '6.18.70',
    upgradesFrom: '1.12',
  },
  {
    minor: '1.15',
    patch: '1.15.0',
    hasTables: true,
    kubernetesDefault: '1.38.0',
    kubernetesOldest: '1.33',
    kubernetesNewest: '1.38',
    etcd: '3.7.5',
    linux: '7.3.10',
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
  '1.37.4',
  '1.38.0',
];
