import { describe, expect, it } from 'vitest';
import { makeCluster, makeConfig, makeMachine } from '../../../test/contract/sim/sim-support.ts';
import { createSimulation, type Simulation } from '../simulation.ts';
import { isOpenAt, machineAt } from '../transports/reach.ts';
import { createVirtualClock, type VirtualClock } from '../virtual-clock.ts';
import { applyConfiguration, type ApplyMode } from './apply.ts';

const FIRST = interfaceOf('addresses: [10.0.4.101/24], routes: [{ network: 0.0.0.0/0, gateway: 10.0.4.1 }]');

function interfaceOf(fields: string): string {
  return `network: { interfaces: [{ interface: eth0, ${fields} }] }`;
}

interface Bench {
  readonly clock: VirtualClock;
  readonly simulation: Simulation;
  /** Applies the config with this `network` section and these extra documents. */
  readonly change: (network: string, documents?: string, mode?: ApplyMode) => void;
  /** Whether a host on the same network can open a new connection to the Talos API at this address. */
  readonly answersAt: (host: string) => boolean;
}

async function configured(): Promise<Bench> {
  const clock = createVirtualClock();
  const cluster = await makeCluster('https://10.0.4.101:6443');
  const definition = makeMachine(1, {
    talos: 'v1.13.9',
    links: [{ name: 'eth0', mac: '00:23:24:00:00:01' }],
    networks: [{ vlan: 20, subnet: '10.0.20.0/24', gateway: '10.0.20.1' }],
  });
  const simulation = createSimulation({ clock, seed: 'surroundings', machines: [definition] });
  simulation.power('m1', 'on');
  await clock.advance(60_000);
  const plain = makeConfig(cluster, { role: 'controlplane', hostname: 'node-1', talos: 'v1.13.9' });
  const change: Bench['change'] = (network, documents = '', mode = 'no-reboot') => {
    const text = plain
      .replace(/^machine:\n/m, `machine:\n  ${network}\n`)
      .replace(/^ {2}network:\n(?: {3,}.*\n)+/m, '');
    const reply = simulation.act('m1', (turn) =>
      applyConfiguration(
        turn,
        { text: text + documents, mode, isDryRun: false, tryTimeoutMs: 60_000 },
        simulation.validator,
      ),
    );
    expect(reply).toMatchObject({ kind: 'applied' });
  };
  change(FIRST, '', 'auto');
  await clock.advance(150_000);

  return {
    clock,
    simulation,
    change,
    answersAt: (host) => {
      const view = machineAt(simulation, host);
      return view !== undefined && isOpenAt(view, host, 50_000);
    },
  };
}

describe('the network around a machine', () => {
  it.each([
    ['an address of the same subnet', interfaceOf('addresses: [10.0.4.111/24]'), '10.0.4.111', true],
    ['an address of another subnet', interfaceOf('addresses: [10.0.5.101/24]'), '10.0.5.101', false],
    ['a VLAN that is there', interfaceOf('vlans: [{ vlanId: 20, addresses: [10.0.20.5/24] }]'), '10.0.20.5', true],
    [
      'a VLAN that the switch does not carry',
      interfaceOf('vlans: [{ vlanId: 30, addresses: [10.0.4.101/24] }]'),
      '10.0.4.101',
      false,
    ],
    [
      'a link that is not there',
      'network: { interfaces: [{ interface: eth7, addresses: [10.0.4.101/24] }] }',
      '10.0.4.101',
      false,
    ],
  ])('%s', async (_, network, host, isReached) => {
    const { change, answersAt } = await configured();
    const before = answersAt('10.0.4.101');

    change(network);

    expect([before, answersAt(host)]).toEqual([true, isReached]);
  });

  it('a try-mode config that cuts the machine off is rolled back automatically', async () => {
    const { clock, change, answersAt } = await configured();

    change(interfaceOf('addresses: [10.0.5.101/24]'), '', 'try');
    const during = answersAt('10.0.4.101');
    await clock.advance(61_000);

    expect([during, answersAt('10.0.4.101')]).toEqual([false, true]);
  });

  it('with a wrong gateway, the machine is reachable on its subnet but has no route out', async () => {
    const { simulation, change, answersAt } = await configured();

    change(interfaceOf('addresses: [10.0.4.101/24], routes: [{ network: 0.0.0.0/0, gateway: 10.0.4.254 }]'));

    expect(answersAt('10.0.4.101')).toBe(true);
    expect(simulation.view('m1').network.hasWayOut).toBe(false);
  });
});

describe('a firewall', () => {
  const block = '---\napiVersion: v1alpha1\nkind: NetworkDefaultActionConfig\ningress: block\n';
  const rule = (port: string, subnet: string): string =>
    `---\napiVersion: v1alpha1\nkind: NetworkRuleConfig\nname: r${port}\nportSelector: { ports: [${port}], protocol: tcp }\ningress: [{ subnet: ${subnet} }]\n`;

  it.each([
    ['that blocks by default and has no rules', block, false],
    ['that blocks by default and opens the API to its own subnet', block + rule('50000-50001', '10.0.4.0/24'), true],
    ['that blocks by default and opens the API to another subnet', block + rule('50000', '192.168.7.0/24'), false],
    ['that restricts the API port to another subnet', rule('50000', '192.168.7.0/24'), false],
    ['that restricts a different port', rule('6443', '192.168.7.0/24'), true],
  ])('%s', async (_, documents, isReached) => {
    const { change, answersAt } = await configured();

    change(FIRST, documents);

    expect(answersAt('10.0.4.101')).toBe(isReached);
  });
});
