/** Machines that take as long as real servers and slow lines do. No call is repeated because time has passed. */
import { expect, test } from 'vitest';
import { callsInTurn, operatorWorld, type WorldOptions } from '../../../support/example-world.ts';

const MINUTE = 60_000;
const latencies = { kernel: 12 * MINUTE, etcdPull: 10 * MINUTE, kubeletPull: 10 * MINUTE, nodeRegistration: MINUTE };

function world(patches: string, options: WorldOptions) {
  const text = `
ichor: 1
name: home
endpoint: https://10.0.4.11:6443
talos: v1.13.9
kubernetes: v1.36.3
secrets: secrets.yaml
network: { subnet: 10.0.4.0/24, gateway: 10.0.4.1, nameservers: [1.1.1.1] }
nodes:
  cp-1: { role: controlplane, platform: metal, address: 10.0.4.11, mac: "00:23:24:00:00:11", install: { disk: { serial: S1 } } }
  w-1: { role: worker, platform: metal, address: 10.0.4.21, mac: "00:23:24:00:00:21", install: { disk: { serial: S2 } }, patches: [${patches}] }
`;
  return operatorWorld(text, options);
}

test('a change that needs a reboot reboots a slow machine once', async () => {
  const before = await world('', { latencies: { ...latencies, etcdPull: 6_000, kubeletPull: 9_000 } });
  expect(await before.apply()).toMatchObject({ exit: 0 });
  const after = await world('{ machine: { env: { GODEBUG: x } } }', { inside: before, confirmed: ['reboot:w-1'] });

  const result = await after.apply();

  expect(result, result.message).toMatchObject({ exit: 0 });
  expect(callsInTurn(after, 'Reboot')).toEqual(['w-1 Reboot 1']);
});

test('etcd is bootstrapped once while images are pulled for ten minutes, also by a run that follows a killed one', async () => {
  const on = await world('', { latencies: { ...latencies, kernel: 6_500 } });
  const stop = new AbortController();
  on.clock.setTimer(6 * MINUTE, () => stop.abort());
  expect(await on.apply(stop.signal)).toMatchObject({ exit: 130 });
  expect(callsInTurn(on, 'Bootstrap')).toEqual(['cp-1 Bootstrap 1']);

  const result = await on.apply();

  expect(result, result.message).toMatchObject({ exit: 0 });
  expect(callsInTurn(on, 'Bootstrap')).toEqual(['cp-1 Bootstrap 1']);
});
