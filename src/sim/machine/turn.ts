/**
 * A turn is one step of the simulation: the acting machine, the time and the resulting world. Transitions operate on a turn, and never mutate
 * the world that it started from.
 */
import { IchorError } from '../../base/errors.ts';
import type { SchematicOverlay } from '../../talos/schematic/schematic.ts';
import type { EtcdCluster } from '../cluster/etcd.ts';
import type { KubernetesCluster } from '../cluster/kubernetes.ts';
import type { SimulatedSnapshot } from '../cluster/volume-backups.ts';
import type { Latencies } from '../latencies.ts';
import { nextEventId } from './event-id.ts';
import { seededHex, seededUuid, type Seed } from '../seeded.ts';
import type { ConfigFacts } from './config.ts';
import type { Machine, Run, TalosEventData } from './state.ts';

/** State that several machines share: one etcd cluster and the Kubernetes cluster that it backs. */
export interface ClusterState {
  /** The cluster key from the configs. A second etcd with the same key gets the suffix `/2`. */
  readonly id: string;
  readonly name: string;
  readonly etcd: EtcdCluster;
  readonly kubernetes: KubernetesCluster;
}

/** The customisations in a Talos image: extensions, kernel arguments and overlay. */
export interface ImageContent {
  /** The Talos version, for references that lack one, such as digests. */
  readonly talos?: string;
  readonly extensions?: readonly string[];
  readonly kernelArgs?: readonly string[];
  readonly overlay?: SchematicOverlay;
  /** The content of files that its own extensions bring, by path. */
  readonly files?: Readonly<Record<string, string>>;
}

/** The result of a pull. */
export type PulledImage =
  /** If `content` is absent, the image is looked up by name in `World.images`. */
  | { readonly kind: 'there'; readonly content?: ImageContent }
  /** `why` is the registry client's error text. */
  | { readonly kind: 'missing'; readonly why: string };

/** The whole state of a simulation: its machines, clusters and images. */
export interface World {
  /** Factory-built and custom images, keyed by schematic id, installer image name or full image reference. */
  readonly images: Readonly<Record<string, ImageContent>>;
  readonly seed: Seed;
  readonly machines: Readonly<Record<string, Machine>>;
  readonly clusters: Readonly<Record<string, ClusterState>>;
  /** The restic repository of the feature `volume-backup`, which outlives every cluster. */
  readonly volumeSnapshots?: readonly SimulatedSnapshot[];
  /** The error with which that repository's store answers. */
  readonly storeFailure?: string;
}

export interface Turn {
  world: World;
  readonly name: string;
  readonly now: number;
  readonly latencies: Latencies;
  /** Parses a config. The result is cached, since every boot reads the same config again. */
  readonly read: (text: string) => ConfigFacts;
  /** Pulls from the simulated registries. If absent, every image exists. */
  readonly pull?: (reference: string) => PulledImage;
  /** Streams that clients hold open over the maintenance API at this moment. */
  openStreams?: number;
  /** This turn's private copy of `world.machines`, created on the first change. */
  ownMachines?: Record<string, Machine>;
}

/** How many events a node keeps (machined's ring buffer holds 1000). */
const EVENT_HISTORY = 1000;

export function machineOf(turn: Turn): Machine {
  const machine = turn.world.machines[turn.name];
  if (machine === undefined) throw new IchorError('internal', `no simulated machine is called ${turn.name}`);
  return machine;
}

/** The running system. Callers must ensure that the machine is running. */
export function runOf(turn: Turn): Run {
  const { run } = machineOf(turn);
  if (run === undefined) throw new IchorError('internal', `the simulated machine ${turn.name} is not running`);
  return run;
}

export function updateMachine(turn: Turn, patch: Partial<Machine>): void {
  replaceMachine(turn, { ...machineOf(turn), ...patch });
}

/** Copies the machine map only once per turn, since a turn changes its machine dozens of times. */
function replaceMachine(turn: Turn, machine: Machine): void {
  if (turn.ownMachines === undefined || turn.world.machines !== turn.ownMachines) {
    turn.ownMachines = { ...turn.world.machines };
    turn.world = { ...turn.world, machines: turn.ownMachines };
  }
  turn.ownMachines[turn.name] = machine;
}

export function updateRun(turn: Turn, patch: Partial<Run>): void {
  updateMachine(turn, { run: { ...runOf(turn), ...patch } });
}

export function endRun(turn: Turn): void {
  const { run: _, ...rest } = machineOf(turn);
  replaceMachine(turn, { ...rest, jobs: {} });
}

export function clusterOf(turn: Turn): ClusterState | undefined {
  return clusterOfMachine(turn.world, machineOf(turn));
}

/** The cluster whose etcd data the machine holds. A machine without data gets the first cluster that has a running member. */
export function clusterOfMachine(world: World, machine: Machine): ClusterState | undefined {
  const key = machine.run?.config?.facts.clusterKey;
  if (key === undefined) return undefined;
  if (world.clusters[`${key}/2`] === undefined) return world.clusters[key];

  const own = machine.installation?.etcd?.cluster;
  const clusters = clustersOf(world, key);

  return (
    clusters.find(({ id }) => id === own) ??
    clusters.find(({ etcd }) => etcd.members.some(({ isUp }) => isUp)) ??
    clusters[0]
  );
}

/** All clusters with this key. Bootstrapping more than one node creates several. */
export function clustersOf(world: World, key: string): readonly ClusterState[] {
  const found: ClusterState[] = [];
  for (let id = key; ; id = `${key}/${found.length + 1}`) {
    const cluster = world.clusters[id];
    if (cluster === undefined) return found;
    found.push(cluster);
  }
}

export function updateCluster(turn: Turn, cluster: ClusterState): void {
  turn.world = { ...turn.world, clusters: { ...turn.world.clusters, [cluster.id]: cluster } };
}

/** Time as this machine's own clock shows it. */
export function machineNow(turn: Turn): number {
  return turn.now + machineOf(turn).clockSkewMs;
}

export function startJob(turn: Turn, job: string, ms: number): void {
  updateMachine(turn, { jobs: { ...machineOf(turn).jobs, [job]: turn.now + ms } });
}

export function hasJob(turn: Turn, job: string): boolean {
  return machineOf(turn).jobs[job] !== undefined;
}

export function endJob(turn: Turn, job: string): void {
  const { [job]: _, ...rest } = machineOf(turn).jobs;
  updateMachine(turn, { jobs: rest });
}

function nextRandomKey(turn: Turn, purpose: string): string {
  const machine = machineOf(turn);
  updateMachine(turn, { draws: machine.draws + 1 });
  return `${turn.name}/${purpose}/${machine.draws}`;
}

export function drawUuid(turn: Turn, purpose: string): string {
  return seededUuid(turn.world.seed, nextRandomKey(turn, purpose));
}

export function drawHex(turn: Turn, purpose: string, bytes: number): string {
  return seededHex(turn.world.seed, nextRandomKey(turn, purpose), bytes);
}

/** Appends a line to machined's log. */
export function logLine(turn: Turn, text: string): void {
  updateRun(turn, { log: [...runOf(turn).log, { at: machineNow(turn), text }] });
}

export function emit(turn: Turn, data: TalosEventData, actor?: string): void {
  const run = runOf(turn);
  const at = machineNow(turn);
  const process = seededHex(turn.world.seed, `${turn.name}/events/${run.bootId}`, 5);
  const id = nextEventId({ at, process }, run.events.at(-1)?.id);
  const event = { id, at, data, actor };
  updateRun(turn, { events: [...run.events, event].slice(-EVENT_HISTORY) });
}
