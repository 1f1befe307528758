/** The jobs of .github/workflows/qemu.yml. Their versions follow Ichor's catalogue, so they are those that users get. */
import { addonReleases } from '../../../src/catalog/addon-releases.ts';
import { compareVersions, minorOf, parseVersion } from '../../../src/catalog/version.ts';
import {
  kubernetesRange,
  recommendedKubernetes,
  recommendedRelease,
  TALOS_MINORS,
} from '../../../src/catalog/versions.ts';
import type { Request } from '../given/sequence.ts';

export interface Machines {
  /** The version of their boot medium. */
  readonly talos: string;
  readonly kubernetes: string;
  readonly controlPlanes: number;
  readonly workers: number;
}

/** A run on given machines. */
export interface Job extends Pick<Request, 'upgrades' | 'only'> {
  readonly machines: Machines;
  readonly file: { readonly nodes: object };
  readonly keepsStack: boolean;
}

/** talosctl takes the first address, serves DHCP and DNS there, and gives the next ones to the control planes and then the workers. */
export const SUBNET = '10.5.0.0/24';
export const GATEWAY = '10.5.0.1';

/** etcd and the kubelet wait for the time, and a runner may not reach a time server. The machines have the runner's clock. */
export const WITHOUT_TIME_SYNC = { machine: { time: { disabled: true } } } as const;

export const NEWEST = versionsFor(recommendedRelease());
const PREVIOUS_MINOR = versionsFor(recommendedRelease(TALOS_MINORS.at(-2)));

/** The first release of a minor has no earlier patch to upgrade from. */
const PATCHED = parseVersion(NEWEST.talos).patch > 0 ? NEWEST : PREVIOUS_MINOR;

export const README_MACHINES: Machines = { ...NEWEST, controlPlanes: 1, workers: 1 };

const KUBERNETES_OF_CILIUM = recommendedKubernetes(addonReleases('cilium')[0]?.kubernetesNewest ?? NEWEST.kubernetes);

const LONGHORN = {
  features: { longhorn: { install: true } },
  volumes: { EPHEMERAL: { maxSize: '20GiB' }, longhorn: { disk: 'system', size: '10GiB' } },
};

export const JOBS: Readonly<Record<string, Job>> = {
  'patch-upgrade': {
    ...clusterOn(
      { ...README_MACHINES, talos: previousPatch(PATCHED.talos), kubernetes: KUBERNETES_OF_CILIUM },
      { ...LONGHORN, network: { subnet: SUBNET, cni: 'cilium', kubeProxy: false } },
    ),
    keepsStack: true,
    upgrades: { talos: PATCHED.talos },
    only: ['writer', 'changes', 'talos-upgrade', 'talos-revert', 'backup', 'restore', 'checksum'],
  },
  'minor-upgrade': {
    ...clusterOn({ ...PREVIOUS_MINOR, controlPlanes: 3, workers: 0 }),
    keepsStack: false,
    upgrades: NEWEST,
    only: ['talos-upgrade', 'kubernetes-upgrade', 'reboot'],
  },
  longhorn: {
    ...clusterOn(README_MACHINES, LONGHORN),
    keepsStack: true,
    upgrades: {},
    only: ['storage'],
  },
};

/** The one job whose Talos need not be in the catalogue. A new minor always supports the newest Kubernetes of the one before. */
export function jobOnPublished(talos: string): Job {
  return {
    ...clusterOn({ ...README_MACHINES, talos }),
    keepsStack: false,
    upgrades: {},
    only: ['backup', 'restore'],
  };
}

/** The newest of these tags that is a release or a release candidate. */
export function newestPublished(tags: readonly string[]): string {
  const newest = tags
    .filter((tag) => /^v\d+\.\d+\.\d+(?:-rc\.\d+)?$/.test(tag))
    .toSorted(compareVersions)
    .at(-1);
  if (newest === undefined) throw new Error('the list of releases has no version of Talos');

  return newest;
}

export function consentsFor({ file }: Job): readonly string[] {
  return Object.keys(file.nodes).map((name) => `erase:${name}`);
}

export function addressesOf({ controlPlanes, workers }: Machines): readonly string[] {
  return Array.from({ length: controlPlanes + workers }, (_, index) => `10.5.0.${index + 2}`);
}

function clusterOn(machines: Machines, settings: object = {}): Pick<Job, 'machines' | 'file'> {
  const { talos, kubernetes, controlPlanes } = machines;
  const addresses = addressesOf(machines);
  const nodes = addresses.map((ip, index) => {
    const address = { unmanaged: ip };

    return index < controlPlanes
      ? [`cp-${index + 1}`, { role: 'controlplane', address }]
      : [`w-${index - controlPlanes + 1}`, { role: 'worker', address }];
  });
  const file = {
    ichor: 1,
    name: 'qemu',
    endpoint: `https://${addresses[0]}:6443`,
    talos,
    kubernetes,
    scheduling: true,
    install: { disk: '/dev/vda' },
    network: { subnet: SUBNET },
    patches: [WITHOUT_TIME_SYNC],
    nodes: Object.fromEntries(nodes),
    ...settings,
  };

  return { machines, file };
}

function versionsFor(talos: string): { readonly talos: string; readonly kubernetes: string } {
  return { talos, kubernetes: recommendedKubernetes(kubernetesRange(talos).newest) };
}

function previousPatch(talos: string): string {
  return `v${minorOf(talos)}.${parseVersion(talos).patch - 1}`;
}
