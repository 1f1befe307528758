/** The contract of power control on every simulated device, and how several methods of one node combine. */
import { describe, expect, it } from 'vitest';
import { bootImage } from '../../../src/app/runs/proxmox.ts';
import { createNodeMachines } from '../../../src/providers/proxmox/machines.ts';
import { createRelayedTransport } from '../../../src/providers/power/relayed-transport.ts';
import { machinesFor } from '../../../src/sim/from-cluster.ts';
import { createPowerDevices, type DeviceCall, type DeviceOptions } from '../../../src/sim/power/devices.ts';
import type { IpmiQuirk } from '../../../src/sim/power/other-devices.ts';
import { createSimulation, type Simulation } from '../../../src/sim/simulation.ts';
import { createVirtualClock, type VirtualClock } from '../../../src/sim/virtual-clock.ts';
import type { Cluster, NodeSpec } from '../../../src/spec/model.ts';
import { loadSound } from '../../support/cluster-file.ts';
import { operatorWorld } from '../../support/example-world.ts';
import { homeCluster } from '../../support/home-cluster.ts';
import { createInProcessProxmoxConnector } from '../../support/proxmox-in-process.ts';
import { simulatedPower } from '../../support/simulated-power.ts';
import { ABILITIES, CALL, powerContract, WRONG_LOGIN, type Abilities } from './power.ts';

const withKeys = (keys: string): string => homeCluster({ controlPlanes: 1 }).replace('cp-1: {', `cp-1: { ${keys},`);

interface Options extends DeviceOptions {
  /** Sees each call first, and may throw. */
  readonly onCall?: (call: DeviceCall) => void;
  /** The same after the device has taken it. */
  readonly onAnswer?: (call: DeviceCall) => void;
}

async function open(power: string, options: Options = {}) {
  const cluster = await loadSound(withKeys(`power: { ${power} }`));
  const clock = createVirtualClock();
  const simulation = createSimulation({ clock, seed: 'power', machines: machinesFor(cluster) });
  const devices = createPowerDevices(cluster.nodes, simulation, options);
  const calls: DeviceCall[] = [];
  const wire = createRelayedTransport(async (call) => {
    calls.push(call);
    options.onCall?.(call);
    const answer = await devices(call);
    options.onAnswer?.(call);
    return answer;
  });

  return { ...benchOf({ cluster, clock, simulation }, { wire }), calls };
}

function benchOf(
  { cluster, clock, simulation }: { cluster: Cluster; clock: VirtualClock; simulation: Simulation },
  parts: Parameters<typeof simulatedPower>[2],
) {
  const node = cluster.nodes[0] as NodeSpec;
  const name = simulation.names[0] ?? '';
  const machine = () => simulation.view(name).machine;
  let starts = 0;
  let wasOn = machine().power;
  simulation.onChange(() => {
    if (machine().power && !wasOn) starts += 1;
    wasOn = machine().power;
  });

  return {
    clock,
    serial: machine().definition.serial,
    power: simulatedPower(cluster, simulation, parts)(node),
    wrongLogin: simulatedPower(cluster, simulation, { ...parts, sampleLogin: WRONG_LOGIN })(node),
    run: <T>(work: Promise<T>) => clock.run(work),
    machine: async () => ({
      isOn: machine().power,
      starts,
      nextBoot: machine().nextBoot?.name,
      hasMedia: machine().virtualMedia !== undefined,
    }),
    async setPower(isOn: boolean) {
      simulation.power(name, isOn ? 'on' : 'off');
      await clock.advance(120_000);
    },
    uuid: machine().definition.uuid,
    iso: 'http://10.0.4.2/talos.iso',
  };
}

const PLUG = 'address: 10.0.9.5, acRestore: true, minWatts: 8, id: "A8:03:2A:00:00:09"';
const IPMI = 'ipmi: { address: 10.0.9.1 }';
const REDFISH = 'redfish: { address: 10.0.9.1 }';

describe.each<[string, string, Abilities, DeviceOptions?]>([
  ['Wake-on-LAN', 'wol: true', ABILITIES.wol],
  ['a Shelly', `shelly: { ${PLUG} }`, ABILITIES.plug],
  ['a Shelly of the first generation', `shelly: { ${PLUG}, outlet: 1 }`, ABILITIES.plug, { shellyGeneration: 1 }],
  ['Tasmota', `tasmota: { ${PLUG} }`, ABILITIES.plug],
  ['Tasmota on a strip', `tasmota: { ${PLUG}, outlet: 3 }, offTime: 7m`, ABILITIES.plug],
  ['commands', 'command: { status: [s], on: [s], off: [s], boot: [s] }', ABILITIES.command],
  ['Redfish', REDFISH, ABILITIES.redfish],
  [
    'Redfish with a named system',
    'redfish: { address: 10.0.9.1, system: System.Embedded.1 }',
    ABILITIES.redfish,
    { redfish: ['blades'] },
  ],
  ...(['weak-etag', 'tasks', 'ami', 'supermicro', 'ilo', 'xcc'] as const).map(
    (habit): [string, string, Abilities, DeviceOptions] => [
      `Redfish with the habit ${habit}`,
      REDFISH,
      ABILITIES.redfish,
      { redfish: [habit] },
    ],
  ),
  ['IPMI', 'ipmi: { address: 10.0.9.1 }', ABILITIES.ipmi],
  ['IPMI that says `invalid role` to an operator', IPMI, ABILITIES.ipmi, { ipmi: ['invalid-role', 'operator'] }],
  ['a PiKVM', 'pikvm: { address: 10.0.9.1 }', ABILITIES.pikvm],
  ['Intel AMT', 'amt: { address: 10.0.9.1 }', ABILITIES.amt],
])('%s', (_, power, can, options) => {
  powerContract(() => open(power, options), can);
});

describe('Proxmox', () => {
  powerContract(async () => {
    const vm =
      'proxmox: { url: "https://pve.lan", token: { env: T }, node: pve, vmid: 100, memory: 8GiB, disk: 100GiB }';
    const world = await operatorWorld(
      withKeys(vm).replace('platform: metal', 'platform: nocloud').replace('{ serial: S6Z1 }', '/dev/sda'),
    );
    const { cluster, clock, proxmox } = world;
    const machines = createNodeMachines({
      cluster,
      clock,
      imageOf: (node) => bootImage(cluster, node),
      open: async ({ host, port }) =>
        createInProcessProxmoxConnector(clock, proxmox as NonNullable<typeof proxmox>).connect(
          { host, port, trust: { kind: 'system' } },
          'a@pve!b=11111111-2222-4333-8444-555555555555',
        ),
    });
    await clock.run(machines.make(cluster.nodes[0] as NodeSpec, CALL));

    return benchOf(world, { machines });
  }, ABILITIES.proxmox);
});

describe('power control', () => {
  it('fails when a BMC accepts an order and does nothing', async () => {
    const { power, run, setPower } = await open(REDFISH, { redfish: ['deaf'] });
    await setPower(true);

    await expect(run(power.control.off('off', CALL))).rejects.toThrow('shows no change');
    await expect(run(power.nextBoot.override({ source: 'pxe' }, CALL))).rejects.toThrow('shows no change');
  });

  it('never takes the first of several systems', async () => {
    const { power, run } = await open(REDFISH, { redfish: ['blades'] });

    await expect(run(power.control.on(CALL))).rejects.toMatchObject({
      hint: expect.stringContaining('`power.redfish.system` to one of these: 0, 1'),
    });
  });

  it('does not repeat an order whose answer was lost', async () => {
    const onAnswer = (call: DeviceCall): void => {
      if (call.kind === 'http' && call.method === 'POST') throw new Error('ECONNRESET');
    };
    const { power, run, setPower, machine, calls } = await open(REDFISH, { onAnswer });
    await setPower(true);

    await run(power.control.cycle(CALL));

    expect(await machine()).toMatchObject({ isOn: true, starts: 2 });
    expect(calls.filter((call) => call.kind === 'http' && call.method === 'POST')).toHaveLength(2);
  });

  it('takes the next method when the first does not answer', async () => {
    const onCall = (call: DeviceCall): void => {
      if (call.kind === 'http') throw new Error('ETIMEDOUT');
    };
    const { power, run, machine } = await open(`${REDFISH}, ipmi: { address: 10.0.9.1 }`, { onCall });

    await run(power.control.on(CALL));

    expect(await machine()).toMatchObject({ isOn: true });
  });

  it('cuts the power by the plug and starts the machine by Wake-on-LAN', async () => {
    const { power, run, setPower, machine } = await open('wol: true, shelly: { address: 10.0.9.5 }');
    await setPower(true);

    expect(await run(power.control.cycle(CALL))).toBeUndefined();
    await run(power.control.off('off', CALL));
    await run(power.control.on(CALL));

    expect(await machine()).toMatchObject({ isOn: true, starts: 3 });
  });

  it('never cuts an outlet to start a machine that may be running', async () => {
    const { power, run, setPower, machine } = await open('shelly: { address: 10.0.9.5, acRestore: true }');
    await setPower(true);

    expect(await run(power.control.on(CALL))).toBe(false);
    expect(await machine()).toMatchObject({ starts: 1 });
  });

  it('leaves it to the plug to switch on again, so that a killed run does not leave the machine off', async () => {
    const { power, run, setPower, machine, clock } = await open(`tasmota: { ${PLUG} }`);
    await setPower(true);
    const stop = new AbortController();
    clock.setTimer(3_000, () => stop.abort(new Error('killed')));

    await expect(run(power.control.cycle({ ...CALL, signal: stop.signal }))).rejects.toThrow('killed');
    await clock.advance(10_000);

    expect(await machine()).toMatchObject({ isOn: true, starts: 2 });
  });

  it.each(['tasmota', 'shelly'])('keeps the outlet of %s off for the whole `offTime`', async (plug) => {
    const { power, run, setPower, machine, clock } = await open(`${plug}: { ${PLUG} }, offTime: 30s`);
    await setPower(true);
    let nearTheEnd: unknown;
    clock.setTimer(29_900, () => (nearTheEnd = machine()));

    await run(power.control.cycle(CALL));

    expect([await nearTheEnd, await machine()]).toMatchObject([{ isOn: false }, { isOn: true }]);
  });

  it('knows a Dell by its service tag, and offers no boot source that it lacks', async () => {
    const { power, run, serial } = await open(REDFISH, { redfish: ['dell'] });

    expect(await run(power.control.read(CALL.signal))).toMatchObject([
      { reading: { machine: { serial } }, boots: ['disk', 'pxe', 'http', 'cd', 'bios'] },
    ]);
  });

  it('boots a Supermicro from its UEFI disk', async () => {
    const { power, run, machine } = await open(IPMI, { ipmi: ['supermicro'] });

    await run(power.nextBoot.override({ source: 'disk' }, CALL));

    expect(await machine()).toMatchObject({ nextBoot: 'disk' });
  });

  it('waits for a free IPMI session, and says so if none comes', async () => {
    const ipmi: IpmiQuirk[] = ['no-sessions'];
    const { power, run, clock } = await open(IPMI, { ipmi });

    await expect(run(power.control.on(CALL))).rejects.toThrow('no free session');
    clock.setTimer(6_000, () => ipmi.pop());
    expect(await run(power.control.on(CALL))).toBe(true);
  });

  it('uses only the cipher suite of the file, and does not blame the password for it', async () => {
    const { power, run } = await open('ipmi: { address: 10.0.9.1, cipherSuite: 8 }');

    await expect(run(power.control.on(CALL))).rejects.toThrow('refuses a session for this user with cipher suite 8');
  });

  it('gives ipmitool the password in its environment, and sends a refused one only once', async () => {
    const { wrongLogin, run, calls } = await open('ipmi: { address: 10.0.9.1 }');

    await run(wrongLogin.read(CALL.signal));
    const sent = calls.length;
    await run(wrongLogin.read(CALL.signal));

    expect(calls).toHaveLength(sent);
    expect(calls.at(-1)).toMatchObject({
      env: { IPMITOOL_PASSWORD: WRONG_LOGIN.password },
      command: expect.not.arrayContaining([WRONG_LOGIN.password]),
    });
  });
});
