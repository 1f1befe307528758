/**
 * Has the duration estimates for plans and progress displays, based on operators' measurements (5–10 minutes for machines, Talos and the
 * API; 2–3 for a CNI). They are never used as timeouts.
 */
import type { Step } from './step.ts';
import type { MachineSpec } from '../../../observe/facts/machine-spec.ts';

const MINUTE = 60_000;

export const ESTIMATES_MS = {
  /** The host downloads an ISO of some hundred megabytes first, once for all machines that boot it. */
  createVm: 90_000,
  startVm: 5_000,
  /** The time from power-on until Talos answers: POST, bootloader, network and Talos startup. */
  reachMetal: 4 * MINUTE,
  reachVirtual: 1 * MINUTE,
  apply: 5_000,
  /** The time to restart a kubelet or a static pod. */
  restart: 30_000,
  /** The time to move the VIP away, restart the API server and see it stay up. Three took 195 to 245 s. */
  restartApiServer: 65_000,
  /** Without another API server, the controllers crash too, and must start again. Five such edits took 111 to 195 s with their pod tests. */
  restartOnlyApiServer: 2 * MINUTE,
  /** The time to pull a Kubernetes release's images, on all nodes in parallel. */
  pullKubernetes: 60_000,
  /** The time to pull the installer, write the disk and reboot. A server's firmware takes most of it. */
  installMetal: 5 * MINUTE,
  installVirtual: 2 * MINUTE,
  /** The time to stop the pods, boot through the firmware and become Ready. */
  rebootMetal: 6 * MINUTE,
  rebootVirtual: 2 * MINUTE,
  /** The time to drain the node, and to stop its pods and services. */
  shutdown: 2 * MINUTE,
  /** The time to drain, pull the installer, write the other boot entry, reboot and become Ready. */
  upgradeMetal: 8 * MINUTE,
  upgradeVirtual: 4 * MINUTE,
  /** The time to pull etcd's image and elect a leader. */
  bootstrap: 30_000,
  /** The time to join as a learner and be promoted. Promotion is tried every 15 s. */
  joinEtcd: 45_000,
  kubernetesApi: 90_000,
  nodeReady: 60_000,
  /** The time to pull images on every node, start the agents, and then start CoreDNS. */
  installAddon: 150_000,
  applyObjects: 10_000,
  removeAddon: 30_000,
  tryAddon: 30_000,
  probePods: 10_000,
  /** The time to partition, format and mount a volume. */
  volumeReady: 10_000,
  remakeVolume: 30_000,
  /** The time to drain, reset, reboot, pull the images again and rejoin etcd. */
  relayout: 6 * MINUTE,
} as const;

/** Returns the nodes for whose return the steps wait, which takes as long as somebody needs to bring them back. */
export function awaitedNodes(steps: readonly Step[]): readonly string[] {
  return steps.filter(isOpenEnded).flatMap(({ node }) => node ?? []);
}

function isOpenEnded({ args }: Step): boolean {
  return args['isOpenEnded'] === true;
}

/** Returns the duration of the longest dependency chain, without an open-ended wait and what follows it. `steps` must be in dependency order. */
export function criticalPathMs(steps: readonly Step[]): number {
  const endOf = new Map<string, number>();
  const open = new Set<string>();
  let longest = 0;

  for (const step of steps) {
    if (isOpenEnded(step) || step.waitsFor.some((id) => open.has(id))) {
      open.add(step.id);
      continue;
    }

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
