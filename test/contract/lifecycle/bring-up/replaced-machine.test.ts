/** Other hardware under the name of a node that was in the cluster before. */
import { beforeAll, describe, expect, test } from 'vitest';
import { votersOf } from '../../../../src/sim/cluster/etcd.ts';
import { operatorWorld, type OperatorWorld, type WorldOptions } from '../../../support/example-world.ts';
import { addSpareMachine } from '../../../support/spare-machine.ts';

/** `fresh`: nodes whose hardware is another one than at first. */
function world(fresh: readonly string[], options: WorldOptions = {}, third = 'cp-3'): Promise<OperatorWorld> {
  const node = (name: string, index: number): string => {
    const number = `${fresh.includes(name) ? 5 : 1}${index}`;
    return `  ${name}: { role: ${name.startsWith('cp') ? 'controlplane' : 'worker'}, platform: metal, address: 10.0.4.1${index}, mac: "00:23:24:00:00:${number}", install: { disk: { serial: S${number} } } }`;
  };
  const text = `
ichor: 1
name: home
endpoint: https://10.0.4.100:6443
talos: v1.13.9
kubernetes: v1.36.3
secrets: secrets.yaml
network: { subnet: 10.0.4.0/24, gateway: 10.0.4.1, nameservers: [1.1.1.1], vip: 10.0.4.100 }
nodes:
${['cp-1', 'cp-2', third, 'w-1'].map(node).join('\n')}
`;

  return operatorWorld({ text, path: 'cluster.yaml' }, options);
}

describe('a machine is replaced under the same name', () => {
  const replaced = ['cp-2', 'w-1'];
  let before: OperatorWorld;
  let after: OperatorWorld;

  beforeAll(async () => {
    before = await world([]);
    await before.apply();
    after = await world(replaced, { inside: before });
    for (const node of replaced) addSpareMachine(after, node, `new-${node}`);
  });

  test('not while the old one runs, which is to be switched off first', async () => {
    const result = await after.apply();
    const errors = (result.plan?.findings ?? []).filter(({ severity }) => severity === 'error');

    expect(result.exit).toBe(4);
    expect(errors.map(({ node }) => node)).toEqual(replaced);

    for (const { message, hint } of errors) {
      expect(message).toMatch(/a different machine answers at \S+: its MAC address(?: is|es are) 00:23:24:00:00:1/);
      expect(hint).toContain('switch the old machine off');
    }

    expect(after.changes().filter((call) => call.startsWith('new-'))).toEqual([]);
  });

  test('once that is off, with its place in etcd and Kubernetes, and nothing of the old one remains', async () => {
    const oldNodes = await after.kubernetesNodes();
    for (const node of replaced) after.simulation.power(node, 'off');
    await after.clock.advance(2 * 60_000);

    const result = await after.apply();
    const nodes = await after.kubernetesNodes();
    const etcd = after.simulation.view('cp-1').cluster?.etcd;

    expect(result, result.message).toMatchObject({ exit: 0, plan: { steps: [], differences: [] } });
    expect(
      etcd === undefined
        ? []
        : votersOf(etcd)
            .map(({ machine }) => machine)
            .toSorted(),
    ).toEqual(['cp-1', 'cp-3', 'new-cp-2']);
    expect(etcd?.members).toHaveLength(3);
    expect(nodes.map(({ name }) => name)).toEqual(['cp-1', 'cp-2', 'cp-3', 'w-1']);

    const uuidOf = (all: typeof nodes, name: string) => all.find((node) => node.name === name)?.systemUuid;
    for (const name of replaced) expect(uuidOf(nodes, name)).not.toBe(uuidOf(oldNodes, name));
    expect(uuidOf(nodes, 'cp-1')).toBe(uuidOf(oldNodes, 'cp-1'));
  });
});

test('a new control plane at the address of one that was taken out of the file removes it only when that is named', async () => {
  const before = await world([]);
  await before.apply();
  before.simulation.power('cp-3', 'off');
  await before.clock.advance(2 * 60_000);
  const edited = (confirmed: readonly string[]) => world(['cp-4'], { inside: before, confirmed }, 'cp-4');
  addSpareMachine(await edited([]), 'cp-4', 'cp-4');
  await before.clock.advance(60_000);

  const refused = (await (await edited([])).plan()).plan;
  const { plan } = await (await edited(['forget:cp-3'])).plan();

  expect(refused.steps.filter(({ node }) => node === 'cp-4')).toEqual([]);
  expect(refused.findings).toContainEqual(
    expect.objectContaining({ hint: expect.stringContaining('--confirm forget:cp-3') }),
  );
  expect(plan.steps.find(({ kind }) => kind === 'remove-member')?.args).toMatchObject({ name: 'cp-3' });
});
