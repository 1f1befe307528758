/** A rollback warns and asks exactly where the earlier image would not start, and knows that image from the last upgrade. */
import { describe, expect, test } from 'vitest';
import { once } from '../../../../src/base/once.ts';
import { consentToken } from '../../../../src/lifecycle/core/consent/consent.ts';
import type { RunEvent } from '../../../../src/lifecycle/core/engine/event.ts';
import { removeMember, type EtcdCluster } from '../../../../src/sim/cluster/etcd.ts';
import { enableDowngrade } from '../../../../src/sim/machine/etcd.ts';
import { clusterOf, updateCluster } from '../../../../src/sim/machine/turn.ts';
import { broughtUp, edited, FILE, line } from '../../../support/edited-cluster.ts';
import { activeText, operatorWorld, type OperatorWorld, type WorldOptions } from '../../../support/example-world.ts';
import { saveWorld } from '../../../support/saved-world.ts';

const fileAt = (talos: string, more = ''): string =>
  `${FILE.replace('v1.12.11', talos).replace('v1.33.6', 'v1.36.3')}${more}`;
const confirmed = ['reboot:cp-1'];
const rollback = (node: string) => ({ verb: 'rollback', node }) as const;
const installed = once(() => broughtUp(fileAt('v1.13.8')));

function upgraded(text: string, from = installed): typeof installed {
  return once(async () => {
    const world = await edited(text, { confirmed }, from);
    const result = await world.apply();
    expect(result, result.message).toMatchObject({ exit: 0 });
    return saveWorld(world);
  });
}

/** The rules and consents that concern the way back. */
async function objections(world: OperatorWorld, node: string): Promise<readonly string[]> {
  const { findings, consents = [] } = await world.preview(rollback(node));
  return [
    ...findings.map(({ rule }) => rule).filter((rule) => /no-way-back|outside-range/.test(rule)),
    ...consents.filter(({ action }) => action === 'downgrade').map(consentToken),
  ];
}

/** Upgrades a node as talosctl does. */
async function upgradeByHand(world: OperatorWorld, node: string, talos: string): Promise<void> {
  const image = `${/factory\S+:/.exec(world.rendered.get(node)?.config ?? '')?.[0]}${talos}`;
  await world.ask(node, (session) => session.upgrade({ image }));
  await world.clock.advance(900_000);
}

const stateOf = ({ simulation }: OperatorWorld, node: string) => simulation.inspect().find(({ name }) => name === node);
const etcdOf = ({ simulation }: OperatorWorld): EtcdCluster =>
  Object.values(simulation.world().clusters)[0]?.etcd ?? expect.unreachable();

describe('within a minor', () => {
  const text = fileAt('v1.13.9');
  const saved = upgraded(text);

  test('the plan names the recorded version, and has no objection', async () => {
    const world = await edited(text, {}, saved);

    expect([await objections(world, 'cp-1'), await objections(world, 'w-1')]).toEqual([[], []]);
    expect((await world.preview(rollback('w-1'))).steps).toContainEqual(
      expect.objectContaining({ args: expect.objectContaining({ into: 'the previous image of Talos v1.13.8' }) }),
    );
  });

  test('a record that names the running image proves nothing', async () => {
    const world = await edited(text, {}, saved);
    await world.work(rollback('w-1'));

    expect(await objections(world, 'w-1')).toContain('kubernetes-outside-range');
  });

  test('between two own installers of one version there is no objection', async () => {
    const own = (tag: string): string => fileAt('v1.13.8', `image: { installer: "registry.lan/own:${tag}" }\n`);
    const world = await edited(own('b'), {}, upgraded(own('b'), upgraded(own('a'))));

    expect(await objections(world, 'w-1')).toEqual([]);
  });
});

describe('when all control planes run Talos 1.14', () => {
  const text = fileAt('v1.14.0');
  const saved = upgraded(text);
  const open = (options: WorldOptions = {}): Promise<OperatorWorld> => edited(text, { confirmed, ...options }, saved);

  test('a worker goes back, and a control plane is refused', async () => {
    const world = await open();

    expect(await objections(world, 'w-1')).toEqual([]);
    expect(await world.work(rollback('cp-1'))).toMatchObject({
      exit: 4,
      hint: expect.stringMatching(/etcd downgrade enable 3\.6/),
    });
    expect(stateOf(world, 'cp-1')).toMatchObject({ talos: 'v1.14.0' });
  });

  test('a second rollback, which goes forward again, has no objection', async () => {
    const world = await open();
    await world.work(rollback('w-1'));

    expect(await objections(world, 'w-1')).toEqual([]);
  });

  test('with the consent, the run says at once that etcd is lost, and a second rollback brings it back', async () => {
    const world = await open({ confirmed: [...confirmed, 'downgrade:cp-1/etcd'] });
    const begun = world.clock.now();

    expect(await world.work(rollback('cp-1'))).toMatchObject({
      exit: 3,
      message: expect.stringContaining('does not start on the data of 3.7'),
    });
    expect(world.clock.now() - begun).toBeLessThan(15 * 60_000);

    await world.clock.advance(300_000);
    expect(stateOf(world, 'cp-1')).toMatchObject({ talos: 'v1.13.8', etcd: 'failed' });
    expect(JSON.stringify(await world.status())).toContain('After a rollback, `ichor rollback cp-1`');

    // Without Kubernetes, the record of the first rollback cannot be read.
    const again = await operatorWorld(text, { inside: world, confirmed: [...confirmed, 'downgrade:cp-1/config'] });
    const result = await again.work(rollback('cp-1'));
    expect(result, result.message).toMatchObject({ exit: 0 });
    expect(await again.apply()).toMatchObject({ exit: 0 });
  });

  test("after etcd's own downgrade, a control plane goes back without a consent", async () => {
    const world = await open();
    world.simulation.act('cp-1', enableDowngrade);

    expect(await objections(world, 'cp-1')).toEqual([]);
    expect(await world.work(rollback('cp-1'))).toMatchObject({ exit: 0 });
    expect(stateOf(world, 'cp-1')).toMatchObject({ talos: 'v1.13.8', isVoter: true });
  });

  test('after a later patch release, a control plane goes back to 1.14', async () => {
    const later = fileAt('v1.14.1');

    expect(await objections(await edited(later, {}, upgraded(later, saved)), 'cp-1')).toEqual([]);
  });

  test.each([
    ['a staged document', 'staged', 'apiVersion: v1alpha1\nkind: SysctlConfig\nparams: { vm.swappiness: "10" }'],
    ['a key', 'no-reboot', 'apiVersion: v1alpha1\nkind: TimeSyncConfig\nntp: { servers: [time.lan], useNTS: false }'],
  ] as const)('%s that 1.13 does not know needs the consent, and the node does not boot', async (_, mode, document) => {
    const world = await open();
    const config = `${await activeText(world, 'w-1')}\n---\n${document}\n`;
    await world.ask('w-1', (session) => session.applyConfiguration({ config, mode }));
    await world.clock.advance(60_000);

    expect(await objections(world, 'w-1')).toEqual(['config-no-way-back', 'downgrade:w-1/config']);
    await world.ask('w-1', (session) => session.rollback());
    await world.clock.advance(600_000);
    expect(world.simulation.view('w-1').run).toMatchObject({ stage: 'booting', api: { kind: 'down' } });
  });
});

describe('when two of three control planes run Talos 1.14', () => {
  const text = fileAt('v1.13.8').replace(/ {2}w-1.*\n/, line('cp-2', 12) + line('cp-3', 13));
  const saved = once(async () => {
    const world = await edited(text, {}, () => broughtUp(text));
    for (const node of ['cp-2', 'cp-3']) await upgradeByHand(world, node, 'v1.14.1');
    return saveWorld(world);
  });

  test('one of them goes back without an objection', async () => {
    const world = await edited(text, {}, saved);

    expect(await objections(world, 'cp-2')).toEqual([]);
    expect(await world.work(rollback('cp-2'))).toMatchObject({ exit: 0 });
    expect(stateOf(world, 'cp-2')).toMatchObject({ talos: 'v1.13.8', isVoter: true });
  });

  test('a rollback is refused if the data moves on after the plan was made', async () => {
    const world: OperatorWorld = await edited(text, { onEvent }, saved);
    function onEvent({ kind, step }: RunEvent): void {
      if (kind !== 'step-started' || step !== 'roll-back/cp-2') return;
      world.simulation.act('cp-1', (turn) => {
        const cluster = clusterOf(turn) ?? expect.unreachable();
        updateCluster(turn, { ...cluster, etcd: { ...cluster.etcd, storage: '3.7' } });
      });
    }

    expect(await world.work(rollback('cp-2'))).toMatchObject({
      exit: 4,
      message: expect.stringContaining('meanwhile'),
    });
    expect(stateOf(world, 'cp-2')).toMatchObject({ talos: 'v1.14.1', isVoter: true });
  });

  test('the data moves on when the older member is removed', async () => {
    const etcd = etcdOf(await edited(text, {}, saved));

    expect(etcd.storage).toBeUndefined();
    expect(removeMember(etcd, etcd.members.find(({ isNewer }) => !isNewer)?.id ?? '').storage).toBe('3.7');
  });
});

test('`apply` does not give up a stuck first boot of 1.14 for an etcd that cannot start', async () => {
  const imaged = (extension: string): string =>
    fileAt(
      'v1.14.1',
      `image: { extensions: [${extension}] }\naccept: [{ rule: extension-wrong-platform, reason: a test }]\n`,
    );
  const kill = new AbortController();
  const stuck = await edited(imaged('qemu-guest-agent'), { confirmed }, installed);
  const stop = stuck.simulation.onChange(() => void (etcdOf(stuck).storage === '3.7' && kill.abort()));
  await stuck.apply(kill.signal);
  stop();
  await stuck.clock.advance(900_000);
  const world = await operatorWorld(imaged('util-linux-tools'), { inside: stuck, confirmed });

  expect(await world.apply()).toMatchObject({ exit: 4, hint: expect.stringContaining('downgrade:cp-1/etcd') });
  world.simulation.act('cp-1', enableDowngrade);
  const result = await world.apply();
  expect(result, result.message).toMatchObject({ exit: 0 });
});
