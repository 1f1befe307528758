/** Everything that commands and the server do with a cluster goes through one of these calls. */
import { AddonInstaller } from '../addons/installer.ts';
import { readingRepositoryOnce, type AddonSources } from '../addons/sources.ts';
import type { VolumeBackups } from '../backup/volumes/port.ts';
import { BusyError, IchorError, messageOf } from '../base/errors.ts';
import { writeInventory } from '../kubernetes/addons/inventory.ts';
import { readKeptSecrets } from '../kubernetes/kept-secrets.ts';
import { LeaseLock } from '../kubernetes/lease-lock.ts';
import type { KubernetesSession, Manifest } from '../kubernetes/port.ts';
import { holderText, isRunOf } from '../observe/facts/holder.ts';
import type { Observation } from '../observe/facts/observation.ts';
import { attachedVolumesPass } from '../observe/observer/attached-volumes.ts';
import { balancerPass } from '../observe/observer/balancer.ts';
import { manifestsObservationPass, missingObjectsPass } from '../observe/observer/bootstrap-manifests.ts';
import { bundlePass } from '../observe/observer/bundle.ts';
import { createObserver, type LiveObserver } from '../observe/observer/cluster-observer.ts';
import { cniInGitPass, createCniReader, type ReadCniInGit } from '../observe/observer/cni-in-git.ts';
import { endpointObservationPass } from '../observe/observer/existing-etcd.ts';
import { flannelPass } from '../observe/observer/flannel.ts';
import { formerSettingsPass } from '../observe/observer/former-settings.ts';
import { inTurn, together, withPasses } from '../observe/observer/passes.ts';
import { seenAddons, type SeenAddons } from '../observe/observer/offline-addons.ts';
import { readRedactedConfigs, type SeenConfigs } from '../observe/observer/offline.ts';
import { createIssuerKeeper, type IssuerKeeper } from '../observe/observer/kept-issuer.ts';
import { registeredAddressesPass } from '../observe/observer/registered-addresses.ts';
import { otherMachinesPass } from '../observe/observer/other-machines.ts';
import { platformPass } from '../observe/observer/platform.ts';
import { powerObservationPass } from '../observe/observer/power-pass.ts';
import { removedObjectsPass } from '../observe/observer/removed-objects.ts';
import { separateEtcdsPass } from '../observe/observer/separate-etcds.ts';
import { suspendedBudgetsPass } from '../observe/observer/suspended-budgets.ts';
import { volumeBackupPass } from '../observe/observer/volume-backup.ts';
import type { PowerLookup } from '../providers/power/machines.ts';
import type { Cluster } from '../spec/model.ts';
import type { Journal } from '../store/journal.ts';
import type { LockStore } from '../store/lock.ts';
import type { Notes } from '../store/notes.ts';
import type { SnapshotStore } from '../store/snapshots.ts';
import type { TalosNodeSession } from '../talos-api/port.ts';
import { converge, planCluster } from './apply/index.ts';
import { SYNC_MANIFESTS, type Confirmed } from './core/consent/consent.ts';
import { GivenConsents } from './core/consent/given-consents.ts';
import type { Assessment } from './core/engine/assess.ts';
import type { Emit } from './core/engine/engine.ts';
import { createEmitter } from './core/engine/event-emitter.ts';
import type { EventSink } from './core/engine/event.ts';
import { recordApplied } from './core/engine/record-applied.ts';
import { mayHaveHadVariables } from './core/engine/variables-without-api.ts';
import { RunLease } from './core/engine/run-lease.ts';
import { LEASE_PLACE, StatusReader, type StatusOptions, type StatusDeps } from './core/engine/status.ts';
import { waitForChange, type PollPause } from './core/engine/wait-for-change.ts';
import type { Plan } from './core/plan/plan.ts';
import { reportGuard } from './core/runner/bundle-guard.ts';
import type { Operation, Reading, RunDeps, RunRequest, RunResult } from './core/runner/operation.ts';
import { readOperation, withRefusals, type ReadOptions } from './core/runner/reading.ts';
import { runOperation } from './core/runner/runner.ts';
import type { AskGates, GateCommands, StepTools } from './core/step/step-context.ts';
import { bindPlan } from './subjects.ts';
import type { Redactor } from '../secrets/redact.ts';
import { retiredVariablesPass } from '../observe/observer/retired-variables.ts';
import { noteVariables, recordVariables, type VariableDeps } from '../observe/observer/variable-record.ts';
import { withObjectGates } from './core/precautions/object-gates.ts';
import { versionOwnersPass } from '../observe/observer/version-owners.ts';
import type { BootServers } from './core/step/step-context.ts';
import { ConfigSecrets, type ConfigSecretsDeps } from '../observe/observer/config-secrets.ts';
import { gpuSoftwarePass } from '../observe/observer/gpu-software.ts';

export interface LifecycleDeps extends StatusDeps, Pick<VariableDeps, 'variables'>, Pick<ConfigSecretsDeps, 'samples'> {
  readonly runId: string;
  /** Resolves when `rendered` has all secrets; absent if it already does. Planning need not wait for it. */
  readonly secretsMade?: Promise<void>;
  /** The sources of the add-ons' charts and manifests. */
  readonly addonSources?: AddonSources;
  readonly gitHistory?: RunDeps['gitHistory'];
  readonly headlineOf?: RunDeps['headlineOf'];
  readonly powerOf?: PowerLookup;
  readonly bootServers?: BootServers;
  /** True if the secrets were generated for this run, so no machine can have been in this cluster before. */
  readonly hasNewSecrets?: boolean;
  readonly redactor: Redactor;
  /** Gets every event, in order and redacted. */
  readonly sink: EventSink;
  readonly journal: Journal;
  /** If false, the journal is read but not written. */
  readonly isJournaled?: boolean;
  readonly notes?: Notes;
  readonly locks: LockStore;
  /** Keeps copies of the etcd database. */
  readonly snapshots: SnapshotStore;
  readonly listBackups?: RunDeps['listBackups'];
  readonly bundleAge?: RunDeps['bundleAge'];
  readonly volumeBackups?: VolumeBackups;
  /** Writes Secrets that must outlive the cluster, and resolves with the file. */
  readonly writeKept: (secrets: readonly Manifest[]) => Promise<string>;
  readonly rotation?: NonNullable<StepTools['rotation']>;
  readonly gates?: AskGates;
  /** On simulated machines, a gate passes if its Kubernetes object is missing. */
  readonly isSimulated?: boolean;
  readonly gateCommands?: readonly GateCommands[];
  /** The `--confirm` values, as typed. */
  readonly confirmed?: Iterable<string>;
  /** Set by `--prune`: also removes node settings that were never in the cluster file. */
  readonly prunes?: boolean;
  readonly rebootMode?: StepTools['rebootMode'];
  /** Called once if the journal cannot be written. The run continues. */
  readonly onJournalFailure?: (why: string) => void;
}

export interface Lifecycle extends AsyncDisposable {
  /** Plans `apply` without running it, optionally only for `nodes`. */
  plan(
    request: { readonly nodes?: ReadonlySet<string> },
    signal: AbortSignal,
  ): Promise<{ readonly observation: Observation; readonly plan: Plan }>;
  /** The plan of an operation, with the reasons for which it would be refused or would wait. Changes nothing. */
  preview(
    operation: Operation,
    signal: AbortSignal,
  ): Promise<Pick<Reading, 'plan' | 'note'> & { readonly observation: Observation }>;
  /** Runs an operation under the cluster's lock. Rejects with `refused` if another run holds the lock; any other outcome is returned. */
  run(operation: Operation, request: RunRequest, signal: AbortSignal): Promise<RunResult>;
  /** Runs `converge`. */
  apply(request: RunRequest & { readonly nodes?: ReadonlySet<string> }, signal: AbortSignal): Promise<RunResult>;
  /** The run that is currently changing this cluster, from any computer; undefined if there is none. */
  otherRun(signal: AbortSignal): Promise<string | undefined>;
  /** Checks the current state once. */
  status(signal: AbortSignal, options?: StatusOptions): Promise<Assessment>;
  /** The nodes' running configs without secrets, for planning on another computer. */
  redactedConfigs(signal: AbortSignal): Promise<SeenConfigs>;
  /** The add-ons that match the file, also for planning on another computer. */
  seenAddons(observation: Observation): SeenAddons;
  /** Reads the current values of the Secrets listed under `keep`. */
  keptSecrets(signal: AbortSignal): Promise<readonly Manifest[]>;
  /** Resolves after `pauseMs`, or soon after a change event from a node. Rejects if aborted. */
  rest(pauseMs: number, signal: AbortSignal): Promise<void>;
  /** The last observation's connections, for reading additional data. */
  readonly sessions: {
    /** Checks first that the node still answers, unless `isJustSeen`. */
    talos(node: string, signal: AbortSignal, isJustSeen?: boolean): Promise<TalosNodeSession | undefined>;
    kubernetes(): KubernetesSession | undefined;
  };
  /** Closes all sessions and waits until the journal is written. */
  close(): Promise<void>;
}

/** Debounce delay after a change event, since each one causes an observation of the whole cluster. */
const DEBOUNCE_MS = 1_000;

export function createLifecycle(given: LifecycleDeps): Lifecycle {
  // A cluster whose secrets are still being made has no tokens, and its configs are not final.
  const issuer = given.secretsMade === undefined ? createIssuerKeeper(given.cluster, given.rendered) : undefined;
  return assembleLifecycle({ ...given, rendered: issuer?.rendered ?? given.rendered, issuer });
}

type DepsWithIssuer = LifecycleDeps & { readonly issuer: IssuerKeeper | undefined };

function assembleLifecycle(deps: DepsWithIssuer): Lifecycle {
  const consents = new GivenConsents(deps.confirmed ?? []);
  const sources = deps.addonSources && readingRepositoryOnce(deps.addonSources);
  const cniInGit = createCniReader(deps.cluster, sources);
  const addons = sources && new AddonInstaller(sources, deps.clock, deps.digest);
  const observer = openObserver(deps, consents.words, cniInGit, addons);
  const journal = journalSink(deps);
  const emit: Emit = createEmitter(deps.runId, deps.clock, [redactingSink(deps.redactor, deps.sink), journal.sink]);
  const lease = createRunLease(deps, observer, emit);
  const baseDeps = runDepsOf(deps, observer, emit, consents);
  const runDeps = { ...baseDeps, tools: { ...baseDeps.tools, cniInGit, addons }, lease };
  const status = createStatusReader(deps, observer, emit);
  const read = (operation: Operation, signal: AbortSignal, options?: ReadOptions): Promise<Reading> => {
    return readOperation(runDeps, operation, signal, { ...options, isPreview: true });
  };
  const plan = async (request: Parameters<typeof converge>[0], signal: AbortSignal, isForDrift = false) => {
    const reading = await read(converge(request), signal, { bundleGuard: reportGuard(), isForDrift });
    return { observation: reading.input.observation, plan: reading.plan };
  };
  const run: Lifecycle['run'] = (operation, request, signal) =>
    runWithLock(deps, lease, signal, (lockSignal) =>
      runOperation(
        runDeps,
        withStepKinds(operation),
        { ...request, ...(request.expected && { expected: bindPlan(request.expected) }) },
        lockSignal,
      ),
    );

  return {
    plan: (request, signal) => observer.kubernetes.cache.during(() => plan(request, signal)),
    async preview(operation, signal) {
      const reading = await read(withStepKinds(operation), signal);
      return { plan: withRefusals(reading), note: reading.note, observation: reading.input.observation };
    },
    run,
    apply: (request, signal) => run(converge(request), request, signal),
    otherRun: (signal) => status.leaseHolder(signal),
    status: (signal, options = {}) => status.status(() => plan({}, signal, true), options, signal),
    redactedConfigs: (signal) => readRedactedConfigs(observer.reach, { ...deps, rendered: runDeps.rendered }, signal),
    seenAddons: (observation) => seenAddons(deps.cluster, observation, deps.digest),
    keptSecrets: async (signal) => readKept(runDeps, (await plan({}, signal)).observation, signal),
    rest: (pauseMs, signal) => waitForChange(deps.clock, pollPauseFor(deps, observer, pauseMs), signal),
    sessions: sessionsOf(observer),
    [Symbol.asyncDispose]() {
      return this.close();
    },
    async close() {
      observer.close();
      await journal.settled();
    },
  };
}

function sessionsOf({ reach, kubernetes }: LiveObserver): Lifecycle['sessions'] {
  return {
    async talos(node, signal, isJustSeen = false) {
      const kept = isJustSeen ? reach.secureSessionOf(node) : undefined;
      if (kept !== undefined) return kept;
      const connection = await reach.reach(node, 'quick', signal);
      return connection.kind === 'open' ? connection.session : undefined;
    },
    kubernetes: () => kubernetes.session(),
  };
}

/** Attaches kinds to the steps, since a library user's operation may return them as plain data. */
function withStepKinds(operation: Operation): Operation {
  return { ...operation, plan: (input, facts) => bindPlan(operation.plan(input, facts)) };
}

function createRunLease(deps: LifecycleDeps, observer: LiveObserver, emit: Emit): RunLease {
  return new RunLease({
    cluster: deps.cluster.name,
    clock: deps.clock,
    lock: createLeaseLock(deps, observer),
    // Any operation that holds the Lease may send a config.
    async onHeld(signal) {
      const objects = observer.kubernetes.session()?.objects;
      await (objects && recordVariables(deps, objects, signal).catch(() => signal.throwIfAborted()));
    },
    findServer: (signal) => observer.kubernetes.readAgain(signal),
    report: (message) => emit({ kind: 'step-progress', message }),
  });
}

function createLeaseLock(
  { clock, cluster, journal, owner, runId }: LifecycleDeps,
  { kubernetes }: LiveObserver,
): LeaseLock {
  return new LeaseLock({
    clock,
    session: () => kubernetes.session(),
    place: LEASE_PLACE,
    holder: holderText(owner, runId),
    // A run in the local journal must have ended, since this run now holds the lock that it needed.
    async hasEnded(holder) {
      const runs = await journal.runs(cluster.name).catch(() => []);
      return runs.some((run) => isRunOf(holder, owner.host, run.runId));
    },
  });
}

function openObserver(
  deps: DepsWithIssuer,
  confirmed: Confirmed,
  cniInGit: ReadCniInGit,
  addons?: AddonInstaller,
): LiveObserver {
  const configSecrets = new ConfigSecrets(deps);

  return withPasses(createObserver({ ...deps, onConfigs: (node, configs) => configSecrets.learn(node, configs) }), [
    registeredAddressesPass(deps.cluster),
    ...(deps.issuer === undefined ? [] : [deps.issuer.pass]),
    retiredVariablesPass({ ...deps, mayHaveHadVariables }, configSecrets),
    bundlePass(deps),
    powerObservationPass(deps),
    endpointObservationPass(deps),
    otherMachinesPass(deps),
    separateEtcdsPass(deps),
    together(
      inTurn(
        platformPass({ ...deps, addons, isAdopted: (name) => confirmed.has(`adopt:addon/${name}`) }),
        flannelPass(deps.cluster),
      ),
      manifestsObservationPass(deps.cluster, () => confirmed.has(SYNC_MANIFESTS)),
      missingObjectsPass(deps.cluster),
      removedObjectsPass(deps.cluster),
      gpuSoftwarePass(deps.cluster),
      suspendedBudgetsPass(),
      attachedVolumesPass(),
      versionOwnersPass(),
      balancerPass(deps),
    ),
    volumeBackupPass(deps.cluster, deps.volumeBackups && (() => deps.volumeBackups?.hasPassword() === true)),
    formerSettingsPass(deps.prunes === true, deps.notes),
    cniInGitPass(cniInGit),
  ]);
}

function readKept(deps: RunDeps, observation: Observation, signal: AbortSignal): Promise<readonly Manifest[]> {
  const session = observation.kubernetes.kind === 'unread' ? undefined : deps.tools.kubernetes?.();
  return readKeptFrom(session, deps.cluster, signal);
}

async function readKeptFrom(
  session: KubernetesSession | undefined,
  { keep }: Cluster,
  signal: AbortSignal,
): Promise<readonly Manifest[]> {
  if (session === undefined)
    throw new IchorError('unreachable', 'the Kubernetes API does not answer: no Secret can be read');

  const kept = await readKeptSecrets(session.objects, keep?.secrets ?? [], signal);
  // Mark the kept Secrets as installed, since this cluster already has them.
  const done = { title: 'kept-secrets', digest: 'saved', objects: [] };
  await writeInventory(session.objects, 'kept-secrets', done, { signal });

  return kept;
}

/** Holds the store's lock for the whole run, and releases the Lease that the runner has taken. */
async function runWithLock(
  deps: LifecycleDeps,
  lease: RunLease,
  signal: AbortSignal,
  task: (signal: AbortSignal) => Promise<RunResult>,
): Promise<RunResult> {
  const { cluster, locks, owner } = deps;
  const attempt = await locks.acquire(cluster.name, owner, signal);
  if (attempt.kind === 'taken') {
    const { command, pid, host } = attempt.owner;
    throw new BusyError(`${cluster.name} is being changed by \`${command}\` (process ${pid} on ${host})`, {
      hint: `Wait for that run or stop it. The next run continues where it stopped.${attempt.path === undefined ? '' : ` If that process has ended, delete ${attempt.path}.`}`,
    });
  }

  const { lost } = attempt.lock;
  const lockSignal = lost === undefined ? signal : AbortSignal.any([signal, lost]);

  try {
    await noteVariables(deps);
    const result = await task(lockSignal);
    return result.exit === 130 && lost?.aborted === true ? { ...result, message: messageOf(lost.reason) } : result;
  } finally {
    await lease.release();
    await attempt.lock.release();
  }
}

function runDepsOf(deps: LifecycleDeps, observer: LiveObserver, emit: Emit, consents: GivenConsents): RunDeps {
  const status = createStatusReader(deps, observer, emit);
  const gates = withObjectGates(deps, () => observer.kubernetes.session()?.objects);
  const openApi: StepTools['openApi'] = (target) => deps.kubernetes.connect(target, deps.kubernetesCredentials);

  return {
    cluster: deps.cluster,
    rendered: deps.rendered,
    images: deps.images,
    observer,
    tools: {
      cluster: deps.cluster,
      reach: observer.reach,
      rendered: deps.rendered,
      digest: deps.digest,
      redactRecord: deps.redactor.redactForStorage,
      confirmed: consents.words,
      openApi,
      rebootMode: deps.rebootMode,
      rotation: deps.rotation,
      clock: deps.clock,
      machines: deps.machines,
      powerOf: deps.powerOf,
      bootServers: deps.bootServers,
      kubernetes: () => observer.kubernetes.session(),
      readResults: (only, seen, signal) => status.results(only, seen, signal),
      explainProbe: (results, signal) => status.probeCause(results, sessionsOf(observer), signal),
      expireNodes: () => observer.kubernetes.expire(),
      gates,
      gateCommands: deps.gateCommands ?? [],
      snapshots: deps.snapshots,
      volumeBackups: deps.volumeBackups,
      saveKept: async (signal) =>
        deps.writeKept(await readKeptFrom(observer.kubernetes.session(), deps.cluster, signal)),
      secretsMade: deps.secretsMade,
    },
    clock: deps.clock,
    emit,
    redactPlan: deps.redactor.redactForStorage,
    parallel: deps.parallel,
    minPauseMs: deps.minPauseMs,
    consents,
    at: deps.at,
    prunes: deps.prunes,
    notes: deps.notes,
    gitHistory: deps.gitHistory,
    headlineOf: deps.headlineOf,
    computer: deps.owner.host,
    hasNewSecrets: deps.hasNewSecrets,
    listBackups: deps.listBackups,
    bundleAge: deps.bundleAge,
    admit: (machines) => observer.reach.admit(machines),
    recordApplied: (stage, observation, signal, sending) =>
      recordApplied({ ...deps, observer, stage, sending }, observation, signal),
    verify: async (patienceMs, signal, absent) => (await status.verify(patienceMs, signal, absent)).conditions,
    verifyAsApplied: async (signal) => (await status.verifyAsApplied(signal)).conditions,
    readCauses: (signal, known) => status.causes(signal, known),
    assess: (known, patience, signal) => status.afterRun(known, patience, signal),
  };
}

function createStatusReader(deps: LifecycleDeps, observer: LiveObserver, emit: Emit): StatusReader {
  const { cluster, rendered, images, digest, hasNewSecrets } = deps;
  return new StatusReader(deps, observer, emit, (observation) =>
    planCluster({ cluster, rendered, images, digest, hasNewSecrets, observation, now: observation.at }),
  );
}

function pollPauseFor({ cluster }: LifecycleDeps, observer: LiveObserver, pauseMs: number): PollPause {
  const feed = observer.follow(cluster.nodes.map((node) => node.name));
  return { pauseMs, debounceMs: Math.min(DEBOUNCE_MS, pauseMs), feed };
}

function redactingSink(redactor: Redactor, sink: EventSink): EventSink {
  return (event) => sink(redactor.redactJson(event));
}

function journalSink(deps: LifecycleDeps): { readonly sink: EventSink; readonly settled: () => Promise<void> } {
  let last: Promise<void> = Promise.resolve();
  let isBroken = false;
  const fail = (reason: unknown): void => {
    if (!isBroken) deps.onJournalFailure?.(messageOf(reason));
    isBroken = true;
  };

  return {
    sink(event) {
      // Keep appending after a failure: a store that recovers writes the missed events along with the next one.
      if (deps.isJournaled === false) return;
      last = deps.journal.append(deps.cluster.name, deps.redactor.redactForStorage(event)).catch(fail);
    },
    settled: () => last,
  };
}
