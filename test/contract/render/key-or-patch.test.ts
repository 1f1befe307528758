/** A setting means the same under Ichor's own key as in a patch. */
import { describe, expect, test } from 'vitest';
import { checked, document } from '../../support/checked.ts';

const patches = (...items: string[]) => `patches: [${items.join(', ')}]`;
const machine = (fields: string) => `{ machine: { ${fields} } }`;
const on = (node: string, ...items: string[]) => `${node}: { ${patches(...items)} }`;
const device = (fields: string) => machine(`network: { interfaces: [{ ${fields} }] }`);
const volume = (match: string, more = '') =>
  patches(document('UserVolumeConfig', `name: a, provisioning: { diskSelector: { match: '${match}' }${more} }`));
const partition = (match: string) => volume(match, ', minSize: 1GB');
const wholeDisk = (match: string) => volume(match).replace('name: a', 'name: a, volumeType: disk');
const userDisk = (path: string) =>
  patches(machine(`disks: [{ device: ${path}, partitions: [{ mountpoint: /var/mnt/a }] }]`));
const installer = (image: string) => patches(machine(`install: { image: "${image}" }`));
/** The worker's install disk, from a patch alone. */
const installDisk = (fields: string) => `w: { install: null, ${patches(machine(`install: { ${fields} }`))} }`;
const registered = (taint: string) => machine(`kubelet: { extraConfig: { registerWithTaints: [${taint}] } }`);

const VM = 'url: "https://pve.example:8006", token: { env: T }, node: a, vmid: 301, memory: 8GiB, disk: 64GiB';
const ON_VM = `w: { platform: nocloud, hardware: [qemu], proxmox: { ${VM} } }`;
const TPM_KEY = '{ provider: luks2, keys: [{ slot: 0, tpm: {} }] }';
const SECOND_MAC = '"00:23:24:00:00:12"';
const PODS = 'network: { pods: 10.42.0.0/16 }';
const PATCHED_PODS = patches('{ cluster: { network: { podSubnets: [10.42.0.0/16] } } }');
const tailscale = (options: string) => `features: { tailscale: { authKey: { env: K }, ${options} } }`;

/** The expected findings, the key, the equal patch followed by the forms that people write by hand, and what all files have. */
type Row = readonly [expected: string, key: string, patches: string | readonly string[], common?: string];

const SETTINGS: readonly Row[] = [
  [
    'error no-kube-proxy',
    'network: { kubeProxy: false }',
    'cp: { patches: [{ cluster: { proxy: { disabled: true } } }] }',
  ],
  [
    'error ranges-overlap',
    'network: { pods: 10.0.0.0/16 }',
    'patches: [{ cluster: { network: { podSubnets: [10.0.0.0/16] } } }]',
  ],
  [
    'error magic-dns-first',
    'network: { nameservers: [100.100.100.100] }',
    `patches: [${document('ResolverConfig', 'nameservers: [{ address: 100.100.100.100 }]')}]`,
  ],
  ['error cert-name', 'certSANs: [bücher.example]', 'patches: [{ machine: { certSANs: [bücher.example] } }]'],
  [
    'error installer-tag-differs',
    'image: { installer: "r.example/i:v1.12.0" }',
    'patches: [{ machine: { install: { image: "r.example/i:v1.12.0" } } }]',
  ],
  [
    'error vip-is-gateway',
    'network: { vip: 10.0.4.1 }',
    `cp: { patches: [${document('Layer2VIPConfig', 'name: 10.0.4.1, link: net0')}] }`,
    'cp: { link: net0 }',
  ],
  [
    'warning vip-outside-subnet',
    'network: { vip: 10.0.5.1 }',
    `cp: { patches: [${document('Layer2VIPConfig', 'name: 10.0.5.1, link: net0')}] }`,
    'cp: { link: net0 }',
  ],
  [
    'error gateway-out-of-reach',
    'cp: { gateway: 10.0.5.1 }',
    `patches: [${document('LinkConfig', 'name: net0, routes: [{ gateway: 10.0.5.1 }]')}]`,
    'network: { gateway: null }, cp: { link: net0 }, w: null',
  ],
  [
    '',
    'w: { gateway: 10.0.5.1 }',
    `w: { patches: [${document('LinkConfig', 'name: net0, routes: [{ gateway: 10.0.5.1 }]')}] }`,
    'network: { gateway: null }, cp: { gateway: 10.0.4.1 }, w: { link: net0, address: 10.0.5.9 }',
  ],
  [
    'warning static-beside-dhcp',
    'w: { links: [{ name: net0, dhcp: true }] }',
    `w: { patches: [${document('DHCPv4Config', 'name: net0')}] }`,
    'w: { link: net0 }',
  ],
  [
    '',
    'w: { links: [{ name: net0, dhcp: true, addresses: ["fd00::11/64"] }] }',
    `w: { patches: [${document('DHCPv4Config', 'name: net0')}, ${document('LinkConfig', 'name: net0, addresses: [{ address: "fd00::11/64" }]')}] }`,
    'w: { link: net0, address: dhcp }',
  ],
  [
    'warning label-refused',
    'w: { labels: { node-role.kubernetes.io/a: b } }',
    'w: { patches: [{ machine: { nodeLabels: { node-role.kubernetes.io/a: b } } }] }',
  ],
  [
    '',
    'w: { taints: { a: NoSchedule } }',
    `w: { patches: [${document('KubeNodeConfig', 'taints: { a: NoSchedule }')}] }`,
    'talos: v1.14.1',
  ],
  [
    '',
    'scheduling: true',
    'patches: [{ cluster: { allowSchedulingOnControlPlanes: true } }]',
    'w: null, gitops: { flux: {} }',
  ],
  [
    'warning kubespan-mtu',
    'network: { kubeSpan: true }',
    `patches: [${document('KubeSpanConfig', 'enabled: true')}]`,
    'w: { links: [{ mac: "00:23:24:00:00:11", mtu: 1450 }] }',
  ],
  [
    'error ephemeral-takes-all',
    'volumes: { a: { disk: system, minSize: 1GB } }',
    `patches: [${document('UserVolumeConfig', 'name: a, provisioning: { diskSelector: { match: system_disk }, minSize: 1GB }')}]`,
  ],
  [
    'error disk-over-committed',
    'volumes: { a: { disk: system, minSize: 1TB } }',
    `patches: [${document('UserVolumeConfig', 'name: a, provisioning: { diskSelector: { match: system_disk }, minSize: 1TB }')}]`,
    'w: { proxmox: { disk: 200GiB } }, volumes: { EPHEMERAL: { maxSize: 150GB } }',
  ],
  [
    '',
    'volumes: { a: { disk: hdd, minSize: 1GB } }',
    `patches: [${document('UserVolumeConfig', 'name: a, volumeType: disk, provisioning: { diskSelector: { match: disk.rotational } }')}]`,
    'features: { longhorn: { volume: a, install: true } }',
  ],
  [
    'notice volume-disk-by-name',
    'volumes: { a: { disk: /dev/sdb, minSize: 1GB } }',
    [partition('disk.dev_path == "/dev/sdb"'), wholeDisk('disk.dev_path == "/dev/sdb"'), userDisk('/dev/sdb')],
  ],
  [
    'warning volume-disk-on-vm',
    'volumes: { a: { disk: nvme, minSize: 1GB } }',
    [partition('disk.transport == "nvme"'), userDisk('/dev/nvme1n1')],
    ON_VM.replace('vmid', 'disks: [{ size: 10GiB }], vmid'),
  ],
  [
    'warning volume-disk-never',
    `volumes: { a: { disk: { match: 'disk.transport == "scsi"' }, minSize: 1GB } }`,
    [partition('disk.transport == "scsi"'), wholeDisk('!system_disk')],
  ],
  [
    '',
    `volumes: { a: { disk: { match: '!system_disk' }, minSize: 1GB } }`,
    [partition('!system_disk'), userDisk('/dev/disk/by-id/ata-A')],
  ],
  [
    'error volume-without-disk',
    'volumes: { a: { minSize: 1GB } }',
    patches(document('UserVolumeConfig', 'name: a, provisioning: { minSize: 1GB }')),
  ],
  [
    'error disk-key',
    `volumes: { STATE: { encryption: ${TPM_KEY} } }`,
    [
      patches(document('VolumeConfig', `name: STATE, encryption: ${TPM_KEY}`)),
      patches(machine(`systemDiskEncryption: { state: ${TPM_KEY} }`)),
    ],
  ],
  [
    '',
    'image: { installer: "r.example/signed:1" }',
    installer('r.example/signed:1'),
    `volumes: { STATE: { encryption: ${TPM_KEY} } }`,
  ],
  [
    '',
    'image: { installer: "r.example/agent:1" }',
    installer('r.example/agent:1'),
    'w: { proxmox: { vmid: 301, agent: true } }',
  ],
  [
    '',
    'image: { installer: "r.example/eth:1" }',
    installer('r.example/eth:1'),
    'w: { links: [{ name: eth1, dhcp: true }] }',
  ],
  [
    'warning platform-mismatch',
    'image: { installer: "r.example/nocloud-installer/a:1" }',
    installer('r.example/nocloud-installer/a:1'),
  ],
  ['notice install-disk-by-name', 'w: { install: { disk: /dev/sda } }', installDisk('disk: /dev/sda')],
  [
    'notice install-disk-by-label',
    'w: { install: { disk: /dev/disk/by-label/A } }',
    installDisk('disk: /dev/disk/by-label/A'),
  ],
  ['warning install-disk-on-vm', 'w: { install: { disk: nvme } }', installDisk('diskSelector: { type: nvme }'), ON_VM],
  [
    'notice duplicate-disk-serial',
    'w: { install: { disk: { serial: S1 } } }',
    installDisk('diskSelector: { serial: S1 }'),
  ],
  ['error label-form', 'labels: { a: "b c" }', patches(machine('nodeLabels: { a: "b c" }'))],
  [
    'error label-form',
    'w: { taints: { a: "b c:NoSchedule" } }',
    on('w', registered('{ key: a, value: "b c", effect: NoSchedule }')),
  ],
  [
    'warning gitops-cluster',
    'w: { taints: { a: NoSchedule } }',
    [
      on('w', registered('{ key: a, effect: NoSchedule }')),
      on('w', machine('kubelet: { extraArgs: { register-with-taints: "a=b:NoSchedule" } }')),
    ],
    'gitops: { flux: {} }',
  ],
  [
    'warning gitops-cluster',
    'network: { domain: k8s.home }',
    patches('{ cluster: { network: { dnsDomain: k8s.home } } }'),
    'gitops: { flux: {} }',
  ],
  [
    'warning vm-mtu',
    'w: { links: [{ name: eth1, mtu: 9000, dhcp: true }] }',
    [
      on('w', document('LinkConfig', 'name: eth1, mtu: 9000'), document('DHCPv4Config', 'name: eth1')),
      on('w', device('interface: eth1, mtu: 9000, dhcp: true')),
    ],
    ON_VM.replace('vmid', 'nics: [{ bridge: vmbr1, mtu: 1500 }], vmid'),
  ],
  [
    'warning vip-on-worker',
    'w: { links: [{ name: net0, vip: 10.0.4.9 }] }',
    on('w', document('Layer2VIPConfig', 'name: 10.0.4.9, link: net0')),
    'w: { link: net0 }',
  ],
  [
    'warning link-name-unlikely',
    'w: { links: [{ name: eth1, dhcp: true }] }',
    [on('w', document('DHCPv4Config', 'name: eth1')), on('w', device('interface: eth1, dhcp: true'))],
  ],
  [
    'notice link-without-address',
    `w: { links: [{ mac: ${SECOND_MAC}, mtu: 9000 }] }`,
    on('w', device(`deviceSelector: { hardwareAddr: ${SECOND_MAC} }, mtu: 9000`)),
  ],
  [
    'error duplicate-address',
    'w: { address: dhcp, links: [{ name: net1, addresses: [10.0.4.101/24] }] }',
    [
      document('LinkConfig', 'name: net1, addresses: [{ address: 10.0.4.101/24 }]'),
      device('interface: net1, addresses: [10.0.4.101/24]'),
    ].map((patch) => `w: { address: dhcp, ${patches(patch)} }`),
  ],
  [
    'warning kubeprism-off',
    'network: { kubePrism: false }',
    patches(machine('features: { kubePrism: { enabled: false } }')),
    'network: { cni: none, kubeProxy: false }',
  ],
  [
    'error kubespan-without-discovery',
    'network: { kubeSpan: true }',
    [
      patches(document('KubeSpanConfig', 'enabled: true')),
      patches(machine('network: { kubespan: { enabled: true } }')),
    ],
    'network: { discovery: false, cni: none }',
  ],
  [
    'warning endpoint-on-tailnet',
    'endpoint: { url: "https://k8s.a.ts.net:6443", outside: a proxy }',
    `${patches('{ cluster: { controlPlane: { endpoint: "https://k8s.a.ts.net:6443" } } }')}, accept: [{ rule: endpoint-differs, reason: intended }]`,
  ],
  ['warning ts-routes-part', PODS, PATCHED_PODS, tailscale('routes: [10.42.0.0/16]')],
  ['', PODS, PATCHED_PODS, tailscale('routes: [10.42.0.0/16, 10.96.0.0/12]')],
  [
    'warning bond-unmonitored',
    'w: { links: [{ name: bond0, bond: { interfaces: [eno1, eno2], mode: active-backup } }] }',
    [
      on('w', document('BondConfig', 'name: bond0, links: [eno1, eno2], bondMode: active-backup')),
      on('w', device('interface: bond0, bond: { mode: active-backup, deviceSelectors: [{ driver: igb }] }')),
    ],
  ],
];

/** Each distinct error and warning, and the notices that the row expects. */
async function judged(expected: string, ...variations: readonly string[]): Promise<string> {
  const found = (await checked(...variations))
    .filter(({ rule }) => rule !== 'talos-known-bad')
    .map(({ severity, rule }) => `${severity} ${rule}`);
  return [...new Set(found.filter((one) => !one.startsWith('notice') || one === expected))].toSorted().join();
}

function judgeAlike(talos: string, rows: readonly Row[]): void {
  for (const [expected, key, forms, common = ''] of rows)
    test(`a patch is judged like ${key}`, async () => {
      const all = [key, forms].flat();
      const verdicts = await Promise.all(all.map((one) => judged(expected, `talos: ${talos}`, common, one)));

      expect(verdicts).toEqual(all.map(() => expected));
    });
}

describe.each(['v1.13.9', 'v1.14.1'])('on Talos %s', (talos) => judgeAlike(talos, SETTINGS));

describe('a feature is built from the keys, so a patch that it cannot follow is reported', () => {
  const TAINT = on('w', registered('{ key: a, effect: NoSchedule }'));
  const longhorn = (install: string) =>
    `volumes: { a: { disk: hdd, minSize: 1GB } }, features: { longhorn: { volume: a, install: ${install} } }`;

  test.each([
    ['warning ts-routes-part', tailscale('routes: cluster'), PODS, PATCHED_PODS],
    ['warning feature-taint', longhorn('true'), 'w: { taints: { a: NoSchedule } }', TAINT],
    ['', longhorn('{ values: { global: { tolerations: [{ operator: Exists }] } } }'), '', TAINT],
  ])('%s with %s', async (expected, common, key, patch) => {
    expect([await judged('', common, key), await judged('', common, patch)]).toEqual(['', expected]);
  });

  test('nodes that accept the route to a patched range are only warned, since earlier releases let them', async () => {
    const accepting = tailscale('routes: [10.42.0.0/16], acceptRoutes: true');

    expect([await judged('', accepting, PODS), await judged('', accepting, PATCHED_PODS)]).toEqual([
      'error ts-accept-own',
      'warning ts-accept-own',
    ]);
  });
});

const kernelArgument = (expected: string, argument: string, common?: string): Row => [
  expected,
  `w: { image: { kernelArgs: ["${argument}"] } }`,
  on('w', machine(`install: { extraKernelArgs: ["${argument}"] }`)),
  common ?? '',
];

describe('on Talos 1.11, which takes kernel arguments and VIPs from v1alpha1', () => {
  judgeAlike('v1.11.6', [
    kernelArgument('warning kernel-arg-unknown', 'talos.hostnme=a'),
    kernelArgument('warning config-over-http', 'talos.config=http://10.0.4.9/w'),
    kernelArgument('warning static-beside-dhcp', 'ip=10.0.4.111::10.0.4.1:255.255.255.0', 'w: { address: dhcp }'),
    [
      'error vip-on-worker',
      `w: { links: [{ mac: ${SECOND_MAC}, dhcp: true, vip: 10.0.4.9 }] }`,
      on('w', device(`deviceSelector: { hardwareAddr: ${SECOND_MAC} }, dhcp: true, vip: { ip: 10.0.4.9 }`)),
    ],
  ]);

  test.each([
    ['kernel-arg-wipes', 'talos.experimental.wipe=system'],
    ['kernel-arg-enforced', '-pti'],
  ])('%s is only a warning in a patch, which a UEFI machine ignores', async (rule, argument) => {
    const [, key, patch] = kernelArgument('', argument);
    const verdicts = await Promise.all([key, patch].flat().map((one) => judged('', 'talos: v1.11.6', one)));

    expect(verdicts).toEqual([`error ${rule}`, `warning ${rule}`]);
  });
});
