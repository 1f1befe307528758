/** Errors about the file, its nodes and their disks. */
import { document } from '../checked.ts';
import { BREAKS, CANNOT, REFUSED, RISK, type Rows } from './row.ts';

const VM = 'url: "https://pve.example:8006", token: { env: T }, node: pve, vmid: 301, memory: 8GiB, disk: 64GiB';
const UUID = '4c4c4544-0042-3510-8052-b4c04f4d4e32';

export const FILE_ROWS: Rows = {
  'class-circle': [
    CANNOT,
    'classes: { a: { extends: b }, b: { extends: a } }, w: { class: a }',
    'classes: { b: { extends: null } }',
  ],
  'duplicate-key': [CANNOT, 'tail: "name: other"', 'name: null'],
  'extends-circle': [
    CANNOT,
    'extends: a.yaml, files: { a.yaml: "extends: cluster.yaml" }',
    'files: { a.yaml: "name: a" }',
  ],
  'file-not-found': [CANNOT, 'patches: ["@a.yaml"]', 'files: { a.yaml: "" }'],
  'invalid-name': [
    CANNOT,
    'nodes: { "a b": { role: worker, platform: aws } }',
    'nodes: { "a b": null, a.b: { role: worker, platform: aws } }',
  ],
  'invalid-value': [CANNOT, 'talos: newest', 'talos: 1.13.9'],
  'invisible-character': [CANNOT, 'tail: "scheduling: true\\u00a0"', 'tail: "scheduling: true # a\\u00a0b"'],
  'missing-key': [CANNOT, 'name: null', 'extends: a.yaml, files: { a.yaml: "name: a" }'],
  'other-file': [
    CANNOT,
    'files: { cluster.yaml: "{ version: v1alpha1, machine: { type: worker }, cluster: {} }" }',
    'patches: ["@a.yaml"], files: { cluster.yaml: null, a.yaml: "{ version: v1alpha1, machine: {} }" }',
  ],
  'reference-in-values': [
    CANNOT,
    'gitops: { argocd: { values: { password: { env: A } } } }',
    'gitops: { argocd: { values: { password: null, source: { env: A } } } }',
  ],
  'secret-as-text': [
    RISK,
    'features: { tailscale: { authKey: abc } }',
    'features: { tailscale: { authKey: { env: A } } }',
  ],
  'set-and-appended': [
    CANNOT,
    'w: { hardware: [intel], hardware+: [qemu] }',
    'hardware: [intel], w: { hardware: null }',
  ],
  'unknown-class': [CANNOT, 'w: { class: a }', 'classes: { a: {} }'],
  'unknown-key': [CANNOT, 'schedule: true', 'schedule: null, scheduling: true'],
  'yaml-syntax': [CANNOT, 'tail: "labels: {"', 'tail: "labels: {}"'],
  'boot-persistent-medium': [CANNOT, 'boot: { primary: usb, persistent: true }', 'boot: { primary: http }'],
  'canary-unknown': [CANNOT, 'limits: { canary: x }', 'limits: { canary: cp }'],
  'wave-nodes': [CANNOT, 'limits: { waves: [{ nodes: [x] }] }', 'limits: { waves: [{ labels: { rack: empty } }] }'],
  'duplicate-mac': [RISK, 'w: { mac: "00:23:24:00:00:01" }', 'w: { mac: "00:23:24:00:00:02" }'],
  'duplicate-serial': [RISK, 'cp: { serial: X7K2 }, w: { serial: X7K2, mac: null }', 'w: { mac: "00:23:24:00:00:02" }'],
  'duplicate-uuid': [RISK, `cp: { uuid: ${UUID} }, w: { uuid: ${UUID}, mac: null }`, 'w: { mac: "00:23:24:00:00:02" }'],
  'duplicate-vmid': [
    RISK,
    'cp: { proxmox: { vmid: 301, node: a } }, w: { proxmox: { vmid: 301 } }',
    'w: { proxmox: { node: b } }',
  ],
  'shared-identity': [RISK, 'w: { mac: null, serial: Default string }', 'w: { mac: "00:23:24:00:00:02" }'],
  'guest-agent': [BREAKS, 'w: { hardware: [qemu], proxmox: { agent: false } }', 'w: { proxmox: { agent: null } }'],
  'label-form': [REFUSED, 'labels: { a: "b c" }', 'labels: { a: "" }, annotations: { a: "b c" }'],
  'missing-role': [CANNOT, 'w: { role: null }', 'classes: { a: { role: worker } }, w: { class: a }'],
  'no-control-plane': [BREAKS, 'cp: { role: worker }', 'cp: { role: controlplane }, w: null'],
  'unknown-node': [CANNOT, 'features: { longhorn: { nodes: [x] } }', 'features: { longhorn: { nodes: [w] } }'],
  'vm-balloon': [CANNOT, `w: { proxmox: { ${VM}, balloon: 9GiB } }`, 'w: { proxmox: { balloon: 8GiB } }'],
  'vm-cpu': [BREAKS, `w: { proxmox: { ${VM}, cpu: kvm64 } }`, 'w: { proxmox: { url: null } }'],
  'vm-nic-mac': [
    CANNOT,
    `w: { proxmox: { ${VM}, nics: [{ bridge: vmbr1, mac: "03:00:00:00:01:11" }] } }`,
    'w: { proxmox: { nics: [{ bridge: vmbr1, mac: "02:00:00:00:01:11" }] } }',
  ],
  'vm-incomplete': [
    CANNOT,
    'w: { proxmox: { url: "https://pve.example:8006", vmid: 301 } }',
    'w: { proxmox: { url: null } }',
  ],
  'vm-memory': [BREAKS, 'cp: { proxmox: { memory: 512MiB } }', 'cp: { proxmox: { memory: 2000MiB } }'],
  'vm-platform': [CANNOT, `w: { platform: aws, proxmox: { ${VM} } }`, 'w: { platform: metal }'],
  'vm-secureboot': [
    BREAKS,
    'w: { image: { secureboot: true }, proxmox: { bios: seabios } }',
    'w: { proxmox: { bios: null } }',
  ],
  'power-shared': [
    RISK,
    'power: { shelly: { address: 10.0.4.9 } }',
    'w: { power: { shelly: { address: 10.0.4.9, outlet: 2 } } }',
  ],
  'disk-key': [
    BREAKS,
    'volumes: { STATE: { encryption: { provider: luks2, keys: [{ slot: 0, tpm: {} }] } } }',
    'image: { secureboot: true }',
  ],
  'install-disk-expression': [
    REFUSED,
    'w: { install: { disk: { serial: null, match: "!disk.rotational" } } }',
    'talos: v1.14.1',
  ],
  'install-disk-has-data': [
    RISK,
    'w: { install: { disk: /dev/sdb }, patches: [{ machine: { disks: [{ device: /dev/sdb, partitions: [{ mountpoint: /var/mnt/a }] }] } }] }',
    'w: { install: { disk: /dev/sda }, patches: [{ machine: { disks: [{ device: /dev/sdb, partitions: [{ mountpoint: /var/mnt/a }] }] } }] }',
  ],
  'install-disk-never': [
    BREAKS,
    'talos: v1.14.1, w: { install: { disk: { serial: null, match: disk.transport == "scsi" } } }',
    'w: { install: { disk: { match: disk.transport == "sata" } } }',
  ],
  'install-disk-twice': [RISK, 'w: { install: { device: /dev/sda } }', 'w: { install: { disk: null } }'],
  'install-disk-too-small': [BREAKS, 'w: { proxmox: { disk: 2GiB } }', 'w: { proxmox: { disk: 8GiB } }'],
  'nowhere-to-install': [
    REFUSED,
    'w: { install: null }',
    'w: { patches: [{ machine: { install: { disk: /dev/sda } } }] }',
    'w: { platform: nocloud }',
  ],
  'volume-size-twice': [
    CANNOT,
    'volumes: { a: { disk: nvme, size: 1GB, maxSize: 2GB } }',
    'volumes: { a: { size: null } }',
  ],
  'volume-sizes-crossed': [
    REFUSED,
    'volumes: { a: { disk: nvme, minSize: 3GB, maxSize: 2GB } }',
    'volumes: { a: { minSize: 2GB } }',
  ],
  'volume-without-disk': [
    REFUSED,
    'volumes: { a: { size: 1GB } }',
    `patches: [${document('UserVolumeConfig', 'name: a, provisioning: { diskSelector: { match: disk.rotational } }')}]`,
  ],
  'ephemeral-takes-all': [
    CANNOT,
    'w: { proxmox: { disk: 64GiB } }, volumes: { a: { disk: system, size: 1GB } }',
    `patches: [${document('VolumeConfig', 'name: EPHEMERAL, provisioning: { maxSize: 50GB }')}]`,
  ],
  'disk-over-committed': [
    CANNOT,
    'w: { proxmox: { disk: 64GiB } }, volumes: { EPHEMERAL: { maxSize: 50GB }, a: { disk: system, size: 50GB } }',
    'volumes: { a: { size: null, maxSize: 50GB } }',
  ],
};
