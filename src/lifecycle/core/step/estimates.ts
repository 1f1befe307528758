/**
 * How long things take, as operators have measured it (machines, Talos and the API 5–10 minutes, a CNI 2–3): what a
 * plan adds up and a wait shows as its expected end. Estimates only; no step ends by them.
 */
import type { Step } from './step.ts';
import type { MachineSpec } from '../../../observe/facts/machine-spec.ts';

const MINUTE = 60_000;

export const ESTIMATES_MS = {
  /** The host downloads an ISO of some hundred megabytes first, once for all machines that boot it. */
  createVm: 90_000,
  startVm: 5_000,
  /** POST, bootloader, network and the start of Talos of a machine that has just been powered on. */
  reachMetal: 4 * MINUTE,
  reachVirtual: 1 * MINUTE,
  apply: 5_000,
  /** A kubelet or a static pod that starts anew. */
  restart: 30_000,
  /** The images of a Kubernetes release; nodes pull side by side. */
  pullKubernetes: 60_000,
  /** Pulling the installer, writing the disk, rebooting. A server's firmware takes most of it. */
  installMetal: 5 * MINUTE,
  installVirtual: 2 * MINUTE,
  /** Stopping pods, firmware, being Ready. */
  rebootMetal: 6 * MINUTE,
  rebootVirtual: 2 * MINUTE,
  /** Draining, stopping pods and services. */
  shutdown: 2 * MINUTE,
  /** Draining, pulling the installer, writing the other boot entry, rebooting, being Ready again. */
  upgradeMetal: 8 * MINUTE,
  upgradeVirtual: 4 * MINUTE,
  /** Pulling etcd's image and electing a leader. */
  bootstrap: 30_000,
  /** Joining as a learner and being promoted; promotion is tried every 15 s. */
  joinEtcd: 45_000,
  kubernetesApi: 90_000,
  nodeReady: 60_000,
  /** Images pulled by every node, agents up, CoreDNS after them. */
  installAddon: 150_000,
  removeAddon: 30_000,
  tryAddon: 30_000,
  /** Partition, file system, mount. */
  volumeReady: 10_000,
  remakeVolume: 30_000,
  /** Drain, reset, reboot, images pulled anew, a place in etcd. */
  relayout: 6 * MINUTE,
} as const;

/** Length of the longest chain of steps that wait for each other. Steps must come after those that they wait for. */
export function criticalPathMs(steps: readonly Step[]): number {
  const endOf = new Map<string, number>();
  let longest = 0;
  for (const step of steps) {
    const start = Math.max(0, ...step.waitsFor.map((id) => endOf.get(id) ?? 0));
    const end = start + step.estimateMs;
    endOf.set(step.id, end);
    longest = Math.max(longest, end);
  }
  return longest;
}

export function rebootMs({ proxmox }: MachineSpec): number {
  return proxmox === undefined ? ESTIMATES_MS.rebootMetal : ESTIMATES_MS.rebootVirtual;
}
