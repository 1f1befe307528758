/**
 * Upgrade notes for Talos, its extensions and etcd: what breaks, and what to do first. Taken from their release notes and sources up to
 * 1.14.9 and 1.15.0, and from reports. Each note has a condition that selects the affected nodes. Settings that cannot
 * work at all are errors of `check` instead.
 */
import { compareVersions, isAtLeastMinor } from './version.ts';

export interface UpgradeNote {
  /** The minor or release that introduces the change. */
  readonly version: string;
  readonly severity: 'warning' | 'notice';
  readonly text: string;
  /** An action to take before the upgrade. */
  readonly before?: string;
}

/** A trait of a node's role, config or cluster that makes a note apply. */
export type NodeTrait =
  | 'etcd-of-talos'
  | 'etcd-from-mirror'
  | 'etcd-metrics-on-client-port'
  | 'etcd-client-port-guarded'
  | 'default-cipher-suites'
  | 'default-tls-version'
  | 'default-time-server'
  | 'default-ptrace-scope'
  | 'dhcp-search-domains'
  | 'nameservers-of-one-family'
  | 'lax-talos-api'
  | 'secured-volumes'
  | 'encrypted-raw-volumes'
  | 'isolated-iscsi'
  | 'longhorn-leaves-folder'
  | 'flannel'
  | 'unknown-cni'
  | 'flex-volumes'
  | 'stock-installer'
  | 'modules-on-demand'
  | 'ipvs-without-modules'
  | 'containerd-server-settings'
  | 'tpm-data-volumes'
  | 'read-only-volumes'
  | 'selinux-enforcing'
  | 'secure-boot'
  | 'trustd-key-usage'
  | 'default-image-gc'
  | 'azure';

export interface UpgradingNode {
  /** Extension names, without `siderolabs/`. */
  readonly extensions: readonly string[];
  readonly hardware: readonly string[];
  readonly has: (subject: NodeTrait) => boolean;
  /** True in a rebuild of the whole cluster, which erases etcd. */
  readonly isNewCluster?: boolean;
}

interface Change extends UpgradeNote {
  /** True if the note applies to this node. */
  readonly about: (node: UpgradingNode) => boolean;
  /** Selects the affected upgrades. Default: those that cross into `version`. */
  readonly on?: (from: string, to: string) => boolean;
}

const has =
  (subject: NodeTrait): Change['about'] =>
  (node) =>
    node.has(subject);

const runs =
  (pattern: RegExp): Change['about'] =>
  ({ extensions }) =>
    extensions.some((name) => pattern.test(name));

const KEEPS_ETCD: Change['about'] = (node) => node.has('etcd-of-talos') && node.isNewCluster !== true;
const ISCSI = runs(/^iscsi-tools$/);

const CHANGES: readonly Change[] = [
  {
    version: '1.9',
    about: ({ hardware }) => hardware.some((name) => /^(intel-(gpu|arc)|amd-(gpu|apu|strix-halo))$/.test(name)),
    severity: 'warning',
    text: 'Intel and AMD graphics drivers moved out of the base image: without the extension the GPU is gone',
    before: 'Add i915 or amdgpu to the image.',
  },
  {
    version: '1.10',
    about: ISCSI,
    severity: 'warning',
    text: 'the iSCSI initiator name is now derived from the node identity, so the iSCSI targets must allow the new name',
    before: 'Update the access lists of the targets.',
  },
  { version: '1.11', about: has('etcd-of-talos'), severity: 'notice', text: 'etcd goes from 3.5 to 3.6' },
  { version: '1.11', about: has('azure'), severity: 'notice', text: 'eth0 gets an MTU of 1400 on Azure' },
  {
    version: '1.12',
    about: has('unknown-cni'),
    severity: 'warning',
    text: 'the legacy iptables tables are removed from the kernel: a CNI that uses them instead of nftables fails',
    before: 'Check your CNI: Ichor does not know which one the cluster runs.',
  },
  {
    version: '1.12',
    about: has('etcd-from-mirror'),
    severity: 'notice',
    text: 'the etcd image comes from registry.k8s.io: mirrors must carry it',
  },
  {
    version: '1.12',
    about: has('lax-talos-api'),
    severity: 'warning',
    text: 'the Talos API always checks the role and the key usage of clients: an old talosconfig is refused',
    before: 'Create a new talosconfig with `ichor talosconfig`.',
  },
  {
    version: '1.12',
    about: has('default-cipher-suites'),
    severity: 'notice',
    text: 'the API server accepts fewer cipher suites, unless its argument tls-cipher-suites lists them',
  },
  {
    version: '1.12',
    about: has('default-ptrace-scope'),
    severity: 'notice',
    text: 'kernel.yama.ptrace_scope goes to 2: debuggers and profilers in pods need CAP_SYS_PTRACE',
  },
  {
    version: '1.12',
    about: has('encrypted-raw-volumes'),
    severity: 'warning',
    text: 'an encrypted raw volume is opened as /dev/mapper/luks2-r-NAME',
    before: 'Update all references to the device path.',
  },
  {
    version: '1.12',
    about: runs(/^(nvidia-open-gpu-kernel-modules|nonfree-kmod-nvidia)-lts$/),
    severity: 'notice',
    text: 'the NVIDIA long-term driver goes from 535 to 580',
  },
  {
    version: '1.12',
    about: runs(/^zfs$/),
    severity: 'notice',
    text: 'ZFS goes from 2.3 to 2.4: `zpool upgrade` cannot be undone',
  },
  {
    version: '1.12.5',
    on: (_, to) => isRelease(to, '1.12.5'),
    about: runs(/^(iscsi|multipath)-tools$/),
    severity: 'warning',
    text: 'iscsi-tools and multipath-tools do not work in this release (siderolabs/extensions#1006)',
    before: 'Use v1.12.6 or later.',
  },
  {
    version: '1.13',
    about: runs(/^nvidia-container-toolkit-/),
    severity: 'warning',
    text: 'CDI replaces the NVIDIA runtime class',
    before: 'Uninstall the device plugin and delete the RuntimeClass nvidia; afterwards install the GPU operator.',
  },
  {
    version: '1.13',
    about: runs(/^nonfree-kmod-nvidia-production$/),
    severity: 'warning',
    text: 'the NVIDIA production driver goes to 595, which does not support Maxwell, Pascal or Volta cards',
    before: 'Such cards need nonfree-kmod-nvidia-lts.',
  },
  {
    version: '1.13',
    about: runs(/^drbd$/),
    severity: 'warning',
    text: 'DRBD goes from 9.2 to 9.3: the conversion of its metadata cannot be undone',
  },
  {
    version: '1.13',
    about: has('nameservers-of-one-family'),
    severity: 'warning',
    text: 'name servers in the machine config replace all others, including those of the other address family',
    before: 'List both IPv4 and IPv6 name servers if the node needs both.',
  },
  {
    version: '1.13',
    about: has('secured-volumes'),
    severity: 'notice',
    text: 'user volumes are mounted nosuid and nodev',
  },
  {
    version: '1.13.8',
    on: (_, to) => isRelease(to, '1.13.8'),
    about: ISCSI,
    severity: 'warning',
    text: 'iscsi-tools refuses the records that other releases have left in /var/lib/iscsi: no iSCSI or Longhorn volume attaches, even after a rollback (siderolabs/extensions#1182)',
    before: 'Use v1.13.9 or later, which reads both kinds of records.',
  },
  {
    version: '1.13.8',
    on: (from, to) => isRelease(from, '1.13.8') && compareVersions(to, from) < 0,
    about: ISCSI,
    severity: 'warning',
    text: 'iscsi-tools has written records into /var/lib/iscsi that older releases refuse: no iSCSI or Longhorn volume attaches there',
    before: 'Upgrade to v1.13.9 or later instead.',
  },
  {
    version: '1.13.8',
    on: (from, to) => compareVersions(from, '1.13.8') < 0 && compareVersions(to, '1.13.8') > 0,
    about: ISCSI,
    severity: 'notice',
    text: 'its iscsi-tools refuses the iSCSI records of other releases, so no volume attaches. This upgrade skips that release; never downgrade to it',
  },
  {
    version: '1.14',
    on: (from, to) => isRelease(from, '1.13.0') && isAtLeastMinor(to, '1.14'),
    about: KEEPS_ETCD,
    severity: 'warning',
    text: 'etcd 3.7 requires all members at 3.6.11 or later, and Talos 1.13.0 has 3.6.9',
    before: 'Upgrade to the newest 1.13 first.',
  },
  {
    version: '1.14',
    about: has('longhorn-leaves-folder'),
    severity: 'warning',
    text: 'Longhorn’s replicas stay in /var/lib/longhorn, on EPHEMERAL. Only a reinstalled node starts with the volume `longhorn` of the patch',
    before: 'To move them, add /var/mnt/longhorn as a disk in Longhorn, and evict the old one.',
  },
  {
    version: '1.14',
    about: has('etcd-metrics-on-client-port'),
    severity: 'notice',
    text: "etcd's /metrics and /health move from port 2379 to 2383",
    before: 'Update the scrape targets.',
  },
  {
    version: '1.14',
    about: has('etcd-client-port-guarded'),
    severity: 'warning',
    text: 'etcd also listens on port 2383, but the firewall rule for port 2379 does not cover it',
    before: 'Add port 2383 to the NetworkRuleConfig for port 2379.',
  },
  {
    version: '1.14',
    about: has('default-tls-version'),
    severity: 'notice',
    text: 'etcd and the API server accept TLS 1.3 only',
    before: 'Check old clients and monitoring.',
  },
  {
    version: '1.14',
    about: has('default-time-server'),
    severity: 'warning',
    text: 'the default time server is now queried over NTS. If TCP port 4460 is blocked or the router intercepts NTP, the node stalls at boot waiting for time sync',
    before:
      'Unless DHCP or the platform provides a time server, set one in `network.timeservers`, which uses plain NTP.',
  },
  {
    version: '1.14',
    about: has('dhcp-search-domains'),
    severity: 'warning',
    text: 'DHCP search domains apply to the node and every pod: if such a domain has a wildcard record, external names resolve to that record',
    before: 'If DHCP provides search domains, override them with `network.searchDomains`.',
  },
  {
    version: '1.14',
    about: has('secured-volumes'),
    severity: 'notice',
    text: 'the host mounts user, existing and external volumes noexec',
    before:
      'Ordinary pods still run programs from them. If a service of the host or a pod with `hostUsers: false` cannot, set `mount: {secure: false}` in the document of that volume.',
  },
  {
    version: '1.14',
    about: has('stock-installer'),
    severity: 'warning',
    text: 'the installer at ghcr.io is not published any more',
    before: 'Remove `image.installer`: Ichor then uses the installer from the Image Factory.',
  },
  {
    version: '1.14',
    about: has('flex-volumes'),
    severity: 'warning',
    text: '/usr/libexec/kubernetes, the directory of FlexVolume drivers, is gone: pods that mount it do not start',
    before: 'Calico needs `flexVolumePath: None` in its Installation.',
  },
  {
    version: '1.14',
    about: has('flannel'),
    severity: 'notice',
    text: "flannel uses nftables itself, once Talos's manifests are synced",
  },
  {
    version: '1.14',
    about: has('isolated-iscsi'),
    severity: 'warning',
    text: 'the in-tree iSCSI volume plugin fails with workload isolation, which the cluster file enables; CSI drivers work',
  },
  {
    version: '1.14',
    about: runs(/^multipath-tools$/),
    severity: 'warning',
    text: 'multipathd now waits for /etc/multipath.conf on the host; Ichor applies the EtcFileConfig for that file during the first boot',
    before: 'Also list the kernel module of the multipath path selector, such as dm_service_time.',
  },
  {
    version: '1.14',
    about: has('modules-on-demand'),
    severity: 'warning',
    text: 'the kernel no longer loads modules on demand, such as btrfs, nfsd or binfmt_misc',
    before: 'List them in the config; `ichor check` shows the patch.',
  },
  {
    version: '1.14',
    about: runs(/^mdadm$/),
    severity: 'notice',
    text: 'mdadm is now part of Talos, and the mdadm extension is empty',
  },
  {
    version: '1.14.9',
    about: has('tpm-data-volumes'),
    severity: 'notice',
    text: 'containerd and the kubelet wait for every volume with a TPM key, so a failed data disk keeps the whole node down',
  },
  {
    version: '1.15',
    about: runs(/^nvidia-container-toolkit-/),
    severity: 'warning',
    text: 'the NVIDIA extension has no container runtime any more: the GPU operator installs the toolkit through NRI, and a pod gets a GPU only by requesting nvidia.com/gpu',
    before: 'Remove `runtimeClassName: nvidia` from your pods, including those of Jobs and operators.',
  },
  {
    version: '1.15',
    about: runs(/^nvidia-open-gpu-kernel-modules-lts$/),
    severity: 'notice',
    text: 'the NVIDIA long-term driver goes from 580 to 620',
  },
  {
    version: '1.15',
    about: has('ipvs-without-modules'),
    severity: 'warning',
    text: 'the IPVS modules are no longer loaded, and kube-proxy runs in IPVS mode: Services stop working',
    before:
      'Switch kube-proxy to nftables, or load the kernel modules ip_vs, xt_ipvs and the module of your IPVS scheduler, such as ip_vs_rr.',
  },
  {
    version: '1.15',
    about: has('containerd-server-settings'),
    severity: 'warning',
    text: "containerd's config goes to version 4, which ignores the top-level sections [metrics], [grpc] and [ttrpc], and the address in [debug]",
    before: "Move these settings to containerd's server plugins.",
  },
  {
    version: '1.15',
    about: has('read-only-volumes'),
    severity: 'warning',
    text: 'a volume with `mount.readOnly` becomes read-only for pods too',
    before: 'Remove `readOnly` from a volume to which pods write.',
  },
  {
    version: '1.15',
    about: has('selinux-enforcing'),
    severity: 'warning',
    text: 'with SELinux enforcing, pods can no longer read /etc/kubernetes',
    before: 'Check the pods that mount this directory, such as compliance scanners.',
  },
  {
    version: '1.15',
    about: has('secure-boot'),
    severity: 'notice',
    text: 'Secure Boot images use the kernel lockdown mode integrity instead of confidentiality',
    before: 'To keep the stricter mode, add `lockdown=confidentiality` to `image.kernelArgs`.',
  },
  {
    version: '1.15',
    about: has('trustd-key-usage'),
    severity: 'warning',
    text: 'a worker with trustdCheckExtKeyUsage gets no API certificate from a 1.14 control plane',
    before: 'Upgrade all control planes before such a worker.',
  },
  {
    version: '1.15',
    about: has('default-image-gc'),
    severity: 'notice',
    text: 'the kubelet deletes unused images at 75 % disk usage, instead of 85 %',
  },
];

/** Returns the notes oldest first, or none if the version does not change. */
export function upgradeNotes(from: string, to: string, node: UpgradingNode): readonly UpgradeNote[] {
  if (compareVersions(from, to) === 0) return [];
  return CHANGES.filter(
    ({ version, on, about }) =>
      (on?.(from, to) ?? (!isAtLeastMinor(from, version) && isAtLeastMinor(to, version))) && about(node),
  ).map(({ on: _on, about: _about, ...note }) => note);
}

function isRelease(version: string, release: string): boolean {
  return compareVersions(version, release) === 0;
}
