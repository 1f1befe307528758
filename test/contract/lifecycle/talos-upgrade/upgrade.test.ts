/** Upgrades over the simulated Talos API: the code that runs against real nodes, with what may go wrong on the way. */
import { beforeAll, describe, expect, test } from 'vitest';
import { imageOf, wantedImage } from '../../../../src/images/node-image.ts';
import { nodeImageDrift } from '../../../../src/lifecycle/core/plan/image-drift.ts';
import { isEmpty, pendingDifferences } from '../../../../src/lifecycle/core/plan/plan.ts';
import { readBootedImage } from '../../../../src/talos-api/resources/extensions.ts';
import { callsInTurn, operatorWorld, type OperatorWorld, type WorldOptions } from '../../../support/example-world.ts';
import type { RunResult } from '../../../../src/lifecycle/core/runner/operation.ts';
import { probed } from '../../../support/probed.ts';

interface Wish {
  readonly talos?: string;
  readonly kubernetes?: string;
  readonly image?: string;
  readonly planes?: number;
}

/** The cluster as a person writes it. */
function spec({ talos = 'v1.13.8', kubernetes = 'v1.36.3', image = '{}', planes = 3 }: Wish): string {
  const nodes = Array.from({ length: planes }, (_, index) => plane(index + 1));
  return `
ichor: 1
name: home
endpoint: https://10.0.4.100:6443
talos: ${talos}
kubernetes: ${kubernetes}
secrets: secrets.yaml
network: { subnet: 10.0.4.0/24, gateway: 10.0.4.1, nameservers: [1.1.1.1], vip: 10.0.4.100 }
image: ${image}
nodes:
${nodes.join('\n')}
  w-1: { role: worker, platform: metal, address: 10.0.4.111, mac: "00:23:24:00:00:11", install: { disk: { serial: S11 } } }
`;
}

function plane(number: number): string {
  return `  cp-${number}: { role: controlplane, platform: metal, address: 10.0.4.10${number}, mac: "00:23:24:00:00:0${number}", install: { disk: { serial: S${number} } } }`;
}

async function world(wish: Wish, options: WorldOptions = {}): Promise<OperatorWorld> {
  return operatorWorld({ text: spec(wish), path: 'cluster.yaml' }, options);
}

/** The lowest number of voters of etcd that were up at any moment from now on. */
function fewestVoters(on: OperatorWorld): () => number {
  let fewest = Number.POSITIVE_INFINITY;
  on.simulation.onChange(() => {
    for (const { etcd } of Object.values(on.simulation.world().clusters))
      fewest = Math.min(fewest, etcd.members.filter((member) => !member.isLearner && member.isUp).length);
  });
  return () => fewest;
}

async function imagesOf(on: OperatorWorld): Promise<readonly (readonly string[])[]> {
  return Promise.all(
    on.cluster.nodes.map(async ({ name }) => {
      const { extensions, schematic } = await on.ask(name, (session) => readBootedImage(session));
      const { tag } = await on.ask(name, (session) => session.version());
      return [name, tag, schematic?.id.slice(0, 8) ?? '-', extensions.map((extension) => extension.name).join(' ')];
    }),
  );
}

function idOf(on: OperatorWorld): string {
  const [node] = on.cluster.nodes;
  return node === undefined ? '' : imageOf(on.cluster, node).schematicId.slice(0, 8);
}

/** The first control plane has the VIP, so it goes last. */
const IN_TURN = ['cp-2', 'cp-3', 'cp-1', 'w-1'];

describe('other extensions in the same version', () => {
  const names = ['cp-1', 'cp-2', 'cp-3', 'w-1'];
  let before: OperatorWorld;
  let first: RunResult;
  let after: OperatorWorld;

  beforeAll(async () => {
    before = await world({ image: '{ extensions: [iscsi-tools], kernelArgs: [iommu=pt] }' });
    first = await before.apply();
    after = await world(
      { image: '{ extensions: [iscsi-tools, util-linux-tools], kernelArgs: [iommu=pt, mitigations=off] }' },
      { inside: before },
    );
  });

  test('a fresh install reports the extensions of its schematic, and its plan is empty', async () => {
    const { plan } = await before.plan();

    expect(first.exit, first.message).toBe(0);
    expect(await imagesOf(before)).toEqual(names.map((name) => [name, 'v1.13.8', idOf(before), 'iscsi-tools']));
    expect(plan).toMatchObject({ steps: [], differences: [], findings: [] });
  });

  test('the plan says it, and `image diff` agrees', async () => {
    const { plan, observation } = await after.plan();
    const drifts = after.cluster.nodes.map((node, index) => {
      const observed = observation.nodes[index];
      return observed === undefined ? undefined : nodeImageDrift(observed, wantedImage(imageOf(after.cluster, node)));
    });

    const [first, ...others] = IN_TURN.map((name) => `upgrade/${name}`);
    expect(plan.steps.map(({ id }) => id)).toEqual(probed(['save-etcd', first, 'probe-pods/first', ...others]));
    expect(plan.steps[2]).toMatchObject({
      args: {
        addedExtensions: ['util-linux-tools'],
        removedExtensions: [],
        addedArgs: ['mitigations=off'],
        removedArgs: [],
        fromTalos: 'v1.13.8',
        talos: 'v1.13.8',
      },
    });
    expect(drifts.map((drift) => drift?.kind)).toEqual(['differs', 'differs', 'differs', 'differs']);
    expect(plan.differences).toEqual([]);
  });

  test('apply brings every node there, one control plane at a time, and etcd keeps its majority', async () => {
    const fewest = fewestVoters(after);

    const result = await after.apply();

    expect(result).toMatchObject({ exit: 0, message: 'home is up', plan: { steps: [] } });
    expect(await imagesOf(after)).toEqual(
      names.map((name) => [name, 'v1.13.8', idOf(after), 'iscsi-tools util-linux-tools']),
    );
    expect(fewest()).toBe(2);
    expect(callsInTurn(after, 'Upgrade')).toEqual(IN_TURN.map((name) => `${name} Upgrade 1`));

    // What was cordoned for that is open again.
    expect((await after.kubernetesNodes()).map(({ unschedulable }) => unschedulable)).toEqual(names.map(() => false));
  });

  test('the second plan is empty, and the configs name the installer that runs', async () => {
    const { plan } = await after.plan();

    expect(isEmpty(plan)).toBe(true);
    expect(plan.findings).toEqual([]);
    expect(plan.differences).toEqual([]);
  });

  test('the first plan on this running cluster, by a spec that says what runs, proposes nothing', async () => {
    const adopted = await world(
      { image: `{ schematic: ${imageOf(after.cluster, after.cluster.nodes[0] ?? raise()).schematicId} }` },
      { inside: after },
    );

    expect((await adopted.plan()).plan).toMatchObject({ steps: [], findings: [] });
  });

  test('Talos asks every member of etcd, and keeps nobody from taking two control planes at once', async () => {
    const image = imageOf(after.cluster, after.cluster.nodes[0] ?? raise()).urls.installer;
    after.simulation.power('cp-3', 'off');

    const refused = after.ask('cp-1', (session) => session.upgrade({ image }));
    await expect(refused).rejects.toThrow(/all members must be healthy/);
    after.simulation.power('cp-3', 'on');
    await after.clock.advance(120_000);
    await after.ask('cp-1', (session) => session.upgrade({ image }));
    await after.ask('cp-2', (session) => session.upgrade({ image }));

    expect(after.simulation.inspect().map(({ stage }) => stage)).toEqual([
      'upgrading',
      'upgrading',
      'running',
      'running',
    ]);
  });
});

describe.each([
  ['v1.12.10', 'v1.12.11', 'v1.35.4'],
  ['v1.13.9', 'v1.14.1', 'v1.36.3'],
])('from %s to %s', (talos, to, kubernetes) => {
  test('a refused pull changes nothing and says what to look at; then every fault is lived through', async () => {
    const on = await world({ talos, kubernetes });
    await on.apply();
    const newer = await world({ talos: to, kubernetes }, { inside: on });
    const { faults } = on.simulation;
    const fewest = fewestVoters(on);
    const pull = talos.startsWith('v1.12') ? 'ImagePull' : 'Pull';
    const message = 'error pulling image: 1 error(s) occurred:\n\tregistry.example: no such host';
    faults.add({ machine: 'cp-2', method: pull, fault: { kind: 'refused', code: 'NotFound', message } });

    const unpulled = await newer.apply();
    const untouched = callsInTurn(on, 'Upgrade');
    faults.clear();

    // The reply of the first is lost, the second breaks before it arrives, the third finds a lock held once.
    faults.add({ machine: 'cp-2', method: 'Upgrade', nth: 1, fault: { kind: 'reply-lost' } });
    faults.add({ machine: 'cp-3', method: 'Upgrade', nth: 1, fault: { kind: 'broken' } });
    const locked = talos.startsWith('v1.12')
      ? ({ code: 'Unknown', message: 'failed to acquire upgrade lock: mutex: Locked by another session' } as const)
      : ({ code: 'FailedPrecondition', message: 'another installation/upgrade is already in progress' } as const);
    faults.add({
      machine: 'cp-1',
      method: 'Upgrade',
      nth: 1,
      fault: { kind: 'refused', ...locked },
    });
    const result = await newer.apply();

    expect(unpulled).toMatchObject({
      exit: 3,
      message: expect.stringContaining('cp-2 cannot pull'),
      hint: expect.stringContaining('cp-2 was not changed'),
    });
    expect(untouched).toEqual([]);
    expect(result.exit, result.message).toBe(0);
    expect(callsInTurn(on, 'Upgrade')).toEqual(['cp-2 Upgrade 1', 'cp-3 Upgrade 2', 'cp-1 Upgrade 2', 'w-1 Upgrade 1']);
    expect((await imagesOf(newer)).map(([, version]) => version)).toEqual([to, to, to, to]);
    expect(fewest()).toBe(2);
  });
});

describe('a node that does not come back as it should', () => {
  test('a reset in the middle boots the old entry: the run ends there, and another one takes it up', async () => {
    const on = await world({});
    await on.apply();
    const newer = await world({ talos: 'v1.13.9' }, { inside: on });
    const stop = on.simulation.onChange(() => {
      if (on.simulation.view('cp-3').run?.installer === undefined) return;
      stop();
      on.clock.setTimer(10_000, () => on.simulation.fault('cp-3', { kind: 'restart' }));
    });

    const broken = await newer.apply();
    const calls = callsInTurn(on, 'Upgrade');
    const again = await newer.apply();

    expect(broken).toMatchObject({ exit: 3, message: expect.stringContaining('cp-3 rebooted and still runs v1.13.8') });
    expect(calls).toEqual(['cp-2 Upgrade 1', 'cp-3 Upgrade 1']);
    expect(again.exit, again.message).toBe(0);
    expect(callsInTurn(on, 'Upgrade')).toEqual(['cp-2 Upgrade 1', 'cp-3 Upgrade 2', 'cp-1 Upgrade 1', 'w-1 Upgrade 1']);
  });

  test('the first boot of the new version fails: the node goes back, the run ends there and says why', async () => {
    const on = await world({ planes: 1 }, { latencies: { bootPause: 20_000 } });
    await on.apply();
    const newer = await world({ talos: 'v1.13.9', planes: 1 }, { inside: on, confirmed: ['reboot:cp-1'] });
    const message = 'open /var/etc/app.conf: read-only file system';
    on.simulation.fault('cp-1', { kind: 'boot-fails', talos: 'v1.13.9', message });

    const result = await newer.apply();

    expect(result).toMatchObject({ exit: 3, message: expect.stringContaining(message) });
    expect(result.message).toContain('cp-1 rolled back to v1.13.8');
    expect(callsInTurn(on, 'Upgrade')).toEqual(['cp-1 Upgrade 1']);
    expect((await on.kubernetesNodes()).map(({ unschedulable }) => unschedulable)).toEqual([false, false]);
  });

  test('an installer of one’s own, by digest, is taken and what it holds is looked at afterwards', async () => {
    const digest = 'c'.repeat(64);
    const own = `registry.example/own/installer@sha256:${digest}`;
    const on = await world({});
    await on.apply();
    const named = await world({ image: `{ installer: "${own}", extensions: [iscsi-tools] }` }, { inside: on });

    // The image that was built lacks what the spec says of it.
    named.images.set(own, { talos: 'v1.13.8', extensions: [] });

    const lacking = await named.apply();
    on.simulation.act('cp-1', (turn) => {
      turn.world = { ...turn.world, images: { [own]: { talos: 'v1.13.8', extensions: ['iscsi-tools'] } } };
    });
    const whole = await named.apply();

    expect(lacking).toMatchObject({
      exit: 3,
      message: expect.stringMatching(/cp-2 rebooted and still runs .*\+iscsi-tools/),
    });
    expect(whole.exit, whole.message).toBe(0);
    expect((await imagesOf(named)).map((line) => line.at(-1))).toEqual([
      'iscsi-tools',
      'iscsi-tools',
      'iscsi-tools',
      'iscsi-tools',
    ]);
    expect((await named.plan()).plan.steps).toEqual([]);
  });
});

function raise(): never {
  throw new Error('there is no node');
}

describe.each([
  ['v1.11.6', 'v1.12.9'],
  ['v1.12.9', 'v1.13.9'],
  ['v1.13.9', 'v1.14.1'],
])('from Talos %s to %s', (from, to) => {
  test('the config stays in the words of before, and only what somebody changed in the file counts as a difference', async () => {
    const before = await world({ talos: from, kubernetes: 'v1.34.1', planes: 1 });
    await before.apply();
    const after = await world(
      { talos: to, kubernetes: 'v1.34.1', planes: 1 },
      { inside: before, confirmed: ['reboot:cp-1'] },
    );

    const result = await after.apply();
    const image = '{}\npatches: [{ machine: { sysctls: { vm.swappiness: "61" } } }]';
    const edited = await world({ talos: to, kubernetes: 'v1.34.1', planes: 1, image }, { inside: before });
    const { plan } = await edited.plan();

    expect(result, result.message).toMatchObject({ exit: 0, plan: { steps: [] } });
    expect(pendingDifferences(plan)).toEqual([]);
    expect(plan.steps.filter(({ kind }) => kind !== 'probe-pods').map(({ id, args }) => [id, args['changes']])).toEqual(
      [
        ['change-config/cp-1', [expect.stringContaining('machine.sysctls')]],
        ['change-config/w-1', [expect.stringContaining('machine.sysctls')]],
      ],
    );
  });
});
