/** Builds the web view's API responses. Nothing here changes a cluster. */
import { readBootTimelines } from '../../app/netboot/boot-timelines.ts';
import { readLogTail, readMachineDetails, type LogTail, type MachineDetails } from '../../app/nodes/node-details.ts';
import { shownConfig, type ConfigLine } from '../../app/views/config.ts';
import type { Host } from '../../app/environment/host.ts';
import type { Environment } from '../../app/environment/environment.ts';
import { runWithTimeLimit } from '../../app/watch/bounded.ts';
import type { OpenedClusterContext } from '../../app/watch/session.ts';
import { troubleOf, type ClusterState, type PollResult } from '../../app/watch/state.ts';
import type { Watch } from '../../app/watch/watch.ts';
import { IchorError, messageOf } from '../../base/errors.ts';
import { monotonic, type Clock } from '../../base/system.ts';
import { nodeIn, valueOf, type NodeObservation } from '../../observe/facts/observation.ts';
import type { Cluster } from '../../spec/model.ts';
import {
  applyNotes,
  clusterSummary,
  clusterView,
  doctorView,
  nodesOf,
  stalenessNotes,
  reportedNotes,
  errorNote,
} from './cluster-view.ts';
import type * as model from './model.ts';
import { logView, nodeView } from './node-view.ts';
import { withItemsMatched } from '../../observe/machine-config/named-items.ts';
import { differenceOf } from './plan-edits.ts';
import { planView, withInvalidFile } from './plan-view.ts';
import { asBringUp } from './planned.ts';
import { protectionView } from './protection-view.ts';
import { ExpiringCache } from './recent.ts';
import { bootsView } from './run-view.ts';
import { RunReader } from './runs.ts';
import { notExamined } from '../../health/not-examined.ts';
import { readLoads, readNodePods, type NodeLoad } from '../../app/nodes/node-usage.ts';
import { readNodeClaims } from '../../app/nodes/node-claims.ts';
import { updatesView } from './updates-view.ts';
import { ViewHistory } from './history.ts';
import { nodesToQueryForLoad, podsView, usageView } from './usage-view.ts';
import { memoizeByObject } from '../../base/once.ts';
import { resultsOf } from '../../health/judge.ts';
import { notPermittedIn } from '../../health/overall.ts';

export interface ViewSources extends Pick<Host, 'redactor'> {
  readonly watch: Pick<Watch, 'states' | 'state' | 'opened' | 'poll' | 'sourceError' | 'subscribe'>;
  readonly environment: Pick<Environment, 'clock' | 'store' | 'simulated' | 'imageFolder'>;
  /** The real clock. A simulation's clock runs faster. */
  readonly wall: Clock;
  readonly version: string;
  readonly rehearsal?: RehearsalState;
}

/** A rehearsal serves the view before its machines have booted. Its secrets are only in memory, so no other command can reach its cluster. */
export interface RehearsalState {
  /** When the bring-up ended, on the simulation's clock. */
  readonly endedAt: () => number | undefined;
}

/** Poll interval for another replica's cluster while its page is open. */
const OTHER_REPLICA_POLL_MS = 15_000;
/** After this time, the fleet page drops the last observation of another replica's cluster. */
const FORGET_MS = 2 * 60_000;
const NODE_CACHE_MS = 2_000;
const USAGE_CACHE_MS = 15_000;
const DOCTOR_CACHE_MS = 60_000;
const REQUEST_TIMEOUT_MS = 2 * 60_000;
const FLEET_TIMEOUT_MS = 2_000;

export class ViewApi {
  readonly #sources: ViewSources;
  readonly #runs: RunReader;
  readonly #polls: ExpiringCache<unknown>;
  readonly #details: ExpiringCache<MachineDetails>;
  readonly #logs: ExpiringCache<LogTail>;
  readonly #boots: ExpiringCache<model.BootsView>;
  readonly #diagnoses: ExpiringCache<model.DoctorView>;
  readonly #loads: ExpiringCache<ReadonlyMap<string, NodeLoad | undefined>>;
  readonly #pods: ExpiringCache<model.PodsView>;
  readonly #claims: ExpiringCache<model.ClaimsView>;
  readonly #updates = memoizeByObject((poll: PollResult) => updatesView(this.#sources.environment, poll));
  readonly #history: ViewHistory;
  readonly #polledAt = new Map<string, number>();
  readonly #configs = memoizeByObject<Cluster, Map<string, Promise<readonly ConfigLine[]>>>(() => new Map());

  constructor(sources: ViewSources) {
    const { environment, wall } = sources;
    this.#sources = sources;
    this.#runs = new RunReader(environment, wall);
    this.#polls = new ExpiringCache(wall);
    this.#details = new ExpiringCache(wall);
    this.#logs = new ExpiringCache(wall);
    this.#boots = new ExpiringCache(wall);
    this.#diagnoses = new ExpiringCache(wall);
    this.#loads = new ExpiringCache(wall);
    this.#pods = new ExpiringCache(wall);
    this.#claims = new ExpiringCache(wall);
    this.#history = new ViewHistory(environment.clock);
    sources.watch.subscribe((event) => this.#history.record(event));
  }

  async fleet(): Promise<model.FleetView> {
    const { watch, environment, version } = this.#sources;
    const clusters = this.#states().map(async (state) => {
      const run = await this.#currentRun(state.name);
      return clusterSummary(this.#withBringUp(state, run), run);
    });
    const notes =
      watch.sourceError === undefined ? [] : [errorNote(watch.sourceError, 'The files may be out of date: ')];

    return { version, isSimulated: environment.simulated !== undefined, clusters: await Promise.all(clusters), notes };
  }

  nodes(): model.NodesView {
    return { nodes: this.#states().flatMap((state) => nodesOf(this.#withBringUp(state))) };
  }

  async cluster(name: string): Promise<model.ClusterView> {
    const { state: polled, poll } = await this.#requirePoll(name);
    const state = this.#withBringUp(polled, await this.#currentRun(name));
    const view = clusterView(state, state.poll ?? poll, this.#updates(poll));
    const nodes = view.nodes.map((node) =>
      node.macs.length > 0 ? node : { ...node, macs: this.#history.macs(name, node.name) },
    );

    return { ...view, nodes, notes: this.#history.withStartTimes(name, view.notes) };
  }

  alerts(name: string): model.AlertsView {
    return this.#history.alerts(this.#state(name).name);
  }

  async usage(name: string): Promise<model.UsageView> {
    const { opened, poll } = await this.#requirePoll(name);
    const loads = await this.#loads.get([name], USAGE_CACHE_MS, () =>
      this.#withRequestTimeout(opened, `reading the load of ${name}`, (host) =>
        readLoads(host, opened, poll.observation, nodesToQueryForLoad(poll)),
      ),
    );

    return usageView(poll, loads);
  }

  async pods(name: string, node: string): Promise<model.PodsView> {
    const { opened, poll } = await this.#requirePoll(name);
    return this.#pods.get([name, requireObservedNode(poll, node).node], NODE_CACHE_MS, async () => {
      const pods = await this.#withRequestTimeout(opened, `listing the pods of ${node}`, (host) =>
        readNodePods(host, opened, poll.observation, node),
      );
      return podsView(pods, opened.environment.clock.now());
    });
  }

  async claims(name: string, node: string): Promise<model.ClaimsView> {
    const { opened, poll } = await this.#requirePoll(name);
    return this.#claims.get([name, requireObservedNode(poll, node).node], USAGE_CACHE_MS, async () => ({
      claims: await this.#withRequestTimeout(opened, `listing the PVCs of ${node}`, (host) =>
        readNodeClaims(host, opened, poll.observation, node),
      ),
    }));
  }

  async plan(name: string): Promise<model.PlanView> {
    const { state, poll, opened } = await this.#requirePoll(name);
    requireFile(poll, 'plan');
    const planned = planView(poll, opened.bundle);
    const view = state.fileError === undefined ? planned : withInvalidFile(planned);

    return {
      ...view,
      command: this.#sources.rehearsal ? undefined : view.command,
      notes: [...stalenessNotes(state), ...reportedNotes(state), ...applyNotes(state), ...view.notes],
    };
  }

  async protection(name: string): Promise<model.ProtectionView> {
    return protectionView((await this.#requirePoll(name)).poll, this.#sources.rehearsal !== undefined);
  }

  async doctor(name: string): Promise<model.DoctorView> {
    const { opened, poll } = await this.#requirePoll(name);
    // Include the failures in the cache key, so that a change reruns the doctor at once.
    const failing = poll.conditions.flatMap((one) => (one.state === 'failed' ? one.name : []));
    const unreachableNodes = poll.observation.nodes.flatMap(({ node, reached }) =>
      reached.kind === 'secure' ? [] : node,
    );

    return this.#diagnoses.get([name, failing, unreachableNodes], DOCTOR_CACHE_MS, async () => {
      const { diagnose, examine } = await import('../../app/diagnosis/doctor.ts');
      const evidence = await this.#withRequestTimeout(opened, `examining ${name}`, (host) =>
        examine(host, opened, opened.bundle),
      );

      const causes = diagnose(evidence);

      return doctorView(opened.environment.clock.now(), poll, causes, [
        ...evidence.unread,
        ...notPermittedIn(resultsOf({ evidence, causes })),
        ...notExamined(evidence),
      ]);
    });
  }

  async node(name: string, node: string): Promise<model.NodeView> {
    const { opened, poll } = await this.#requirePoll(name);
    const seen = requireObservedNode(poll, node);
    const read = (): Promise<MachineDetails> =>
      this.#withRequestTimeout(opened, `asking ${node}`, (host) =>
        readMachineDetails(host, pinToObservedAddress(opened, seen), node),
      );
    const details = isReachable(seen)
      ? await this.#details
          .get([name, node], NODE_CACHE_MS, read)
          .catch((reason: unknown) => ({ unread: [messageOf(reason)] }))
      : { unread: [] };
    const view = nodeView(poll, seen, details);

    return { ...view, notes: this.#history.withStartTimes(name, view.notes) };
  }

  async log(name: string, node: string, log: string | undefined): Promise<model.LogView> {
    const { opened, poll } = await this.#requirePoll(name);
    const seen = requireObservedNode(poll, node);
    if (!isReachable(seen)) throw new IchorError('unreachable', `${node} is unreachable, so its logs cannot be read`);

    const tail = await this.#logs.get([name, node, log], NODE_CACHE_MS, () =>
      this.#withRequestTimeout(opened, `reading the log of ${node}`, (host) =>
        readLogTail(host, pinToObservedAddress(opened, seen), node, log),
      ),
    );

    return logView(tail);
  }

  async config(name: string, node: string): Promise<model.ConfigView> {
    const { opened, poll } = await this.#requirePoll(name);
    requireFile(poll, 'rendered config');
    const { facts } = requireObservedNode(poll, node);
    const known = this.#configs(poll.spec);
    const spec = poll.spec.nodes.find((one) => one.name === node);
    if (spec !== undefined && !known.has(node)) known.set(node, shownConfig(opened.host, poll.spec, spec));

    return {
      lines: ((await known.get(node)) ?? []).map(({ text, origin }) => ({ text, origin })),
      differences: withItemsMatched(valueOf(facts.config)?.differences ?? [])
        .filter(({ isInert }) => isInert !== true)
        .map(differenceOf),
    };
  }

  runs(name: string): Promise<model.RunsView> {
    return this.#runs.list(this.#state(name).name);
  }

  run(name: string, id: string): Promise<model.RunView> {
    return this.#runs.run(this.#state(name).name, id);
  }

  boots(name: string): Promise<model.BootsView> {
    const { store, clock } = this.#sources.environment;
    const { spec } = this.#state(name);
    return this.#boots.get([name], NODE_CACHE_MS / 2, async () =>
      bootsView(await readBootTimelines(store, name), clock.now(), spec),
    );
  }

  #currentRun(name: string): Promise<model.RunSummary | undefined> {
    return this.#withFleetTimeout(() => this.#runs.current(name));
  }

  /** The journal and a rehearsal know of a bring-up before a poll does. */
  #withBringUp(state: ClusterState, run?: model.RunSummary): ClusterState {
    const { rehearsal } = this.#sources;
    const { poll } = state;
    if (poll === undefined || poll.run?.isBringUp === true) return state;

    const isRehearsing = rehearsal !== undefined && poll.startedAt < (rehearsal.endedAt() ?? Infinity);
    return isRehearsing || run?.isBringUp === true ? { ...state, poll: asBringUp(poll) } : state;
  }

  /** Gives up after a short timeout, so that a slow store cannot block the fleet pages. */
  #withFleetTimeout<T>(answer: () => Promise<T>): Promise<T | undefined> {
    const bound = {
      clock: this.#sources.wall,
      ms: FLEET_TIMEOUT_MS,
      signal: new AbortController().signal,
      what: 'it',
    };
    return runWithTimeLimit(bound, answer).catch(() => undefined);
  }

  #states(): readonly ClusterState[] {
    const { watch, wall } = this.#sources;
    const isRecent = ({ name }: ClusterState): boolean =>
      monotonic(wall) - (this.#polledAt.get(name) ?? -Infinity) < FORGET_MS;
    return watch.states().map((state) => (state.isMine || isRecent(state) ? state : withoutObservation(state)));
  }

  /** Returns a cluster's state, and triggers a poll if another replica owns it. */
  #state(name: string): ClusterState {
    const state = this.#sources.watch.state(name);
    if (state === undefined) throw new IchorError('not-found', `no file describes a cluster ${name}`);
    if (!state.isMine) this.#poll(name).catch(() => undefined);
    return state;
  }

  #poll(name: string): Promise<unknown> {
    const { watch, wall } = this.#sources;
    return this.#polls.get([name], OTHER_REPLICA_POLL_MS, async () => {
      await watch.poll(name);
      this.#polledAt.set(name, monotonic(wall));
    });
  }

  async #requirePoll(
    name: string,
  ): Promise<{ readonly state: ClusterState; readonly poll: PollResult; readonly opened: OpenedClusterContext }> {
    const current = (): ClusterState | undefined => this.#states().find((one) => one.name === name);
    const known = this.#state(name);
    if (current()?.poll === undefined && (known.error === undefined || !known.isMine)) await this.#poll(name);
    const state = current() ?? known;
    const { poll, error, fileError } = state;
    const opened = this.#sources.watch.opened(name);
    if (poll !== undefined && opened !== undefined) return { state, poll, opened };

    const { code, message, ...more } = error ?? fileError ?? troubleOf(`${name} has not been observed yet`);
    throw new IchorError(code, message, more);
  }

  #withRequestTimeout<T>({ host }: OpenedClusterContext, what: string, task: (own: Host) => Promise<T>): Promise<T> {
    const bound = { clock: this.#sources.wall, ms: REQUEST_TIMEOUT_MS, signal: host.signal, what };
    return runWithTimeLimit(bound, (signal) => task({ ...host, signal, say() {} }));
  }
}

/** Strips all observed data from the state. */
function withoutObservation(state: ClusterState): ClusterState {
  return { ...state, poll: undefined, error: undefined, reports: {}, apply: undefined };
}

function requireFile({ spec }: PollResult, what: string): void {
  if (spec.running !== undefined)
    throw new IchorError('not-found', `${spec.name} is watched without a cluster file, so it has no ${what}`);
}

function requireObservedNode({ observation, spec }: PollResult, node: string): NodeObservation {
  const seen = nodeIn(observation, node);
  if (seen === undefined) throw new IchorError('not-found', `${spec.name} has no node ${node}`);
  return seen;
}

function isReachable({ reached }: NodeObservation): boolean {
  return reached.kind === 'secure' || reached.kind === 'maintenance';
}

/** Pins the node to its last observed address, so that a page never triggers a network scan. */
function pinToObservedAddress(
  opened: OpenedClusterContext,
  { node, reached }: NodeObservation,
): Parameters<typeof readMachineDetails>[1] {
  return { ...opened, at: 'address' in reached ? [{ node, host: reached.address }] : [] };
}
