/** The versions that the real cluster can run. */
import { readGivenReleases } from './given-releases.ts';

/** Without the "v". */
export type TalosVersion = string;

/** The tags under which a release asks for its images, and the kernel release whose modules it looks for. */
interface ReleaseParts {
  readonly version: TalosVersion;
  readonly etcd: string;
  readonly coredns: string;
  readonly flannel: string;
  readonly kernel: string;
}

/** The lab builds these from Go modules. Oldest first. */
const BUILT_RELEASES: readonly ReleaseParts[] = [
  { version: '1.13.9', etcd: 'v3.6.12', coredns: 'v1.14.6', flannel: '0.28.8', kernel: '6.18.44-talos' },
  { version: '1.14.1', etcd: '3.7.1', coredns: 'v1.14.7', flannel: '0.28.9', kernel: '6.18.51-talos' },
];

export const GIVEN_RELEASES = readGivenReleases(process.env['ICHOR_LAB_TALOS']);

/** Given releases replace the built ones, so that a trial builds nothing that it does not run. */
export const LAB_RELEASES: readonly ReleaseParts[] = GIVEN_RELEASES.length > 0 ? GIVEN_RELEASES : BUILT_RELEASES;

export const ALL_TALOS: readonly TalosVersion[] = LAB_RELEASES.map(({ version }) => version);

export const DEFAULT_TALOS: TalosVersion = ALL_TALOS.reduce((_, newer) => newer);

/** The release from which an upgrade to the default one starts. */
export const OLDER_TALOS: TalosVersion = ALL_TALOS.at(-2) ?? DEFAULT_TALOS;

type Upgrade = Readonly<Record<'older' | 'newer', string>>;

/** By the newer minor. conda-forge has those of 1.34. That of 1.37 is built on request. */
const KUBERNETES_PAIRS: Readonly<Record<string, Upgrade>> = {
  '1.34': { older: '1.33.4', newer: '1.34.3' },
  '1.34-patch': { older: '1.34.0', newer: '1.34.3' },
  '1.37': { older: '1.36.8', newer: '1.37.3' },
};

/** The two versions in the registry. */
export const KUBERNETES_VERSIONS: Upgrade = pairOf(process.env['ICHOR_LAB_KUBERNETES'] ?? '1.34');

function pairOf(minor: string): Upgrade {
  const pair = KUBERNETES_PAIRS[minor];
  if (pair !== undefined) return pair;
  throw new Error(`ICHOR_LAB_KUBERNETES must be ${Object.keys(KUBERNETES_PAIRS).join(' or ')}, not ${minor}`);
}

/** Takes the version with or without the "v". */
export function labRelease(text: string): ReleaseParts {
  const release = LAB_RELEASES.find(({ version }) => version === text.replace(/^v/, ''));
  if (release !== undefined) return release;

  throw new Error(
    `the lab has Talos ${ALL_TALOS.join(' and ')}, not ${text}; ICHOR_LAB_TALOS gives it other releases (docs/talos-lab.md)`,
  );
}

export function parseTalosVersion(text: string): TalosVersion {
  return labRelease(text).version;
}
