/** Addresses, routes and bonds that change on a running node. */
import { expect, test } from 'vitest';
import { activeText, operatorWorld } from '../../../support/example-world.ts';
import { edited, FILE } from '../../../support/edited-cluster.ts';
import { probed } from '../../../support/probed.ts';

const withLinks = (links: string): string => FILE.replace('serial: S21 } }', `serial: S21 } }, links: [${links}]`);
const OWN_LINK = 'mac: "00:23:24:00:00:21"';

test.each([
  [`{ ${OWN_LINK} }, { name: eth7, addresses: [10.0.30.11/24] }`, 'the address 10.0.30.11'],
  [`{ ${OWN_LINK}, routes: [{ network: 10.9.0.0/16, gateway: 10.77.4.2 }] }`, 'the route to 10.9.0.0/16 by 10.77.4.2'],
])('%s is not kept: the node does not get it', async (links, missing) => {
  const result = await (await edited(withLinks(links))).apply();

  expect(result).toMatchObject({ exit: 3, message: expect.stringContaining(missing) });
});

test('a route that the node gets is kept', async () => {
  const run = await edited(withLinks(`{ ${OWN_LINK}, routes: [{ network: 10.9.0.0/16, gateway: 10.0.4.2 }] }`));

  expect(await run.apply()).toMatchObject({ exit: 0, plan: { steps: [], differences: [] } });
});

test('the address of another node on a link is refused', async () => {
  await expect(edited(withLinks(`{ ${OWN_LINK}, addresses: [10.0.4.21/24, 10.0.4.11/24] }`))).rejects.toThrow(
    'which is the address of `cp-1`',
  );
});

test('an edit of many documents is not taken for the words of an older Talos', async () => {
  const bond = '{ name: bond0, addresses: [10.0.4.21/24], bond: { mode: active-backup, interfaces: [eth0] } }';
  const first = await operatorWorld({ text: withLinks(bond) });
  await first.apply();
  const text = withLinks(`{ ${OWN_LINK} }, { name: eth8, addresses: [10.0.30.11/24] }, { name: eth9, dhcp: true }`);

  const { plan } = await (await operatorWorld({ text }, { inside: first })).plan();

  expect(plan.steps.map(({ id }) => id)).toEqual(probed(['change-network/w-1']));
  expect(JSON.stringify(plan)).not.toMatch(/machine\.network\.interfaces|rbac/);
});

test('a card that joins a bond loses its alias first, and a failed trial leaves the config as it was', async () => {
  const bond = (more: string): string =>
    withLinks(
      `{ name: bond0, bond: { mode: active-backup, deviceSelectors: [{ permanentAddr: "00:23:24:00:00:21" }] }, ${more} }`,
    );
  const world = await edited(bond('vlans: [{ vlanId: 41, addresses: [10.0.4.21/24] }]'));
  const before = await activeText(world, 'w-1');
  const seen = new Set<string>();
  const stop = world.simulation.onChange(() => {
    seen.add(/kind: LinkConfig\nname: (\w+)/.exec(world.simulation.view('w-1').run?.config?.text ?? '')?.[1] ?? 'none');
  });
  expect(await world.apply()).toMatchObject({ exit: 3 });

  stop();
  expect([...seen]).toEqual(expect.arrayContaining(['eth0', 'none']));
  expect(await activeText(world, 'w-1')).toBe(before);

  const result = await (await operatorWorld(bond('addresses: [10.0.4.21/24]'), { inside: world })).apply();

  expect(result, result.message).toMatchObject({ exit: 0, plan: { differences: [] } });
});

test.each([
  ['tries', 1],
  ['has just kept', 2],
])('a run that is stopped when a node %s its bond does not send the config with the alias', async (_, calls) => {
  let accepted = 0;
  const bond = `{ name: bond0, bond: { mode: active-backup, deviceSelectors: [{ permanentAddr: "00:23:24:00:00:21" }] }, addresses: [10.0.4.21/24] }`;
  const stop = new AbortController();
  const world = await edited(withLinks(bond), {
    onEvent(event) {
      if (event.kind === 'step-progress' && event.step === 'change-network/w-1' && event.message === 'accepted')
        accepted += 1;
      if (accepted === calls) stop.abort();
    },
  });

  expect(await world.apply(stop.signal)).toMatchObject({ exit: 130 });

  expect(await activeText(world, 'w-1')).toContain('kind: BondConfig');
  expect(JSON.stringify(world.events)).toContain("it keeps a LinkConfig under its card's own name");
});

test('an address that moves to a link that is not there is not kept', async () => {
  const first = await edited(withLinks(`{ ${OWN_LINK}, addresses: [10.0.4.21/24, 10.0.4.99/24] }`));
  expect(await first.apply()).toMatchObject({ exit: 0 });
  const text = withLinks(`{ ${OWN_LINK} }, { name: eth7, addresses: [10.0.4.99/24] }`);

  const result = await (await operatorWorld({ text }, { inside: first })).apply();

  expect(result).toMatchObject({ exit: 3, message: expect.stringContaining('the address 10.0.4.99') });
});

test('an address on a dummy link is kept', async () => {
  const dummy = '{ apiVersion: v1alpha1, kind: DummyLinkConfig, name: d0, addresses: [{ address: 10.55.0.1/32 }] }';
  const run = await edited(FILE.replace('serial: S21 } }', `serial: S21 } }, patches: [${dummy}]`));

  expect(await run.apply()).toMatchObject({ exit: 0, plan: { steps: [], differences: [] } });
});
