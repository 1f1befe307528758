/** Errors about patches, features and GitOps. */
import { document } from '../checked.ts';
import { BREAKS, CANNOT, REFUSED, RISK, type Rows } from './row.ts';

const PART = '{ machine: { files: [{ path: /etc/cri/conf.d/20-customization.part, op: create, content: "" }] } }';
const FILE = '{ machine: { files: [{ path: /var/a, op: create, content: a }] } }';
const SPACE = 'provisioning: { diskSelector: { match: disk.rotational }, minSize: 10GB }';
const CSI = 'tokenId: "a@pve!b", token: { env: T }, storage: lvm';
const MANIFEST = 'files: { a.yaml: "{ apiVersion: v1, kind: Namespace, metadata: { name: a } }" }';

function volume(name: string, kind = 'UserVolumeConfig'): string {
  return `patches: [${document(kind, `name: ${name}, ${SPACE}`)}]`;
}

export const CONFIG_ROWS: Rows = {
  'api-server-access': [
    BREAKS,
    `talos: v1.14.0, cp: { patches: [${document('KubeAuthenticationConfig', '$patch: delete')}] }`,
    `cp: { patches: [${document('KubeAuditPolicyConfig', '$patch: delete')}] }`,
  ],
  'list-entry-twice': [
    BREAKS,
    `cp: { patches: [${exempting('kube-system, storage')}] }`,
    `cp: { patches: [${exempting('storage')}] }`,
    'patches: [{ cluster: { apiServer: { extraArgs: { disable-admission-plugins: PodSecurity } } } }]',
  ],
  'argument-refused': [
    BREAKS,
    'patches: [{ machine: { kubelet: { extraArgs: { node-labels: node-role.kubernetes.io/a=b } } } }]',
    'patches: [{ machine: { kubelet: { extraArgs: { node-labels: node.kubernetes.io/a=b } } } }]',
  ],
  'cri-reserved': [BREAKS, `features: { spegel: true }, patches: [${PART}]`, 'features: null', 'talos: v1.14.1'],
  'duplicate-file': [
    BREAKS,
    `patches: [${PART}, ${PART}]`,
    `patches: [${FILE}, ${FILE}]`,
    'talos: v1.14.1',
    `patches: [${PART}, { machine: { files: { $patch: delete } } }, ${PART}]`,
  ],
  'empty-value': [
    RISK,
    `patches: [${document('ExtensionServiceConfig', 'name: tailscale, environment: [TS_AUTHKEY=]')}]`,
    `patches: [${document('ExtensionServiceConfig', 'name: tailscale, environment: [TS_ROUTES=]')}]`,
  ],
  'etcd-argument': [
    BREAKS,
    'cp: { patches: [{ cluster: { etcd: { extraArgs: { log-levl: warn } } } }] }',
    'cp: { patches: [{ cluster: { etcd: { extraArgs: { log-level: warn } } } }] }',
    'talos: v1.13.99',
  ],
  'file-operation': [BREAKS, 'patches: [{ machine: { files: [{ path: /var/a, content: a }] } }]', `patches: [${FILE}]`],
  'file-outside-var': [
    BREAKS,
    'patches: [{ machine: { files: [{ path: /etc/nfsmount.conf, op: create }] } }]',
    'patches: [{ machine: { files: [{ path: /etc/nfsmount.conf, op: overwrite }] } }]',
    'w: null, cp: { patches: [{ machine: { files: { $patch: delete } } }] }',
  ],
  'hostname-in-patch': [
    CANNOT,
    `w: { patches: [${document('HostnameConfig', 'auto: "off", hostname: x')}] }`,
    `w: { patches: [${document('HostnameConfig', 'hostname: w')}] }`,
    `w: { patches: [${document('HostnameConfig', 'hostname: W.example')}] }`,
    'w: { hostname: unmanaged }',
  ],
  'kubernetes-image-tag': [
    REFUSED,
    'patches: [{ machine: { kubelet: { image: "registry.example/kubelet:latest" } } }]',
    'patches: [{ machine: { kubelet: { image: "registry.example/kubelet:v1.34.3-fat" } } }]',
  ],
  'manifest-invalid': [CANNOT, 'network: { cni: { manifests: [a.yaml] } }, files: { a.yaml: "a: b" }', MANIFEST],
  'manifest-not-found': [CANNOT, 'network: { cni: { manifests: [a.yaml] } }', MANIFEST],
  'manifest-not-yaml': [
    CANNOT,
    'patches: [{ cluster: { inlineManifests: [{ name: a, contents: "a: [" }] } }]',
    'cp: { patches: [{ cluster: { inlineManifests: { $patch: delete } } }] }',
  ],
  'patch-encrypted': [
    CANNOT,
    'patches: ["@a.sops.yaml"], files: { a.sops.yaml: "sops: { mac: a }" }',
    'files: { a.sops.yaml: "machine: {}" }',
  ],
  'patch-refused': [REFUSED, 'patches: [[{ op: add, path: /machine/env, value: { A: b } }]]', 'talos: v1.11.5'],
  'patch-unknown-key': [
    REFUSED,
    'patches: [{ machine: { sysctl: { a.b: c } } }]',
    'patches: [{ machine: { sysctls: { a.b: c } } }]',
  ],
  'patch-unreadable': [
    CANNOT,
    'patches: ["@a.yaml"], files: { a.yaml: "machine: {" }',
    'files: { a.yaml: "machine: {}" }',
  ],
  'patch-without-at': [CANNOT, 'patches: [a.yaml], files: { a.yaml: "machine: {}" }', 'patches: ["@a.yaml"]'],
  'registry-tls-over-http': [
    BREAKS,
    `patches: [${document('RegistryTLSConfig', 'name: m.example, insecureSkipVerify: true')}], w: { patches: [${document('RegistryMirrorConfig', 'name: ghcr.io, endpoints: [{ url: "http://m.example" }]')}] }`,
    'patches: null',
  ],
  'talos-refuses': [REFUSED, 'patches: [{ machine: { network: { hostname: cp } } }], w: null', 'talos: v1.11.5'],
  'unresolved-placeholder': [
    BREAKS,
    'patches: [{ machine: { env: { A: "${B}" } } }], w: null',
    'variables: { B: { env: B } }',
    'cp: { patches: [{ machine: { env: { A: b } } }] }',
    'patches: [{ cluster: { inlineManifests: [{ name: a, contents: "a: ${BIN_PATH}\\n" }] } }]',
  ],
  'blockfile-scratch': [
    CANNOT,
    'features: { kata-firecracker: { snapshotter: devmapper, pool: thin } }',
    'talos: v1.14.1',
  ],
  'feature-install': [CANNOT, 'features: { etcd-backup: { install: true } }', 'features: { etcd-backup: true }'],
  'feature-option-invalid': [
    CANNOT,
    'features: { tailscale: { authKey: { env: A }, expires: soon } }',
    'features: { tailscale: { expires: 2020-01-01 } }',
  ],
  'feature-option-missing': [
    CANNOT,
    'features: { tailscale: true }',
    'features: { tailscale: { environment: { TS_AUTHKEY: { env: A } } } }',
  ],
  'feature-option-value': [CANNOT, 'features: { longhorn: { engine: v3 } }', 'features: { longhorn: { engine: v1 } }'],
  'feature-order': [CANNOT, 'features: { kata-firecracker: { after: scratch } }', volume('scratch')],
  'flux-credentials': [
    CANNOT,
    'gitops: { flux: { repo: "ssh://git@git.example/a" } }',
    'gitops: { flux: { repo: "https://git.example/a" } }',
  ],
  'flux-repository': [
    CANNOT,
    'gitops: { flux: { repo: "git@git.example:a" } }',
    'gitops: { flux: null, argocd: { repo: "git@git.example:a" } }',
  ],
  'flux-version': [CANNOT, 'kubernetes: v1.31.0, gitops: { flux: {} }', 'gitops: { flux: { version: 2.6.4 } }'],
  'gitops-tools': [CANNOT, 'gitops: { flux: {}, argocd: {} }', 'gitops: { flux: null }'],
  'bootstrap-item': [
    CANNOT,
    'bootstrap: { releases: [coredns] }',
    'gitops: { flux: { repo: "https://git.example/ops" } }',
  ],
  'gitops-values': [
    CANNOT,
    `gitops: { argocd: { manifests: [a.yaml], values: { a: b } } }, ${MANIFEST}`,
    'gitops: { argocd: { values: null } }',
  ],
  'local-path-volume': [
    RISK,
    'features: { local-path: { volume: data } }',
    volume('data'),
    `patches: [${document('UserVolumeConfig', 'name: data, volumeType: directory')}]`,
    'features: { local-path: true }',
  ],
  'longhorn-needs-volume': [
    CANNOT,
    `talos: v1.14.1, features: { longhorn: true }, patches: [${document('KubeletConfig', 'extraArgs: { v: "2" }')}]`,
    volume('longhorn'),
    'patches: [{ machine: { kubelet: { extraArgs: { v: "2" } } } }]',
  ],
  'longhorn-raw-volume': [CANNOT, 'features: { longhorn: { engine: v2 } }', volume('longhorn', 'RawVolumeConfig')],
  'nvidia-operator-old': [
    BREAKS,
    'talos: v1.15.0, features: { nvidia: { install: { version: v25.10.1 } } }',
    'talos: v1.14.1',
    'features: { nvidia: { install: { version: v26.3.1 } } }',
  ],
  'nebula-shared-identity': [
    RISK,
    'features: { nebula: { config: { env: A }, ca: { env: B }, cert: { env: C }, key: { env: D } } }',
    'w: { features: { nebula: { cert: { env: E }, key: { env: F } } } }',
  ],
  'proxmox-csi-host': [
    CANNOT,
    `features: { proxmox-csi: { ${CSI} } }`,
    'labels: { topology.kubernetes.io/zone: pve, topology.kubernetes.io/region: proxmox }',
  ],
  'proxmox-csi-url': [
    CANNOT,
    `proxmox: { node: pve }, features: { proxmox-csi: { ${CSI}, install: true } }`,
    'features: { proxmox-csi: { install: false } }',
  ],
  'ts-accept-own': [
    BREAKS,
    'features: { tailscale: { authKey: { env: A }, routes: cluster, acceptRoutes: true } }',
    'w: null',
    'features: { tailscale: { nodes: [w] } }',
  ],
  'ts-key-kind': [
    CANNOT,
    'features: { tailscale: { authKey: { env: A }, oauth: true } }',
    'features: { tailscale: { tags: ["tag:a"] } }',
    'features: { tailscale: { extraArgs: ["--advertise-tags=tag:a"] } }',
  ],
  'ts-operator': [
    CANNOT,
    'features: { tailscale: { authKey: { env: A }, install: true, operator: { clientId: a } } }',
    'features: { tailscale: { operator: { clientSecret: { env: B } } } }',
  ],
  'unknown-feature': [CANNOT, 'features: { longhorns: true }', 'features: { longhorns: false }'],
  'unknown-feature-option': [
    CANNOT,
    'features: { longhorn: { replicas: 2 } }',
    'features: { longhorn: { replicas: null, install: { values: { replicas: 2 } } } }',
  ],
  'unknown-volume': [CANNOT, 'features: { longhorn: { volume: data } }', volume('data')],
  'zerotier-shared-identity': [
    RISK,
    'features: { zerotier: { network: abc, identity: { env: A } } }',
    'w: { features: { zerotier: { identity: { env: B } } } }',
  ],
};

function exempting(namespaces: string): string {
  return `{ cluster: { apiServer: { admissionControl: [{ name: PodSecurity, configuration: { exemptions: { namespaces: [${namespaces}] } } }] } } }`;
}
