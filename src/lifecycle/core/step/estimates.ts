/**
 * Duration estimates for plans and progress displays, based on operators' measurements (5–10 minutes for machines, Talos and the API; 2–3 for
 * a CNI). They are never used as timeouts.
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
  /** Restarting a kubelet or a static pod. */
  restart: 30_000,
  /** Moving the VIP away, restarting the API server and seeing it stay up. Measured: 195 to 245 s for three. */
  restartApiServer: 65_000,
  /** Pulling a Kubernetes release's images, on all nodes in parallel. */
  pullKubernetes: 60_000,
  /** Pulling the installer, writing the disk, rebooting. A server's firmware takes most of it. */
  installMetal: 5 * MINUTE,
  installVirtual: 2 * MINUTE,
  /** The time to stop the pods, boot through the firmware and become Ready. */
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
  /** Pulling images on every node, starting the agents, then starting CoreDNS. */
  installAddon: 150_000,
  applyObjects: 10_000,
  removeAddon: 30_000,
  tryAddon: 30_000,
  probePods: 10_000,
  /** The time to partition, format and mount a volume. */
  volumeReady: 10_000,
  remakeVolume: 30_000,
  /** Draining, resetting, rebooting, pulling images again and rejoining etcd. */
  relayout: 6 * MINUTE,
} as const;

/** The nodes for whose return the steps wait, which takes as long as somebody needs to bring them back. */
export function awaitedNodes(steps: readonly Step[]): readonly string[] {
  return steps.filter(isOpenEnded).flatMap(({ node }) => node ?? []);
}

function isOpenEnded({ args }: Step): boolean {
  return args['isOpenEnded'] === true;
}

/** The duration of the longest dependency chain, without an open-ended wait and what follows it. `steps` must be in dependency order. */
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
