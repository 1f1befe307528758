/** A lower address on another link moves neither the Node nor etcd. */
import { describe, expect, test } from 'vitest';
import { peerUrlsOf } from '../../../../src/sim/cluster/etcd.ts';
import { hostOfUrl } from '../../../../src/spec/ip.ts';
import { configValues } from '../../../../src/talos/config-values.ts';
import { effectiveConfig } from '../../../../src/talos/effective/effective-config.ts';
import { fileOf } from '../../../support/cluster-shape.ts';
import { activeText, operatorWorld, type OperatorWorld, type WorldOptions } from '../../../support/example-world.ts';
import { homeLab, type HomeLab } from '../../../support/home-lab.ts';
import { withoutPin } from '../../../support/without-pin.ts';

const CONVERGED = { exit: 0, plan: { steps: [], differences: [] } };
const OWN = '10.0.4.11';
const STORAGE = '10.0.3.11';
const MAC = '02:23:24:00:01:11';
const TAILSCALE = `
image: { extensions: [tailscale] }
patches:
  - { apiVersion: v1alpha1, kind: ExtensionServiceConfig, name: tailscale, environment: [TS_HOSTNAME=a] }
`;
const confirmed = ['interrupt:cp-1'];

const card = (...ips: string[]) => ({ links: [{ mac: MAC, addresses: ips.map((ip) => `${ip}/24`) }] });
const dummy = (ip: string) => ({
  apiVersion: 'v1alpha1',
  kind: 'DummyLinkConfig',
  name: 'extra',
  addresses: [{ address: `${ip}/24` }],
});
const kubeletIn = (...validSubnets: string[]) => ({ machine: { kubelet: { nodeIP: { validSubnets } } } });
const etcdIn = (...advertisedSubnets: string[]) => ({ cluster: { etcd: { advertisedSubnets } } });
const single = (node: object, talos = 'v1.13.9'): HomeLab => ({ talos, planes: 1, nodes: { 'cp-1': node } });

const withCard =
  (lease?: string): NonNullable<WorldOptions['machine']> =>
  (made) => ({
    ...made,
    links: made.links.some(({ mac }) => mac === MAC) ? made.links : [...made.links, { name: 'eth1', mac: MAC }],
    addresses: [
      ...made.addresses,
      ...(lease === undefined ? [] : [{ kind: 'static', link: 'eth1', ip: lease, prefix: 24 } as const]),
    ],
  });

async function running(lab: HomeLab, options: WorldOptions = { machine: withCard() }): Promise<OperatorWorld> {
  const world = await homeLab(lab, options);
  expect(await world.apply()).toMatchObject({ exit: 0 });
  return world;
}

/** The Node's first address, and the addresses that etcd announces. */
function used({ simulation }: OperatorWorld, name = 'cp-1'): readonly unknown[] {
  const { cluster, member } = simulation.view(name);
  return [cluster?.kubernetes.nodes[name]?.addresses[0], ...(member ? peerUrlsOf(member).map(hostOfUrl) : [])];
}

async function filtersOn(world: OperatorWorld): Promise<readonly unknown[]> {
  const { nodeSubnets, etcdSubnets } = effectiveConfig(configValues(await activeText(world, 'cp-1')) ?? []);
  return [nodeSubnets, etcdSubnets];
}

describe('a new node', () => {
  const pin = [`${OWN}/32`];

  test.each<[string, object, string[], string[]]>([
    ['a lower card', card(STORAGE), pin, pin],
    ['a lower address in its own subnet', card('10.0.4.5'), pin, pin],
    ['a lower address from a patch', { patches: [dummy(STORAGE)] }, pin, pin],
    ['a higher card', card('10.0.5.11'), pin, pin],
    ['no other address', {}, pin, pin],
    ['a filter of its own', { patches: [kubeletIn('10.0.4.0/24')] }, ['10.0.4.0/24'], pin],
    [
      'a filter that allows both',
      { ...card(STORAGE), patches: [kubeletIn('10.0.0.0/16')] },
      [...pin, '10.0.0.0/16'],
      pin,
    ],
    [
      "a patch that chooses the kubelet's",
      { ...card(STORAGE), patches: [kubeletIn('10.0.3.0/24')] },
      ['10.0.3.0/24'],
      pin,
    ],
    ["a patch that chooses etcd's", { ...card(STORAGE), patches: [etcdIn('10.0.3.0/24')] }, pin, ['10.0.3.0/24']],
  ])('with %s', async (_, node, kubelet, etcd) => {
    expect(await filtersOn(await running(single(node)))).toEqual([kubelet, etcd]);
  });

  test.each(['v1.11.6', 'v1.14.1', 'v1.15.0'])('keeps its address beside a lower lease, on Talos %s', async (talos) => {
    expect(used(await running(single({}, talos), { machine: withCard(STORAGE) }))).toEqual([OWN, OWN]);
  });

  test.each<[string, object]>([
    ['a reserved address, which may be that of a NAT', { address: { reserved: OWN } }],
    ['an address that the platform may assign', { address: { unmanaged: OWN } }],
    ['an address on a dummy link', { address: { unmanaged: OWN }, patches: [dummy(OWN)] }],
  ])('is not pinned to %s', async (_, node) => {
    const world = await homeLab(single(node));

    expect(world.rendered.get('cp-1')?.config).not.toMatch(/validSubnets|advertisedSubnets/);
  });

  test('of a dual-stack cluster keeps an address of the other family', async () => {
    const network = {
      podSubnets: ['10.244.0.0/16', 'fd00:10:244::/56'],
      serviceSubnets: ['10.96.0.0/12', 'fd00:10:96::/112'],
    };
    const world = await homeLab({ ...single({}), patches: [{ cluster: { network } }] });
    const { nodeSubnets } = effectiveConfig(configValues(world.rendered.get('cp-1')?.config ?? '') ?? []);

    expect(nodeSubnets).toEqual([`${OWN}/32`, '::/0']);
  });
});

describe('a running node', () => {
  test.each(['v1.11.6', 'v1.13.9', 'v1.14.1'])(
    'never moves while a card comes and goes, on Talos %s',
    async (talos) => {
      const inside = await running(single({}, talos), { machine: withCard(), edit: withoutPin });
      const seen = new Set<unknown>();
      const onEvent = (): void => used(inside).forEach((ip) => seen.add(ip));

      const added = await (await homeLab(single(card(STORAGE), talos), { inside, confirmed, onEvent })).apply();
      expect(added, added.message).toMatchObject(CONVERGED);
      expect(await filtersOn(inside)).toEqual([[`${OWN}/32`], [`${OWN}/32`]]);

      const removed = await (await homeLab(single({}, talos), { inside, confirmed, onEvent })).apply();
      expect(removed, removed.message).toMatchObject(CONVERGED);
      expect([...seen]).toEqual([OWN]);
    },
  );

  test.each(['v1.11.6', 'v1.14.1', 'v1.15.0'])('gets no pin with another edit, on Talos %s', async (talos) => {
    const inside = await running(single({}, talos), { edit: withoutPin });

    const { plan } = await (await homeLab(single({}, talos), { inside })).plan();
    expect(plan).toMatchObject({ steps: [], differences: [] });

    expect(await (await homeLab(single({ labels: { a: 'b' } }, talos), { inside })).apply()).toMatchObject(CONVERGED);
    expect(await filtersOn(inside)).toEqual([[], []]);
  });

  test.each([
    ['with', {}, []],
    ['without', { edit: withoutPin }, ['depends-on-extension']],
  ])('%s the pin is warned of a tailnet only if that would win', async (_, options, rules) => {
    const file = (more = ''): string => fileOf({ controlPlanes: 1 }).replaceAll('10.0.4.', '192.168.1.') + more;
    const inside = await operatorWorld(file(), options);
    await inside.apply();

    const { plan } = await (await operatorWorld(file(TAILSCALE), { inside })).plan();

    expect(plan.findings.map(({ rule }) => rule).filter((rule) => rule === 'depends-on-extension')).toEqual(rules);
  });

  test('stays on the other address, with a warning, until a patch moves it', async () => {
    const inside = await running(single(card(STORAGE)), { edit: withoutPin });
    const at = (node: object) => homeLab(single(node), { inside, confirmed });

    const { plan } = await (await at(card(STORAGE))).plan();
    expect(plan).toMatchObject({ steps: [], differences: [], findings: [{ rule: 'other-node-address' }] });

    expect(await (await at(card(STORAGE, '10.0.2.11'))).apply()).toMatchObject(CONVERGED);
    expect(used(inside)).toEqual([STORAGE, STORAGE]);

    expect(
      await (await at({ ...card(STORAGE, '10.0.2.11'), patches: [kubeletIn('10.0.4.0/24')] })).apply(),
    ).toMatchObject(CONVERGED);
    expect(await filtersOn(inside)).toEqual([['10.0.4.0/24'], [`${STORAGE}/32`]]);

    const alone = await homeLab(single({}), { inside, confirmed: [...confirmed, 'reboot:cp-1'] });
    expect(await alone.apply()).toMatchObject(CONVERGED);
    expect(used(inside)).toEqual([OWN, OWN]);
  });

  test('stays on a lower lease that the file then makes static', async () => {
    const inside = await running(single({}), { machine: withCard(STORAGE), edit: withoutPin });
    expect(used(inside)).toEqual([STORAGE, STORAGE]);

    expect(await (await homeLab(single(card(STORAGE)), { inside, confirmed })).apply()).toMatchObject(CONVERGED);
    expect(used(inside)).toEqual([STORAGE, STORAGE]);
  });

  test.each([
    ['cp-3', card(STORAGE), ['10.0.4.33', '10.0.4.33']],
    ['w-1', card(STORAGE), ['10.0.4.33']],
    ['cp-3', {}, ['10.0.4.33', '10.0.4.33']],
    ['w-1', {}, ['10.0.4.33']],
  ])('%s with %j moves with its pin', async (name, links, expected) => {
    const lab = (more: object): HomeLab => ({ workers: 1, nodes: { [name]: { ...links, ...more } } });
    const inside = await running(lab({}), {});

    const result = await (
      await homeLab(lab({ address: '10.0.4.33' }), { inside, confirmed: [`move:${name}`] })
    ).apply();

    expect(result, result.message).toMatchObject(CONVERGED);
    expect(used(inside, name)).toEqual(expected);
    expect(await activeText(inside, name)).toContain('10.0.4.33/32');
  });
});
