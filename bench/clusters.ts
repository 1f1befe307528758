/** The clusters that rendering is measured with, each written for Ichor, topf and talhelper so that all do the same work. */
import { migrateConfig } from '../src/talos/migrate/migrate.ts';

/** The versions of a cluster. talhelper is archived, and does not know the config format of Talos 1.14 and later. */
export interface Release {
  readonly talos: string;
  readonly kubernetes: string;
  /** Rewrites a patch as the users of that release write it. */
  patch(text: string): string;
}

export const NEWEST_RELEASE: Release = {
  talos: 'v1.15.0',
  kubernetes: 'v1.38.0',
  patch: (text) => migrateConfig(text, { from: 'v1.13', to: 'v1.15' }).text,
};

export const TALHELPER_RELEASE: Release = { talos: 'v1.13.9', kubernetes: 'v1.36.3', patch: (text) => text };

/** The contents of a project's files, by path. */
export type ProjectFiles = Readonly<Record<string, string>>;

/** Each method takes the number of nodes, of which the first three are control planes. */
export interface BenchCluster {
  readonly name: string;
  /** `cluster.yaml`. */
  ichor(size: number, release?: Release): string;
  topf(size: number): ProjectFiles;
  talhelper(size: number): ProjectFiles;
}

const SHARED_PATCH = `machine:
  sysctls:
    vm.max_map_count: "262144"
`;

/** Nothing but names, addresses, disks and one patch for all. */
export const sparse: BenchCluster = {
  name: 'sparse',
  ichor: (size, release = NEWEST_RELEASE) => `${ichorHead(release)}nodes:
${each(size, (index) => `  node-${index}: { role: ${roleOf(index, size)}, platform: metal, address: ${addressOf(index)}, mac: "${macOf(index)}", install: { disk: { serial: S${index} } } }`)}
patches:
${ichorPatches([SHARED_PATCH], release, 2)}
`,
  topf: (size) => ({ ...topfProject(size), ...topfPatches('all', [SHARED_PATCH]) }),
  talhelper: (size) => ({
    'talconfig.yaml': `${talhelperHead()}nodes:
${each(size, (index) => talhelperNode(index, size))}
patches:
${textPatches([SHARED_PATCH], 2)}
`,
  }),
};

/**
 * As homelabs keep theirs (the patches are of the kinds that public talhelper repositories have most): five patches for all nodes, five for
 * control planes, two for workers, one of each node's own, and system extensions for everybody.
 */
export const patched: BenchCluster = {
  name: 'patched',
  ichor: (size, release = NEWEST_RELEASE) => `${ichorHead(release)}image: { extensions: [${EXTENSIONS.join(', ')}] }
classes:
  control-plane:
    role: controlplane
    patches:
${ichorPatches(CONTROL_PLANE_PATCHES, release, 6)}
  worker:
    role: worker
    patches:
${ichorPatches(WORKER_PATCHES, release, 6)}
nodes:
${each(
  size,
  (index) => `  node-${index}:
    class: ${roleOf(index, size) === 'worker' ? 'worker' : 'control-plane'}
    address: ${addressOf(index)}
    mac: "${macOf(index)}"
    install: { disk: { serial: S${index} } }
    labels: { topology.kubernetes.io/zone: ${zoneOf(index)} }
    patches:
${ichorPatches([ownPatch(index)], release, 6)}`,
)}
patches:
${ichorPatches(GLOBAL_PATCHES, release, 2)}
`,
  topf: (size) => ({
    ...topfProject(size, 'schematicId: "@schematic.yaml"\n'),
    'schematic.yaml': schematic(),
    'all/01-zone.yaml.tpl': TOPF_ZONE,
    ...topfPatches('all', GLOBAL_PATCHES),
    ...topfPatches('control-plane', CONTROL_PLANE_PATCHES),
    ...topfPatches('worker', WORKER_PATCHES),
    ...Object.assign(
      {},
      ...Array.from({ length: size }, (_, index) => topfPatches(`node/node-${index}`, [ownPatch(index)])),
    ),
  }),
  talhelper: (size) => ({
    'talconfig.yaml': `${talhelperHead()}nodes:
${each(
  size,
  (index) => `${talhelperNode(index, size)}
    nodeLabels: { topology.kubernetes.io/zone: ${zoneOf(index)} }
    patches:
${textPatches([ownPatch(index)], 6)}`,
)}
patches:
${textPatches(GLOBAL_PATCHES, 2)}
controlPlane:
  schematic: &image ${schematic()}
  patches:
${textPatches(CONTROL_PLANE_PATCHES, 4)}
worker:
  schematic: *image
  patches:
${textPatches(WORKER_PATCHES, 4)}
`,
  }),
};

const EXTENSIONS = ['i915', 'intel-ucode', 'iscsi-tools', 'util-linux-tools'];

const GLOBAL_PATCHES = [
  `machine:
  sysctls:
    fs.inotify.max_user_watches: "1048576"
    fs.inotify.max_user_instances: "8192"
    net.core.rmem_max: "67108864"
    net.core.wmem_max: "67108864"
`,
  `machine:
  kubelet:
    extraConfig:
      serializeImagePulls: false
      maxPods: 200
    extraArgs:
      rotate-server-certificates: "true"
`,
  `machine:
  registries:
    mirrors:
      docker.io:
        endpoints: [https://mirror.example.org]
`,
  `machine:
  files:
    - path: /etc/cri/conf.d/20-customization.part
      op: create
      content: |
        [plugins."io.containerd.cri.v1.images"]
          discard_unpacked_layers = false
`,
  `cluster:
  network:
    cni:
      name: none
`,
];

const CONTROL_PLANE_PATCHES = [
  `machine:
  features:
    kubernetesTalosAPIAccess:
      enabled: true
      allowedRoles: [os:admin]
      allowedKubernetesNamespaces: [system-upgrade]
`,
  `cluster:
  allowSchedulingOnControlPlanes: true
  proxy:
    disabled: true
`,
  `cluster:
  apiServer:
    extraArgs:
      feature-gates: MutatingAdmissionPolicy=true
      runtime-config: admissionregistration.k8s.io/v1beta1=true
`,
  `cluster:
  controllerManager:
    extraArgs:
      bind-address: 0.0.0.0
  scheduler:
    extraArgs:
      bind-address: 0.0.0.0
`,
  `cluster:
  etcd:
    extraArgs:
      listen-metrics-urls: http://0.0.0.0:2381
    advertisedSubnets: [10.20.0.0/16]
`,
];

const WORKER_PATCHES = [
  `machine:
  kernel:
    modules:
      - name: nbd
      - name: iscsi_tcp
`,
  `machine:
  sysctls:
    vm.nr_hugepages: "1024"
`,
];

function ownPatch(index: number): string {
  return `machine:
  nodeAnnotations:
    example.org/asset: "A${index}"
`;
}

function schematic(): string {
  const extensions = EXTENSIONS.map((name) => `siderolabs/${name}`).join(', ');
  return `{ customization: { systemExtensions: { officialExtensions: [${extensions}] } } }`;
}

/** Written as YAML in place, a document to each item. */
function ichorPatches(patches: readonly string[], release: Release, indent: number): string {
  const documents = patches.flatMap((patch) => release.patch(patch).split(/^---\n/m));
  return documents.map((document) => listItem(document.trimEnd().split('\n'), indent)).join('\n');
}

/** talhelper takes patches as texts. */
function textPatches(patches: readonly string[], indent: number): string {
  return patches.map((patch) => listItem(['|-', ...patch.trimEnd().split('\n')], indent)).join('\n');
}

function topfPatches(directory: string, patches: readonly string[]): ProjectFiles {
  return Object.fromEntries(
    patches.map((patch, index) => [`${directory}/1${index}.yaml`, NEWEST_RELEASE.patch(patch)]),
  );
}

function listItem([first = '', ...rest]: readonly string[], indent: number): string {
  const pad = ' '.repeat(indent);
  return [`${pad}- ${first}`, ...rest.map((line) => `${pad}  ${line}`)].join('\n');
}

function ichorHead({ talos, kubernetes }: Release): string {
  return `ichor: 1
name: bench
endpoint: https://${addressOf(0)}:6443
talos: ${talos}
kubernetes: ${kubernetes}
secrets: secrets.yaml
network: { subnet: 10.20.0.0/16, gateway: 10.20.0.1, nameservers: [1.1.1.1], timeservers: [time.cloudflare.com], pods: 10.64.0.0/12 }
`;
}

function topfProject(size: number, moreFields = ''): ProjectFiles {
  const node = (index: number): string => `  - host: node-${index}
    ip: ${addressOf(index)}
    role: ${roleOf(index, size) === 'worker' ? 'worker' : 'control-plane'}
    data: { mac: "${macOf(index)}", serial: S${index}, zone: ${zoneOf(index)} }`;

  return {
    'topf.yaml': `clusterName: bench
clusterEndpoint: https://${addressOf(0)}:6443
talosVersion: ${NEWEST_RELEASE.talos}
kubernetesVersion: ${NEWEST_RELEASE.kubernetes}
${moreFields}nodes:
${each(size, node)}
`,
    'all/00-node.yaml.tpl': TOPF_NODE,
  };
}

/** topf has no keys for what Ichor's file says of each node, so its users write a template. */
const TOPF_NODE = `apiVersion: v1alpha1
kind: HostnameConfig
auto: "off"
hostname: {{ .Node.Host }}
---
apiVersion: v1alpha1
kind: UnattendedInstallConfig
provisioning:
  diskSelector:
    match: disk.serial == "{{ .Node.Data.serial }}"
---
apiVersion: v1alpha1
kind: LinkAliasConfig
name: net0
selector:
  match: mac(link.permanent_addr) == "{{ .Node.Data.mac }}"
---
apiVersion: v1alpha1
kind: LinkConfig
name: net0
addresses: [{ address: {{ .Node.IP }}/16 }]
routes: [{ gateway: 10.20.0.1 }]
---
apiVersion: v1alpha1
kind: ResolverConfig
nameservers: [{ address: 1.1.1.1 }]
---
apiVersion: v1alpha1
kind: TimeSyncConfig
ntp: { servers: [time.cloudflare.com] }
---
apiVersion: v1alpha1
kind: KubeNetworkConfig
podSubnets: [10.64.0.0/12]
`;

const TOPF_ZONE = `apiVersion: v1alpha1
kind: KubeNodeConfig
labels: { topology.kubernetes.io/zone: {{ .Node.Data.zone }} }
`;

function talhelperHead(): string {
  return `clusterName: bench
endpoint: https://${addressOf(0)}:6443
talosVersion: ${TALHELPER_RELEASE.talos}
kubernetesVersion: ${TALHELPER_RELEASE.kubernetes}
clusterPodNets: [10.64.0.0/12]
`;
}

function talhelperNode(index: number, size: number): string {
  return `  - hostname: node-${index}
    ipAddress: ${addressOf(index)}
    controlPlane: ${roleOf(index, size) === 'controlplane'}
    installDiskSelector: { serial: S${index} }
    nameservers: [1.1.1.1]
    networkInterfaces:
      - deviceSelector: { hardwareAddr: "${macOf(index)}" }
        addresses: [${addressOf(index)}/16]
        routes: [{ network: 0.0.0.0/0, gateway: 10.20.0.1 }]
        dhcp: false`;
}

function each(size: number, text: (index: number) => string): string {
  return Array.from({ length: size }, (_, index) => text(index)).join('\n');
}

function roleOf(index: number, size: number): 'controlplane' | 'worker' {
  return index < 3 && (size > 2 || index < 1) ? 'controlplane' : 'worker';
}

function zoneOf(index: number): string {
  return `rack-${index % 20}`;
}

function addressOf(index: number): string {
  return `10.20.${Math.floor((index + 10) / 250)}.${((index + 10) % 250) + 1}`;
}

function macOf(index: number): string {
  return `00:23:24:00:${Math.floor(index / 256)
    .toString(16)
    .padStart(2, '0')}:${(index % 256).toString(16).padStart(2, '0')}`;
}
