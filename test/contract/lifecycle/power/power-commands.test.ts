/** `ichor power`, and power control in `apply` and `status`, as a user types them: on simulated machines with simulated BMCs and plugs. */
import { writeFileSync } from 'node:fs';
import { describe, expect, it, onTestFinished } from 'vitest';
import { once } from '../../../../src/base/once.ts';
import { sleep, systemRandom } from '../../../../src/base/system.ts';
import { openDiskStateStore } from '../../../../src/netboot/boot/disk-state.ts';
import { generateBundle, renderBundle } from '../../../../src/secrets/bundle.ts';
import { machinesFor } from '../../../../src/sim/from-cluster.ts';
import { createPowerDevices, type DeviceCall } from '../../../../src/sim/power/devices.ts';
import { createSimulation, type Simulation } from '../../../../src/sim/simulation.ts';
import { createFileJournal } from '../../../../src/store/file-journal.ts';
import { CommandFolder } from '../../../support/cli-in-process.ts';
import { loadSound } from '../../../support/cluster-file.ts';
import { homeCluster } from '../../../support/home-cluster.ts';
import { createBusyClock, runOnSimulation } from '../../../talos/lab/simulated-command.ts';

const POWER = {
  'cp-1': 'redfish: { address: 10.0.9.1 }',
  'cp-2': 'ipmi: { address: 10.0.9.2 }, offTime: 30s',
  'cp-3': 'wol: true, shelly: { address: 10.0.9.5, minWatts: 8 }',
  'w-1': 'redfish: { address: 10.0.9.21 }, bootTimeout: 5m',
};
type Keys = Partial<Record<keyof typeof POWER, string>>;

function fileWith(changes: Keys = {}): string {
  let text = homeCluster({ workers: 1 });
  for (const [name, keys] of Object.entries({ ...POWER, ...changes }))
    text = text.replace(`${name}: {`, `${name}: { power: { ${keys} },`);
  return text;
}

const secrets = once(() =>
  generateBundle({ talos: 'v1.13.9', now: new Date(), random: systemRandom, serviceAccountKey: 'ecdsa-p256' }),
);

/** `wiring` is how the devices are really wired, and `file` what the user believes. */
async function openLab({
  wiring = {},
  file = wiring,
  from,
}: { wiring?: Keys; file?: Keys; from?: { state: ReturnType<Simulation['world']>; now: number } } = {}) {
  const folder = new CommandFolder();
  const clock = createBusyClock();
  const cluster = await loadSound(fileWith(wiring));
  if (from !== undefined) await sleep(clock, from.now - clock.now());
  const simulation = createSimulation({
    clock,
    seed: 'power',
    machines: machinesFor(cluster),
    ...(from && { state: from.state }),
  });
  writeFileSync(folder.path('cluster.yaml'), fileWith(file));
  writeFileSync(folder.path('secrets.yaml'), renderBundle(await secrets()), { mode: 0o600 });
  onTestFinished(() => {
    simulation.close();
    clock.close();
    folder.remove();
  });
  const devices = createPowerDevices(cluster.nodes, simulation);
  const calls: DeviceCall[] = [];
  const power = (call: DeviceCall) => (calls.push(call), devices(call));
  const ichor = async (line: string, onLine?: (text: string) => void) => {
    const lines: string[] = [];
    const listen = (text: string): void => (lines.push(text), onLine?.(text));
    const code = await runOnSimulation(line.split(' '), { simulation, folder: folder.path(), power, onLine: listen })
      .ended;
    return { code, text: lines.join('\n').replaceAll(/\s+/g, ' '), lines };
  };
  const succeeds = async (line: string, onLine?: (text: string) => void) => {
    const result = await ichor(line, onLine);
    expect(result.code, result.lines.join('\n')).toBe(0);
    return result;
  };
  const machine = (name: string) => simulation.view(name).machine;
  const stop = async (name: string, how: 'off' | 'hangs' = 'off'): Promise<void> => {
    if (how === 'off') simulation.power(name, 'off');
    else simulation.fault(name, { kind: 'silent' });
    await sleep(clock, 120_000);
  };

  return { folder, clock, simulation, calls, ichor, succeeds, machine, stop };
}

const broughtUp = once(async () => {
  const lab = await openLab();
  await lab.succeeds('apply --yes --confirm start:cp-1,start:cp-2,start:cp-3,start:w-1');
  return { state: lab.simulation.world(), now: lab.clock.now() };
});

const running = async (options: { wiring?: Keys; file?: Keys } = {}) =>
  openLab({ ...options, from: await broughtUp() });

describe('ichor apply', () => {
  it('powers on the machines of a cluster without secrets, and none of one that may only be shut down', async () => {
    const { ichor, folder } = await openLab();
    const steps = async (): Promise<readonly string[]> => {
      const { lines } = await ichor('plan --output json');
      return lines.filter((line) => line.includes('"id": "power-on/'));
    };

    expect(await steps()).toEqual([]);
    writeFileSync(folder.path('cluster.yaml'), fileWith().replace('secrets.yaml', 'none.yaml'));
    expect(await steps()).toHaveLength(4);
  });

  it('leaves a node off, says so, and powers it on once it is out of the cluster', async () => {
    const { ichor, succeeds, stop, machine } = await running();
    await stop('w-1');

    const { text } = await ichor('plan --output json');
    expect(text).toContain('"rule": "powered-off"');
    expect(text).not.toContain('power-on/');

    await succeeds('remove w-1 --yes --confirm forget:w-1');
    await succeeds('apply --yes');
    expect(machine('w-1').power).toBe(true);
  });

  it('installs from virtual media where the file says so, and ejects the ISO', async () => {
    const { succeeds, folder, machine, simulation, calls } = await openLab();
    for (const name of ['cp-1', 'cp-2', 'cp-3']) simulation.power(name, 'on');
    await sleep(simulation.clock, 180_000);
    writeFileSync(folder.path('cluster.yaml'), fileWith().replace('w-1: {', 'w-1: { boot: { primary: redfish },'));

    await succeeds('apply --yes');

    expect(JSON.stringify(calls)).toMatch(/InsertMedia.*metal-amd64\.iso/);
    expect(machine('w-1')).toMatchObject({ power: true, virtualMedia: undefined, nextBoot: undefined });
  });
});

describe('ichor rebuild', () => {
  const wiring = { 'w-1': 'shelly: { address: 10.0.9.21, acRestore: true }, netboot: true' };

  it('does not wipe the disk of a network-first node while no boot server answers', async () => {
    const { ichor, machine } = await running({ wiring });
    const { boots } = machine('w-1');

    const { code, text } = await ichor('rebuild --node w-1 --wipe-disk --yes --confirm erase:w-1,erase:w-1/sda');

    expect([code, machine('w-1').boots], text).toEqual([4, boots]);
    expect(text).toContain('is not running for this cluster on this computer');
  });

  it('waits for a silent machine that an earlier rebuild has wiped, also with `forget`', async () => {
    const { ichor, succeeds, stop, folder, simulation } = await running();
    const rebuild = 'rebuild --node w-1 --confirm erase:w-1,forget:w-1';
    let hasLeft = false;
    const first = runOnSimulation('rebuild --node w-1 --yes --confirm erase:w-1'.split(' '), {
      simulation,
      folder: folder.path(),
      onLine() {
        if (hasLeft && simulation.view('w-1').run?.config !== undefined) first.kill('SIGKILL');
        hasLeft ||= simulation.view('w-1').run?.config === undefined;
      },
    });
    await first.ended;
    await stop('w-1');

    const repeated = await ichor(`${rebuild} --dry-run --output json`);
    const again = await ichor(`${rebuild} --again --dry-run --output json`);

    expect(repeated.text).toContain('"id": "await-machine/w-1"');
    expect(repeated.text).not.toContain('wipe-by-network');
    expect(again.text).toContain('"id": "wipe-by-network/w-1"');

    await succeeds(`${rebuild} --yes`);
    await stop('w-1');
    expect((await ichor(`${rebuild} --dry-run --output json`)).text).toContain('"id": "wipe-by-network/w-1"');
  });

  it('names the plug that cycles the power for a wipe from the network', async () => {
    const { ichor, stop } = await running({ wiring });
    await stop('w-1');

    const { text } = await ichor('rebuild --node w-1 --dry-run --confirm forget:w-1');

    expect(text).toContain('power-cycle via the Shelly plug');
  });

  it('powers a node on to look at it, and offers the wipe from the network only for one that is given up', async () => {
    const { ichor, stop } = await running();
    await stop('w-1');

    const plain = await ichor('rebuild --node w-1 --dry-run --output json');
    const givenUp = await ichor('rebuild --node w-1 --dry-run --output json --confirm forget:w-1');

    expect(plain.text).toContain('"id": "power-on/w-1"');
    expect(plain.text).not.toContain('wipe-by-network');
    expect(givenUp.text).toContain('"id": "wipe-by-network/w-1"');
  });
});

describe('ichor status', () => {
  it('asks no device while all nodes answer, and tells a node that is powered off from one that hangs', async () => {
    const { ichor, succeeds, stop, calls } = await running();
    await succeeds('status');
    expect(calls).toEqual([]);

    await stop('cp-3');
    await stop('w-1', 'hangs');
    const { text } = await ichor('status');

    expect(text).toContain('cp-3 is powered off (Shelly)');
    expect(text).toContain('ichor power on cp-3');
    expect(text).toContain('w-1 is powered on (Redfish), so it is either booting or hung');
  });
});

describe('ichor power', () => {
  it('shows each machine with its console, powers one off after a drain, and on again', async () => {
    const { succeeds, machine } = await running();

    expect((await succeeds('power off w-1 --yes')).text).toContain('w-1 is powered off');
    const { text } = await succeeds('power status');
    expect(text).toContain('w-1 off Redfish https://10.0.9.21/');
    expect(text).toMatch(/cp-2 on IPMI ipmitool .* sol activate/);
    expect((await succeeds('power off w-1 --yes')).text).toContain('already powered off');

    await succeeds('power on w-1 --yes');
    expect(machine('w-1').power).toBe(true);
  });

  it('keeps a machine off for its `offTime` in a cycle, and ends when it has its place again', async () => {
    const { succeeds, simulation, machine, clock } = await running();
    const offAt: number[] = [];
    simulation.onChange(() => void (machine('cp-2').power === (offAt.length % 2 === 1) && offAt.push(clock.now())));

    await succeeds('power cycle cp-2 --yes');

    expect(offAt).toHaveLength(2);
    expect((offAt[1] ?? 0) - (offAt[0] ?? 0)).toBeGreaterThanOrEqual(30_000);
    expect(simulation.inspect()[1]).toMatchObject({ isVoter: true, nodeReady: true });
  });

  it.each([
    ['answers', undefined, 'etcd needs 2 of its 3 members'],
    ['votes although its Talos API hangs', 'hangs', 'cp-1 may still be needed for quorum'],
  ] as const)('refuses to cut the power of a control plane that etcd needs and that %s', async (_, how, why) => {
    const { ichor, stop, machine } = await running();
    await stop('cp-3');
    if (how !== undefined) await stop('cp-1', how);

    const { code, text } = await ichor('power off cp-1 --yes --force --confirm stop:cp-1');

    expect([code, machine('cp-1').power], text).toEqual([4, true]);
    expect(text).toContain(why);
  });

  it('needs a consent for a silent node that may still run pods', async () => {
    const { ichor, stop } = await running();
    await stop('w-1', 'hangs');

    const { code, text } = await ichor('power off w-1 --yes');

    expect(code, text).toBe(4);
    expect(text).toContain('--confirm stop:w-1');
    expect((await ichor('power off w-1 --yes --confirm stop:w-1')).code).toBe(0);
  });

  it.each(['runs', 'is off'])('refuses the BMC of another machine while the node %s', async (state) => {
    const { ichor, stop, machine } = await running({ file: { 'cp-1': POWER['w-1'], 'w-1': POWER['cp-1'] } });
    if (state === 'is off') await stop('w-1');

    const { code, text } = await ichor('power cycle w-1 --yes');

    expect([code, machine('cp-1').boots], text).toEqual([4, (await broughtUp()).state.machines['cp-1']?.boots]);
    expect(text).toContain('Redfish of w-1 controls another machine: that of cp-1');
    expect((await ichor('power status w-1')).code).toBe(4);
  });

  it('refuses a plug that reports off while the node answers', async () => {
    const { ichor, stop } = await running({ file: { 'cp-3': 'wol: true', 'w-1': POWER['cp-3'] } });
    await stop('cp-3');

    expect((await ichor('power cycle w-1 --yes')).text).toContain(
      'Shelly reports w-1 as powered off, but the node answers',
    );
  });

  it('finds out before the drain that the BMC does not answer', async () => {
    const { ichor } = await running({ file: { 'w-1': 'ipmi: { address: 10.0.9.99 }' } });

    const { code, text } = await ichor('power cycle w-1 --yes');

    expect(code).toBe(5);
    expect(text).toContain('IPMI at 10.0.9.99: it does not answer');
    expect(text).not.toContain('drain');
  });

  it('tells a person what to press, and waits until Talos answers in maintenance', async () => {
    const { succeeds, simulation } = await openLab({
      wiring: { 'w-1': 'manual: { on: press the left button, bootMenu: F12 }' },
    });
    const person = (line: string): void => void (line.includes('by hand: ') && simulation.power('w-1', 'on'));

    const { text } = await succeeds('power boot w-1 --from usb --yes --confirm reboot:w-1', person);

    expect(text).toContain('press the left button; choose the USB drive in the boot menu of w-1 (F12)');
    expect(text).toContain('is in maintenance mode');
  });

  it('asks nobody where the file says so', async () => {
    const { ichor } = await openLab({ wiring: { 'w-1': 'wol: true, manual: false' } });

    expect(await ichor('power off w-1 --yes')).toMatchObject({
      code: 3,
      text: expect.stringContaining('no power method of w-1 can cut its power'),
    });
  });

  it('restarts a running node through its firmware, which uses the boot override up', async () => {
    const { succeeds, machine } = await running();
    const { boots } = machine('w-1');

    await succeeds('power boot w-1 --from disk --yes');

    expect(machine('w-1')).toMatchObject({ nextBoot: undefined, boots: boots + 1 });
  });

  it("asks before it boots an installed node from Talos' ISO, which halts it", async () => {
    const { ichor, machine } = await running();

    for (const source of ['cd', 'usb'])
      expect(await ichor(`power boot w-1 --from ${source} --yes`)).toMatchObject({
        code: 4,
        text: expect.stringContaining('talos.halt_if_installed'),
      });

    expect(await ichor('power boot w-1 --from usb --yes --confirm stop:w-1')).toMatchObject({ code: 5 });
    expect(machine('w-1').run).toMatchObject({ source: 'media', api: { kind: 'down' } });
  });

  it('clears the override and ejects the ISO when the restart fails', async () => {
    const { ichor, simulation, machine } = await running();
    simulation.faults.add({
      machine: 'w-1',
      method: 'Reboot',
      fault: { kind: 'refused', code: 'Internal', message: 'no' },
    });

    const { code, text } = await ichor('power boot w-1 --from cd --yes --confirm stop:w-1');

    expect(code, text).toBe(3);
    expect(text).toContain('inserting the ISO');
    expect(machine('w-1')).toMatchObject({ nextBoot: undefined, virtualMedia: undefined });
  });
});

describe('ichor power boot --wipe', () => {
  const WIPE = (node: string): string => `power boot ${node} --wipe --yes --confirm erase:${node}`;

  it.each([
    ['a node that answers', [], WIPE('w-1'), 'it answers'],
    ['a dead node without a consent', ['w-1'], 'power boot w-1 --wipe --yes', '--confirm erase:w-1'],
    ['a control plane that may have the last copy of etcd', ['cp-1', 'cp-2'], WIPE('cp-1'), 'may have the last copy'],
    ['a dead node while no boot server runs', ['w-1'], WIPE('w-1'), '`ichor serve netboot` is not running'],
  ])('does not touch %s', async (_, dead, line, why) => {
    const { ichor, stop, simulation } = await running();
    for (const name of dead) await stop(name);
    const states = () => simulation.views().map(({ machine: { power, boots, nextBoot } }) => [power, boots, nextBoot]);
    const before = states();

    const { code, text } = await ichor(line);

    expect([code, states()], text).toEqual([4, before]);
    expect(text).toContain(why);
  });

  it('takes the order back when the machine boots its disk instead', async () => {
    const { ichor, stop, folder, clock } = await running();
    await stop('w-1');
    const cluster = { name: 'home', id: (await secrets()).cluster.id };
    const server = await openDiskStateStore({
      journal: createFileJournal(folder.path('state')),
      cluster,
      now: () => clock.now(),
      sharedNow: Date.now,
    });
    const states = new Set<string>();
    const serve = async (): Promise<void> => {
      await server.refresh();
      await server.acknowledgeSingleBoots();
      states.add(server.stateOf('w-1'));
    };
    const timers = Array.from({ length: 20 }, (_, index) => sleep(clock, 3_000 * index).then(serve));

    const { code, text } = await ichor(WIPE('w-1'));
    await Promise.all(timers);
    await server.refresh();

    expect([code, states.has('wipe'), server.stateOf('w-1')], text).toEqual([3, true, 'from-network']);
    expect(text).toContain('Nothing was wiped');
  });
});

describe('a command line on a running cluster', () => {
  it("takes a node's address wherever it takes its name", async () => {
    const { ichor } = await running();
    const lines = [
      'logs -n NODE',
      'power status NODE',
      'runbook NODE',
      'image urls --node NODE',
      'explain NODE machine.type',
    ];
    const changes = [
      'reboot NODE',
      'reset --nodes=NODE',
      'remove NODE',
      'wipe NODE EPHEMERAL',
      'destroy -n NODE',
      'rebuild --keep NODE',
    ];

    for (const line of [...lines, ...changes.map((change) => `${change} --dry-run`)]) {
      const { code, text } = await ichor(line.replace('NODE', '10.0.4.121'));
      expect(code, `${line}: ${text}`).toBe(lines.includes(line) ? 0 : 2);
    }

    expect(await ichor('reboot 10.0.4.100 --yes')).toMatchObject({
      code: 1,
      text: expect.stringContaining('has no node 10.0.4.100'),
    });
  });

  it('prints each loss of a dry run once, and ends with a line that runs the plan', async () => {
    const { ichor, succeeds } = await running();

    const { text, lines } = await ichor('destroy --dry-run --off');
    const last = lines.findLast((line) => line !== '') ?? '';

    expect(
      ['(EPHEMERAL)', 'All etcd data will be lost', 'an etcd backup', 'would be refused'].map(
        (part) => text.split(part).length - 1,
      ),
    ).toEqual([1, 1, 1, 0]);
    expect(last).toBe('  ichor destroy --off --yes --confirm destroy:home/system-disks');
    await succeeds(last.replace('  ichor ', ''));
  });
});

describe('ichor rehearse', () => {
  it('powers on a machine that is off at first, without its real password or commands', async () => {
    const folder = new CommandFolder();
    onTestFinished(() => folder.remove());
    const power =
      'power: { redfish: { address: 10.0.9.1, credentials: { env: UNSET } }, command: { status: [missing] } }';
    writeFileSync(
      folder.path('cluster.yaml'),
      homeCluster({ controlPlanes: 1 }).replace('cp-1: {', `cp-1: { ${power},`),
    );

    const { code, stdout, stderr } = await folder.run(['rehearse', '--output', 'json']);

    expect(code, stderr).toBe(0);
    expect(stdout).toContain('powered on (confirmed by Redfish)');
    expect(stderr).toContain('your BMCs, plugs and power commands');
  });
});
