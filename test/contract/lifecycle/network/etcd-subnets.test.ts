/** etcd moves to another network. It tells its peers at once, and listens there only after a reboot. */
import { expect, test } from 'vitest';
import { listensAtPeerUrl } from '../../../../src/sim/machine/follow-place.ts';
import { callsInTurn, operatorWorld, type WorldOptions } from '../../../support/example-world.ts';
import { withoutPin } from '../../../support/without-pin.ts';

const PLANES = ['cp-1', 'cp-2', 'cp-3'];

function world(subnets: string, options: WorldOptions = {}) {
  const node = (name: string, index: number) =>
    `  ${name}: { role: controlplane, platform: metal, address: 10.0.4.1${index}, mac: "00:23:24:00:00:1${index}", install: { disk: { serial: S${index} } }, links: [{ mac: "00:23:24:00:00:1${index}", addresses: [10.0.4.1${index}/24, 10.0.5.1${index}/24] }] }`;
  const text = `
ichor: 1
name: home
endpoint: https://10.0.4.100:6443
talos: v1.13.9
kubernetes: v1.36.3
secrets: secrets.yaml
network: { subnet: 10.0.4.0/24, gateway: 10.0.4.1, nameservers: [1.1.1.1], vip: 10.0.4.100 }
nodes:
${PLANES.map(node).join('\n')}
patches: [${subnets && `{ cluster: { etcd: { advertisedSubnets: ${subnets} } } }`}]
`;

  return operatorWorld(text, options);
}

test.each([
  { change: 'another subnet', from: '[10.0.4.0/24]', to: '[10.0.5.0/24]', network: '10.0.5', reboots: 3 },
  { change: 'no subnet any more', from: '[10.0.5.0/24]', to: '', network: '10.0.4', reboots: 3 },
  { change: 'a first subnet', from: '', to: '[10.0.5.0/24]', network: '10.0.5', reboots: 0, edit: withoutPin },
  { change: 'a subnet in place of the pin', from: '', to: '[10.0.5.0/24]', network: '10.0.5', reboots: 3 },
  {
    change: 'one more exclusion',
    from: '[10.0.4.0/24]',
    to: '[10.0.4.0/24, "!10.0.4.99/32"]',
    network: '10.0.4',
    reboots: 0,
  },
])(
  'with $change, every member listens at its peer URL when the run has ended',
  async ({ from, to, network, reboots, edit }) => {
    const before = await world(from, edit && { edit });
    expect(await before.apply()).toMatchObject({ exit: 0 });

    const unconfirmed = await (await world(to, { inside: before })).apply();
    const deaf = before.simulation.views().filter((view) => !listensAtPeerUrl(view));
    const result = await (
      await world(to, { inside: before, confirmed: PLANES.map((name) => `reboot:${name}`) })
    ).apply();

    expect([unconfirmed.exit, deaf]).toEqual([reboots === 0 ? 0 : 2, []]);
    expect(result, result.message).toMatchObject({ exit: 0 });
    expect(callsInTurn(before, 'Reboot')).toHaveLength(reboots);
    expect(before.simulation.views().map((view) => [view.member?.peerUrl, listensAtPeerUrl(view)])).toEqual(
      PLANES.map((_name, index) => [`https://${network}.1${index}:2380`, true]),
    );
  },
);
