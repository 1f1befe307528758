/** Errors about the network. */
import { document } from '../checked.ts';
import { BREAKS, CANNOT, REFUSED, type Rows } from './row.ts';

const ON_LINK = 'links: [{ mac: "00:23:24:00:00:01", routes: [{ network: 10.0.9.1/32 }] }]';
export const IPV6_ONLY = `endpoint: "https://[fd00::1:1]:6443", cp: { address: "fd00::1:1" }, w: { address: "fd00::1:2" },
  network: { subnet: "fd00::/64", gateway: "fe80::1", nameservers: ["fd00::53"], pods: "fd01::/56", services: "fd02::/112" }`;
const IPV6_NODE = 'endpoint: "https://[fd00::1]:6443", w: null, cp: { address: "fd00::1/64", gateway: "fe80::1" }';
const OWN_PROXY = 'patches: [{ cluster: { extraManifests: ["https://git.example/kube-proxy.yaml"] } }]';

export const NETWORK_ROWS: Rows = {
  'address-in-range': [
    BREAKS,
    'w: { address: 10.244.0.5/24, gateway: 10.244.0.1 }',
    'network: { pods: 10.245.0.0/16 }',
  ],
  'address-is-gateway': [BREAKS, 'w: { address: 10.0.4.1 }', 'network: { gateway: 10.0.4.254 }'],
  'address-is-vip': [BREAKS, 'network: { vip: 10.0.4.111 }', 'network: { vip: 10.0.4.101 }'],
  'address-not-usable': [BREAKS, 'w: { address: 10.0.4.255 }', 'w: { address: 10.0.4.255/23 }'],
  'address-outside-subnet': [
    BREAKS,
    'w: { address: 10.0.5.9 }',
    'w: { address: 10.0.5.9/23 }',
    'w: { address: { reserved: 10.0.5.9 } }',
    'w: { gateway: 10.0.5.1 }',
  ],
  'address-without-prefix': [CANNOT, 'network: { subnet: null }, w: null', 'cp: { address: 10.0.4.101/24 }'],
  'cert-name': [BREAKS, 'certSANs: [bücher.example]', 'certSANs: [xn--bcher-kva.example, "*.example"]'],
  'duplicate-address': [
    BREAKS,
    'w: { address: 10.0.4.101 }',
    `w: { address: dhcp }, patches: [${document('DummyLinkConfig', 'name: anycast, addresses: [{ address: 10.9.0.1/32 }]')}]`,
  ],
  'endpoint-form': [CANNOT, 'endpoint: "10.0.4.101:6443"', 'endpoint: "https://10.0.4.101:6443/"'],
  'endpoint-host-unknown': [
    BREAKS,
    'endpoint: "https://10.0.4.111:6443"',
    'endpoint: "https://10.0.4.5:6443"',
    'endpoint: "https://k8s.example:6443"',
  ],
  'endpoint-port': [
    BREAKS,
    'endpoint: "https://10.0.4.101:8443"',
    'patches: [{ cluster: { controlPlane: { localAPIServerPort: 8443 } } }]',
  ],
  'endpoint-without-port': [
    BREAKS,
    'endpoint: "https://10.0.4.101"',
    'patches: [{ cluster: { controlPlane: { localAPIServerPort: 443 } } }]',
    'endpoint: "https://k8s.example"',
  ],
  'gateway-out-of-reach': [
    BREAKS,
    'cp: { gateway: 10.0.9.1 }',
    `cp: { ${ON_LINK} }`,
    'cp: { links: [{ name: eno2, dhcp: true }] }',
  ],
  'gateway-outside-subnet': [BREAKS, 'network: { gateway: 10.0.9.1 }', `w: null, cp: { ${ON_LINK} }`, IPV6_ONLY],
  'host-bits': [
    BREAKS,
    'features: { tailscale: { authKey: { env: A }, routes: [10.0.3.4/28] } }',
    'features: null, network: { subnet: 10.0.4.1/24 }',
  ],
  'kube-proxy-replacement': [
    BREAKS,
    'network: { kubeProxy: false, cni: { cilium: { values: { kubeProxyReplacement: false } } } }',
    OWN_PROXY,
  ],
  'kube-vip': [CANNOT, 'features: { kube-vip: true }', 'network: { vip: 10.0.4.100 }'],
  'kubespan-without-discovery': [
    REFUSED,
    'network: { kubeSpan: true, discovery: false }',
    'patches: [{ cluster: { discovery: { enabled: true } } }]',
  ],
  'lan-in-cgnat': [
    BREAKS,
    `network: { subnet: 100.64.0.0/24, gateway: null }, cp: { address: { reserved: 10.0.4.101 } }, image: { extensions: [tailscale] }, patches: [${document('ExtensionServiceConfig', 'name: tailscale, environment: [A=b]')}]`,
    'image: null, patches: null',
  ],
  'link-without-address': [
    BREAKS,
    'w: { address: dhcp, mac: null, patches: [{ machine: { network: { interfaces: [{ interface: eno1, mtu: 9000 }] } } }] }',
    'w: { platform: nocloud }',
    'w: { image: { kernelArgs: ["ip=10.0.4.111::10.0.4.1:255.255.255.0"] } }',
    `talos: v1.99.0, kubernetes: v1.36.3, patches: [${document('FutureLinkConfig', 'name: a')}]`,
  ],
  'magic-dns-first': [
    BREAKS,
    'network: { nameservers: [100.100.100.100] }',
    'network: { nameservers: [100.100.100.100, 10.0.4.1] }',
  ],
  'no-kube-proxy': [BREAKS, 'network: { kubeProxy: false }', 'network: { cni: none }', OWN_PROXY],
  'pod-range-too-large': [
    BREAKS,
    'network: { pods: [10.244.0.0/16, "fd01::/40"] }',
    'patches: [{ cluster: { controllerManager: { extraArgs: { allocate-node-cidrs: "false" } } } }]',
    'network: { pods: 240.0.0.0/7 }',
  ],
  'pod-range-too-small': [BREAKS, 'network: { pods: 10.244.0.0/24 }', 'network: { cni: none }', 'w: null'],
  'ranges-of-one-family': [
    BREAKS,
    'network: { pods: [10.244.0.0/16, 10.245.0.0/16] }',
    'network: { pods: 10.244.0.0/15 }',
  ],
  'ranges-overlap': [BREAKS, 'network: { pods: 10.0.0.0/16 }', 'network: { subnet: 10.0.0.0/8, pods: null }'],
  'ranges-unequal': [
    REFUSED,
    'talos: v1.14.1, network: { pods: [10.244.0.0/16, "fd01::/56"] }',
    'talos: v1.13.9',
    `patches: [${document('KubeNetworkConfig', '$patch: delete')}, { cluster: { network: { podSubnets: [10.244.0.0/16, "fd01::/56"] } } }], cp: { patches: [${document('KubeFlannelCNIConfig', '$patch: delete')}] }`,
  ],
  'selector-without-mac': [
    CANNOT,
    'w: { mac: null, links: [{ selector: { hardwareAddr: mac }, mtu: 9000 }] }',
    'w: { mac: "00:23:24:00:00:11" }',
  ],
  'service-range-size': [BREAKS, 'kubernetes: v1.33.4, network: { services: 10.96.0.0/11 }', 'kubernetes: v1.34.3'],
  'services-family-first': [
    BREAKS,
    `${IPV6_NODE}, network: { pods: [10.244.0.0/16, "fd01::/56"], services: [10.96.0.0/12, "fd02::/112"] }`,
    'cp: { links: [{ name: eno2, dhcp: true }] }',
  ],
  'services-of-other-family': [
    BREAKS,
    IPV6_NODE,
    'cp: { links: [{ name: eno2, dhcp: true }] }',
    'cp: { address: 10.0.4.101 }, network: { pods: "fd01::/56", services: "fd02::/112" }',
  ],
  'vip-both': [
    BREAKS,
    `features: { kube-vip: true }, network: { vip: 10.0.4.100 }, cp: { patches: [${document('Layer2VIPConfig', 'name: 10.0.4.100, link: eno1')}] }`,
    'network: { vip: 10.0.4.99 }',
  ],
  'vip-is-gateway': [BREAKS, 'network: { vip: 10.0.4.1 }', 'network: { gateway: 10.0.4.254 }'],
  'vip-on-worker': [
    REFUSED,
    'patches: [{ machine: { network: { interfaces: [{ interface: eno2, dhcp: true, vip: { ip: 10.0.4.9 } }] } } }]',
    'w: { patches: [{ machine: { network: { interfaces: [{ interface: eno2, $patch: delete }] } } }] }',
  ],
  'vip-without-control-planes': [
    BREAKS,
    'network: { vip: 10.0.4.100 }, cp: { role: worker }',
    'cp: { role: controlplane }',
  ],
  'vip-without-layer-2': [
    CANNOT,
    `cp: { patches: [${document('Layer2VIPConfig', 'name: 10.0.4.9, link: wg0')}] }`,
    `cp: { patches: [${document('Layer2VIPConfig', 'name: 10.0.4.9, link: eno1')}] }`,
  ],
};
