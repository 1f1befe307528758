/**
 * The simulation engine: it holds the state, runs transitions, completes due jobs and notifies listeners. The in-process and socket transports
 * call it. The state is immutable and replaced by pure transitions.
 */
import { IchorError } from '../base/errors.ts';
import { createMemo, memoizeByObject } from '../base/once.ts';
import type { Clock } from '../base/system.ts';
import type { MachineDefinition } from './definition.ts';
import { createFaultBook, type FaultBook, type FaultScript, type MachineFault } from './faults.ts';
import { JobQueue } from './job-queue.ts';
import { affectedMachines } from './machine/concerned.ts';
import { applyMachineFault } from './machine/fault-effects.ts';
import { readConfig, type ConfigFacts } from './machine/config.ts';
import { finishJob } from './machine/jobs.ts';
import { powerOff, powerOn } from './machine/power.ts';
import { reconcile } from './machine/reconcile.ts';
import { newMachine, type Machine } from './machine/state.ts';
import {
  clusterOfMachine,
  type ClusterState,
  type ImageContent,
  type PulledImage,
  type Turn,
  type World,
} from './machine/turn.ts';
import { validateConfigText, type ConfigValidator, type Verdict } from './machine/validate.ts';
import { viewOf, type MachineView } from './machine/view.ts';
import { DEFAULT_LATENCIES, type Latencies } from './latencies.ts';

export interface SimulationOptions {
  readonly clock: Clock;
  /** The same seed and the same calls give the same world. */
  readonly seed: string;
  readonly machines: readonly MachineDefinition[];
  /** Resumes from another simulation's state at the clock's current time. `machines` is then ignored. */
  readonly state?: World;
  readonly latencies?: Partial<Latencies>;
  readonly faults?: FaultScript;
  /** Additional images that machines can install or upgrade to, besides their boot media. Keyed by schematic id or installer image name. */
  readonly images?: World['images'];
  /** Looks up an image's content by reference when it is first pulled. */
  readonly imageSource?: ImageSource;
  /** Decides whether an image can be pulled. If absent, every image can. */
  readonly pull?: (reference: string) => PulledImage;
  /** Chunks that EtcdSnapshot sends instead of the simulated data, to test with a database of realistic size. */
  readonly etcdSnapshot?: () => Iterable<Uint8Array>;
  /** Validates configs. Defaults to the simulator's own checks. */
  readonly validator?: ConfigValidator;
}

/** Resolves to undefined if nothing is known about the image beyond its name. */
export type ImageSource = (reference: string) => Promise<ImageContent | undefined>;

export interface Simulation {
  readonly clock: Clock;
  readonly latencies: Latencies;
  readonly validator: ConfigValidator;
  readonly faults: FaultBook;
  readonly imageSource: ImageSource;
  readonly etcdSnapshot: SimulationOptions['etcdSnapshot'];
  pull(reference: string): PulledImage;
  /** The machines' names, in the order they were added. */
  readonly names: readonly string[];
  world(): World;
  view(name: string): MachineView;
  views(): readonly MachineView[];
  /** Adds a new machine, powered off. */
  add(definition: MachineDefinition): void;
  power(name: string, state: 'on' | 'off'): void;
  /** Applies a machine fault at once. Use `faults` for faults of individual calls. */
  fault(name: string, fault: MachineFault): void;
  /** Installs a CNI from outside, as an operator or a GitOps tool does where the config has none. */
  installCni(clusterName?: string): void;
  /** Runs one transition on a machine at the current time. */
  act<T>(name: string, transition: (turn: Turn) => T): T;
  /** Calls the listener after every change. Returns the unsubscribe function. */
  onChange(listener: () => void): () => void;
  /** Resolves at the next change or when the signal aborts. With `machine`, only changes to that machine or its cluster count. */
  nextChange(signal: AbortSignal, machine?: string): Promise<void>;
  inspect(): readonly MachineSummary[];
  /** Stops the simulation's timers. */
  close(): void;
}

export interface MachineSummary {
  readonly name: string;
  readonly power: boolean;
  readonly stage: string;
  readonly ready: boolean;
  readonly addresses: readonly string[];
  readonly hostname: string;
  readonly talos?: string;
  readonly bootId?: string;
  readonly boots: number;
  readonly installedOn?: string;
  readonly schematic?: string;
  readonly etcd: string;
  readonly isVoter: boolean;
  readonly nodeReady: boolean;
  readonly ownsVip: boolean;
}

export function createSimulation(options: SimulationOptions): Simulation {
  const core = new SimulationCore(options);
  return core.simulation;
}

class SimulationCore {
  readonly simulation: Simulation;
  #world: World;
  #names: readonly string[];
  #cancelTimer: (() => void) | undefined;
  #isClosed = false;
  readonly #clock: Clock;
  readonly #latencies: Latencies;
  readonly #listeners = new Set<() => void>();
  /** Each machine's last view, reused while the machine and its cluster are unchanged. */
  readonly #views = new Map<string, MachineView>();
  readonly #jobs = new JobQueue();
  readonly #pull: (reference: string) => PulledImage;

  constructor(options: SimulationOptions) {
    const { state } = options;
    const names = state === undefined ? options.machines.map(({ name }) => name) : Object.keys(state.machines);
    if (new Set(names).size !== names.length) throw duplicateNameError();

    const namesNow = (): readonly string[] => this.#names;
    this.#names = names;
    this.#clock = options.clock;
    this.#pull = options.pull ?? (() => ({ kind: 'there' }));
    this.#latencies = { ...DEFAULT_LATENCIES, ...options.latencies };
    this.#world = state ?? {
      seed: options.seed,
      machines: Object.fromEntries(
        options.machines.map((definition) => [definition.name, newMachine(definition, options.seed)]),
      ),
      clusters: {},
      images: { ...imagesOf(options.machines), ...options.images },
    };
    this.simulation = {
      clock: options.clock,
      latencies: this.#latencies,
      validator: memoizedValidator(options.validator ?? validateConfigText),
      faults: createFaultBook(options.faults ?? []),
      etcdSnapshot: options.etcdSnapshot,
      imageSource: options.imageSource ?? (async () => undefined),
      pull: this.#pull,
      get names() {
        return namesNow();
      },
      world: () => this.#world,
      view: (name) => this.#view(name),
      views: () => this.#names.map((name) => this.#view(name)),
      add: (definition) => this.#add(definition),
      power: (name, state) => this.#act(name, state === 'on' ? powerOn : powerOff),
      fault: (name, fault) => this.#act(name, (turn) => applyMachineFault(turn, fault)),
      installCni: (clusterName) => this.#installCni(clusterName),
      act: (name, transition) => this.#act(name, transition),
      onChange: (listener) => {
        this.#listeners.add(listener);
        return () => this.#listeners.delete(listener);
      },
      nextChange: (signal, machine) => this.#nextChange(signal, machine),
      inspect: () => this.#names.map((name) => summaryOf(this.#view(name))),
      close: () => {
        this.#isClosed = true;
        this.#cancelTimer?.();
      },
    };
    for (const [name, { jobs }] of Object.entries(this.#world.machines)) this.#jobs.setJobs(name, jobs);
    this.#schedule();
  }

  #view(name: string): MachineView {
    const now = this.#now();
    const cached = this.#views.get(name);
    if (cached !== undefined && cached.world === this.#world && cached.now === now) return cached;

    const moment = { world: this.#world, now, latencies: this.#latencies };
    const view =
      cached !== undefined && isViewCurrent(cached, this.#world) ? { ...cached, ...moment } : viewOf(name, moment);
    if (view === undefined) throw new IchorError('not-found', `no simulated machine is called ${name}`);

    this.#views.set(name, view);
    return view;
  }

  #add(definition: MachineDefinition): void {
    const { name } = definition;
    if (this.#names.includes(name)) throw duplicateNameError();

    this.#world = {
      ...this.#world,
      machines: { ...this.#world.machines, [name]: newMachine(definition, this.#world.seed) },
      images: { ...imagesOf([definition]), ...this.#world.images },
    };
    this.#names = [...this.#names, name];
    this.#notifyListeners();
  }

  /** Rounds up to whole milliseconds, since a scaled clock returns fractions. */
  #now(): number {
    return Math.ceil(this.#clock.now());
  }

  #act<T>(name: string, transition: (turn: Turn) => T): T {
    const now = this.#now();
    this.#catchUp(now);
    const value = this.#applyTransition(name, now, transition);
    this.#schedule();
    this.#notifyListeners();
    return value;
  }

  #turn(name: string, now: number): Turn {
    return { world: this.#world, name, now, latencies: this.#latencies, read: readConfigOnce, pull: this.#pull };
  }

  /** Runs a transition, then reconciles all affected machines until the state is stable. */
  #applyTransition<T>(name: string, now: number, transition: (turn: Turn) => T): T {
    const turn = this.#turn(name, now);
    const value = transition(turn);
    let seen = this.#world.clusters;
    this.#commitTurn(turn);
    this.#reconcileMachine(name, now);

    for (let round = 0; round < 8 && this.#world.clusters !== seen; round += 1) {
      const affected = affectedMachines(seen, this.#world);
      seen = this.#world.clusters;
      for (const other of affected) this.#reconcileMachine(other, now);
    }

    return value;
  }

  #reconcileMachine(name: string, now: number): void {
    if (this.#world.machines[name]?.run === undefined) return;
    const turn = this.#turn(name, now);
    reconcile(turn);
    this.#commitTurn(turn);
  }

  #commitTurn({ world, name }: Turn): void {
    const jobs = world.machines[name]?.jobs;
    if (jobs !== this.#world.machines[name]?.jobs) this.#jobs.setJobs(name, jobs ?? {});
    this.#world = world;
  }

  /** Completes all due jobs in order, each at its scheduled time. */
  #catchUp(now: number): void {
    for (;;) {
      const due = this.#jobs.next();
      if (due === undefined || due.at > now) return;
      this.#applyTransition(due.machine, due.at, (turn) => finishJob(turn, due.job));
    }
  }

  #schedule(): void {
    this.#cancelTimer?.();
    const due = this.#jobs.next();
    if (due === undefined || this.#isClosed) return;

    this.#cancelTimer = this.#clock.setTimer(Math.max(0, due.at - this.#clock.now()), () => {
      this.#catchUp(this.#now());
      this.#schedule();
      this.#notifyListeners();
    });
  }

  #notifyListeners(): void {
    for (const listener of this.#listeners) listener();
  }

  #nextChange(signal: AbortSignal, machine: string | undefined): Promise<void> {
    const seen = machine === undefined ? undefined : stateOf(this.#world, machine);
    return new Promise((resolve) => {
      if (signal.aborted) {
        resolve();
        return;
      }

      const end = (): void => {
        this.#listeners.delete(checkForChange);
        signal.removeEventListener('abort', end);
        resolve();
      };
      const checkForChange = (): void => {
        if (machine === undefined || seen === undefined || !isSameState(seen, stateOf(this.#world, machine))) end();
      };
      this.#listeners.add(checkForChange);
      signal.addEventListener('abort', end, { once: true });
    });
  }

  #installCni(clusterName: string | undefined): void {
    for (const cluster of Object.values(this.#world.clusters)) {
      if (clusterName !== undefined && cluster.name !== clusterName) continue;

      const member = Object.values(this.#world.machines).find(
        (machine) => clusterOfMachine(this.#world, machine)?.id === cluster.id,
      );
      if (member === undefined) continue;

      this.#act(member.definition.name, (turn) => {
        const kubernetes = { ...cluster.kubernetes, cniInstalledAt: turn.now };
        turn.world = { ...turn.world, clusters: { ...turn.world.clusters, [cluster.id]: { ...cluster, kubernetes } } };
      });
    }
  }
}

function duplicateNameError(): IchorError {
  return new IchorError('invalid-input', 'two simulated machines have the same name');
}

/** A machine and its cluster. State is immutable, so comparing by identity is enough. */
interface MachineState {
  readonly machine: Machine | undefined;
  readonly cluster: ClusterState | undefined;
}

function stateOf(world: World, name: string): MachineState {
  const machine = world.machines[name];
  return { machine, cluster: machine === undefined ? undefined : clusterOfMachine(world, machine) };
}

function isSameState(one: MachineState, other: MachineState): boolean {
  return one.machine === other.machine && one.cluster === other.cluster;
}

function isViewCurrent(view: MachineView, world: World): boolean {
  const { machine, cluster } = stateOf(world, view.name);
  return machine === view.machine && cluster === view.cluster;
}

/** Memoizes validation by config text, version and mode, because each config is validated for the dry run and again for the apply. */
const memoizedValidator = memoizeByObject((validator: ConfigValidator): ConfigValidator => {
  const verdicts = createMemo<Verdict>(MEMO_SIZE);
  return (text, context) =>
    verdicts(`${context.version.text} ${context.mode}\n${text}`, () => validator(text, context));
});

const MEMO_SIZE = 2_048;
const configFacts = createMemo<ConfigFacts>(MEMO_SIZE);

/** Every boot reads the machine's config again. */
function readConfigOnce(text: string): ConfigFacts {
  return configFacts(text, () => readConfig(text));
}

function summaryOf(view: MachineView): MachineSummary {
  const { machine, run, network } = view;
  const schematic = run?.image.schematic ?? machine.installation?.current.schematic;

  return {
    name: view.name,
    power: machine.power,
    stage: run?.stage ?? (machine.power ? 'firmware' : 'off'),
    ready: run?.ready ?? false,
    hostname: network.hostname,
    boots: machine.boots,
    addresses: run === undefined ? [] : network.addresses.map((address) => address.ip),
    etcd: run?.etcd ?? 'absent',
    isVoter: view.member !== undefined && !view.member.isLearner,
    nodeReady: view.node !== undefined && view.node.hasNetwork && view.node.isKubeletUp,
    ownsVip: network.addresses.some(({ source }) => source === 'vip'),
    ...(run === undefined ? {} : { talos: run.version.text, bootId: run.bootId }),
    installedOn: machine.installation?.disk,
    schematic,
  };
}

/** The contents of the machines' boot images, keyed by schematic id. */
function imagesOf(machines: readonly MachineDefinition[]): World['images'] {
  return Object.fromEntries(
    machines.flatMap(({ media }) => {
      if (media?.schematic === undefined) return [];
      const { schematic, extensions = [], kernelArgs = [], overlay } = media;
      return [[schematic, { extensions, kernelArgs, overlay }] as const];
    }),
  );
}
