/** Rules about features and GitOps. */
import type { RuleEntries } from './rule-entry.ts';

export const FEATURE_RULES = {
  'argocd-known-hosts': [
    'warning',
    'Argo CD cannot verify the SSH host key of the Git server.',
    'Set `credentials.knownHosts`.',
  ],
  'blockfile-scratch': [
    'error',
    "Firecracker's snapshotter does not work with these options or this Talos version.",
    "Follow the finding's hint.",
  ],
  'backup-job-store': [
    'warning',
    'talos-backup may be unable to upload to this object store.',
    'Use an endpoint that pods reach, or a later build of talos-backup.',
  ],
  'feature-install': [
    'error',
    'This feature has no add-on, or Ichor cannot install its add-on.',
    'Remove `install`, and install the add-on with GitOps.',
  ],
  'feature-option-invalid': ['error', 'An option of a feature is malformed.', "Follow the finding's hint."],
  'feature-option-missing': [
    'error',
    'A required option of a feature is missing.',
    '`ichor explain FEATURE` lists its options.',
  ],
  'feature-option-value': [
    'error',
    'An option of a feature has the wrong type or value.',
    '`ichor explain FEATURE` lists the values.',
  ],
  'feature-order': ['error', 'Features depend on each other in a cycle.', 'Remove one `after`.'],
  'flux-credentials': [
    'error',
    "The credentials do not fit the repository's URL.",
    'HTTPS takes `username` and `password`. SSH takes `sshKey` and `knownHosts`.',
  ],
  'flux-removes-cni': [
    'warning',
    'The CNI is installed from manifests. If a HelmRelease then fails to install over them, Flux removes the CNI.',
    "Follow the finding's hint, or install the CNI from its chart.",
  ],
  'flux-repository': [
    'error',
    'Flux needs a URL that begins with `https://`, `http://` or `ssh://`.',
    'Rewrite `repo`.',
  ],
  'flux-version': ['error', 'The newest Flux needs a newer Kubernetes.', 'Set `gitops.flux.version`.'],
  'addon-values': [
    'warning',
    'A value of an add-on contradicts the cluster file, Talos or another value.',
    "Follow the finding's hint.",
  ],
  'addon-values-nested': [
    'warning',
    'Values are nested under a key that the add-on does not have, as for an umbrella chart.',
    'Move them to the top level.',
  ],
  'cilium-api-address': [
    'warning',
    'Cilium reaches the API at the VIP or at one control plane, although KubePrism is on.',
    'Remove `k8sServiceHost` and `k8sServicePort`.',
  ],
  'cni-needs-crds': [
    'warning',
    "The CNI's values need CRDs that a new cluster lacks.",
    "Remove the values, or add the CRDs to Talos' `extraManifests`.",
  ],
  'gitops-cluster': [
    'warning',
    "The GitOps tool's default manifests do not fit this cluster, such as its DNS domain.",
    "Follow the finding's hint.",
  ],
  'gitops-tools': ['error', '`gitops` sets both Argo CD and Flux.', 'Keep one.'],
  'gitops-values': [
    'error',
    'Argo CD has `manifests`, and also `values`, `chart` or `repository`, which apply only to the chart.',
    'Keep one.',
  ],
  'kata-nested': [
    'notice',
    'Kata on a VM needs nested virtualization.',
    'Enable nested virtualization on the host, and use the CPU type `host`.',
  ],
  'local-path-volume': [
    'error',
    'local-path has no volume, so its data would fill the system disk.',
    'Declare a volume, and set the `volume` option to its name.',
  ],
  'logs-in-the-clear': [
    'notice',
    'Logs are shipped without encryption or authentication.',
    'Ship them only over a network that you trust.',
  ],
  'longhorn-needs-volume': [
    'error',
    'From Talos 1.14 on, Longhorn needs a user volume.',
    'Declare a volume named `longhorn`.',
  ],
  'longhorn-raw-volume': ['error', "Longhorn's v2 engine needs a raw volume.", 'Declare one with `kind: raw`.'],
  'mirror-without-endpoint': ['warning', 'A registry mirror has no endpoint.', 'Add one.'],
  'nebula-shared-identity': ['error', 'Several nodes would share one Nebula certificate.', 'Give each node its own.'],
  'netbird-identity-lost': [
    'warning',
    'On this Talos version, NetBird joins as a new peer at every boot.',
    'Use a reusable setup key, or Talos 1.13.',
  ],
  'newt-shared': [
    'warning',
    'Several nodes would use one Pangolin site, and only one can connect.',
    'Select one node with `nodes`.',
  ],
  'nv-default-rt': [
    'notice',
    'Every pod on the node uses the NVIDIA runtime.',
    'Unset `default` and reboot before you remove the feature.',
  ],
  'proxmox-csi-host': [
    'error',
    "The Proxmox CSI driver does not know a node's Proxmox host.",
    'Set `proxmox.node`, or exclude the node with `nodes`.',
  ],
  'proxmox-csi-url': ['error', 'The Proxmox CSI driver has no API URL.', 'Set the option `url`.'],
  'ts-accept-own': [
    'error',
    "Nodes accept routes and advertise the cluster's own networks, so cluster traffic would go through the tailnet.",
    'Remove `acceptRoutes`, or advertise other networks.',
  ],
  'ts-auth-once': [
    'warning',
    'The node logs in to Tailscale at every boot, which fails once the key expires.',
    'Remove `authOnce: false`.',
  ],
  'ts-hostname-shared': ['warning', 'Several nodes would have the same name in the tailnet.', 'Remove `hostname`.'],
  'ts-key-expires': [
    'warning or notice',
    'The Tailscale key has expired or expires soon.',
    'Create a new key, and update `expires`.',
  ],
  'ts-key-kind': [
    'error or warning',
    'The type of Tailscale key does not match the options. For example, an OAuth secret needs tags.',
    'Set `tags`, or use an auth key.',
  ],
  'ts-node-ip': ['warning', "A tailnet address may become the node's own address.", 'Set `network.subnet`.'],
  'ts-operator': ['error', "The Tailscale operator's options are incomplete.", 'Set `clientId` and `clientSecret`.'],
  'ts-routes-part': [
    'warning',
    "The advertised routes cover only a part of the cluster's networks.",
    'Set `routes: cluster`.',
  ],
  'unknown-feature': ['error', 'The catalogue has no such feature.', '`ichor explain features` lists them.'],
  'unknown-feature-option': ['error', 'The feature has no such option.', '`ichor explain FEATURE` lists its options.'],
  'unknown-volume': [
    'error',
    'A feature refers to a volume that the node does not have.',
    'Fix the name, or declare the volume.',
  ],
  'zerotier-shared-identity': ['error', 'Several nodes would share one ZeroTier identity.', 'Remove `identity`.'],
} as const satisfies RuleEntries;
