/** The versions that the real cluster can run. */

/** With the tags under which each asks for its images, and the kernel release whose modules it looks for. */
export const TALOS_VERSIONS = {
  '1.13.9': { etcd: 'v3.6.12', coredns: 'v1.14.6', flannel: '0.28.8', kernel: '6.18.44-talos' },
  '1.14.1': { etcd: '3.7.1', coredns: 'v1.14.7', flannel: '0.28.9', kernel: '6.18.51-talos' },
} as const;

export type TalosVersion = keyof typeof TALOS_VERSIONS;

export const ALL_TALOS: readonly TalosVersion[] = Object.keys(TALOS_VERSIONS).filter((key) => isTalosVersion(key));

export const DEFAULT_TALOS: TalosVersion = '1.14.1';

type Upgrade = Readonly<Record<'older' | 'newer', string>>;

/** By the newer minor. conda-forge has those of 1.34. That of 1.37 is what `ichor init` writes, and is built on request. */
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

/** With or without the "v". */
export function parseTalosVersion(text: string): TalosVersion {
  const version = text.replace(/^v/, '');
  if (isTalosVersion(version)) return version;
  throw new Error(`the real cluster runs Talos ${Object.keys(TALOS_VERSIONS).join(' or ')}, not ${text}`);
}

function isTalosVersion(text: string): text is TalosVersion {
  return Object.hasOwn(TALOS_VERSIONS, text);
}
