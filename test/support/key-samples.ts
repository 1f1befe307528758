/** For the walk over all keys of the cluster file: two values for each key, and what has to be in the file for it to count. */

const HEX = ['a', 'b'] as const;
const ADDRESSES = '[10.0.4.50, 10.0.4.51]';
const MACS = '["00:23:24:00:00:50", "00:23:24:00:00:51"]';
const FILES = '[one.yaml, two.yaml]';

/** YAML lists of two, by the end of the path; the first that fits counts. Other keys get their first two choices, or `one` and `two`. */
export const SAMPLES: readonly (readonly [RegExp, string])[] = [
  [/\.dnsName$/, '[one.lan, two.lan]'],
  [/object\.apiVersion$/, '[v1, apps/v1]'],
  [/^ichor$/, '[1, 2]'],
  [/edgeIpVersion$/, '["4", "6"]'],
  [/\.routes$/, '[10.1.0.0/16, 10.2.0.0/16]'],
  [/tailscale\.tags$/, '["tag:one", "tag:two"]'],
  [/expires$/, '["2030-01-01", "2031-01-01"]'],
  [
    /tailscale\.operator$/,
    '[{ clientId: one, clientSecret: { env: S } }, { clientId: two, clientSecret: { env: S } }]',
  ],
  [/\.mirrors$/, '[{ docker.io: ["https://one.lan"] }, { docker.io: ["https://two.lan"] }]'],
  [
    /\.auth$/,
    '[{ one.lan: { username: one, password: { env: P } } }, { one.lan: { username: two, password: { env: P } } }]',
  ],
  [/cipherSuite$/, '[3, 17]'],
  [/overlay\.name$/, '[rpi_generic, rpi_5]'],
  [/^backup\.retention/, '[1, 2]'],
  [/etcd-backup\.schedule$/, '["@hourly", "@daily"]'],
  [/^backup\.(maxAge|every)/, '[1d, 2d]'],
  [/^backup\.recipients/, '[age1one, age1two]'],
  [/(timeout|offTime|bootTimeout)$/, '[5m, 6m]'],
  [/(outlet|minWatts)$/, '[2, 3]'],
  [/log-shipping/, '["tcp://10.0.9.5:1", "tcp://10.0.9.5:2"]'],
  [/\.ups$/, '[one@10.0.9.5, two@10.0.9.5]'],
  [/nfs\.server$/, '[true, false]'],
  [/^extends/, '[base-one.yaml, base-two.yaml]'],
  [/^endpoint(\.url)?$/, '["https://10.0.4.100:6443", "https://10.0.4.101:6443"]'],
  [/media\.talos$/, '[v1.14.0, v1.14.1]'],
  [/talos$/, '[v1.13.8, v1.13.9]'],
  [/kubernetes$/, '[v1.34.1, v1.34.2]'],
  [/^network\.subnet$/, '[10.0.4.0/24, 10.0.4.0/23]'],
  [/^network\.(pods|services)/, '[10.42.0.0/16, 10.43.0.0/16]'],
  [/(gateway|nameservers\.0|vip|address(\.\w+)?|broadcast)$/, ADDRESSES],
  [/^network\.cni$/, '[flannel, cilium]'],
  [/(urls\.0|repo|repository|\.http|server|url|Server|Url|endpoint)$/, '["https://one.lan", "https://two.lan"]'],
  [/(manifests\.0|values(\.0)?)$/, FILES],
  [/\.version$/, '["1.19.0", "1.19.1"]'],
  [/(port|mtu|vmid|vlan)$/, '[1400, 1401]'],
  [/(maxUnavailable|cores|sockets)$/, '[1, 2]'],
  [/(canary|nodes\.0)$/, '[cp-1, w-1]'],
  [/hours$/, '["01:00-02:00", "02:00-03:00"]'],
  [/timezone$/, '[UTC, Europe/Berlin]'],
  [/platform$/, '[metal, nocloud]'],
  [/hardware\.0$/, '[intel, amd]'],
  [/disk\.size$/, '[">= 100GB", ">= 200GB"]'],
  [/disk\.match$/, '["disk.size > 1u", "disk.size > 2u"]'],
  [/(disk\.name|install\.device)$/, '[/dev/sda, /dev/sdb]'],
  [/proxmox\.(disk|memory)$|[sS]ize$/, '[40GiB, 50GiB]'],
  [/(balloon|hostReserve)$/, '[1GiB, 2GiB]'],
  [/hostpci\.0$/, '[{ mapping: one }, { mapping: two }]'],
  [/meta\.0\.key$/, '[12, 13]'],
  [/\.disk$/, '[nvme, ssd]'],
  [/extensions\.0$/, '[amd-ucode, intel-ucode]'],
  [/schematic$|fingerprint$/, JSON.stringify(HEX.map((digit) => digit.repeat(64)))],
  [/uuid$/, JSON.stringify(HEX.map((digit) => `4c4c4544-0042-3510-8052-${digit.repeat(12)}`))],
  [/installer$/, '["one.lan/a:v1.13.9", "two.lan/a:v1.13.9"]'],
  [
    /encryption$/,
    '[{ provider: luks2, keys: [{ slot: 0, nodeID: {} }] }, { provider: luks2, keys: [{ slot: 1, nodeID: {} }] }]',
  ],
  [/taints\.\*$/, '[NoSchedule, NoExecute]'],
  [/tokenId$/, '["a@pve!one", "a@pve!two"]'],
  [/patches\.0$/, '["machine: { sysctls: { a.b: one } }", "machine: { sysctls: { a.b: two } }"]'],
  [/mac(\.0)?$/, MACS],
  [/links\.0\.selector$/, '[{ driver: igc }, { driver: e1000 }]'],
  [/links\.0\.addresses\.0$/, '[10.0.5.1/24, 10.0.5.2/24]'],
  [/routes\.0$/, '[{ network: 10.1.0.0/16, gateway: 10.0.5.9 }, { network: 10.2.0.0/16, gateway: 10.0.5.9 }]'],
  [/bond$/, '[{ interfaces: [eno3], mode: active-backup }, { interfaces: [eno4], mode: active-backup }]'],
  [/bridge$(?<!proxmox\..*)/, '[{ interfaces: [eno3] }, { interfaces: [eno4] }]'],
  [/vlans\.0$/, '[{ vlanId: 4, dhcp: true }, { vlanId: 5, dhcp: true }]'],
  [/\.hostname$/, '[unmanaged, null]'],
  [/\.after$/, '[data, null]'],
  [/install\.chart$/, '["oci://one.lan/a", "oci://two.lan/a"]'],
  [/^keep\.secrets/, '[a/one, a/two]'],
  [/^keep\.file/, FILES],
  [/^literal/, '["${ONE}", "${TWO}"]'],
];

const node = (keys: string, name = 'w-1'): string => `nodes: { ${name}: { ${keys} } }`;
const VM = 'url: "https://pve.lan", token: { env: T }, node: pve, vmid: 100, memory: 8GiB, disk: 100GiB';
const WINDOWS = 'windows: [{ hours: "03:00-04:00", timezone: UTC }]';
const GIT = 'repo: "https://git.lan/ops", credentials: { username: me, password: { env: P } }';
const SSH =
  'repo: "ssh://git@git.lan/ops", credentials: { username: null, password: null, sshKey: { env: K }, knownHosts: "git.lan ssh-ed25519 AAAA" }';

/** YAML that is merged into the file, by the path; all that fit count. */
export const SETTINGS: readonly (readonly [RegExp, string])[] = [
  [/^endpoint\./, 'endpoint: { url: "https://10.0.4.100:6443" }'],
  [/^endpoint\.outside/, 'endpoint: { url: "https://lb.lan:6443" }'],
  [/^network\.vip/, 'endpoint: "https://10.0.4.101:6443"'],
  [/^network\.kubeProxy/, 'network: { cni: none }'],
  [/^network\.cni\.chart/, 'network: { cni: { chart: { name: own, repository: "https://charts.lan" } } }'],
  [/^accept/, 'accept: [{ rule: no-identity, reason: known }]'],
  [/^limits\.(windows|upgradeOnly)/, `limits: { ${WINDOWS} }`],
  [/^limits\.waves\.0\.windows/, `limits: { waves: [{ nodes: [w-1], ${WINDOWS} }] }`],
  [/^limits\.waves\.0\.labels/, 'nodes: { cp-1: { labels: { data: two } }, w-1: { labels: { data: one } } }'],
  [/^gates\.\*\.object/, 'gates: { data: { object: { apiVersion: v1, kind: Node, condition: Ready } } }'],
  [/^gates\.\*(?!\.http|\.object)/, 'gates: { data: { command: [check] } }'],
  [/\.install\.(disk|device)/, node('install: { disk: null }')],
  [/\.install\.disk\.match/, node('talos: v1.14.1')],
  [/\.overlay/, node('image: { arch: arm64, overlay: { name: rpi_generic, image: siderolabs/sbc-raspberrypi } }')],
  [/\.volumes|\.after/, node('volumes: { data: { disk: nvme, minSize: 1GiB } }')],
  [/\.volumes\.\*\.size/, node('volumes: { data: { minSize: null } }')],
  [/^features.*\.after/, 'volumes: { data: { disk: nvme, minSize: 1GiB } }'],
  [/\.taints\.\*\./, node('taints: { data: { effect: NoSchedule } }')],
  [/\.boot\.persistent/, node('boot: { primary: pxe }')],
  [/\.boot\.media/, node('boot: { primary: usb }')],
  [/\.image\.meta/, node('image: { meta: [{ key: 12, value: a }] }')],
  [/\.proxmox/, node(`platform: nocloud, proxmox: { ${VM} }`)],
  [/\.proxmox\.nics/, node('proxmox: { nics: [{ bridge: vmbr1 }] }')],
  [/\.proxmox\.disks/, node('proxmox: { disks: [{ size: 10GiB }] }')],
  ...['redfish', 'ipmi', 'pikvm', 'amt', 'shelly', 'tasmota'].flatMap((kind): (readonly [RegExp, string])[] => [
    [new RegExp(`power.${kind}`), node(`power: { ${kind}: { address: bmc } }`)],
    [
      new RegExp(`${kind}.credentials.`),
      node(`power: { ${kind}: { credentials: { username: a, password: { env: P } } } }`),
    ],
  ]),
  [/\.class$|^classes\.\*\.extends/, 'classes: { one: { labels: { a: one } }, two: { labels: { a: two } }, data: {} }'],
  [/^classes\.\*\.extends/, node('class: data')],
  [/\.links/, node('links: [{ name: net1, addresses: [10.0.5.5/24] }]')],
  [/\.links\.0\.vip/, node('role: controlplane, links: [{ addresses: [10.0.4.49/24] }]')],
  [/^features\.\*\./, 'features: { metrics-server: { install: {} } }'],
  [/\.features\.\*\./, node('features: { metrics-server: { install: {} } }')],
  [
    /^features.*\.(values|repository)/,
    'features: { metrics-server: { install: { chart: own, repository: "https://charts.lan" } } }',
  ],
  [
    /^nodes.*\.(values|repository)/,
    node('features: { metrics-server: { install: { chart: own, repository: "https://charts.lan" } } }'),
  ],
  [/^variables/, 'patches: ["machine: { sysctls: { a.b: \\"${data}\\" } }"]'],
  [/^gitops\.argocd/, `gitops: { argocd: { ${GIT} } }`],
  [/^gitops\.flux/, `gitops: { flux: { ${GIT} } }`],
  [/^gitops\.argocd.*(sshKey|knownHosts)/, `gitops: { argocd: { ${SSH} } }`],
  [/^gitops\.flux.*(sshKey|knownHosts)/, `gitops: { flux: { ${SSH} } }`],
  [
    /pullSecrets/,
    'gitops: { argocd: { pullSecrets: { data: { registry: a.lan, username: a, password: { env: P } } } } }',
  ],
  [
    /^features\.(longhorn|local-path)\.volume/,
    'volumes: { one: { disk: nvme, minSize: 1GiB }, two: { disk: nvme, minSize: 1GiB } }',
  ],
  [/^features\.zerotier/, 'features: { zerotier: { nodes: [w-1] } }'],
  [/^features\.nebula/, 'features: { nebula: { nodes: [w-1] } }'],
  [/^features\.longhorn\.engine/, 'volumes: { longhorn: { kind: raw, disk: nvme, minSize: 1GiB } }'],
  [/^features\.local-path/, 'volumes: { local-path-provisioner: { disk: nvme, minSize: 1GiB } }'],
  [/^features\.kata-firecracker/, 'talos: v1.14.1'],
  [/^features\.kata-firecracker\.snapshotter/, 'features: { kata-firecracker: { pool: data } }'],
  [
    /^features\.proxmox-csi/,
    'proxmox: { node: pve }\nnodes: { cp-1: { proxmox: { vmid: 100 } }, w-1: { proxmox: { vmid: 101 } } }',
  ],
  [/^features\.kata-firecracker\.pool/, 'features: { kata-firecracker: { snapshotter: devmapper } }'],
  [/^features\.tailscale/, 'features: { tailscale: { authKey: { env: K }, tags: "tag:a" } }'],
  [/^features\.proxmox-csi/, 'features: { proxmox-csi: { url: "https://pve.lan:8006", tokenId: "a@pve!b" } }'],
  [
    /^features\.etcd-backup/,
    'features: { etcd-backup: { install: true } }\nbackup: { to: s3://a/b, recipients: [age1a] }',
  ],
  [/^keep/, 'keep: { secrets: [a/b] }'],
  [/^chartLogins/, 'chartLogins: { data: { username: a, password: { env: P } } }'],
  [/^podImages/, 'network: { cni: cilium }'],
];

/** The files that samples name. */
export const SAMPLE_FILES: Readonly<Record<string, string>> = {
  'one.yaml': 'apiVersion: v1\nkind: Namespace\nmetadata: { name: one }\n',
  'two.yaml': 'apiVersion: v1\nkind: Namespace\nmetadata: { name: two }\n',
  'base-one.yaml': 'labels: { a: one }\n',
  'base-two.yaml': 'labels: { a: two }\n',
};

/** Other values, and YAML to merge, where a cluster cannot come up with the usual ones, or where these mean the same on a running cluster. */
export const RUNNING_SAMPLES: readonly (readonly [RegExp, values: string | undefined, more?: string])[] = [
  [/image\.installer$/, JSON.stringify(HEX.map((digit) => `one.lan/a@sha256:${digit.repeat(64)}`))],
  [/\.(dhcp|staticAddress|grow)$/, '[false, true]'],
  [/install\.disk$/, '[ssd, nvme]'],
  [/install\.disk\.size$/, '[">= 100GB", "< 50GB"]'],
  [/install\.disk\.match$/, '["disk.size > 1u", "disk.size < 2u"]'],
  [/volumes.*\.disk(\.type)?$/, '[nvme, hdd]'],
  [/volumes.*\.disk\.name$/, '[/dev/nvme0n1, /dev/sda]'],
  [/volumes.*\.disk\.size$/, '[">= 900GB", "< 900GB"]'],
  [/volumes.*\.disk\.match$/, '["disk.size > 900u * GB", system_disk]'],
  [/\.maxSize$/, '[50GiB, 40GiB]'],
  [/\.scsihw$/, '[virtio-scsi-pci, virtio-scsi-single]', node('install: null')],
  [/links\.0\.mac$/, '["00:23:24:00:00:11", "00:23:24:00:00:51"]'],
  [/\.proxmox\./, undefined, node('install: null')],
  [/kube-vip\.link$/, '[eth0, eth1]'],
  [/^features\..*\.volume$/, undefined, 'volumes: { one: { maxSize: 1GiB }, two: { maxSize: 1GiB } }'],
  [
    /^features\.proxmox-csi/,
    undefined,
    'nodes: { cp-1: { install: { disk: /dev/sda } }, w-1: { install: { disk: /dev/sda } } }',
  ],
];
