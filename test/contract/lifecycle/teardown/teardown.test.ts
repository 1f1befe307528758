/** `ichor rebuild` and `ichor destroy` on simulated machines: killed at every call, and what they refuse before the first wipe. */
import { describe, expect, test } from 'vitest';
import { createStepPreparation } from '../../../../src/app/runs/image-factory.ts';
import { once } from '../../../../src/base/once.ts';
import { operations } from '../../../../src/lifecycle/subjects.ts';
import type { Operation, RunRequest, RunResult } from '../../../../src/lifecycle/core/runner/operation.ts';
import { silentContext } from '../../../support/cli-in-process.ts';
import { activeText, operatorWorld, type OperatorWorld, type WorldOptions } from '../../../support/example-world.ts';
import { homeCluster } from '../../../support/home-cluster.ts';
import { createMemoryNotes } from '../../../support/memory-store.ts';
import { proxmoxAdmin } from '../../../support/proxmox-admin.ts';
import { saveWorld } from '../../../support/saved-world.ts';
import { wipeAndRestart } from '../../../../src/sim/machine/power.ts';
import { consentTokens } from '../../../../src/lifecycle/core/consent/consent.ts';

const { rebuild, rebuildAll, destroy, destroyAll } = operations;
const NODES = ['cp-1', 'cp-2', 'cp-3', 'w-1'];
const CONSENTS = ['destroy:home', ...NODES.map((node) => `erase:${node}`)];
const METAL = homeCluster({ workers: 1 });
const asVm = (text: string, node: string, vmid: number): string =>
  text.replace(
    new RegExp(`(${node}: \\{ role: \\w+), platform: metal, (address: [\\d.]+).*`),
    `$1, platform: nocloud, $2, proxmox: { url: "https://atlas:8006", token: { env: T }, node: atlas, vmid: ${vmid}, memory: 4GiB, disk: 32GiB } }`,
  );
const MIXED = asVm(asVm(METAL, 'cp-3', 303), 'w-1', 311);

const metalUp = once(async () => saveWorld(await up(METAL)));

async function up(text: string): Promise<OperatorWorld> {
  const world = await operatorWorld(text, { confirmed: CONSENTS });
  expect(await world.apply()).toMatchObject({ exit: 0 });
  return world;
}

async function metal(text = METAL, options: WorldOptions = {}): Promise<OperatorWorld> {
  return operatorWorld(text, { inside: (await metalUp())(), confirmed: CONSENTS, ...options });
}

function run(
  world: OperatorWorld,
  operation: Operation,
  request: RunRequest = {},
  signal = new AbortController().signal,
): Promise<RunResult> {
  return world.using((opened) => opened.run(operation, request, signal));
}

const CHANGING =
  /^(Reset|ApplyConfiguration|Bootstrap|Reboot|EtcdSnapshot|EtcdRemoveMemberByID|download-url|start|stop|update|destroy)$/;

/** The run is killed at its nth call that changes something. That call takes effect; no later one does. */
async function killed(
  world: OperatorWorld,
  operation: Operation,
  nth: number,
  only = CHANGING,
): Promise<RunResult | undefined> {
  const { faults } = world.simulation;
  const next = faults.next.bind(faults);
  const stop = new AbortController();
  let calls = 0;
  faults.next = (machine, method) => {
    if (calls >= nth) {
      stop.abort();
      return { kind: 'broken' };
    }
    if (only.test(method)) calls += 1;
    return next(machine, method);
  };
  const result = await run(world, operation, {}, stop.signal);
  faults.next = next;

  return calls >= nth ? undefined : result;
}

function count({ simulation }: OperatorWorld, method: string): Readonly<Record<string, number>> {
  const calls = [...simulation.faults.calls].filter(([call]) => call.endsWith(` ${method}`));
  return Object.fromEntries(calls.map(([call, times]) => [call.split(' ')[0], times]));
}

const births = ({ simulation }: OperatorWorld): number =>
  Object.values(simulation.world().clusters).reduce((sum, { etcd }) => sum + etcd.generation, 0);

/** Kills each run one call later than it got before, so that every call is once the last one. Every second run begins after a pause. Resolves with the run that ends by itself. */
async function killedAtEveryCall(
  world: OperatorWorld,
  operation: () => Operation,
  pauseMs: number,
): Promise<RunResult> {
  const { faults } = world.simulation;
  const total = (): string =>
    JSON.stringify(
      world.simulation
        .views()
        .map(({ machine }) => [
          machine.contents,
          machine.installation?.config,
          machine.installation?.etcd !== undefined,
        ]),
    );

  for (let runs = 0, nth = 1; runs < 120; runs += 1) {
    const before = total();
    const result = await killed(world, operation(), nth);
    if (result !== undefined) return result;
    await world.clock.advance(runs % 2 === 0 ? 0 : pauseMs);
    faults.clear();
    nth = total() === before ? nth + 1 : 1;
  }

  throw new Error('no run has ended');
}

describe('a run that is killed at every call', () => {
  // Only the note of the very last moment is shared: each run has a new journal, lock and memory.
  const computer = (world: OperatorWorld, text: string) =>
    operatorWorld(text, { inside: world, confirmed: CONSENTS, notes: createMemoryNotes() });

  test('a rebuild of metal and VMs is finished, and wipes each machine once', async () => {
    const world = await computer(await up(MIXED), MIXED);

    const result = await killedAtEveryCall(world, rebuildAll, 5 * 60_000);

    expect(result, result.message).toMatchObject({ exit: 0 });
    expect(count(world, 'Reset')).toEqual({ 'cp-1': 1, 'cp-2': 1 });

    for (const vmid of [303, 311]) {
      const config = await proxmoxAdmin(world.proxmox).config(vmid);
      expect(Object.keys(config).filter((key) => key.startsWith('unused'))).toEqual([]);
    }

    expect(births(world)).toBe(2);
    for (const node of NODES) expect(await activeText(world, node)).not.toContain('ichor-rebuild');
    expect((await world.plan()).plan).toMatchObject({ steps: [], differences: [] });
  });

  test('a rebuild of one control plane is finished, and the cluster stays the same one', async () => {
    const node = 'cp-3';
    const world = await computer(await up(MIXED), MIXED);

    const result = await killedAtEveryCall(world, () => rebuild({ node }), 0);

    expect(result, result.message).toMatchObject({ exit: 0 });
    expect(count(world, 'Reset')).toEqual({ [node]: 1 });
    expect(births(world)).toBe(1);
    expect((await world.plan()).plan).toMatchObject({ steps: [], differences: [] });
  });

  test('destroy is finished for one VM, and then for the cluster', async () => {
    const world = await computer(await up(MIXED), MIXED);

    const one = await killedAtEveryCall(world, () => destroy({ node: 'cp-3' }), 0);
    const nodes = (await world.kubernetesNodes()).map(({ name }) => name);
    const all = await killedAtEveryCall(world, destroyAll, 0);

    expect([one.exit, all.exit], `${one.message} ${all.message}`).toEqual([0, 0]);
    expect(nodes).toEqual(['cp-1', 'cp-2', 'w-1']);
    expect(await proxmoxAdmin(world.proxmox).call('GET', '/cluster/resources?type=vm')).toEqual([]);
    expect(world.simulation.inspect().flatMap(({ name, power, stage }) => (power ? `${name} ${stage}` : []))).toEqual([
      'cp-1 maintenance',
      'cp-2 maintenance',
    ]);
  });
});

describe('the mark of an unfinished rebuild', () => {
  const halfBuilt = once(async () => {
    const world = await metal();
    await killed(world, rebuildAll(), 1, /^Bootstrap$/);
    await world.clock.advance(10 * 60_000);
    return saveWorld(world);
  });
  const elsewhere = async (text = METAL) =>
    operatorWorld(text, { inside: (await halfBuilt())(), confirmed: CONSENTS, computer: 'other' });

  test('another computer finishes the rebuild and wipes nothing, also when the file has changed', async () => {
    const world = await elsewhere(`${METAL}patches: [{ machine: { sysctls: { vm.max_map_count: "262144" } } }]\n`);
    await killed(world, rebuildAll(), 2, /^ApplyConfiguration$/);

    const result = await run(world, rebuildAll());

    expect(result.message).toContain('the interrupted rebuild of home is finished');
    expect(count(world, 'Reset')).toEqual({});
  });

  test('apply removes it, so that the next rebuild is a new one', async () => {
    const world = await elsewhere();
    expect(await run(world, rebuild({ node: 'w-1' }))).toMatchObject({ exit: 4 });

    expect(await world.apply()).toMatchObject({ exit: 0 });
    const { plan } = await world.using((opened) => opened.preview(rebuildAll(), new AbortController().signal));

    expect(plan.steps.filter(({ kind }) => kind === 'reset-node')).toHaveLength(4);
  });

  test('--again removes it before the first wipe, so that a run without the flag finishes the new wipe', async () => {
    const world = await elsewhere();
    await killed(world, rebuildAll({ again: true }), 1, /^Reset$/);

    expect(await run(world, rebuildAll())).toMatchObject({ exit: 0 });
    expect(count(world, 'Reset')).toEqual({ 'cp-1': 1, 'cp-2': 1, 'cp-3': 1, 'w-1': 1 });
  });
});

interface Refusal {
  readonly text?: string;
  readonly options?: WorldOptions;
  readonly operation?: Operation;
  readonly request?: RunRequest;
  readonly says: RegExp;
}

const failing = (message: string) => (): Promise<never> => Promise.reject(new Error(message));

const REFUSALS: Readonly<Record<string, Refusal>> = {
  'without the consent about the cluster': {
    options: { confirmed: CONSENTS.slice(1) },
    says: /--confirm destroy:home`/,
  },
  'without the consent about one machine': {
    options: { confirmed: CONSENTS.slice(0, -1) },
    says: /--confirm erase:w-1`/,
  },
  'with a control plane that the file lacks': { text: METAL.replace(/ {2}cp-3.*\n/, ''), says: /also runs on cp-3/ },
  'with a control plane to keep': { operation: rebuildAll({ keep: ['cp-2'] }), says: /only workers can be kept/ },
  'without a subnet in which to find the machines': {
    text: METAL.replace('subnet: 10.0.4.0/24, ', '').replaceAll(/(address: [\d.]+)/g, '$1/24'),
    says: /would be unable to find it.*skip:way-back/,
  },
  'with a whole disk and nothing else to boot': { operation: rebuildAll({ wipeDisk: true }), says: /nothing to boot/ },
  'with an older Talos in the file': {
    text: METAL.replace('v1.13.9', 'v1.13.4'),
    says: /would boot that.*--wipe-disk/,
  },
  'with an install disk that does not exist': {
    text: METAL.replace('S6Z21', 'GONE'),
    says: /would fail after the wipe: w-1 has no disk/,
  },
  'when an installer cannot be had': {
    request: {
      prepare: (steps) =>
        steps.some(({ kind }) => kind === 'apply-config') ? failing('no image')() : Promise.resolve(),
    },
    says: /no image/,
  },
  'when the snapshot cannot be saved': {
    options: { snapshots: { save: failing('disk full') } },
    says: /disk full.*skip:backup\/cp-1/,
  },
  'when its progress cannot be recorded': {
    options: { notes: { ...createMemoryNotes(), write: failing('read-only file system') } },
    says: /cannot record its progress: read-only/,
  },
  'when the record of an earlier rebuild cannot be read': {
    options: { notes: { ...createMemoryNotes(), read: failing('permission denied') } },
    operation: rebuild({ node: 'w-1' }),
    says: /cannot record its progress: permission denied/,
  },
  'when a gate of the file does not pass': {
    text: `${METAL}gates: { restore-test: { command: [./test] } }\n`,
    options: { gates: async () => 'the restore test is red' },
    says: /restore test is red/,
  },
};

test.each(Object.entries(REFUSALS))(
  'a rebuild wipes nothing %s',
  async (_, { text, options, operation, request, says }) => {
    const world = await metal(text, options);
    const configs = () => Promise.all(NODES.map((node) => activeText(world, node)));
    const before = await configs();

    const { exit, message, hint } = await run(world, operation ?? rebuildAll(), request);

    expect(`${message} ${hint}`).toMatch(says);
    expect(exit).not.toBe(0);

    // The nodes validate their new configs in dry runs, which count as calls too.
    expect(world.changes().filter((call) => !call.includes('ApplyConfiguration'))).toEqual([]);
    expect(await configs()).toEqual(before);
  },
);

test('a rebuild wipes nothing while a volume that it keeps differs from the file', async () => {
  const withVolume = (size: string): string =>
    METAL.replace('S6Z21 } }', `S6Z21 } }, volumes: { db: { size: ${size}, disk: nvme } }`);
  const inside = saveWorld(await up(withVolume('40GB')))();
  const world = await operatorWorld(withVolume('20GB'), { inside, confirmed: CONSENTS });

  for (const operation of [rebuildAll(), rebuild({ node: 'w-1' })])
    expect((await run(world, operation)).message).toMatch(/would fail after the wipe: w-1 keeps the volume u-db/);
  expect(world.changes()).toEqual([]);
});

test.each([
  ['/dev/sdb', /would fail after the wipe: w-1: u-media cannot be created: it needs at least/],
  ['system', /its system disk .*, the volume u-db/],
])('a rebuild counts the space of a renamed volume only if the wipe keeps it: on %s', async (disk, says) => {
  const text = asVm(METAL, 'w-1', 311).replace(
    'proxmox: {',
    `volumes: { EPHEMERAL: { maxSize: 16GiB }, db: { size: 10GiB, disk: ${disk} } }, proxmox: { disks: [{ size: 12GiB }],`,
  );
  const world = await operatorWorld(text.replace('db:', 'media:'), { inside: await up(text) });

  expect(await run(world, rebuild({ node: 'w-1' }))).toMatchObject({ exit: 4, message: expect.stringMatching(says) });
});

test('a rebuild names the directory volume that goes with EPHEMERAL', async () => {
  const text = `${MIXED}\npatches: [{ apiVersion: v1alpha1, kind: UserVolumeConfig, name: app, volumeType: directory }]\n`;
  const world = await operatorWorld(text, { inside: await up(text) });

  for (const node of ['cp-2', 'w-1']) expect((await run(world, rebuild({ node }))).message).toContain('volume u-app');
});

test('the consent to replace the disk of a VM names the volumes on it', async () => {
  const volumes = 'volumes: { EPHEMERAL: { maxSize: 16GiB }, db: { size: 8GiB, disk: system } }';
  const text = asVm(METAL, 'w-1', 311).replace('proxmox: {', `${volumes}, proxmox: {`);
  const world = await operatorWorld(text, { inside: await up(text) });

  const { exit, message } = await run(world, rebuild({ node: 'w-1' }));

  expect([exit, message]).toEqual([4, expect.stringMatching(/its system disk .*, the volume u-db/)]);
});

test('etcd keeps its quorum when the first control plane does not come back', async () => {
  const world = await metal();
  world.simulation.faults.add({
    machine: 'cp-1',
    method: 'Reset',
    fault: { kind: 'refused', code: 'Internal', message: 'no' },
  });

  expect((await run(world, destroyAll())).exit).not.toBe(0);
  expect(Object.keys(count(world, 'Reset'))).toEqual(['w-1', 'cp-1']);
});

test('nothing is wiped while a machine is silent, and the others are once it is given up', async () => {
  const world = await metal();
  world.simulation.power('w-1', 'off');
  const waiting = await run(world, destroyAll());
  const before = world.changes();

  const result = await run(
    await operatorWorld(METAL, { inside: world, confirmed: [...CONSENTS, 'forget:w-1'] }),
    destroyAll(),
  );

  expect(waiting).toMatchObject({ exit: 5, hint: expect.stringContaining('forget:w-1') });
  expect(before).toEqual([]);
  expect(result).toMatchObject({ exit: 0, message: expect.stringContaining('w-1 did not answer') });
});

test('the consent to wipe a silent VM names its disk, so the same command does not wipe the new one', async () => {
  const before = await up(MIXED);
  const world = await operatorWorld(MIXED, { inside: before, confirmed: ['erase:w-1', 'erase:w-1/vm-311-disk-1'] });
  const stepsNow = async (): Promise<readonly string[]> => {
    world.simulation.power('w-1', 'off');
    await world.clock.advance(5 * 60_000);
    const { plan } = await world.using((opened) =>
      opened.preview(rebuild({ node: 'w-1' }), new AbortController().signal),
    );
    return plan.steps.map(({ kind }) => kind);
  };

  expect(await stepsNow()).toContain('replace-system-disk');
  expect(await run(world, rebuild({ node: 'w-1' }))).toMatchObject({ exit: 0 });
  expect(await stepsNow()).toEqual(['start-vm', 'await-machine', 'build-anew']);
});

test('a rebuild ends on the version and image of the file, and asks for the reboot of an only control plane before the wipe', async () => {
  const text = homeCluster({ controlPlanes: 1 });
  const newer = `${text}image: { extensions: [iscsi-tools] }\n`;
  const before = await up(text);
  const refused = await run(await operatorWorld(newer, { inside: before, confirmed: CONSENTS }), rebuildAll());
  const untouched = count(before, 'Reset');
  const world = await operatorWorld(newer, { inside: before, confirmed: [...CONSENTS, 'reboot:cp-1'] });
  const prepare = createStepPreparation(silentContext('/').context, world.cluster, { fetch: world.factories.fetch });

  const result = await run(world, rebuildAll(), { prepare });

  expect([refused.hint, untouched]).toEqual([expect.stringContaining('reboot:cp-1'), {}]);
  expect(result, result.message).toMatchObject({ exit: 0 });
  expect(result.outcomes.filter(({ kind, step }) => kind === 'done' && step.kind === 'upgrade')).toHaveLength(1);
  expect((await world.plan()).plan).toMatchObject({ steps: [], differences: [] });
});

describe('what a wipe without a reset would leave behind', () => {
  test('with KubeSpan a VM is reset before it loses its disk, so that discovery forgets it', async () => {
    const text = asVm(asVm(homeCluster({ controlPlanes: 1, workers: 1 }), 'cp-1', 301), 'w-1', 311);
    const world = await up(text.replace('network: {', 'network: { kubeSpan: true,'));

    const result = await run(world, rebuildAll());

    expect(result, result.message).toMatchObject({ exit: 0 });
    expect(['cp-1', 'w-1'].map((node) => world.simulation.faults.calls.get(`${node} Reset`))).toEqual([1, 1]);
  });

  test.each([
    ['a new system disk', async () => rebuildAll()],
    [
      "the boot menu's wipe",
      async ({ simulation, proxmox }: OperatorWorld) => {
        // The boot menu is the ISO's, which has left the drive after the install.
        const admin = proxmoxAdmin(proxmox);
        const images = await admin.call('GET', '/nodes/atlas/storage/local/content?content=iso');
        const iso = images.find(({ volid }: { volid: string }) => volid.endsWith('.iso')).volid;
        await admin.set(311, { ide0: `${iso},media=cdrom` });
        simulation.act('w-1', wipeAndRestart);

        return rebuild({ node: 'w-1' });
      },
    ],
  ])('EPHEMERAL on a second disk is erased after %s', async (_, prepare) => {
    const second = 'disk: 32GiB, disks: [{ size: 50GiB }] }, volumes: { EPHEMERAL: { disk: { serial: data1 } } }';
    const world = await up(
      asVm(homeCluster({ controlPlanes: 1, workers: 1 }), 'w-1', 311).replace('disk: 32GiB }', second),
    );
    const partitions = () => world.simulation.view('w-1').machine.contents['sdb']?.partitions;
    const before = partitions();
    const operation = await prepare(world);
    await world.clock.advance(300_000);

    const result = await run(world, operation);

    expect(result, result.message).toMatchObject({ exit: 0 });
    expect(partitions()).toMatchObject([{ label: 'EPHEMERAL' }]);
    expect(partitions()?.[0]?.uuid).not.toBe(before?.[0]?.uuid);
  });
});

describe('a rebuild with the next minor in the file', () => {
  const next = (text: string): string => text.replace(/^talos: .*/m, 'talos: v1.14.1');

  test('starts metal with the Talos on its disk, and upgrades it', async () => {
    const text = asVm(METAL, 'cp-3', 303);
    const world = await operatorWorld(next(text), { inside: await up(text), confirmed: ['destroy:home/system-disks'] });

    const result = await run(world, rebuildAll());

    expect(result, `${result.message} ${result.hint}`).toMatchObject({ exit: 0 });
    expect(NODES.map((node) => world.simulation.view(node).machine.run?.image.talos)).toEqual(
      NODES.map(() => 'v1.14.1'),
    );
    expect((await world.plan()).plan).toMatchObject({ steps: [], differences: [] });
  });

  test('shows the release notes, and needs no second word for the only control plane', async () => {
    const text = homeCluster({ controlPlanes: 1, workers: 0 });
    const world = await operatorWorld(next(text), { inside: await up(text), confirmed: ['destroy:home/system-disks'] });

    const { plan } = await world.using((opened) => opened.preview(rebuildAll(), new AbortController().signal));
    const result = await run(world, rebuildAll());

    expect(plan.findings.map(({ rule }) => rule)).toContain('talos-change');
    expect(result, `${result.message} ${result.hint}`).toMatchObject({ exit: 0 });
    expect(world.simulation.view('cp-1').machine.run?.image.talos).toBe('v1.14.1');
  });

  test('is refused before any wipe, and names `ichor apply`, where that Talos cannot run the new cluster', async () => {
    const world = await metal(next(METAL).replace(/^kubernetes: .*/m, 'kubernetes: v1.37.0'));

    expect(await run(world, rebuildAll())).toMatchObject({
      exit: 4,
      outcomes: [],
      message: expect.stringContaining('cannot run Kubernetes v1.37.0'),
      hint: expect.stringContaining('upgrade it first with `ichor apply`'),
    });
  });
});

describe('`destroy:CLUSTER/system-disks`', () => {
  const WORD = 'destroy:home/system-disks';

  test.each([
    ['destroy:home', destroyAll(), WORD],
    ['destroy:home', rebuildAll(), WORD],
    ['destroy:other/system-disks', destroyAll(), WORD],
    [WORD, rebuild({ node: 'w-1' }), 'erase:w-1'],
    [WORD, destroy({ node: 'w-1' }), 'erase:w-1'],
  ])('%s allows no more than it says (%#)', async (word, operation, needed) => {
    expect(await run(await metal(METAL, { confirmed: [word] }), operation)).toMatchObject({
      exit: 4,
      outcomes: [],
      hint: expect.stringContaining(`--confirm ${needed}\``),
    });
  });

  test('covers whole system disks and no data disk, and is one question', async () => {
    const text = asVm(homeCluster({ controlPlanes: 1, workers: 1 }), 'w-1', 311).replace(
      'disk: 32GiB',
      '$&, disks: [{ size: 9GiB }]',
    );
    const inside = await up(text);
    const operation = destroyAll({ wipeDisk: true, off: true });
    const questions: unknown[] = [];

    const scripted = await run(await operatorWorld(text, { inside, confirmed: [WORD] }), operation);
    const typed = await run(await operatorWorld(text, { inside }), operation, {
      askConsent: async (consents) => questions.push(consentTokens(consents)) > 0,
    });

    expect(scripted).toMatchObject({ exit: 4, hint: expect.stringContaining('--confirm erase:w-1/scsi1`') });
    expect([typed.exit, questions]).toEqual([0, [[WORD], ['erase:w-1/scsi1']]]);
  });
});

test.each([false, true])(
  'a rebuild that is resumed between its wipes asks once (--wipe-disk: %s)',
  async (wipeDisk) => {
    const world = await metal(METAL, {
      confirmed: ['destroy:home/system-disks', ...NODES.map((node) => `skip:way-back/${node}`)],
    });
    expect(await killed(world, rebuildAll({ wipeDisk }), 1, /^Reset$/)).toBeUndefined();

    await world.clock.advance(10 * 60_000);
    const asked: unknown[] = [];

    const result = await run(world, rebuildAll({ wipeDisk }), { approve: async (plan) => asked.push(plan) > 0 });

    expect(result).toMatchObject({ exit: 0 });
    expect(asked).toHaveLength(1);
  },
);
