import { describe, expect, test } from 'vitest';
import { load, places, spoiled } from '../../../test/support/cluster-file.ts';
import { lint, lintWith, rules, type Edit } from '../../../test/support/linted.ts';
import { renderTemplate } from '../template.ts';

describe('addresses', () => {
  test.each<[string, Edit, string]>([
    ['outside of the subnet', ['address: 10.0.4.111', 'address: 10.0.5.111'], 'error address-outside-subnet 14:33'],
    ['that is the gateway', ['address: 10.0.4.111', 'address: 10.0.4.1'], 'error address-is-gateway 14:33'],
    ['that is the VIP', ['address: 10.0.4.111', 'address: 10.0.4.100'], 'error address-is-vip 14:33'],
    ['that another node has', ['address: 10.0.4.111', 'address: 10.0.4.102'], 'error duplicate-address 14:33'],
    ['that is the broadcast address', ['address: 10.0.4.111', 'address: 10.0.4.255'], 'error address-not-usable 14:33'],
    [
      'reserved in a DHCP server, and another node has it',
      ['address: 10.0.4.111', 'address: { reserved: 10.0.4.102 }'],
      'error duplicate-address 14:24',
    ],
    ['of the VIP outside of the subnet', ['vip: 10.0.4.100', 'vip: 10.0.5.100'], 'warning vip-outside-subnet 9:8'],
    [
      'of the gateway outside of the subnet',
      ['gateway: 10.0.4.1', 'gateway: 10.0.9.1'],
      'error gateway-outside-subnet 8:12',
    ],
  ])('an address %s is reported at its position', async (_, edit, expected) => {
    expect(places(await lint(edit))).toContain(expected);
  });

  test.each<[string, Edit, string]>([
    ['MAC', ['00:23:24:00:00:11', '00-23-24-00-00-02'], 'error duplicate-mac'],
    ['VM id', ['w-1: { role: worker', 'w-1: { proxmox: { vmid: 300 }, role: worker'], 'error duplicate-vmid'],
    ['disk serial', ['serial: S11', 'serial: S1'], 'notice duplicate-disk-serial'],
  ])('the same %s twice is an error', async (_, edit, expected) => {
    const vm: Edit = ['cp-3: { role: controlplane', 'cp-3: { proxmox: { vmid: 300 }, role: controlplane'];
    const findings = await lint(edit, vm);

    expect(rules(findings)).toContain(expected);
    expect(findings.find(({ rule }) => rule.startsWith('duplicate'))?.message).toContain('`w-1`');
  });

  test('a sole control plane may use the VIP as its address, because the VIP never moves', async () => {
    const alone = ['cp-2', 'cp-3'].map((node): Edit => [`${node}: { role: controlplane`, `${node}: { role: worker`]);
    const onVip: Edit = ['address: 10.0.4.101', 'address: 10.0.4.100'];

    expect(rules(await lint(...alone, onVip))).toContain('warning address-is-vip');
    expect(rules(await lint(onVip))).toContain('error address-is-vip');
  });

  test('a machine without an identity is no error, because it may be running and --at can reach it', async () => {
    expect(rules(await lint(['address: 10.0.4.111, mac: "00:23:24:00:00:11"', 'address: dhcp']))).toEqual([
      'warning no-identity',
    ]);
    expect(rules(await lint(['mac: "00:23:24:00:00:11", ', '']))).toEqual(['notice no-identity']);
  });

  const known = 'mac: "00:23:24:00:00:11"';

  test.each<[string, string]>([
    ['a default firmware serial number', 'serial: Default string'],
    ['a default firmware UUID', 'uuid: 03000200-0400-0500-0006-000700080009'],
    ['a MAC that many cards have', 'mac: "00:e0:4c:36:00:01"'],
  ])('%s is an error, unless the machine also has a unique identifier', async (_, shared) => {
    expect(rules(await lint([known, shared]))).toEqual(['error shared-identity']);
    const beside = shared.startsWith('mac') ? `${shared}, serial: PF3X0A1B` : `${shared}, ${known}`;
    expect(rules(await lint([known, beside]))).toEqual([]);
  });

  test('a dock or USB adapter as the sole identity is no error, because the machine may have no other card', async () => {
    const dock = 'mac: "00:50:b6:01:02:03"';
    expect(rules(await lint([known, dock]))).toEqual(['warning shared-identity']);
    expect(rules(await lint([known, `${dock}, serial: Default string`]))).toEqual(['warning shared-identity']);
    expect(rules(await lint([known, `${dock}, serial: PF3X0A1B`]))).toEqual([]);
  });
});

describe('ranges', () => {
  test('a pod range too small for all nodes is an error, unless a patch makes the per-node CIDRs smaller', async () => {
    const small: Edit = ['  vip:', '  pods: 10.244.0.0/23\n  vip:'];

    expect(places(await lint(small))).toEqual(['error pod-range-too-small 9:9']);
    expect(
      (
        await load(
          `${spoiled(small)}patches:\n  - cluster: { controllerManager: { extraArgs: { node-cidr-mask-size: "26" } } }\n`,
        )
      ).findings,
    ).toEqual([]);
  });

  test('dual-stack pods with single-stack services work before Talos 1.14, which rejects them', async () => {
    const dualPods: Edit = ['  vip:', '  pods: [10.244.0.0/16, fd00:10:244::/56]\n  vip:'];

    expect(rules(await lint(dualPods))).toEqual(['warning ranges-unequal']);
    expect(rules(await lint(dualPods, ['v1.13.9', 'v1.14.1'], ['v1.36.3', 'v1.37.0']))).toEqual([
      'warning talos-known-bad',
      'error ranges-unequal',
    ]);
    expect(
      rules(
        await lint([
          '  vip:',
          '  pods: [10.244.0.0/16, 10.245.0.0/16]\n  services: [10.96.0.0/12, fd00::/108]\n  vip:',
        ]),
      ),
    ).toEqual(['error ranges-of-one-family']);
    expect(
      await lint([
        '  vip:',
        '  pods: [10.244.0.0/16, fd00:10:244::/56]\n  services: [10.96.0.0/12, fd00::/108]\n  vip:',
      ]),
    ).toMatchObject([{ severity: 'notice', rule: 'dual-stack' }]);
  });

  test('IPv6-only nodes need an IPv6 service range, because Talos picks node addresses from that range’s family', async () => {
    const ipv6 = renderTemplate({ name: 'six', controlPlanes: 3, workers: 0, subnet: 'fd00:4::/64' });

    const sound = (await load(ipv6)).findings;
    const [finding] = (await load(ipv6.replace(/ {2}pods: .*\n {2}services: .*\n/, ''))).findings.filter(
      ({ severity }) => severity === 'error',
    );

    expect(sound.filter(({ rule, severity }) => rule !== 'placeholder-left' && severity !== 'notice')).toEqual([]);
    expect(finding).toMatchObject({
      rule: 'services-of-other-family',
      hint: expect.stringContaining('fc00:db8:20::/112'),
    });
  });

  test('a node with a static IPv6 address may rely on DHCP to match the IPv4 service range', async () => {
    const links = 'links: [{ mac: "00:23:24:00:00:11", dhcp: true, addresses: ["fd00:4::11/64"] }]';
    const findings = await lint(['address: 10.0.4.111', `address: dhcp, ${links}`]);

    expect(rules(findings)).toEqual([]);
  });

  test('a duplicate VM id on different Proxmox hosts is only a warning, because the hosts may not be clustered', async () => {
    const vm = (name: string, host: string): Edit => [
      `${name}: { role`,
      `${name}: { platform: nocloud, proxmox: { node: ${host}, vmid: 300 }, role`,
    ];

    expect(rules(await lint(vm('cp-3', 'atlas'), vm('w-1', 'atlas')))).toContain('error duplicate-vmid');
    expect(rules(await lint(vm('cp-3', 'atlas'), vm('w-1', 'zeus')))).toContain('warning duplicate-vmid');
  });

  test('a node address in the service range is an error even if the file sets no subnet', async () => {
    const text = spoiled(
      ['  subnet: 10.0.4.0/24\n  gateway: 10.0.4.1\n', ''],
      ['address: 10.0.4.111', 'address: { reserved: 10.97.0.5 }'],
    ).replaceAll(/address: (10\.0\.4\.\d+)/g, 'address: $1/24');

    expect(rules((await load(text)).findings)).toContain('error address-in-range');
  });

  test.each([
    ['10.0.0.0/8', 'warning service-range-size'],
    ['10.96.0.0/30', 'error service-range-size'],
    ['fd00:1::/64', 'warning service-range-size'],
  ])('the size of the service range %s is reported', async (range, expected) => {
    const [pods, services] = range.includes(':')
      ? ['[10.244.0.0/16, fd00:2::/56]', `[10.96.0.0/12, "${range}"]`]
      : ['10.244.0.0/16', range];

    const inSpec = await lint(['  vip:', `  pods: ${pods}\n  services: ${services}\n  vip:`]);
    const patch = `patches:\n  - cluster: { network: { podSubnets: ${pods.startsWith('[') ? pods : `[${pods}]`}, serviceSubnets: ${services.startsWith('[') ? services : `[${services}]`} } }\n`;
    const inPatch = await lintWith(patch);

    expect(rules(inSpec)).toContain(expected);
    expect(rules(inPatch)).toContain(expected);
    expect(inPatch.find(({ rule }) => rule === 'service-range-size')?.where?.line).toBe(16);
  });

  test('the first service range should be in the same IP family as the control plane addresses', async () => {
    const ranges = (pods: string, services: string): Edit => [
      '  vip:',
      `  pods: [${pods}]\n  services: [${services}]\n  vip:`,
    ];
    const six = ['"fd00:2::/56"', '"fd00:1::/112"'] as const;

    const wrong = await lint(ranges(`${six[0]}, 10.244.0.0/16`, `${six[1]}, 10.96.0.0/12`));
    expect(rules(wrong)).toEqual(['notice dual-stack', 'warning services-family-first']);
    expect(wrong[1]?.message).toContain('`cp-1` (and 2 more)');
    expect(await lint(ranges(`10.244.0.0/16, ${six[0]}`, `10.96.0.0/12, ${six[1]}`))).toMatchObject([
      { severity: 'notice' },
    ]);
  });

  test('a subnet may contain the pod and service ranges, as long as no node address is inside them', async () => {
    const wide: readonly Edit[] = [
      ['subnet: 10.0.4.0/24', 'subnet: 10.0.0.0/16'],
      ['  vip:', '  pods: 10.0.128.0/18\n  services: 10.0.192.0/20\n  vip:'],
    ];

    expect(rules(await lint(...wide))).toEqual(['warning ranges-overlap', 'warning ranges-overlap']);
    expect(rules(await lint(...wide, ['address: 10.0.4.111', 'address: 10.0.130.5']))).toContain(
      'error address-in-range',
    );
    expect(rules(await lint(['  vip:', '  pods: 10.0.0.0/16\n  vip:']))).toContain('error ranges-overlap');
  });

  test('a static address without a gateway is reported, unless a patch provides the route', async () => {
    const without: Edit = ['  gateway: 10.0.4.1\n', ''];
    const route = (text: string): string => `${spoiled(without)}patches:\n  - ${text}\n`;

    expect(rules(await lint(without))).toEqual(['warning no-default-route']);
    expect((await lint(without))[0]?.message).toContain('and 3 more');

    for (const patch of [
      '{ apiVersion: v1alpha1, kind: LinkConfig, name: primary, routes: [{ gateway: 10.0.4.1 }] }',
      'machine: { network: { interfaces: [{ deviceSelector: { physical: true }, routes: [{ network: 0.0.0.0/0, gateway: 10.0.4.1 }] }] } }',
    ])
      expect((await load(route(patch))).findings).toEqual([]);

    expect(await lint(without, ...addressesByDhcp())).toEqual([]);
  });
});

function addressesByDhcp(): readonly Edit[] {
  return ['101', '102', '103', '111'].map((last) => [
    `address: 10.0.4.${last}`,
    `address: { reserved: 10.0.4.${last} }`,
  ]);
}
