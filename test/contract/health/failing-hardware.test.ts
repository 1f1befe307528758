/** The advice for a dead node and for a new network card is followed. */
import { expect, test } from 'vitest';
import type { Cause } from '../../../src/health/diagnose.ts';
import { updateMachine } from '../../../src/sim/machine/turn.ts';
import { operatorWorld, type OperatorWorld } from '../../support/example-world.ts';

const OLD = '00:23:24:00:00:21';
const NEW = '00:23:24:00:00:99';

const fileWith = (keys: readonly string[]): string => `ichor: 1
name: home
endpoint: https://10.0.4.11:6443
talos: v1.14.1
kubernetes: v1.36.3
secrets: secrets.yaml
network: { subnet: 10.0.4.0/24, gateway: 10.0.4.1, nameservers: [10.0.4.1] }
scheduling: true
install: { disk: /dev/sda }
nodes:
  cp-1: { role: controlplane, platform: metal, address: 10.0.4.11, mac: "00:23:24:00:00:11" }
  w-1: { role: worker, platform: metal, ${keys.join(', ')} }
`;

async function causeOf(world: OperatorWorld, id: string): Promise<Cause | undefined> {
  await world.clock.advance(120_000);
  return (await world.status()).causes.find(({ rule }) => rule === id);
}

/** Runs `kubectl taint node NAME TAINT`. */
async function taint(world: OperatorWorld, [, verb, , name = '', word = ''] = [] as readonly string[]): Promise<void> {
  const [key, value, effect] = word.split(/[=:]/);
  const spec = { taints: word.endsWith('-') ? [] : [{ key, value, effect }] };
  expect(verb).toBe('taint');
  await world.withKubernetes(({ objects }) => objects.merge({ apiVersion: 'v1', plural: 'nodes', name }, { spec }, {}));
}

test("the advised taint moves a dead node's StatefulSet, and the node is named when it returns with it", async () => {
  const world = await operatorWorld(fileWith(['address: 10.0.4.21', `mac: "${OLD}"`]));
  expect(await world.apply()).toMatchObject({ exit: 0 });
  const labels = { app: 'notes' };
  const template = { metadata: { labels }, spec: { containers: [{ name: 'main', image: 'notes' }] } };
  const cordon = (unschedulable: boolean) =>
    world.withKubernetes(({ objects }) =>
      objects.merge({ apiVersion: 'v1', plural: 'nodes', name: 'cp-1' }, { spec: { unschedulable } }, {}),
    );
  const places = async () =>
    (await world.withKubernetes(({ pods }) => pods({ namespace: 'default' }))).map(({ nodeName }) => nodeName);
  await cordon(true);
  world.put('/apis/apps/v1/namespaces/default/statefulsets/notes', {
    metadata: { name: 'notes' },
    spec: { replicas: 1, selector: { matchLabels: labels }, template },
  });
  expect(await places()).toEqual(['w-1']);

  await cordon(false);

  world.simulation.fault('w-1', { kind: 'dead' });
  await world.clock.advance(600_000);
  const held = await causeOf(world, 'pods-on-dead-node');

  expect(held).toMatchObject({
    summary: expect.stringContaining('default/notes-0'),
    remedy: expect.stringContaining('corrupt'),
  });
  expect(await places()).toEqual(['w-1']);

  await taint(world, held?.commands?.[0]?.argv);
  expect([await causeOf(world, 'pods-on-dead-node'), await places()]).toEqual([undefined, ['cp-1']]);

  world.simulation.power('w-1', 'on');
  await world.clock.advance(300_000);
  const back = await causeOf(world, 'node-out-of-service');

  expect(back).toMatchObject({ nodes: ['w-1'], commands: [{ role: 'cure', argv: held?.commands?.[1]?.argv }] });
  await taint(world, back?.commands?.[0]?.argv);
  expect((await world.status()).causes.filter(({ severity }) => severity === 'error')).toEqual([]);
});

test.each(['address: 10.0.4.21', 'address: dhcp'])(
  'with %s, the hint for a second MAC prepares a new board',
  async (address) => {
    const inside = await operatorWorld(fileWith([address, `mac: "${OLD}"`]));
    const open = (...keys: readonly string[]) => operatorWorld(fileWith([address, ...keys]), { inside });
    expect(await inside.apply()).toMatchObject({ exit: 0 });

    const { findings } = (await (await open(`mac: ["${OLD}", "${NEW}"]`)).plan()).plan;
    const hint = findings.find(({ rule }) => rule === 'mac-selects-no-link')?.hint ?? '';
    const prepared = await open(...[...hint.matchAll(/`(.*?)`/g)].map(([, key = '']) => key));
    const result = await prepared.apply();
    expect(result.exit, result.message).toBe(0);
    expect(JSON.stringify((await prepared.plan()).plan.findings)).not.toContain('mac-selects-no-link');

    const { simulation } = inside;
    simulation.power('w-1', 'off');
    const { definition } = simulation.view('w-1').machine;
    const links = definition.links.map((link) => ({ ...link, mac: NEW }));
    const uuid = '3f6b8e21-5c7d-4a90-b1e4-92d0c6a7f538';
    simulation.act('w-1', (turn) => updateMachine(turn, { definition: { ...definition, links, uuid } }));
    simulation.power('w-1', 'on');
    await inside.clock.advance(300_000);
    const { exit, message, outcomes } = await (await open(`mac: "${NEW}"`)).apply();

    expect(exit, message).toBe(0);
    expect(outcomes.map(({ step }) => step.kind).filter((kind) => !kind.startsWith('probe'))).toEqual([
      'change-network',
    ]);
  },
);
