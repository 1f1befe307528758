/** The drill of the VIP on simulated machines: the address moves, and the node that had it runs its config of before afterwards. */
import { expect, test } from 'vitest';
import { readActiveAndStoredConfigs, isInTryMode } from '../../../../src/talos-api/resources/machine-config.ts';
import { drillVip, operatorWorld, type OperatorWorld } from '../../../support/example-world.ts';

const VIP = '10.0.4.100';
const file = (vip: string, planes: readonly number[]): string => `
ichor: 1
name: home
endpoint: https://${vip === '' ? '10.0.4.101' : VIP}:6443
talos: v1.13.9
kubernetes: v1.36.3
secrets: secrets.yaml
network: { subnet: 10.0.4.0/24, gateway: 10.0.4.1, nameservers: [1.1.1.1]${vip} }
nodes:
${planes.map((id) => `  cp-${id}: { role: controlplane, platform: metal, address: 10.0.4.10${id}, mac: "00:23:24:00:00:0${id}", install: { disk: { serial: S${id} } } }`).join('\n')}
`;

const ownerOf = ({ simulation }: OperatorWorld): string | undefined =>
  Object.values(simulation.world().clusters)[0]?.kubernetes.vips[VIP]?.owner;

test('the VIP moves to another control plane, and everything is put back, also after Ctrl-C', async () => {
  const cluster = await operatorWorld(file(`, vip: ${VIP}`, [1, 2, 3]));
  expect(await cluster.apply()).toMatchObject({ exit: 0 });
  const first = ownerOf(cluster) ?? '';
  const before = await cluster.ask(first, (session) => readActiveAndStoredConfigs(session));

  const drill = await drillVip(cluster);

  expect(drill).toMatchObject({ address: VIP, from: first });
  expect(drill.to).not.toBe(first);
  expect(drill.silentMs).toBeLessThan(5_000);
  expect(ownerOf(cluster)).toBe(drill.to);

  const after = await cluster.ask(first, (session) => readActiveAndStoredConfigs(session));
  expect(after?.active.text).toBe(before?.active.text);
  expect(after?.persistent?.text).toBe(before?.active.text);

  const second = drill.to;
  const stop = new AbortController();
  const onEvent = ({ kind }: { kind: string }): void => (kind === 'step-progress' ? stop.abort() : undefined);
  const watched = await operatorWorld(file(`, vip: ${VIP}`, [1, 2, 3]), { inside: cluster, onEvent });
  await expect(drillVip(watched, stop.signal)).rejects.toThrow();

  const stopped = await cluster.ask(second, (session) => readActiveAndStoredConfigs(session));
  expect(stopped && isInTryMode(stopped)).toBe(false);
  expect((await cluster.plan()).plan.steps).toEqual([]);
}, 900_000);

test('it is refused where it would undo a config for the next boot', async () => {
  const cluster = await operatorWorld(file(`, vip: ${VIP}`, [1, 2]));
  await cluster.apply();
  const owner = ownerOf(cluster) ?? '';
  const held = await cluster.ask(owner, (session) => readActiveAndStoredConfigs(session));
  const config = `${held?.active.text ?? ''}\n---\napiVersion: v1alpha1\nkind: EnvironmentConfig\nvariables: { STAGED: "1" }\n`;
  await cluster.ask(owner, (session) => session.applyConfiguration({ config, mode: 'staged' }));

  await expect(drillVip(cluster)).rejects.toMatchObject({ code: 'refused' });

  const stored = await cluster.ask(owner, (session) => readActiveAndStoredConfigs(session));
  expect(stored?.persistent?.text).toContain('STAGED');
}, 900_000);

test('it is refused where nobody could take the address over, and without a VIP', async () => {
  const alone = await operatorWorld(file(`, vip: ${VIP}`, [1]));
  await alone.apply();
  await expect(drillVip(alone)).rejects.toMatchObject({
    code: 'refused',
    message: 'no control plane other than cp-1 could take over the VIP',
  });

  const without = await operatorWorld(file('', [1]));
  await expect(drillVip(without)).rejects.toMatchObject({ code: 'invalid-input' });
}, 900_000);
