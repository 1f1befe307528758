import { describe, expect, test } from 'vitest';
import { loadSound } from '../../../test/support/cluster-file.ts';
import { macOf, smallCluster } from '../../../test/support/small-cluster.ts';
import type { NodeSpec } from '../../spec/model.ts';
import { checkLinks } from './link-checks.ts';
import type { ObservedLink } from '../../observe/facts/observation.ts';

function link(name: string, mac: string, up = true): ObservedLink {
  return { name, mac, physical: true, up };
}

function rules(spec: Partial<NodeSpec>, links: readonly ObservedLink[]): readonly string[] {
  const cluster = smallCluster({ controlPlanes: 1, nodes: { 'cp-1': spec } });
  return cluster.nodes.flatMap((node) =>
    checkLinks(cluster, node, links).map((remark) => `${remark.severity} ${remark.rule}`),
  );
}

describe('checkLinks', () => {
  test("a link with the spec's MAC passes", () => {
    expect(rules({}, [link('enp1s0', macOf(101)), link('enp2s0', '00:23:24:ff:ff:ff', false)])).toEqual([]);
  });

  test('a bonded link is recognised by its permanent MAC', () => {
    expect(rules({}, [{ ...link('enp1s0', '00:23:24:ff:ff:ff'), permanentMac: macOf(101) }])).toEqual([]);
  });

  test('a static address on a MAC that the machine does not have is an error', () => {
    expect(rules({}, [link('enp1s0', '00:23:24:ff:ff:ff')])).toEqual(['error link-missing']);
  });

  test('a missing bond port is an error', () => {
    const bond = {
      mode: 'active-backup',
      deviceSelectors: [macOf(101), macOf(231)].map((hardwareAddr) => ({ hardwareAddr })),
    };
    const spec = { link: 'bond0', links: [{ name: 'bond0', bond, addresses: [], routes: [], vlans: [], rest: {} }] };

    expect(rules(spec, [link('enp1s0', macOf(101)), link('enp2s0', macOf(231))])).toEqual([]);
    expect(rules(spec, [link('enp1s0', macOf(101)), link('enp2s0', macOf(102))])).toEqual(['error link-missing']);
  });

  test.each([
    ['all present', 'bond0', ['enp1s0', 'enp2s0'], []],
    ['one missing', 'bond0', ['enp1s0', 'enp9s0'], ['warning link-missing']],
    ["all missing under the node's address", 'bond0', ['enp8s0', 'enp9s0'], ['error link-missing']],
    ['all missing under another address', 'enp1s0', ['enp8s0', 'enp9s0'], ['warning link-missing']],
  ])('bond ports by name: %s', (_, primary, interfaces, expected) => {
    const bond = { mode: 'active-backup', interfaces };
    const spec = { link: primary, links: [{ name: 'bond0', bond, addresses: [], routes: [], vlans: [], rest: {} }] };

    expect(rules(spec, [link('enp1s0', macOf(101)), link('enp2s0', macOf(231))])).toEqual(expected);
  });

  test.each([
    ['10.0.4.100', 'error'],
    ['10.0.4.99', 'warning'],
  ])('the VIP %s on a missing link is an error only if it is the endpoint', (vip, severity) => {
    const links = [{ name: 'eth0', vip, addresses: [], routes: [], vlans: [], rest: {} }];

    const {
      network: { vip: _, ...network },
      ...rest
    } = smallCluster({ controlPlanes: 1, nodes: { 'cp-1': { links } } });
    const cluster = { ...rest, network };

    const findings = cluster.nodes.flatMap((node) => checkLinks(cluster, node, [link('enp1s0', macOf(101))]));

    expect(findings).toMatchObject([{ severity, rule: 'link-missing' }]);
  });

  test('a primary link without a cable gets a warning', () => {
    expect(rules({}, [link('enp1s0', macOf(101), false)])).toEqual(['warning link-down']);
  });

  test('an unknown link name is an error that lists the available links', () => {
    const cluster = smallCluster({ controlPlanes: 1, nodes: { 'cp-1': { link: 'eth0' } } });

    const [remark] = cluster.nodes.flatMap((node) => checkLinks(cluster, node, [link('enp1s0', macOf(101))]));

    expect(remark).toMatchObject({
      severity: 'error',
      rule: 'link-missing',
      message: expect.stringContaining('enp1s0'),
      hint: expect.stringContaining('`link`'),
    });
  });

  test('a name that the link may get after the install is a warning, and an alternative name passes', () => {
    expect(rules({ link: 'eth0', platform: 'nocloud' }, [link('enp1s0', macOf(101))])).toEqual([
      'warning link-missing',
    ]);
    expect(rules({ link: 'enp0s18' }, [{ ...link('ens18', macOf(101)), altNames: ['enp0s18'] }])).toEqual([]);
  });

  test('without a MAC or name, a single physical link passes and several are ambiguous', () => {
    const spec = { identity: { macs: [], uuid: 'x' } };

    expect(rules(spec, [link('enp1s0', macOf(101))])).toEqual([]);
    expect(rules(spec, [link('enp1s0', macOf(101)), link('enp2s0', macOf(102))])).toEqual(['warning link-ambiguous']);
    expect(rules(spec, [])).toEqual(['error link-missing']);
  });
});

const OWN = 'mac(link.permanent_addr)';

test.each([
  ['net0', 'net0', `${OWN} == "${macOf(9)}" && link.driver != "r8152"`, true],
  ['net0', 'net0', `link.driver != "r8152" && ${OWN} == "${macOf(9)}"`, true],
  ['net0', 'net0', `${OWN} == "${macOf(1)}" && link.driver != "r8152"`, false],
  ['net0', 'net0', `${OWN} == "${macOf(9)}" || link.driver == "igc"`, false],
  ['net0', 'net0', `${OWN} in ["${macOf(8)}", "${macOf(9)}"]`, true],
  ['net0', 'net0', `${OWN} in ["${macOf(9)}", "${macOf(2)}"]`, false],
  ['net0', 'net0', `${OWN} != "${macOf(9)}"`, false],
  ['net0', 'net0', `glob("00:23:*", ${OWN})`, false],
  ['net0', 'net0', `glob("00:99:*", ${OWN})`, true],
  ['net0', 'net0', 'has(link.driver)', false],
  ['net%d', 'net1', 'link.driver == "igc"', false],
  ['net%d', 'net2', 'link.driver == "igc"', true],
  ['net%d', 'net1', `${OWN} == "${macOf(1)}"`, true],
])('on two cards, the alias %s leaves %s missing with %s: %s', async (alias, name, match, isMissing) => {
  const cluster = await loadSound(`ichor: 1
name: a
endpoint: https://10.0.4.11:6443
talos: v1.13.9
kubernetes: v1.36.3
nodes: { a: { role: controlplane, address: { unmanaged: 10.0.4.11 }, install: { disk: /dev/sda } } }
patches:
  - { apiVersion: v1alpha1, kind: LinkAliasConfig, name: "${alias}", selector: { match: '${match}' } }
  - { apiVersion: v1alpha1, kind: LinkConfig, name: ${name}, addresses: [{ address: 10.0.4.11/24 }], routes: [{ gateway: 10.0.4.1 }] }
`);
  const cards = [link('enp1s0', macOf(1)), link('enp2s0', macOf(2))];

  const findings = cluster.nodes.flatMap((node) => checkLinks(cluster, node, cards));

  expect(findings).toMatchObject(isMissing ? [{ severity: 'error', rule: 'link-missing' }] : []);
});

const alias = (number: number): string =>
  `{ apiVersion: v1alpha1, kind: LinkAliasConfig, name: port${number}, selector: { match: '${OWN} == "${macOf(number)}"' } }`;
const BOND = `bond: { mode: active-backup, deviceSelectors: [{ permanentAddr: "${macOf(1)}" }, { permanentAddr: "${macOf(2)}" }] }`;
const UNMANAGED = 'address: { unmanaged: 10.0.4.11 }';
const BOND_PATCH = `{ machine: { network: { interfaces: [{ interface: bond0, ${BOND} }] } } }`;

test.each([
  ['its key', `address: 10.0.4.11/24, link: bond0, links: [{ name: bond0, ${BOND} }]`, '', true],
  ['a v1alpha1 patch', `${UNMANAGED}, patches: [${BOND_PATCH}]`, '', true],
  [
    'documents',
    `${UNMANAGED}, patches: [${alias(1)}, ${alias(2)}, { apiVersion: v1alpha1, kind: BondConfig, name: bond0, bondMode: active-backup, links: [port1, port2] }]`,
    '',
    true,
  ],
  ['a patch for all machines, which may list the cards of each', UNMANAGED, BOND_PATCH, false],
])('the missing port of a bond from %s', async (_, own, shared, isReported) => {
  const cluster = await loadSound(`ichor: 1
name: a
endpoint: https://10.0.4.11:6443
talos: v1.13.9
kubernetes: v1.36.3
patches: [${shared}]
nodes:
  a: { role: controlplane, install: { disk: /dev/sda }, ${own} }
  b: { role: worker, address: { unmanaged: 10.0.4.12 }, install: { disk: /dev/sda } }
`);
  const messagesWith = (second: number): readonly string[] =>
    cluster.nodes
      .slice(0, 1)
      .flatMap((node) => checkLinks(cluster, node, [link('enp1s0', macOf(1)), link('enp2s0', macOf(second))]))
      .map(({ message }) => message);

  expect(messagesWith(2)).toEqual([]);
  expect(messagesWith(9)).toEqual(isReported ? [expect.stringContaining(`bond bond0 has the port ${macOf(2)}`)] : []);
});
