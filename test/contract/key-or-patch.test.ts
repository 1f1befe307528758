/** A setting means the same under Ichor's own key as in a patch. */
import { describe, expect, test } from 'vitest';
import { document, verdict } from '../support/checked.ts';

/** The expected findings, the key, the patch, and what both files have. */
const SETTINGS: readonly (readonly [string, string, string, string?])[] = [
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
];

describe.each(['v1.13.9', 'v1.14.1'])('on Talos %s', (talos) => {
  for (const [expected, key, patch, common = ''] of SETTINGS)
    test(`a patch is judged like ${key}`, async () => {
      const verdicts = await Promise.all([key, patch].map((one) => verdict(`talos: ${talos}`, common, one)));

      expect(verdicts.map(String)).toEqual([expected, expected]);
    });
});
