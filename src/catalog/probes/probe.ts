/**
 * Probes verify that a feature or hardware profile works, one fact each. They are plain data, so `health/` runs exactly the checks that
 * `explain` prints.
 */
import type { FeatureGate, GateCondition } from '../features/feature.ts';
import type { PciDevice } from '../hardware/hardware.ts';

export type Probe = NodeProbe | ClusterProbe | UnverifiableProbe;

/** A probe that runs on each node with the feature or hardware. */
export type NodeProbe =
  | { readonly kind: 'extension'; readonly name: string }
  /** An extension service, such as `ext-tailscale`. */
  | { readonly kind: 'service'; readonly id: string; readonly since?: string }
  | { readonly kind: 'kernel-module'; readonly name: string }
  | { readonly kind: 'kernel-argument'; readonly argument: string }
  | { readonly kind: 'sysctl'; readonly key: string; readonly value: string }
  /** A device node or any other file. `until` is the first Talos minor without it. */
  | { readonly kind: 'file'; readonly path: string; readonly since?: string; readonly until?: string }
  /** The file's trimmed content equals `content`. */
  | { readonly kind: 'file-content'; readonly path: string; readonly content: string }
  /** The watchdog is armed with this timeout (a Talos duration). The hardware may round it up. */
  | { readonly kind: 'watchdog'; readonly device: string; readonly timeout: string }
  /** A matching PCI device exists and is bound to the driver, if one is named. Ids are lower-case hexadecimal, and the class includes the subclass. */
  | {
      readonly kind: 'pci-driver';
      readonly vendor: string;
      readonly classes?: readonly string[];
      readonly products?: readonly string[];
      readonly driver?: string;
    }
  /** A link with this name prefix is not down. Tunnels have no carrier, so their state is `unknown`. */
  | { readonly kind: 'link'; readonly prefix: string }
  /** The link has an address, which must be inside `range` if that is set. */
  | { readonly kind: 'link-address'; readonly prefix: string; readonly range?: string }
  /** The kernel logs this line at boot. The log is a ring buffer, so a missing line proves nothing. */
  | { readonly kind: 'kernel-log'; readonly says: string; readonly pattern: string }
  | { readonly kind: 'resource'; readonly namespace: string; readonly type: string; readonly id: string }
  /** A volume from the node's spec, such as `u-longhorn`. */
  | { readonly kind: 'volume'; readonly id: string }
  /** The address by which Kubernetes knows the node, which an overlay network can take over. */
  | { readonly kind: 'node-address'; readonly range: string }
  | { readonly kind: 'allocatable'; readonly resource: string }
  /** Config that is withheld from the node until a condition is met. */
  | { readonly kind: 'gate'; readonly gate: FeatureGate }
  /** local-path-provisioner stores pod volumes only on this node volume. */
  | {
      readonly kind: 'provisioner-path';
      readonly namespace: string;
      readonly configMap: string;
      readonly volume: string;
    }
  /** The Node has at least one of these labels. `setBy` defaults to node-feature-discovery. */
  | { readonly kind: 'node-label'; readonly anyOf: readonly string[]; readonly setBy?: string };

/** A probe that runs once per cluster. Someone else may install the missing object, so its absence means waiting, not failure. */
export type ClusterProbe =
  | { readonly kind: 'runtime-class'; readonly handler: string }
  | { readonly kind: 'storage-class'; readonly provisioner: string }
  /** Longhorn considers its nodes Ready and their disks schedulable. */
  | { readonly kind: 'longhorn-disks' }
  /** A matching pod is Running and Ready, in `namespace` or else in any other. `chartSelector` gives the Helm chart's labels, if they differ. */
  | {
      readonly kind: 'pods';
      readonly namespace: string;
      readonly selector: string;
      readonly chartSelector?: string;
    };

/** A fact that Ichor cannot verify through any API. It is reported, but never passes. */
export interface UnverifiableProbe {
  readonly kind: 'unseen';
  readonly what: string;
}

export type PciProbe = Extract<Probe, { readonly kind: 'pci-driver' }>;

export function matchesPciProbe(probe: PciProbe, { vendorId, classId, productId }: PciDevice): boolean {
  return (
    vendorId === probe.vendor &&
    (probe.classes?.includes(classId) ?? true) &&
    (probe.products?.includes(productId) ?? true)
  );
}

export function missingDeviceText({ vendor, classes }: PciProbe): string {
  return `no PCI device of vendor ${vendor}${classes === undefined ? '' : ` and class ${classes.join(' or ')}`}`;
}

/** States the condition that the probe checks. */
export function describeProbe(probe: Probe): string {
  switch (probe.kind) {
    case 'extension':
      return `the ${probe.name} extension is installed`;
    case 'service':
      return `${probe.id} is Running${sinceSuffix(probe.since)}`;
    case 'kernel-module':
      return `the kernel module ${probe.name} is loaded`;
    case 'kernel-argument':
      return `the running command line has ${probe.argument}`;
    case 'sysctl':
      return `sysctl ${probe.key} is ${probe.value}`;
    case 'file':
      return `${probe.path} exists${sinceSuffix(probe.since)}`;
    case 'file-content':
      return `${probe.path} says ${probe.content}`;
    case 'watchdog':
      return `${probe.device} is active and reboots the machine if Talos stops responding for ${probe.timeout}`;
    case 'pci-driver':
      return `a PCI device of vendor ${probe.vendor} ${probe.driver === undefined ? 'exists' : `is bound to the driver ${probe.driver}`}`;
    case 'link':
      return `a link ${probe.prefix}… is up`;
    case 'link-address':
      return `a link ${probe.prefix}… has an address${probe.range === undefined ? '' : ` in ${probe.range}`}`;
    case 'kernel-log':
      return `the kernel log shows ${probe.says}`;
    case 'resource':
      return `${probe.type.split('.')[0] ?? probe.type} ${probe.id} exists`;
    case 'volume':
      return `the volume ${probe.id} is ready`;
    case 'node-address':
      return `the address of the Node is in ${probe.range}`;
    case 'allocatable':
      return `the Node offers ${probe.resource}`;
    case 'gate':
      return `${probe.gate.what} is on the node; held back until ${probe.gate.until.map(describeCondition).join(', ')}`;
    case 'provisioner-path':
      return `the ConfigMap ${probe.configMap} specifies the directory where ${probe.volume} is mounted`;
    case 'node-label':
      return `the Node has the label ${probe.anyOf.join(' or ')}`;
    case 'runtime-class':
      return `a RuntimeClass has the handler ${probe.handler}`;
    case 'storage-class':
      return `a StorageClass has the provisioner ${probe.provisioner}`;
    case 'longhorn-disks':
      return 'Longhorn can use the disks of its nodes';
    case 'pods':
      return `pods ${probe.selector} are Running`;
    case 'unseen':
      return `${probe.what} (verify this yourself)`;
  }
}

function describeCondition({ path, lacks, contains }: GateCondition): string {
  if (contains !== undefined) return `${path} contains ${contains}`;
  return lacks === undefined ? `${path} exists` : `${path} does not contain ${lacks}`;
}

export function isClusterProbe(probe: Probe): probe is ClusterProbe {
  return ['runtime-class', 'storage-class', 'longhorn-disks', 'pods'].includes(probe.kind);
}

/** True if the probe needs the Kubernetes API. */
export function needsKubernetes(probe: Probe): boolean {
  return (
    isClusterProbe(probe) ||
    probe.kind === 'allocatable' ||
    probe.kind === 'node-label' ||
    probe.kind === 'provisioner-path' ||
    probe.kind === 'node-address'
  );
}

function sinceSuffix(since: string | undefined): string {
  return since === undefined ? '' : ` (from Talos ${since} on)`;
}
