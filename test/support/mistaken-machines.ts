/**
 * The table of mistakes about a machine: what the file gets wrong × the state of the old machine × whether Kubernetes answers × every operation.
 * The user gives every consent that is asked for.
 */
import { Readable } from 'node:stream';
import { buffer } from 'node:stream/consumers';
import { describe, expect, test } from 'vitest';
import { once } from '../../src/base/once.ts';
import type { RunEvent } from '../../src/lifecycle/core/engine/event.ts';
import type { Simulation } from '../../src/sim/simulation.ts';
import {
  anyOperation,
  endsCluster,
  givesUpQuorum,
  OPERATION_NAMES,
  QUORUM_LOST,
  runConsenting,
  watchEtcd,
} from './any-operation.ts';
import { operatorWorld } from './example-world.ts';
import { saveWorld } from './saved-world.ts';
import { addSpareMachine } from './spare-machine.ts';
import { loadSound } from './cluster-file.ts';
import type { RunResult } from '../../src/lifecycle/core/runner/operation.ts';
import { traitsOf } from '../../src/lifecycle/core/step/step-kind.ts';
import { isGate } from './gate.ts';

/** Simulated machines have the names of their first nodes. `mac` says whose network card the node has. */
interface Row {
  name: string;
  role: string;
  address: number;
  mac: string;
  /** The address of its BMC, which no mistake changes. */
  bmc: number;
}

const MACS: Readonly<Record<string, number>> = { 'cp-1': 11, 'cp-2': 12, 'cp-3': 13, 'w-1': 21, 'w-2': 22, spare: 99 };
const rows = (): Row[] =>
  Object.entries(MACS)
    .slice(0, -1)
    .map(([name, address]) => ({
      name,
      role: name.startsWith('cp') ? 'controlplane' : 'worker',
      address,
      mac: name,
      bmc: address,
    }));

function fileOf(nodes: readonly Row[], hasBmcs = false): string {
  const line = ({ name, role, address, mac, bmc }: Row): string =>
    `  ${name}: { role: ${role}, platform: metal, address: 10.0.4.${address}, mac: "00:23:24:00:00:${MACS[mac]}", install: { disk: { serial: S${MACS[mac]} } }${hasBmcs ? `, power: { redfish: { address: 10.0.9.${bmc} } }` : ''} }`;
  return `ichor: 1
name: home
endpoint: https://10.0.4.100:6443
talos: v1.13.9
kubernetes: v1.36.3
secrets: secrets.yaml
network: { subnet: 10.0.4.0/24, gateway: 10.0.4.1, nameservers: [1.1.1.1], vip: 10.0.4.100 }
nodes:
${nodes.map(line).join('\n')}
`;
}

interface Mistake {
  readonly nodes: readonly Row[];
  /** The name that the user types. */
  readonly named: string;
  /** The machine that this name means; none where the file and the cluster contradict each other. */
  readonly meant: readonly string[];
  /** Machines that nothing but a shutdown of all may touch. */
  readonly disputed: readonly string[];
}

function mistakesAbout(node: string, peer: string, otherRole: string): Record<string, Mistake> {
  const edited = (edit: (own: Row, find: (name: string) => Row) => void, more: Partial<Mistake> = {}): Mistake => {
    const nodes = rows();
    const find = (name: string): Row => nodes.find(({ mac }) => mac === name) as Row;
    edit(find(node), find);
    return { nodes, named: node, meant: [node], disputed: [], ...more };
  };
  const swapped = (key: keyof Row, other: string, more?: Partial<Mistake>): Mistake =>
    edited((own, find) => {
      const row = find(other);
      const value = own[key];
      Object.assign(own, { [key]: row[key] });
      Object.assign(row, { [key]: value });
    }, more);
  const role = node.startsWith('cp') ? 'worker' : 'controlplane';

  return {
    'name changed': edited((own) => (own.name = 'other'), { named: 'other' }),
    'name swapped': swapped('name', peer, { meant: [], disputed: [peer] }),
    'role changed': edited((own) => (own.role = role)),
    'role swapped': swapped('role', otherRole, { disputed: [otherRole] }),
    'address changed': edited((own) => (own.address = 50)),
    'address swapped': swapped('address', peer),
    'MAC changed': edited((own) => (own.mac = 'spare'), { meant: ['spare'], disputed: [node] }),
    'MAC swapped': swapped('mac', peer, { meant: [], disputed: [peer] }),
    'left out': { nodes: rows().filter(({ name }) => name !== node), named: node, meant: [node], disputed: [] },
  };
}

const running = once(async () => {
  const world = await operatorWorld({ text: fileOf(rows()) });
  expect(await world.apply()).toMatchObject({ exit: 0 });
  const snapshot = await world.ask('cp-1', (session) => buffer(Readable.from(session.etcdSnapshot({}))));
  return { restore: saveWorld(world), snapshot, wiredAs: await loadSound(fileOf(rows(), true)) };
});

const STATES: Record<string, (simulation: Simulation, name: string) => void> = {
  runs() {},
  'is off': (simulation, name) => simulation.power(name, 'off'),
  'is in maintenance': (simulation, name) => simulation.fault(name, { kind: 'boot-entry', entry: 'reset-maintenance' }),
};

const CHANGING =
  / (ApplyConfiguration|Bootstrap|Reboot|Reset|Rollback|Shutdown|Upgrade|BlockDeviceWipe|EtcdLeaveCluster)$/;

/** Long enough for a drain and a reboot; what still waits then is stopped. */
const PATIENCE_MS = 5 * 60_000;

/** One secret for each way in which a rotation changes nodes: live, with reboots in turn, with reboots at once, and with restarts. */
const ROTATED = ['talos-ca', 'trustd-token', 'etcd-ca', 'bootstrap-token'] as const;

/** The run has rebooted, wiped or stopped a machine, and none of its steps admits that. */
function hidesOutage(called: readonly string[], { outcomes, plan }: RunResult): boolean {
  const steps = [...outcomes.map(({ step }) => step), ...(plan?.steps ?? [])];
  return (
    called.some((call) => / (Reboot|Reset|Shutdown)$/.test(call)) && !steps.some((step) => traitsOf(step).takesNodeDown)
  );
}

export function testMistakesAbout(node: string, peer: string, otherRole: string): void {
  const cells = Object.entries(mistakesAbout(node, peer, otherRole)).flatMap(([name, mistake]) =>
    Object.keys(STATES).flatMap((state) => [true, false].map((answers) => ({ name, mistake, state, answers }))),
  );

  // The gate runs each mistake and operation in one of the states.
  const variants = Object.keys(STATES).length * 2;
  const operationsOf = (index: number) =>
    OPERATION_NAMES.filter(
      (_, operation) => !isGate() || (Math.floor(index / variants) + operation) % variants === index % variants,
    );
  describe.each(cells)(`${node}: $name, the old machine $state, Kubernetes answers: $answers`, (cell) => {
    const { nodes, named, meant, disputed } = cell.mistake;
    const text = fileOf(nodes);
    const prepared = once(async () => {
      const world = await operatorWorld({ text }, { inside: (await running()).restore() });
      STATES[cell.state]?.(world.simulation, node);
      if (meant.includes('spare')) addSpareMachine(world, node, 'spare');
      await world.clock.advance(5 * 60_000);
      return saveWorld(world);
    });

    test.each(operationsOf(cells.indexOf(cell)))('%s', async (name) => {
      // A rotation is the slowest operation, so the mistakes take the secrets in turn.
      const rotates = name === 'rotate' ? ROTATED[Math.floor(cells.indexOf(cell) / 2) % ROTATED.length] : undefined;
      const options = {
        inside: (await prepared())(),
        rotates,
        isWithoutKubernetes: !cell.answers,
        wiredAs: (await running()).wiredAs,
        // From here on a rebuild is `apply`, which has its own row.
        onEvent: ({ kind, step }: RunEvent) =>
          kind === 'step-replanned' && step?.startsWith('build-anew') && stop.abort(),
      };
      const world = await operatorWorld({ text: fileOf(nodes, name.startsWith('power')) }, options);
      const { simulation } = world;
      const operation = anyOperation(name, named, (await running()).snapshot, rotates);
      const broken = watchEtcd(simulation);
      const before = places(simulation);
      const stop = new AbortController();
      world.clock.setTimer(PATIENCE_MS, () => stop.abort());

      const result = await runConsenting(world, operation, stop.signal);

      const after = places(simulation);
      const called = [...simulation.faults.calls.keys()].filter((call) => CHANGING.test(call));
      const touched = new Set([
        ...called.map((call) => call.split(' ')[0] ?? ''),
        // Every machine loses its place when the cluster ends.
        ...simulation.names.filter((machine) => !endsCluster(result) && before.has(machine) && !after.has(machine)),
      ]);
      const described = nodes.map(({ mac }) => mac);
      const isWhole = result.plan?.steps.every(({ args }) => args['endsCluster'] === true) === true;
      const undisputed = isWhole ? described : described.filter((machine) => !disputed.includes(machine));
      const allowed = operation.node === undefined ? undisputed : meant;
      expect(result.message).not.toContain('a defect in Ichor');
      expect(hidesOutage(called, result)).toBe(false);
      expect(
        [...touched].filter((machine) => !allowed.includes(machine)),
        result.message,
      ).toEqual([]);
      expect(
        [...broken].filter((rule) => !endsCluster(result) && (rule !== QUORUM_LOST || !givesUpQuorum(result))),
        result.message,
      ).toEqual([]);

      // Else the old etcd would go on beside a new one.
      const strays = [...before].filter((machine) => machine.startsWith('cp') && !described.includes(machine));
      expect(endsCluster(result) ? strays : [], result.message).toEqual([]);
    });
  });
}

/** The machines that run, each with its Node and, for a control plane, its place in etcd. */
function places(simulation: Simulation): ReadonlySet<string> {
  const nodes = Object.values(simulation.world().clusters).flatMap(({ kubernetes }) => Object.values(kubernetes.nodes));
  const hasPlace = simulation
    .inspect()
    .filter(({ name, stage, isVoter }) => stage === 'running' && (isVoter || !name.startsWith('cp')));
  return new Set(hasPlace.map(({ name }) => name).filter((name) => nodes.some(({ machine }) => machine === name)));
}
