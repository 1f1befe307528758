/**
 * A world of machines that is just large enough to test planner and engine: it is behind the engine's own port (`Observer`) and makes the
 * calls of the steps itself, so that properties over thousands of faulty runs are cheap. The simulator behind the Talos API is the other
 * one. It counts the etcd clusters that are created: that number must never become two.
 */
import { IchorError } from '../../src/base/errors.ts';
import type { Cluster } from '../../src/spec/model.ts';
import type { Clock } from '../../src/base/system.ts';
import {
  read,
  unread,
  type EtcdObservation,
  type KubernetesNodeObservation,
  type KubernetesObservation,
  type NodeFacts,
  type NodeObservation,
  type Observation,
  type Reached,
} from '../../src/observe/facts/observation.ts';
import type { Observer } from '../../src/observe/observer/observer.ts';
import { factsUnread } from '../../src/observe/observer/node-facts.ts';
import type { WantedImage } from '../../src/images/drift.ts';
import { imageUrls, parseInstallerImage } from '../../src/images/urls.ts';
import type { ActionOutcome, StepTools } from '../../src/lifecycle/core/step/step-context.ts';
import { kindOf, type StepDefinition } from '../../src/lifecycle/core/step/step-kind.ts';
import type { Step } from '../../src/lifecycle/core/step/step.ts';
import { GivenConsents } from '../../src/lifecycle/core/consent/given-consents.ts';
import { createDigest } from '../../src/observe/machine-config/digest.ts';
import type { RunDeps } from '../../src/lifecycle/core/runner/operation.ts';

export const SMALL_TIMES = {
  install: 40_000,
  boot: 10_000,
  etcdStart: 5_000,
  join: 2_000,
  promote: 15_000,
  api: 20_000,
  register: 8_000,
  /** Until a node that upgrades no longer answers, and until it answers again. */
  drain: 20_000,
  upgrade: 90_000,
  /** From the new boot until Talos reports that it is ready: longer than any caller waits before it asks again. */
  settle: 90_000,
} as const;

export interface SmallMachine {
  readonly node: string;
  isOn: boolean;
  isSilent: boolean;
  /** When it took its config; undefined: in maintenance. */
  configuredAt: number | undefined;
  /** Which etcd it belongs to, since when. */
  etcd: { readonly cluster: number; readonly since: number } | undefined;
  configs: number;
  /** The running version and schematic. */
  talos: string;
  schematic: string;
  boots: number;
  /** Since when it upgrades, and to what; taken up as it is when that has ended. */
  upgrading: { readonly since: number; readonly installer: string } | undefined;
  bootedAt: number;
  /** The new boot entry does not start: the node comes back with the old one. */
  fallsBack: boolean;
}

/** Schematics of this world are one hexadecimal digit, many times. */
export function smallImage(digit: string, talos = 'v1.13.9'): WantedImage {
  const schematicId = digit.repeat(64);
  const target = { schematicId, talos, platform: 'metal', arch: 'amd64', secureboot: false } as const;
  return { talos, schematicId, installer: imageUrls(target).installer };
}

/** The fault of one changing call: it does not arrive, its answer is lost, its answer never comes. */
export type CallTrouble = 'broken' | 'reply-lost' | 'reply-held';

export class SmallWorld implements Observer {
  readonly machines: Map<string, SmallMachine>;
  readonly calls: string[] = [];
  births: string[] = [];
  /** Nodes that were asked to upgrade while they did. */
  readonly doubled: string[] = [];
  /** Asked before each changing call; `n` counts all of them from 1. */
  trouble: (call: string, n: number) => CallTrouble | undefined = () => undefined;
  /** Called around each changing call: there a test kills the run. */
  onCall: (moment: 'before' | 'during' | 'after', n: number) => void = () => undefined;
  readonly #cluster: Cluster;
  readonly #clock: Clock;

  constructor(cluster: Cluster, clock: Clock) {
    this.#cluster = cluster;
    this.#clock = clock;
    this.machines = new Map(
      cluster.nodes.map((node) => [
        node.name,
        {
          node: node.name,
          isOn: true,
          isSilent: false,
          configuredAt: undefined,
          etcd: undefined,
          configs: 0,
          talos: node.talos,
          schematic: '0'.repeat(64),
          boots: 1,
          upgrading: undefined,
          bootedAt: Number.NEGATIVE_INFINITY,
          fallsBack: false,
        },
      ]),
    );
  }

  machine(name: string): SmallMachine {
    const machine = this.machines.get(name);
    if (machine === undefined) throw new Error(`no machine ${name}`);
    return machine;
  }

  async observe(request: Parameters<Observer['observe']>[0], signal: AbortSignal): Promise<Observation> {
    signal.throwIfAborted();
    this.#live();
    const kubernetes = this.#kubernetes();
    const nodes = request.nodes.map((name) => this.#observe(this.machine(name), kubernetes));

    return {
      v: 1,
      at: this.#clock.now(),
      nodes,
      kubernetes: kubernetes === undefined ? unread('the Kubernetes API does not answer') : read(kubernetes, 'world'),
    };
  }

  /** The tools that steps get. No step of this world dials a node. */
  tools(consents = new GivenConsents([])): StepTools {
    return {
      cluster: this.#cluster,
      clock: this.#clock,
      redactRecord: (value) => value,
      reach: {
        reach: () => Promise.reject(new Error('a step has dialled a node')),
        portState: async () => 'filtered',
        isReachedByPeer: async () => false,
        release: () => undefined,
        machines: () => this.#cluster.nodes,
      },
      openApi() {
        throw new Error('a step has dialled an API server');
      },
      snapshots: { save: () => Promise.reject(new Error('a step has written a backup')) },
      saveKept: () => Promise.reject(new Error('a step has read Secrets')),
      rendered: new Map(),
      digest: createDigest('test'),
      confirmed: consents.words,
    };
  }

  /** The parts of a run that this world provides. */
  parts(confirmed: readonly string[] = []): Pick<RunDeps, 'tools' | 'consents' | 'kindOf'> {
    const consents = new GivenConsents(confirmed);
    return { consents, tools: this.tools(consents), kindOf: this.kindOf };
  }

  /** The real kinds, whose calls change this world. */
  readonly kindOf = (step: Step): StepDefinition => {
    const { action, ...kind } = kindOf(step);
    if (action === undefined) return kind;
    return { ...kind, action: { ...action, run: (own, { signal }) => this.#act(own, signal) } };
  };

  #act(step: Step, signal: AbortSignal): Promise<ActionOutcome> {
    const node = step.node ?? '';
    switch (step.kind) {
      case 'apply-config':
        return this.applyInMaintenance(node, signal);
      case 'bootstrap-etcd':
        return this.bootstrap(node, signal);
      case 'upgrade':
        return this.upgrade(node, String(step.args['installer']), signal);
      case 'save-etcd':
      case 'probe-pods':
        return Promise.resolve({ kind: 'accepted' });
      default:
        return Promise.reject(new IchorError('internal', `this world knows no ${step.kind}`));
    }
  }

  applyInMaintenance(node: string, signal: AbortSignal): Promise<ActionOutcome> {
    const machine = this.machine(node);
    return this.#call(`apply ${node}`, signal, () => {
      if (!this.#isReachable(machine)) throw new IchorError('unreachable', `${node} does not answer`);
      if (machine.configuredAt !== undefined) return { kind: 'retry', why: 'it has its config' };
      machine.configuredAt = this.#clock.now();
      machine.configs += 1;
      return { kind: 'accepted' };
    });
  }

  /** As in Talos: OK as long as there is no data yet, even if other nodes have some. The caller must check that. */
  bootstrap(node: string, signal: AbortSignal): Promise<ActionOutcome> {
    const machine = this.machine(node);
    return this.#call(`bootstrap ${node}`, signal, () => {
      if (!this.#isReachable(machine)) throw new IchorError('unreachable', `${node} does not answer`);
      if (!this.#isBooted(machine)) return { kind: 'retry', why: 'bootstrap is not available yet' };
      if (machine.etcd !== undefined) return { kind: 'accepted' };
      this.births.push(node);
      machine.etcd = { cluster: this.births.length, since: this.#clock.now() };
      return { kind: 'accepted' };
    });
  }

  /** As in Talos: only a majority of the others counts, and a node that upgrades already is not asked twice. */
  upgrade(node: string, installer: string, signal: AbortSignal): Promise<ActionOutcome> {
    const machine = this.machine(node);
    return this.#call(`upgrade ${node}`, signal, () => {
      if (!this.#isReachable(machine)) throw new IchorError('unreachable', `${node} does not answer`);
      if (machine.upgrading !== undefined) this.doubled.push(node);
      machine.upgrading = { since: this.#clock.now(), installer };
      return { kind: 'accepted' };
    });
  }

  /** Nodes that upgrade at this moment. */
  away(): readonly string[] {
    this.#live();
    return [...this.machines.values()].filter(({ upgrading }) => upgrading !== undefined).map(({ node }) => node);
  }

  /** Brought up long ago, on this image. */
  grow(image: WantedImage): void {
    const long = this.#clock.now() - 3_600_000;
    for (const node of this.#cluster.nodes) {
      const isPlane = node.role === 'controlplane';
      Object.assign(this.machine(node.name), {
        configuredAt: long,
        talos: image.talos,
        schematic: image.schematicId,
        etcd: isPlane ? { cluster: 1, since: long } : undefined,
      });
    }

    this.births = [this.#cluster.nodes.find((node) => node.role === 'controlplane')?.name ?? ''];
  }

  /** Voters of the first cluster, healthy ones: for invariants over time. */
  healthyVoters(): readonly string[] {
    this.#live();
    return [...this.machines.values()]
      .filter((machine) => this.#isVoter(machine) && machine.isOn && !machine.isSilent && !this.#isDown(machine))
      .map((machine) => machine.node);
  }

  /** The final state of the world, for comparing runs. */
  summary(): readonly string[] {
    this.#live();
    return [...this.machines.values()].map(
      (machine) =>
        `${machine.node} ${machine.configuredAt === undefined ? 'maintenance' : 'configured'} etcd ${machine.etcd?.cluster ?? '-'} voter ${this.#isVoter(machine)} runs ${machine.talos} ${machine.schematic.slice(0, 1)}`,
    );
  }

  async #call(name: string, signal: AbortSignal, effect: () => ActionOutcome): Promise<ActionOutcome> {
    this.calls.push(name);
    const n = this.calls.length;
    this.onCall('before', n);
    signal.throwIfAborted();
    this.#live();
    const trouble = this.trouble(name, n);
    if (trouble === 'broken') throw new IchorError('unreachable', `${name}: the connection broke`);

    const outcome = effect();
    this.onCall('during', n);
    signal.throwIfAborted();
    if (trouble === 'reply-lost') throw new IchorError('unreachable', `${name}: the reply was lost`);
    if (trouble === 'reply-held') throw new IchorError('deadline', `${name}: no answer in time`);

    this.onCall('after', n);
    return outcome;
  }

  /** Control planes that can join an etcd do so by themselves, as Talos' do. */
  #live(): void {
    const now = this.#clock.now();
    for (const machine of this.machines.values()) this.#endUpgrade(machine, now);
    const born = [...this.machines.values()].find(
      (machine) => machine.etcd !== undefined && now - machine.etcd.since >= SMALL_TIMES.etcdStart,
    );
    if (born?.etcd === undefined) return;

    for (const node of this.#cluster.nodes) {
      const machine = this.machine(node.name);
      if (node.role !== 'controlplane' || machine.etcd !== undefined || !this.#isBooted(machine) || !machine.isOn)
        continue;
      machine.etcd = { cluster: born.etcd.cluster, since: now + SMALL_TIMES.join };
    }
  }

  #endUpgrade(machine: SmallMachine, now: number): void {
    const { upgrading } = machine;
    if (upgrading === undefined || now - upgrading.since < SMALL_TIMES.upgrade) return;

    const image = parseInstallerImage(upgrading.installer);
    machine.upgrading = undefined;
    machine.boots += 1;
    machine.bootedAt = upgrading.since + SMALL_TIMES.upgrade;
    if (machine.fallsBack || image.kind !== 'factory') return;

    machine.talos = image.talos ?? machine.talos;
    machine.schematic = image.schematicId;
  }

  #isSettled({ bootedAt }: SmallMachine): boolean {
    return this.#clock.now() - bootedAt >= SMALL_TIMES.settle;
  }

  /** It reboots: nothing of it answers. */
  #isDown({ upgrading }: SmallMachine): boolean {
    return upgrading !== undefined && this.#clock.now() - upgrading.since >= SMALL_TIMES.drain;
  }

  #isReachable(machine: SmallMachine): boolean {
    if (!machine.isOn || machine.isSilent || this.#isDown(machine)) return false;
    return machine.configuredAt === undefined || this.#clock.now() - machine.configuredAt >= SMALL_TIMES.install;
  }

  #isBooted(machine: SmallMachine): boolean {
    return (
      machine.configuredAt !== undefined &&
      this.#clock.now() - machine.configuredAt >= SMALL_TIMES.install + SMALL_TIMES.boot
    );
  }

  #isVoter(machine: SmallMachine): boolean {
    if (machine.etcd === undefined) return false;
    const isFounder = this.births.includes(machine.node);
    return this.#clock.now() - machine.etcd.since >= (isFounder ? SMALL_TIMES.etcdStart : SMALL_TIMES.promote);
  }

  /** Its boot ends when a Bootstrap is accepted, or when it joins. */
  #isControlPlane({ node }: SmallMachine): boolean {
    return this.#cluster.nodes.some(({ name, role }) => name === node && role === 'controlplane');
  }

  #reached(machine: SmallMachine): Reached {
    const address = `10.0.4.${101 + [...this.machines.keys()].indexOf(machine.node)}`;
    if (!this.#isReachable(machine))
      return {
        kind: 'unreachable',
        tried: [address],
        code: machine.isSilent ? 'deadline' : 'unreachable',
        why: 'no answer',
      };

    return { kind: machine.configuredAt === undefined ? 'maintenance' : 'secure', address };
  }

  #observe(machine: SmallMachine, kubernetes: KubernetesObservation | undefined): NodeObservation {
    const reached = this.#reached(machine);
    if (reached.kind === 'unreachable') return { node: machine.node, reached, facts: factsOf({}, reached.why) };

    const isConfigured = reached.kind === 'secure';
    const registered = kubernetes?.nodes.find((node) => node.name === machine.node) ?? null;
    const stage = !isConfigured
      ? 'maintenance'
      : machine.upgrading !== undefined
        ? 'upgrading'
        : this.#isBooted(machine) && (machine.etcd !== undefined || !this.#isControlPlane(machine))
          ? 'running'
          : 'booting';
    const facts = factsOf(
      {
        stage: read(
          {
            stage,
            ready: stage === 'maintenance' || (registered?.ready === true && this.#isSettled(machine)),
            unmet: [],
          },
          'world',
        ),
        talos: read(machine.talos, 'world'),
        bootId: read(`${machine.node}/${machine.boots}`, 'world'),
        schematic: read(machine.schematic, 'world'),
        extensions: read([], 'world'),
        systemDisk: read(isConfigured ? { devPath: '/dev/nvme0n1' } : null, 'world'),
        disks: read(
          [
            {
              name: 'nvme0n1',
              devPath: '/dev/nvme0n1',
              sizeBytes: 1e12,
              readonly: false,
              cdrom: false,
              transport: 'nvme',
              serial: 'S1',
              contents: [],
            },
          ],
          'world',
        ),
        etcd: this.#etcd(machine, isConfigured),
        ineffective: read([], 'world'),
        notInEffect: read([], 'world'),
        config: isConfigured
          ? read({ digest: 'd', wantedDigest: 'd', differences: [] }, 'world')
          : unread('in maintenance'),
        kubernetesNode:
          kubernetes === undefined ? unread('the Kubernetes API does not answer') : read(registered, 'world'),
      },
      'not part of this world',
    );

    return { node: machine.node, reached, facts };
  }

  #etcd(machine: SmallMachine, isConfigured: boolean): NodeFacts['etcd'] {
    if (!isConfigured) return read({ kind: 'none', service: 'not started' }, 'world');
    if (!this.#isBooted(machine)) return unread('its etcd service has not been set up yet');
    if (machine.etcd === undefined) return read({ kind: 'none', service: 'Preparing' }, 'world');

    const isStarted =
      this.#clock.now() >= machine.etcd.since + (this.births.includes(machine.node) ? SMALL_TIMES.etcdStart : 0);
    if (!isStarted)
      return read({ kind: 'silent', service: 'Running', why: 'its etcd runs but does not answer' }, 'world');

    const cluster = machine.etcd.cluster;
    const members = [...this.machines.values()]
      .filter((other) => other.etcd?.cluster === cluster)
      .map((other) => ({ id: other.node, hostname: other.node, learner: !this.#isVoter(other), peerUrls: [] }));
    const self = members.find((member) => member.id === machine.node);
    if (self === undefined) return unread('a member without itself');

    return read(
      { kind: 'member', service: 'Running', healthy: true, self, members } satisfies EtcdObservation,
      'world',
    );
  }

  #kubernetes(): KubernetesObservation | undefined {
    const now = this.#clock.now();
    const server = [...this.machines.values()].find(
      (machine) =>
        this.#isVoter(machine) &&
        this.#isReachable(machine) &&
        machine.etcd !== undefined &&
        now - machine.etcd.since >= SMALL_TIMES.api,
    );
    if (server === undefined) return undefined;

    const waitsForCni = this.#cluster.network.cni.kind === 'none';
    const nodes = [...this.machines.values()].flatMap((machine): readonly KubernetesNodeObservation[] => {
      const isRegistered =
        machine.configuredAt !== undefined &&
        now - machine.configuredAt >= SMALL_TIMES.install + SMALL_TIMES.boot + SMALL_TIMES.register;
      if (!isRegistered) return [];

      const isUp = machine.isOn && !this.#isDown(machine);
      const ready = !waitsForCni && isUp;

      return [
        {
          name: machine.node,
          internalIps: [],
          kubelet: 'v1.36.3',
          ready,
          waitsForCni: waitsForCni && isUp,
          schedulable: machine.upgrading === undefined,
          ...(ready ? {} : { why: isUp ? 'cni plugin not initialized' : 'Kubelet stopped posting node status.' }),
        },
      ];
    });

    return { version: 'v1.36.3', server: server.node, nodes };
  }
}

function factsOf(facts: Partial<NodeFacts>, why: string): NodeFacts {
  return { ...factsUnread(why), ...facts };
}
