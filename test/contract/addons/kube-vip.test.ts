/** kube-vip as the announcer of the VIP, on simulated machines: from the first boot, moved, and exchanged with Talos' own VIP on a running cluster. */
import { expect, test } from 'vitest';
import { sleep } from '../../../src/base/system.ts';
import { drillVip, operatorWorld, type OperatorWorld } from '../../support/example-world.ts';

const VIP = '10.0.4.100';
const SPEC = `
ichor: 1
name: home
endpoint: https://${VIP}:6443
talos: v1.13.9
kubernetes: v1.36.3
secrets: secrets.yaml
network: { subnet: 10.0.4.0/24, gateway: 10.0.4.1, nameservers: [1.1.1.1], vip: ${VIP} }
nodes:
${[1, 2, 3].map((id) => `  cp-${id}: { role: controlplane, platform: metal, address: 10.0.4.10${id}, mac: "00:23:24:00:00:0${id}", install: { disk: { serial: S${id} } } }`).join('\n')}
`;
const WITH_KUBE_VIP = `${SPEC}features: { kube-vip: { install: true } }\n`;

const holdersIn = ({ simulation }: Pick<OperatorWorld, 'simulation'>): readonly string[] =>
  simulation.inspect().flatMap(({ name, addresses }) => (addresses.includes(VIP) ? [name] : []));

test('the VIP comes with kube-vip, which no node waits for, and moves to another control plane', async () => {
  const cluster = await operatorWorld(WITH_KUBE_VIP);
  const result = await cluster.apply();
  expect(result.exit, result.message).toBe(0);

  const [owner = '', ...others] = holdersIn(cluster);
  expect(others).toEqual([]);
  expect((await cluster.plan()).plan.steps).toEqual([]);

  const { conditions } = await cluster.status();
  expect(conditions.find(({ name }) => name === 'endpoint')).toMatchObject({
    state: 'succeeded',
    message: expect.stringContaining(`${VIP} (held by ${owner}) answers on port 6443`),
  });

  const drill = await drillVip(cluster);

  expect(drill).toMatchObject({ address: VIP, from: owner });
  expect(holdersIn(cluster)).toEqual([drill.to]);
  expect(drill.to).not.toBe(owner);
  expect(drill.silentMs).toBeGreaterThan(0);
}, 900_000);

test('without the feature Talos takes the address of a kube-vip that somebody else has installed for that of an unpinned node', async () => {
  const cluster = await operatorWorld(
    SPEC.replace(`https://${VIP}`, 'https://10.0.4.101').replace(`, vip: ${VIP}`, '') +
      'patches: [{ machine: { kubelet: { nodeIP: { validSubnets: [10.0.4.0/24] } } } }]\n',
  );
  expect((await cluster.apply()).exit).toBe(0);

  const env = Object.entries({ address: VIP, vip_arp: 'true', cp_enable: 'true' }).map(([name, value]) => ({
    name,
    value,
  }));
  const spec = { template: { spec: { containers: [{ name: 'kube-vip', image: 'kube-vip', env }] } } };
  const metadata = { name: 'kube-vip', namespace: 'kube-system' };
  cluster.put('/apis/apps/v1/namespaces/kube-system/daemonsets/kube-vip', {
    apiVersion: 'apps/v1',
    kind: 'DaemonSet',
    metadata,
    spec,
  });
  await cluster.clock.run(sleep(cluster.clock, 60_000, new AbortController().signal));

  const [owner = ''] = holdersIn(cluster);
  const { node } = cluster.simulation.view(owner);
  expect(node?.addresses[0]).toBe(VIP);
}, 900_000);

test('a running cluster changes from the VIP of Talos to kube-vip and back, and never has both', async () => {
  const first = await operatorWorld(SPEC);
  expect((await first.apply()).exit).toBe(0);
  const seen = new Set<number>();
  const watch = (world: OperatorWorld): (() => void) =>
    world.simulation.onChange(() => seen.add(holdersIn(world).length));

  const there = await operatorWorld(WITH_KUBE_VIP, { inside: first });
  const end = watch(there);
  const change = await there.apply();
  expect(change.exit, change.message).toBe(0);
  expect(holdersIn(there)).toHaveLength(1);
  expect((await there.plan()).plan.steps).toEqual([]);

  const undecided = await (await operatorWorld(SPEC, { inside: first })).plan();
  expect(undecided.plan.steps).toEqual([]);
  expect(undecided.plan.findings).toContainEqual(
    expect.objectContaining({
      rule: 'leftover-addon',
      hint: expect.stringContaining('--confirm remove:addon/kube-vip'),
    }),
  );

  const back = await operatorWorld(SPEC, { inside: first, confirmed: ['remove:addon/kube-vip'] });
  const removal = await back.apply();
  end();
  expect(removal.exit, removal.message).toBe(0);
  expect(holdersIn(back)).toHaveLength(1);
  expect(Math.max(...seen)).toBe(1);
}, 900_000);
