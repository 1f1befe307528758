import { describe, expect, test } from 'vitest';
import { SOUND, load, places, spoiled } from '../../../test/support/cluster-file.ts';
import { lint, lintWith, rules, type Edit } from '../../../test/support/linted.ts';

/** Ichor does not pin the kubelet and etcd to a reserved address. */
const withReservations = (text: string): string => text.replaceAll(/address: ([\d.]+)/g, 'address: { reserved: $1 }');

describe('the effective network', () => {
  const W1 = 'w-1: { role: worker, address: 10.0.4.111, mac: "00:23:24:00:00:11"';

  test('a static address and DHCP in the same entry are only a warning, because both were requested', async () => {
    const asked =
      'w-1: { role: worker, address: 10.0.4.111, links: [{ mac: "00:23:24:00:00:11", addresses: [10.0.4.111/24], dhcp: true }], mac: "00:23:24:00:00:11"';
    expect(rules(await lint([W1, asked]))).toEqual(['warning static-beside-dhcp']);

    const patched =
      'patches:\n  - machine: { network: { interfaces: [{ deviceSelector: { busPath: "0*" }, addresses: [10.9.0.1/24], dhcp: true }] } }\n';
    expect(rules(await lintWith(patched))).toEqual(['warning static-beside-dhcp']);
  });

  test('a static address together with DHCP is a warning, wherever each is set', async () => {
    const bySelector =
      'patches:\n  - machine: { network: { interfaces: [{ deviceSelector: { physical: true }, dhcp: true }] } }\n';
    expect(rules(await lintWith(bySelector))).toEqual(['warning static-beside-dhcp']);

    const byMac =
      'w-1: { role: worker, address: 10.0.4.111, links: [{ mac: "00:23:24:00:00:11", dhcp: true }], mac: "00:23:24:00:00:11"';
    expect(rules(await lint([W1, byMac]))).toEqual(['warning static-beside-dhcp']);

    const byKernel =
      'w-1: { role: worker, address: dhcp, image: { kernelArgs: ["ip=10.0.4.111::10.0.4.1:255.255.255.0"] }, mac: "00:23:24:00:00:11"';
    expect(rules(await lint([W1, byKernel]))).toEqual(['warning static-beside-dhcp']);
  });

  test.each([
    ['10.0.4.111/24', '10.0.4.1', []],
    [
      '10.0.4.112/24',
      '10.0.4.1',
      ['`address` (cluster.yaml:14) has no effect on `w-1`: a patch gives it 10.0.4.112/24 instead'],
    ],
    [
      '10.0.4.111/24',
      '10.0.4.9',
      ['`gateway` (cluster.yaml:8) has no effect on `w-1`: a patch gives it 10.0.4.9 instead'],
    ],
  ])(
    'keys are compared with a patch that replaces the link, with the address %s and the gateway %s',
    async (address, gateway, messages) => {
      const device = `{ interface: eth0, addresses: [${address}], routes: [{ network: 0.0.0.0/0, gateway: ${gateway} }] }`;
      const patches = `[{ apiVersion: v1alpha1, kind: LinkConfig, name: primary, $patch: delete }, { machine: { network: { interfaces: [${device}] } } }]`;

      const findings = await lint([W1, `${W1}, patches: ${patches}`]);

      expect(findings.filter(({ rule }) => rule === 'overridden-by-patch').map(({ message }) => message)).toEqual(
        messages,
      );
      expect(findings.filter(({ severity }) => severity === 'error')).toEqual([]);
    },
  );

  test.each([
    ['address: dhcp', '`address: dhcp` has no effect on `w-1`: its link does not exist'],
    [
      'address: 10.0.4.111, links: [{ mac: "00:23:24:00:00:11", mtu: 9000 }]',
      '`mtu` (cluster.yaml:14) has no effect on `w-1`: a patch gives its link 1500 instead',
    ],
  ])('%s is reported as having no effect on an imported network', async (keys, message) => {
    const device = '{ deviceSelector: { hardwareAddr: "00:23:24:00:00:11" }, addresses: [10.0.4.111/24], mtu: 1500 }';
    const kinds = ['LinkAliasConfig', ...(keys.includes('dhcp') ? [] : ['LinkConfig'])];
    const deleted = kinds.map((kind) => `{ apiVersion: v1alpha1, kind: ${kind}, name: primary, $patch: delete }`);
    const patches = `[${deleted.join()}, { machine: { network: { interfaces: [${device}] } } }]`;

    const findings = await lint([W1, `${W1.replace('address: 10.0.4.111', keys)}, patches: ${patches}`]);

    expect(findings.map((finding) => finding.message)).toContain(message);
  });

  test('a link without address or DHCP is an error if it has a VIP, or if it has an MTU and no other link has an address', async () => {
    const vip = 'patches:\n  - machine: { network: { interfaces: [{ interface: enp9s0, vip: { ip: 10.0.4.99 } }] } }\n';
    // The nodes have an address on a card selected by MAC, and that card may be enp9s0.
    expect(rules(await lintWith(vip))).toEqual([
      'warning link-without-address',
      'error vip-on-worker',
      'notice link-pinned-by-name',
    ]);

    const leased =
      'w-1: { role: worker, address: dhcp, serial: W11, patches: [{ machine: { network: { interfaces: [{ interface: enp9s0, mtu: 1400 }] } } }]';
    expect(rules(await lint([W1, leased]))).toEqual(['error link-without-address', 'notice link-pinned-by-name']);

    const vlans = 'vlans: [{ vlanId: 20, addresses: [10.0.20.5/24] }]';
    const onVlan = `patches:\n  - machine: { network: { interfaces: [{ interface: enp9s0, vip: { ip: 10.0.4.99 }, ${vlans} }] } }\n`;
    expect(rules(await lintWith(onVlan))).not.toContain('error link-without-address');

    const mtu = 'patches:\n  - { apiVersion: v1alpha1, kind: LinkConfig, name: enp9s0, mtu: 1400 }\n';
    expect(rules(await lintWith(mtu))).toContain('notice link-without-address');

    const alone =
      'w-1: { role: worker, address: { reserved: 10.0.4.111 }, links: [{ mac: "00:23:24:00:00:11", mtu: 1400, dhcp: false }], mac: "00:23:24:00:00:11"';
    expect(rules(await lint([W1, alone]))).toEqual(['error link-without-address']);

    const onPrimary =
      'w-1: { role: worker, address: 10.0.4.111, links: [{ mac: "00:23:24:00:00:11", mtu: 1400 }], mac: "00:23:24:00:00:11"';
    expect(await lint([W1, onPrimary])).toEqual([]);
  });

  test('a VIP document leaves default DHCP on, and platforms other than metal may supply addresses themselves', async () => {
    const CP1 = 'cp-1: { role: controlplane, address: 10.0.4.101';
    const leased = CP1.replace('10.0.4.101', '{ reserved: 10.0.4.101 }');
    const document = `${leased}, patches: [{ apiVersion: v1alpha1, kind: Layer2VIPConfig, name: 10.0.4.99, link: enp9s0 }]`;
    const withoutVip: readonly Edit[] = [
      ['  vip: 10.0.4.100\n', ''],
      ['https://10.0.4.100', 'https://10.0.4.99'],
      ['mac: "00:23:24:00:00:01"', 'serial: C1'],
    ];
    expect(rules(await lint(...withoutVip, [CP1, document]))).toEqual(['notice link-pinned-by-name']);

    const entry = `${leased}, platform: nocloud, patches: [{ machine: { network: { interfaces: [{ interface: enp9s0, vip: { ip: 10.0.4.99 } }] } } }]`;
    expect(rules(await lint([CP1, entry]))).toEqual(['notice address-from-platform', 'notice link-pinned-by-name']);
  });

  test('a gateway must lie in a network of its link, or have a route of its own', async () => {
    const at = (rest: string): Edit => [W1, W1.replace('10.0.4.111', rest)];

    expect(rules(await lint(at('10.0.4.111/32')))).toEqual(['error gateway-out-of-reach']);
    const second = (routes: string): Edit =>
      at(`10.0.4.111, links: [{ mac: "00:23:24:00:00:12", addresses: [10.9.0.5/24], routes: [${routes}] }]`);
    expect(rules(await lint(second('{ network: 10.8.0.0/16, gateway: 10.7.0.1 }')))).toEqual([
      'warning gateway-out-of-reach',
    ]);
    expect(await lint(second('{ network: 10.7.0.1/32 }, { network: 10.8.0.0/16, gateway: 10.7.0.1 }'))).toEqual([]);
  });

  test('a LAN that sorts after 100.64.0.0/10 is a warning where etcd and the kubelet are not pinned, and would pick the tailnet address', async () => {
    const tailscale =
      'image: { extensions: [tailscale] }\npatches:\n  - { apiVersion: v1alpha1, kind: ExtensionServiceConfig, name: tailscale, environment: [TS_HOSTNAME=a] }\n';
    const pinned = SOUND.replaceAll('10.0.4.', '192.168.4.') + tailscale;
    const moved = withReservations(pinned);
    const bound =
      '  - { machine: { kubelet: { nodeIP: { validSubnets: [192.168.4.0/24] } } }, cluster: { etcd: { advertisedSubnets: [192.168.4.0/24] } } }\n';
    const toldOf = async (text: string): Promise<readonly string[]> =>
      rules((await load(text)).findings).filter((rule) => rule.includes('depends'));

    expect(await toldOf(moved)).toEqual(['warning depends-on-extension']);
    expect(await toldOf(pinned)).toEqual([]);
    expect(await toldOf(moved + bound)).toEqual([]);
    expect(await toldOf(SOUND + tailscale)).toEqual([]);
  });

  test('on a worker, a VIP document has no effect, and Talos rejects a VIP under `interfaces`', async () => {
    const link =
      'w-1: { role: worker, address: 10.0.4.111, links: [{ mac: "00:23:24:00:00:11", vip: 10.0.4.99 }], mac: "00:23:24:00:00:11"';
    expect(rules(await lint([W1, link]))).toEqual(['warning vip-on-worker']);

    const document = `${W1}, patches: [{ apiVersion: v1alpha1, kind: Layer2VIPConfig, name: 10.0.4.99, link: primary }]`;
    expect(rules(await lint([W1, document]))).toEqual(['warning vip-on-worker']);

    const patch = `${W1}, patches: [{ machine: { network: { interfaces: [{ deviceSelector: { hardwareAddr: "00:23:24:00:00:11" }, vip: { ip: 10.0.4.99 } }] } } }]`;
    expect(rules(await lint([W1, patch]))).toEqual(['error vip-on-worker']);

    const legacy = [
      ['v1.13.9', 'v1.11.6'],
      ['v1.36.3', 'v1.34.1'],
      [W1, link],
    ] as const;
    expect(rules(await lint(...legacy))).toEqual(['error vip-on-worker']);
  });

  test('eth0 is reported as unlikely to exist without net.ifnames=0, and other link names as unstable', async () => {
    const named = (link: string): Edit => [
      W1,
      `w-1: { role: worker, address: 10.0.4.111, link: ${link}, mac: "00:23:24:00:00:11"`,
    ];

    expect(rules(await lint(named('eth0')))).toEqual(['warning link-name-unlikely']);
    expect(rules(await lint(named('ens18')))).toEqual(['notice link-pinned-by-name']);
    expect(rules((await load(`${spoiled(named('eth0'))}image: { kernelArgs: [net.ifnames=0] }\n`)).findings)).toEqual([
      'notice link-pinned-by-name',
    ]);

    // The nocloud image already has net.ifnames=0.
    const [from, to] = named('eth0');
    expect(rules(await lint([from, to.replace('{', '{ platform: nocloud,')]))).toEqual(['notice link-pinned-by-name']);
  });

  test('overlapping node, pod and service ranges are a warning', async () => {
    expect(places(await lint(['subnet: 10.0.4.0/24', 'subnet: 10.0.0.0/9']))).toEqual(['warning ranges-overlap 7:11']);
    expect(rules(await lint(['address: 10.0.4.111', 'address: 10.0.4.111/9']))).toEqual(['warning ranges-overlap']);
    const patched =
      'patches:\n  - machine: { network: { interfaces: [{ deviceSelector: { physical: true }, addresses: [10.0.4.111/9] }] } }\n';
    expect(places(await lintWith(patched))).toContain('warning ranges-overlap 16:90');

    // Kubernetes accepts a pod range that overlaps the service range, and never assigns the overlap to a node.
    expect(rules(await lint(['  vip:', '  pods: 10.96.0.0/16\n  vip:']))).toEqual(['warning ranges-overlap']);
  });

  test('an alias that selects by MAC is not mistaken for a kernel link name', async () => {
    const alias =
      '{ apiVersion: v1alpha1, kind: LinkAliasConfig, name: ens9, selector: { match: \'mac(link.permanent_addr) == "00:23:24:00:00:11"\' } }';
    const linked: Edit = [W1, `${W1}, links: [{ name: ens9, addresses: [10.0.4.111/24] }]`];

    expect(rules(await lint(linked))).toEqual(['notice link-pinned-by-name']);
    expect(await lint([W1, `${linked[1]}, patches: [${alias}]`])).toEqual([]);
  });

  test('a network with host bits is reported, in ranges and in advertised routes', async () => {
    expect(places(await lint(['subnet: 10.0.4.0/24', 'subnet: 10.0.4.7/24']))).toEqual(['warning host-bits 7:11']);

    const route =
      'patches:\n  - apiVersion: v1alpha1\n    kind: ExtensionServiceConfig\n    name: tailscale\n    environment:\n      - TS_ROUTES=10.0.3.4/28\nimage: { extensions: [tailscale] }\n';
    const findings = await lintWith(route);
    expect(places(findings)).toEqual(['error host-bits 20:9']);
    expect(findings[0]?.message).toBe('10.0.3.4/28 has host bits set: the network is 10.0.3.0/28');
  });

  test('etcd or the kubelet on the tailnet is a warning', async () => {
    const etcd = 'patches:\n  - cluster: { etcd: { advertisedSubnets: [100.64.0.0/10] } }\n';
    expect(places(await lintWith(etcd))).toEqual(['warning depends-on-extension 16:24']);

    const kubelet = 'patches:\n  - machine: { kubelet: { nodeIP: { validSubnets: [100.64.0.0/10] } } }\n';
    expect(rules(await lintWith(kubelet))).toEqual(['warning depends-on-extension']);

    const lan = 'patches:\n  - cluster: { etcd: { advertisedSubnets: [10.0.4.0/24] } }\n';
    expect(await lintWith(lan)).toEqual([]);
  });

  test('with Tailscale, a LAN inside 100.64.0.0/10 must be set as the subnet of etcd and the kubelet', async () => {
    const text = SOUND.replaceAll('10.0.4.', '100.64.4.');
    expect(rules((await load(text)).findings)).toEqual(['warning lan-in-cgnat']);

    const tailscale = `${text}features: { tailscale: { authKey: { env: TS } } }\n`;
    expect(rules((await load(tailscale)).findings)).toContain('warning lan-in-cgnat');

    // The feature binds etcd and the kubelet to the subnet automatically. Adding just the extension does not.
    const byHand = `${withReservations(text)}image: { extensions: [tailscale] }\npatches:\n  - { apiVersion: v1alpha1, kind: ExtensionServiceConfig, name: tailscale, environment: [TS_AUTH_ONCE=true] }\n`;
    expect(rules((await load(byHand)).findings)).toContain('error lan-in-cgnat');

    const declared = `${byHand}  - cluster: { etcd: { advertisedSubnets: [100.64.4.0/24] } }\n    machine: { kubelet: { nodeIP: { validSubnets: [100.64.4.0/24] } } }\n`;
    expect(rules((await load(declared)).findings)).toContain('warning lan-in-cgnat');
  });

  test('on a control plane, MagicDNS is a warning as the first resolver, an error as the only one, and fine as the last', async () => {
    const dns = (list: string): string => `patches:\n  - machine: { network: { nameservers: ${list} } }\n`;

    expect(places(await lintWith(dns('[100.100.100.100, 1.1.1.1]')))).toEqual(['warning magic-dns-first 16:27']);
    expect(await lintWith(dns('[1.1.1.1, 100.100.100.100]'))).toEqual([]);
    expect(rules(await lint(['  vip:', '  nameservers: [100.100.100.100]\n  vip:']))).toEqual([
      'error magic-dns-first',
    ]);
  });

  test('KubeSpan needs discovery', async () => {
    expect(places(await lint(['  vip:', '  kubeSpan: true\n  discovery: false\n  cni: none\n  vip:']))).toEqual([
      'error kubespan-without-discovery 9:13',
    ]);
    expect(await lint(['  vip:', '  kubeSpan: true\n  cni: none\n  vip:'])).toEqual([]);
  });

  test('a CNI that replaces kube-proxy needs KubePrism, and flannel needs kube-proxy', async () => {
    expect(rules(await lint(['  vip:', '  cni: none\n  kubeProxy: false\n  kubePrism: false\n  vip:']))).toEqual([
      'warning kubeprism-off',
    ]);
    expect(rules(await lint(['  vip:', '  kubeProxy: false\n  vip:']))).toEqual(['error no-kube-proxy']);
    expect(await lint(['  vip:', '  cni: none\n  kubeProxy: false\n  vip:'])).toEqual([]);
  });
});

describe('registration', () => {
  test('a label or taint that Kubernetes would reject is an error', async () => {
    const findings = await lint([
      'w-1: { role: worker',
      'w-1: { labels: { a: "x y", "-b": c }, taints: { t: "v v:NoSchedule" }, role: worker',
    ]);

    expect(rules(findings)).toEqual(['error label-form', 'error label-form', 'error label-form']);
  });

  test('a worker label that a kubelet may not set is a warning, in the spec and in a patch', async () => {
    expect(
      places(
        await lint(['w-1: { role: worker', 'w-1: { labels: { node-role.kubernetes.io/worker: "" }, role: worker']),
      ),
    ).toEqual(['warning label-refused 14:52']);
    expect(
      rules(await lintWith('patches:\n  - machine: { nodeLabels: { node-role.kubernetes.io/worker: "" } }\n')),
    ).toEqual(['warning label-refused']);
    expect(
      await lintWith(
        'patches:\n  - machine: { nodeLabels: { node.kubernetes.io/exclude-from-external-load-balancers: { $patch: delete }, topology.kubernetes.io/zone: a } }\n',
      ),
    ).toEqual([]);
  });

  test('worker taints are a warning in a patch, but fine in the spec', async () => {
    expect(
      rules(
        await lint([
          'w-1: { role: worker',
          'w-1: { patches: [{ machine: { nodeTaints: { a: NoSchedule } } }], role: worker',
        ]),
      ),
    ).toEqual(['warning taint-refused']);
    expect(await lint(['w-1: { role: worker', 'w-1: { taints: { a: NoSchedule }, role: worker'])).toEqual([]);
  });
});
