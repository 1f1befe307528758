/**
 * Maps each cluster file key to the live fact that shows the key in effect, or to the reason why there is no such fact.
 * `docs/reference/read-backs.md` is generated from this table.
 */
import type { FactName } from './facts/observation.ts';
import type { READ_BACKS } from './read-back/compare.ts';

/** The name of a comparison in `compare.ts`, a node fact that a planner compares, or a cluster-wide field of the observation. */
export type Evidence = keyof typeof READ_BACKS | FactName | 'platform' | 'missingObjects';

export interface KeyReadBack {
  /** Space-separated key names, as in the reference. `power.*` covers that key and any nested keys without their own entry. */
  readonly keys: string;
  /** Empty if no live fact exists. */
  readonly evidence: readonly Evidence[];
  /** Describes what is compared, or why nothing can be. */
  readonly text: string;
  readonly notCompared?: string;
}

function entry(keys: string, evidence: readonly Evidence[], text: string, notCompared?: string): KeyReadBack {
  return { keys, evidence, text, notCompared };
}

function below(parent: string, keys: string): string {
  return keys.replaceAll(/\S+/g, `${parent}.$&`);
}

const LINKS = 'nodes.NAME.links[]';

export const KEY_READ_BACKS: readonly KeyReadBack[] = [
  entry('name', ['clusterName'], 'The cluster name that each control plane reports.'),
  entry('endpoint endpoint.url', ['endpoint'], 'The endpoint of each API server.'),
  entry('talos', ['talos'], 'The running version.'),
  entry(
    'kubernetes',
    ['kubernetesParts', 'kubernetesNode'],
    "The images of the running static pods, and each Node's kubelet version.",
  ),
  entry('secrets', ['bundleMatch'], 'The CAs and tokens that the nodes hold.'),
  entry('scheduling taints.*', ['taints', 'nodeDrift'], 'The taints of the Node.'),
  entry('labels', ['labels', 'nodeDrift'], 'The labels of the Node.'),
  entry('annotations', ['annotations', 'nodeDrift'], 'The annotations of the Node.'),
  entry('rebootMode', ['config', 'notInEffect'], 'The sysctl that disables kexec.'),
  entry(
    'certSANs',
    ['certificateNames'],
    'The names for which Talos issues the certificates of the Talos and Kubernetes APIs.',
  ),
  entry(
    'patches variables',
    ['config', 'notInEffect'],
    'The active config. Sysctls, the names of kubelet settings, and every setting of this table are also compared with what runs.',
    'The effect of other settings. A run waits for the restart that they need, or says that it has no report.',
  ),

  entry(
    `network.subnet nodes.NAME.address nodes.NAME.link nodes.NAME.links ${below(LINKS, 'name mac selector addresses')}`,
    ['address', 'links'],
    "The kernel's addresses, with their prefix lengths. Links are also checked before a config is sent.",
    'Which link has the address.',
  ),
  entry(`network.gateway nodes.NAME.gateway ${LINKS}.routes`, ['route'], "The kernel's routes.", 'Metric and table.'),
  entry(
    below(LINKS, 'mtu bond bridge vlans'),
    ['link'],
    "The kernel's links, their MTU and their ports.",
    'Options such as the mode of a bond.',
  ),
  entry(`${LINKS}.dhcp`, ['dhcp'], 'The DHCP client of the link.'),
  entry(`network.vip ${LINKS}.vip`, ['vip'], 'Each control plane is a candidate for the VIP, on a link that exists.'),
  entry('network.nameservers network.searchDomains nodes.NAME.nameservers', ['resolvers'], 'The resolver in use.'),
  entry('network.timeservers nodes.NAME.timeservers', ['timeServers'], 'The time servers in use.'),
  entry('nodes.NAME.hostname', ['hostname'], 'The hostname.'),
  entry('network.pods network.services', ['ranges'], 'The pod and Service ranges of the controller manager.'),
  entry('network.domain', ['domain'], 'The cluster domain of each kubelet.'),
  entry('network.kubeProxy', ['kubeProxy', 'missingObjects'], "Talos's manifest, and whether its objects exist."),
  entry('network.discovery', ['discovery'], 'Whether the client of the discovery service is switched on.'),
  entry('network.kubePrism.*', ['kubePrism'], "The port of Talos's load balancer."),
  entry('network.kubeSpan', ['kubeSpan'], 'Whether the KubeSpan controllers are switched on.'),
  entry('network.cni', ['platform', 'missingObjects'], 'The running CNI agent, and the objects of flannel.'),
  entry(
    'network.cni.urls',
    ['config', 'kubernetesNode'],
    'The active config, and that no Node waits for a CNI.',
    'The objects, except with `--confirm sync:manifests`.',
  ),

  entry('nodes.NAME.role', ['config', 'etcd'], 'The machine type, and membership in etcd.'),
  entry(below('nodes.NAME', 'mac uuid serial'), ['identity'], 'The hardware identity that the machine reports.'),
  entry('nodes.NAME.address.reserved nodes.NAME.address.unmanaged', ['addresses'], 'The addresses of the machine.'),
  entry('install install.disk.* install.device', ['systemDisk', 'disks'], 'The disk that Talos runs from.'),
  entry(
    `volumes ${below('volumes.NAME', 'kind size minSize maxSize grow disk filesystem encryption')}`,
    ['volumes'],
    'Phase, disk, size, file system and encryption of each volume.',
  ),
  entry(
    `hardware ${below('image', 'extensions kernelArgs schematic overlay.*')} ${below('features', 'nfs.* nvidia.* amd-gpu.gttGiB')}`,
    ['schematic', 'extensions', 'kernelArgs'],
    'Schematic, extensions and command line of the booted image.',
  ),
  entry(
    'image.installer',
    ['talos', 'extensions', 'kubernetesNode'],
    'Version and extensions. Talos does not report its installer, so Ichor compares its own record on the Node.',
    'A changed installer image that keeps its tag.',
  ),
  entry(
    'platform image.secureboot',
    ['config', 'bootMedium'],
    'The platform that Talos runs as, and whether the firmware enforces Secure Boot.',
  ),
  entry(
    'image.arch image.meta.* image.staticAddress',
    ['bootMedium', 'metaNetwork'],
    'The architecture, and the META keys.',
  ),
  entry(
    below(
      'proxmox',
      'node vmid cores sockets cpu numa memory balloon disk disks.* bridge vlan firewall mtu nics.* machine bios scsihw agent hostpci usb tpm onboot startup protection tags',
    ),
    ['virtualMachine'],
    "The VM's current and pending config in Proxmox VE.",
  ),

  entry(
    'features features.NAME.nodes',
    ['extensions', 'config', 'platform'],
    "The feature's extensions, settings and objects. Its health checks also run at the end of a run.",
  ),
  entry(
    below('features', 'tailscale.* cloudflared.* netbird.* newt.* zerotier.* nebula.* bird2.* nut-client.* lldpd.*'),
    ['extensionServices'],
    'The environment and files of the service.',
    'A key that is minted for each run.',
  ),
  entry('features.watchdog.timeout features.watchdog.device', ['watchdog'], 'The running watchdog timer.'),
  entry('features.registry-mirrors.mirrors', ['mirrors'], 'The mirrors that Talos gives containerd.'),
  entry('features.log-shipping.kernel', ['kernelLog'], 'The destinations of the kernel log.'),
  entry(
    below(
      'features',
      'kata-firecracker.* longhorn.* nvidia.default watchdog.driver registry-mirrors.auth log-shipping.services',
    ),
    ['config'],
    "The active config. The feature's health checks also run at the end of a run.",
    'Whether a registry accepts the login, or a log server receives the lines.',
  ),
  entry(
    `bootstrap.* gitops.* ${below('network.cni', 'cilium.* calico.* chart.* manifests')} ${below('features', 'NAME.install.* tailscale.operator kube-vip.* proxmox-csi.* amd-gpu.operator local-path.volume local-path.default etcd-backup.* volume-backup.*')}`,
    ['platform'],
    "The add-on's owner, its release's version and values, its objects and Secrets, and the age and readiness of its pods.",
    'Unavailable and ephemeral secrets, CRD schemas, and fields that somebody has added.',
  ),

  entry(
    'install.wipe proxmox.source proxmox.isoStorage',
    [],
    'These keys are used only during the install, and leave no trace.',
  ),
  entry(
    'proxmox.pool proxmox.storage',
    [],
    'These keys say where a new VM or disk is created. Either may be moved afterwards.',
  ),
  entry('image.factory', [], 'Every factory builds the same system from a schematic.'),
  entry('boot.*', [], "Talos cannot read the firmware's boot order or boot media that it has not booted."),
  entry(
    'extends ichor literal network image proxmox classes classes.NAME.extends nodes nodes.NAME.class',
    [],
    'These keys only group other keys, which have their own entries.',
  ),
  entry(
    `endpoint.outside nodes.NAME.dnsName accept.* limits.* gates.* keep.* chartLogins.* podImages.* power.* notes.* backup.* ${below('proxmox', 'url token tokenId fingerprint ca hostReserve')} gitops.argocd.checkout gitops.flux.checkout ${below('features', 'NAME.after tailscale.oauth tailscale.expires local-path.namespace')}`,
    [],
    'These keys configure Ichor itself, and set nothing in the cluster.',
  ),
];

/** The entry for this key, or else the `.*` entry of its nearest ancestor. */
export function readBackOfKey(key: string): KeyReadBack | undefined {
  const parts = key.replaceAll('[]', '').split('.');
  const names = [key, ...parts.map((_, index) => `${parts.slice(0, parts.length - index).join('.')}.*`)];
  return names.flatMap((name) => KEY_READ_BACKS.filter(({ keys }) => keys.split(' ').includes(name)))[0];
}
