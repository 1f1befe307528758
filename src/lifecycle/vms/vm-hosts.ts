/** Checks that the Proxmox hosts have enough memory, and that no single host runs a majority of etcd. */
import { binarySize } from '../../base/byte-size.ts';
import { nodeIn, valueOf, type Observation } from '../../observe/facts/observation.ts';
import type { HostLoad } from '../../providers/proxmox/port.ts';
import { byRule } from '../../reference/rules/rules.ts';
import type { Finding } from '../../spec/finding.ts';
import { describeQuorumRiskHost } from '../../spec/lint/virtual-machine.ts';
import type { Cluster, NodeSpec } from '../../spec/model.ts';
import { findingAboutNode } from '../core/step/node-finding.ts';
import { waitingReason, type WaitingReason } from '../../observe/facts/waiting-reason.ts';

const GIB = 2 ** 30;
/** The default memory reserve for the host, which is Proxmox VE's own requirement. ZFS and Ceph need more. */
const DEFAULT_RESERVE = 2 * GIB;

/** The memory demand of a VM that will be created or resized. */
interface MemoryDemand {
  readonly node: NodeSpec;
  readonly host: string;
  readonly load: HostLoad;
  /** The additional memory that the VM needs; negative if it shrinks. */
  readonly moreBytes: number;
}

function memoryDemands({ nodes }: Cluster, observation: Observation): readonly MemoryDemand[] {
  return nodes.flatMap((node) => {
    const seen = node.proxmox?.api && nodeIn(observation, node.name);
    const machine = seen && valueOf(seen.facts.virtualMachine);
    if (machine?.load === undefined || machine.host === undefined) return [];
    const { host, load, vmid } = machine;
    const currentBytes = load.guests.find((guest) => guest.vmid === vmid)?.memoryBytes ?? 0;
    return { node, host, load, moreBytes: Number(node.proxmox?.memoryBytes ?? 0) - currentBytes };
  });
}

/** Describes the host's memory shortage if all these claims are granted; undefined if they fit. */
function shortage({ node, host, load }: MemoryDemand, claims: readonly MemoryDemand[]): string | undefined {
  const onSameHost = claims.filter(
    (claim) => claim.host === host && claim.node.proxmox?.api?.host === node.proxmox?.api?.host,
  );
  const used = [...load.guests.map(({ memoryBytes }) => memoryBytes), ...onSameHost.map(({ moreBytes }) => moreBytes)];
  const total = used.reduce((sum, bytes) => sum + bytes, 0);
  const reserve = Number(node.proxmox?.hostReserveBytes ?? DEFAULT_RESERVE);
  if (total + reserve <= load.memoryBytes) return undefined;

  const [all, given, kept] = [load.memoryBytes, total, reserve].map(binarySize);
  return `${host} has ${all} of memory: its guests would get ${given}, and the host needs ${kept}`;
}

/** Why the node's VM may not grow now: other VMs must shrink first, or it would violate the file's `hostReserve`. */
export function whyNoRoom(
  cluster: Cluster,
  observation: Observation,
  node: NodeSpec,
): string | WaitingReason | undefined {
  const claims = memoryDemands(cluster, observation);
  const own = claims.find((claim) => claim.node === node && claim.moreBytes > 0);
  if (own === undefined) return undefined;

  const finalShortage = shortage(own, claims);
  if (finalShortage !== undefined) return node.proxmox?.hostReserveBytes === undefined ? undefined : finalShortage;
  if (
    shortage(
      own,
      claims.filter(({ moreBytes }) => moreBytes > 0),
    ) === undefined
  )
    return undefined;

  const shrinking = claims.flatMap((claim) => (claim.host === own.host && claim.moreBytes < 0 ? claim.node.name : []));
  return waitingReason(`until ${shrinking.join(', ')} has given memory back to ${own.host}`);
}

export function hostFindings(cluster: Cluster, observation: Observation): readonly Finding[] {
  const claims = memoryDemands(cluster, observation);
  const short = claims.flatMap((claim) => {
    const why = claim.moreBytes > 0 ? shortage(claim, claims) : undefined;
    return why === undefined ? [] : { ...claim, why, isRefused: claim.node.proxmox?.hostReserveBytes !== undefined };
  });
  const findings = short
    .filter(({ host, isRefused }, index) => isRefused || short.findIndex((other) => other.host === host) === index)
    .map(({ node, why, isRefused }) =>
      findingAboutNode(node, {
        severity: isRefused ? 'error' : 'warning',
        rule: 'vm-host-memory',
        message: `${node.name}: ${why}`,
        hint: 'Lower `proxmox.memory`, use another host, or change `proxmox.hostReserve`. A host that runs out of memory kills a VM.',
      }),
    );

  return [...findings, ...migratedVmFindings(cluster, observation)];
}

/** Reports VMs that run on another host than the cluster file names, and control planes that have thereby come to share a host. */
function migratedVmFindings(cluster: Cluster, observation: Observation): readonly Finding[] {
  const hostOf = ({ name, proxmox }: NodeSpec): string | undefined => {
    const seen = nodeIn(observation, name);
    return (seen && valueOf(seen.facts.virtualMachine)?.host) ?? proxmox?.host;
  };
  const crowded = describeQuorumRiskHost(cluster, hostOf);
  const moved = cluster.nodes.filter((node) => hostOf(node) !== node.proxmox?.host);
  const firstPlane = moved.find(({ role }) => role === 'controlplane');

  return moved.map((node) =>
    findingAboutNode(
      node,
      node === firstPlane && crowded !== undefined
        ? {
            ...byRule('vm-one-host'),
            message: crowded,
            hint: `Migrate the VM of ${node.name} back to ${node.proxmox?.host}.`,
          }
        : {
            ...byRule('vm-on-other-host'),
            message: `the VM of ${node.name} is on ${hostOf(node)}, but the cluster file specifies ${node.proxmox?.host}`,
            hint: 'Ichor never migrates a VM. Migrate it in Proxmox VE, or correct `proxmox.node`.',
          },
    ),
  );
}
