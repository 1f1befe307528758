/** Nodes in containers, as `talosctl cluster create` makes them. The test is the person who restarts, stops and wipes them. */
import { beforeAll, describe, expect, test } from 'vitest';
import type { RunEvent } from '../../../../src/lifecycle/core/engine/event.ts';
import { loadConfigured } from '../../../../src/render/configured.ts';
import { runControl } from '../../../../src/sim/control.ts';
import {
  activeText,
  operatorWorld,
  volumesOn,
  type OperatorWorld,
  type WorldOptions,
} from '../../../support/example-world.ts';
import { createMemoryDatabaseFile } from '../../../support/memory-store.ts';
import { operations } from '../../../../src/lifecycle/subjects.ts';

function file({ talos = 'v1.13.9', worker = '' } = {}): string {
  return `ichor: 1
name: lab
endpoint: https://10.5.0.100:6443
talos: ${talos}
kubernetes: v1.34.3
secrets: secrets.yaml
platform: container
network: { subnet: 10.5.0.0/24, gateway: 10.5.0.1, nameservers: [10.5.0.1], vip: 10.5.0.100 }
nodes:
  cp-1: { role: controlplane, address: 10.5.0.2 }
  cp-2: { role: controlplane, address: 10.5.0.3, link: eth0 }
  cp-3: { role: controlplane, address: 10.5.0.4 }
  w-1: { role: worker, address: 10.5.0.11${worker} }
`;
}

/** Longer than a call to reboot is waited for before it is made again. */
const PERSON_MS = 90_000;

function obey({ simulation, clock }: OperatorWorld, event: RunEvent): void {
  if (event.kind !== 'step-progress' || event.manual === undefined) return;
  const { node: machine, manual } = event;
  clock.setTimer(PERSON_MS, () => {
    void runControl(simulation, JSON.stringify({ machine, fault: { kind: 'recreate', wipe: manual.wipe } }));
    if (manual.action === 'restart') void runControl(simulation, JSON.stringify({ machine, power: 'on' }));
  });
}

function asked({ events }: OperatorWorld): readonly unknown[] {
  return events.flatMap((event) => ('manual' in event ? [{ node: event.node, ...event.manual }] : []));
}

test('a file for containers has no findings, and keys that only a machine acts on are named', async () => {
  const findings = async (text: string) =>
    (await loadConfigured({ path: 'cluster.yaml', readFile: () => text })).findings.map(({ message }) => message);

  expect(await findings(file())).toEqual([]);
  expect(await findings(file({ worker: ', mac: "00:23:24:00:00:01"' }))).toEqual([
    expect.stringContaining('`mac` has no effect on `w-1`'),
  ]);
});

test('a running container gets a directory volume, and loses it again', async () => {
  const plain = file().replace(/ {2}cp-2[^]*/, '');
  const patch = 'patches: [{ apiVersion: v1alpha1, kind: UserVolumeConfig, name: data, volumeType: directory }]\n';
  const inside = await operatorWorld(plain);

  for (const more of ['', patch, '']) {
    const result = await (await operatorWorld(plain + more, { inside })).apply();

    expect(result.exit, result.message).toBe(0);
    expect((await volumesOn(inside, 'cp-1')).some(({ id }) => id === 'u-data')).toBe(more === patch);
  }
});

describe.each(['v1.13.9', 'v1.14.1'])('containers with Talos %s', (talos) => {
  let home: OperatorWorld;
  let current = file({ talos });
  const edit = (text = current, options: WorldOptions = {}): Promise<OperatorWorld> =>
    operatorWorld(text, { inside: home, onEvent: (event) => obey(home, event), ...options });
  const summary = (name: string) => home.simulation.inspect().find((machine) => machine.name === name);
  const members = () => Object.values(home.simulation.world().clusters).flatMap(({ etcd }) => etcd.members);

  beforeAll(async () => {
    home = await operatorWorld(file({ talos, worker: ', mac: "00:23:24:00:00:01"' }));
    await home.clock.advance(60_000);
  });

  test('they come up without findings, installer, Image Factory or kernel log', async () => {
    home.simulation.faults.add({ method: 'Dmesg', fault: { kind: 'refused', code: 'Unknown', message: 'no kmsg' } });
    const fetch = home.factories.fetch;
    const fetched: unknown[] = [];
    Object.assign(home.factories, {
      fetch: (...call: Parameters<typeof fetch>) => fetched.push(call) && fetch(...call),
    });

    expect((await home.plan()).plan.findings).toEqual([]);
    expect(await home.apply()).toMatchObject({ exit: 0 });

    expect(fetched).toEqual([]);
    expect(home.events.filter((event) => 'what' in event && /install|disk/.test(event.what))).toEqual([]);
    expect(await activeText(home, 'w-1')).not.toContain('installer');
    expect((await home.plan()).plan).toMatchObject({ steps: [], findings: [], differences: [] });
  });

  test('a reboot asks once, and ends when Talos has started anew under the same kernel', async () => {
    const world = await edit();

    expect(await world.work({ verb: 'reboot', node: 'cp-2' })).toMatchObject({ exit: 0 });

    expect(asked(world)).toEqual([{ node: 'cp-2', action: 'restart', wipe: [] }]);
    expect(world.events).toContainEqual(expect.objectContaining({ what: 'you to restart the container of cp-2' }));
    expect(summary('cp-2')).toMatchObject({ boots: 2, isVoter: true, nodeReady: true });
  });

  test('a change that needs a reboot is stored, and runs after the restart', async () => {
    const rest = 'patches: [{ machine: { files: [{ path: /var/a, op: create, permissions: 420, content: a }] } }]';
    current = file({ talos, worker: `, ${rest}` });
    const world = await edit(current, { confirmed: ['reboot:w-1'] });

    expect(await world.apply()).toMatchObject({ exit: 0 });

    expect(asked(world)).toEqual([{ node: 'w-1', action: 'restart', wipe: [] }]);
    expect(await activeText(world, 'w-1')).toContain('/var/a');
  });

  test('a reset takes a control plane out of etcd before it asks for the wipe, and `apply` brings it back', async () => {
    const world = await edit(undefined, { confirmed: ['erase:cp-3'] });

    const result = await world.work({ verb: 'reset', node: 'cp-3', what: [], graceful: true, off: false });

    expect(result).toMatchObject({ exit: 0 });
    expect(asked(world)).toEqual([{ node: 'cp-3', action: 'restart', wipe: ['STATE', 'EPHEMERAL'] }]);
    expect(summary('cp-3')).toMatchObject({ stage: 'maintenance' });
    expect(members()).toHaveLength(2);
    expect(await world.apply()).toMatchObject({ exit: 0 });
    expect(members()).toHaveLength(3);
  });

  test('a shutdown ends when the node is silent', async () => {
    const world = await edit();

    expect(await world.work({ verb: 'shutdown', node: 'w-1', force: false })).toMatchObject({ exit: 0 });

    expect(asked(world)).toEqual([{ node: 'w-1', action: 'stop', wipe: [] }]);
    expect(summary('w-1')).toMatchObject({ power: false });
    home.simulation.power('w-1', 'on');
    expect(await world.apply()).toMatchObject({ exit: 0 });
  });

  test('a recovery asks to empty /var of the survivor, and to restart the worker', async () => {
    const world = await edit(undefined, { confirmed: ['erase:cp-1', 'forget:cp-2', 'forget:cp-3'] });
    for (const name of ['cp-2', 'cp-3'])
      home.simulation.fault(name, { kind: 'recreate', wipe: ['STATE', 'EPHEMERAL'] });
    const request = { snapshot: createMemoryDatabaseFile('saved.db') };

    const result = await world.using((opened) =>
      opened.run(operations.recover(request), {}, new AbortController().signal),
    );

    expect(result).toMatchObject({ exit: 0 });
    expect(asked(world)).toEqual([
      { node: 'cp-1', action: 'restart', wipe: ['EPHEMERAL'] },
      { node: 'w-1', action: 'restart', wipe: [] },
    ]);

    for (const name of ['cp-2', 'cp-3']) home.simulation.power(name, 'on');
    expect(await world.apply()).toMatchObject({ exit: 0 });
  });

  test('an upgrade, a rollback and the wipe of a disk are refused with what to do instead', async () => {
    const world = await edit(current.replace(talos, talos.replace(/\d+$/, '0')));
    const reset = { verb: 'reset', node: 'w-1', what: ['system-disk'], graceful: true, off: false } as const;

    const { plan } = await world.plan();

    expect(plan.steps).toEqual([]);
    expect(plan.findings).toContainEqual(
      expect.objectContaining({ severity: 'error', node: 'w-1', hint: expect.stringContaining('Recreate the') }),
    );
    await expect(home.preview({ verb: 'rollback', node: 'w-1' })).rejects.toThrow('w-1 is a container');
    await expect(home.preview(reset)).rejects.toThrow('w-1 is a container');
  });

  test('a removed node is wiped and stays stopped; Talos was never asked for what it cannot do', async () => {
    const world = await edit(undefined, { confirmed: ['erase:w-1'] });

    expect(await world.work({ verb: 'remove', node: 'w-1', keepsDisk: false })).toMatchObject({ exit: 0 });

    expect(asked(world)).toEqual([{ node: 'w-1', action: 'stop', wipe: ['STATE', 'EPHEMERAL'] }]);
    expect((await world.kubernetesNodes()).map(({ name }) => name)).not.toContain('w-1');
    expect(world.changes().filter((call) => /Reset|Reboot|Upgrade/.test(call))).toEqual([]);
  });
});
