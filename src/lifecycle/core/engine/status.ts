/** Connects the assessment of a cluster to the observer, for `status` and for the end of a run. */
import type { ActiveRun } from '../../../health/evidence.ts';
import type { Upkeep, UpkeepRequest } from '../../../health/gather/basic.ts';
import { prefetchSpotChecks } from '../../../health/gather/spot-checks.ts';
import { RECORD_NAMESPACE, RECORDS } from '../../../kubernetes/records.ts';
import type { InspectServer } from '../../../kubernetes/inspect-server.ts';
import { valueOf, type Observation } from '../../../observe/facts/observation.ts';
import { readBalancer } from '../../../observe/observer/balancer.ts';
import type { LiveObserver, ObserverDeps } from '../../../observe/observer/cluster-observer.ts';
import { ALL_FACTS } from '../../../observe/observer/node-facts.ts';
import type { LockOwner } from '../../../store/lock.ts';
import { assess, assessOnce, type Assessment, type AssessDeps, type AssessTimeouts, type Planned } from './assess.ts';
import type { Emit } from './engine.ts';
import { verifyHealth, type VerifyDeps, type VerifyRequest, type VerifyResult } from './wait-until-healthy.ts';
import { wasKilledOn } from '../../../observe/facts/holder.ts';
import { askingEndpointAhead, openEndpoint } from '../../../observe/observer/endpoint-session.ts';
import type { PendingEdits } from '../../../health/pending-edits.ts';
import { readRecord } from '../../../observe/observer/former-settings.ts';
import { findPendingEdits } from '../plan/find-pending-edits.ts';
import type { GatherOptions } from '../../../health/gather/gather.ts';
import type { ProbeResult } from '../../../health/object-evidence.ts';
import { causeText, probeCauseOf, runCausesOf, type RunCauses } from '../../../health/run-causes.ts';
import { DOCTOR_SOURCES } from '../../../health/sources.ts';
import type { ProbeCause } from '../step/step-context.ts';
import type { Plan } from '../plan/plan.ts';
import type { Notes } from '../../../store/notes.ts';
import type { BundleUse } from '../../../store/unused-bundles.ts';
import { nodesSentFromHere } from './record-applied.ts';
import { Diagnoses } from './diagnoses.ts';
import { followHealthWait } from './health-wait.ts';
import { SECRET } from '../../../talos/settings/shown.ts';
import { resultsOfChecks, type HealthResult } from '../../../health/results.ts';
import { registeredNode } from '../../../observe/facts/kubernetes-nodes.ts';
import { describeRevert } from '../plan/reverted-edits.ts';
import { overallState } from '../../../health/overall.ts';

export interface StatusDeps extends ObserverDeps, Pick<VerifyDeps, 'images' | 'minPauseMs'> {
  /** Finds which API server answers at an address. It is absent if load balancers are not checked. */
  readonly inspectServer?: InspectServer;
  readonly owner: LockOwner;
  readonly notes?: Notes;
  readonly hasNewSecrets?: boolean;
  readonly bundleAge?: Partial<Pick<BundleUse, 'isUnused'>>;
  readonly readUpkeep?: (observation: Observation, signal: AbortSignal, request?: UpkeepRequest) => Promise<Upkeep>;
}

/** A caller that polls can pass `findRun`, since it sees a run's heartbeats come. */
export interface StatusOptions extends Partial<Pick<AssessDeps, 'findRun' | 'addEvidence'>> {
  readonly upkeep?: UpkeepRequest;
  /** Recheck transient faults and failed reads for a few seconds. It is meant for one-off status checks. */
  readonly isPatient?: boolean;
  /** A run is applying the file, so no edit counts as pending. */
  readonly isDuringRun?: boolean;
  /** The configs were rendered with samples in place of the file's secrets. */
  readonly hasSamples?: boolean;
}

export const LEASE_PLACE = { namespace: RECORD_NAMESPACE, name: RECORDS.lease.name };
/** A run counts as ended this long after its Lease has expired: the clocks of two computers may differ a little. */
const LEASE_CLOCK_SKEW_MS = 60_000;
/** This says how long `status` rechecks transient faults. For example, a released VIP moves within seconds. */
const STATUS_TIMEOUT_MS = 10_000;

export class StatusReader {
  readonly #deps: StatusDeps;
  readonly #observer: LiveObserver;
  readonly #emit: Emit;
  readonly #planFor: (observation: Observation) => Plan;

  /** `planFor` gives the findings that rules read during a run. It must change nothing that the run holds. */
  constructor(deps: StatusDeps, observer: LiveObserver, emit: Emit, planFor: (observation: Observation) => Plan) {
    this.#planFor = planFor;
    this.#deps = deps;
    this.#observer = observer;
    this.#emit = emit;
  }

  async status(
    read: AssessDeps['read'],
    { isPatient, isDuringRun, hasSamples = false, upkeep, ...own }: StatusOptions,
    signal: AbortSignal,
  ): Promise<Assessment> {
    const findRun = ({ observation }: Planned): Promise<ActiveRun | undefined> => this.#activeRun(observation, signal);
    const patience = {
      checksMs: 0,
      causesMs: isPatient === true ? STATUS_TIMEOUT_MS : 0,
      isOpen: ({ causes, results }: Assessment) =>
        causes.some(({ mayPass }) => mayPass) || overallState(results) === 'unknown',
    };
    const pending = isDuringRun !== true &&
      this.#deps.cluster.running === undefined && {
        findPending: (seen: Planned) => this.#pendingEdits(seen, hasSamples, signal),
      };
    const { cache } = this.#observer.kubernetes;
    const readAnew = (): Promise<Planned> => {
      cache.clear();
      return read();
    };
    const deps = { ...this.#readers(signal, upkeep), read: readAnew, findRun, ...pending, ...own };
    const found = await askingEndpointAhead(this.#deps, signal, () =>
      cache.during(() => assess(deps, patience, signal)),
    );
    if (found.evidence.whyNoKubernetes === undefined) return found;

    const sentFromHere = await nodesSentFromHere(this.#deps, found.observation);
    const evidence = {
      ...found.evidence,
      ...(sentFromHere.length > 0 && { sentFromHere }),
      ...(isDuringRun === true && { hasUnusedSecrets: await this.#hasUnusedSecrets() }),
    };

    return { ...found, evidence };
  }

  async #pendingEdits({ observation, plan }: Planned, hasSamples: boolean, signal: AbortSignal): Promise<PendingEdits> {
    const { cluster, images, rendered, digest } = this.#deps;
    const session = this.#observer.kubernetes.session();
    let record: ReturnType<typeof readRecord> | undefined;

    const pending = await findPendingEdits({
      cluster,
      images,
      rendered,
      digest,
      observation,
      plan,
      hasSamples,
      readRecord: async () => session && (record ??= readRecord(session, signal).catch(() => undefined)),
    });
    if (pending.changes.length === 0) return pending;

    const reverted = await describeRevert(session?.objects, { input: { rendered, digest, observation }, plan }, signal);

    return reverted === undefined ? pending : { ...pending, reverted };
  }

  /** Assesses the cluster after all steps have ended, when the run itself no longer explains a fault. */
  afterRun(known: Planned, patience: AssessTimeouts, signal: AbortSignal): Promise<Assessment> {
    const read = async (): Promise<Planned> => ({
      ...known,
      observation: await this.#observe(signal),
    });
    const deps = { ...this.#readers(signal), read, findRun: async () => undefined };
    return assess(deps, patience, signal, known);
  }

  /** Diagnoses the cluster for a plan or a wait, from the evidence of `status`. Emits nothing, and leaves out backups and certificates. */
  async causes(signal: AbortSignal, known?: Planned): Promise<RunCauses> {
    const { evidence, ...seen } = await this.#basics(signal, known);
    // An edit that is not applied yet has caused nothing.
    const pending = await this.#pendingEdits(known ?? seen, false, signal);

    return runCausesOf({ ...evidence, pending, hasUnusedSecrets: await this.#hasUnusedSecrets() });
  }

  async #hasUnusedSecrets(): Promise<boolean> {
    const { hasNewSecrets, bundleAge } = this.#deps;

    return hasNewSecrets === true || (await bundleAge?.isUnused?.()) === true;
  }

  /**
   * Runs these checks once, and emits nothing. `seen` tells the names of the Nodes. If a result comes from a diagnostic of Talos, its
   * `subject` is that diagnostic's id.
   */
  async results(only: ReadonlySet<string>, seen: Observation, signal: AbortSignal): Promise<readonly HealthResult[]> {
    const { conditions } = await this.#check({ patienceMs: 0, only, onChange() {} }, signal);
    const nodes = this.#deps.cluster.nodes.map(({ name, role }) => ({
      name,
      registeredAs: registeredNode(name, seen)?.name,
      isControlPlane: role === 'controlplane',
    }));

    return resultsOfChecks(conditions, nodes).map((result) => {
      const subject = conditions.find(({ name }) => name === result.id)?.diagnostics?.[result.node ?? ''];

      return subject === undefined ? result : { ...result, subject };
    });
  }

  /** Diagnoses a failed pod probe from all of the doctor's evidence. */
  async probeCause(
    probe: readonly ProbeResult[],
    sessions: GatherOptions['sessions'],
    signal: AbortSignal,
  ): Promise<ProbeCause | undefined> {
    // The doctor's readers are loaded only by a run that needs them.
    const { gatherEvidence } = await import('../../../health/gather/gather.ts');
    const secrets: string[] = [];
    const onSecrets = (values: readonly string[]): void => void secrets.push(...values.filter(Boolean));
    const options = { sessions, clock: this.#deps.clock, findings: [], onSecrets };
    const evidence = await gatherEvidence((await this.#basics(signal)).evidence, options, signal);
    const found = probeCauseOf({ ...evidence, probe, sources: [...DOCTOR_SOURCES, 'probe'] });

    // The run's redactor does not know a secret that somebody has set on a node.
    const hidden = (text: string): string => secrets.reduce((rest, secret) => rest.replaceAll(secret, SECRET), text);
    if (found === undefined) return undefined;

    const { cause, ...origin } = found;
    return { message: hidden(`${causeText(cause)} [${cause.rule}]`), hint: hidden(cause.remedy), ...origin };
  }

  async #basics(signal: AbortSignal, known?: Planned): Promise<Assessment> {
    const deps: AssessDeps = {
      clock: this.#deps.clock,
      read: async () => {
        const observation = await this.#observe(signal);
        return { observation, plan: this.#planFor(observation) };
      },
      verify: (patienceMs) => this.#check({ patienceMs, onChange() {} }, signal),
      findRun: async () => undefined,
      readUpkeep: async () => undefined,
    };
    return assessOnce(deps, 0, known);
  }

  #observe(signal: AbortSignal): Promise<Observation> {
    const nodes = this.#deps.cluster.nodes.map(({ name }) => name);
    return this.#observer.observe({ nodes, facts: ALL_FACTS, kubernetes: true, probesPorts: true }, signal);
  }

  verify(patienceMs: number, signal: AbortSignal, absent: readonly string[] = []): Promise<VerifyResult> {
    return this.#verify({ patienceMs, absent }, signal);
  }

  /** Checks once, and expects no effect of the edits that the file has and the nodes do not. */
  async verifyAsApplied(signal: AbortSignal): Promise<VerifyResult> {
    const observation = await this.#observe(signal);
    const pending = await this.#pendingEdits({ observation, plan: this.#planFor(observation) }, false, signal);

    return this.#verify({ patienceMs: 0, pending }, signal);
  }

  #verify(request: Omit<VerifyRequest, 'onChange'>, signal: AbortSignal): Promise<VerifyResult> {
    const { clock } = this.#deps;
    const diagnoses = new Diagnoses(clock, (own) => this.causes(own));
    const isHopeless = followHealthWait(diagnoses, clock, this.#emit, request.absent ?? []);
    const onChange: VerifyRequest['onChange'] = (condition) => this.#emit({ kind: 'condition', condition });
    return this.#check({ ...request, isHopeless, onChange }, signal).finally(() => diagnoses.close());
  }

  #check(request: VerifyRequest, signal: AbortSignal): Promise<VerifyResult> {
    const deps = this.#deps;
    const running = request.pending?.runningEndpoint;

    return verifyHealth(
      {
        ...deps,
        observer: this.#observer,
        readBalancer: async (addresses) => (running === undefined ? readBalancer(deps, addresses, signal) : undefined),
        openEndpoint: () =>
          running === undefined ? openEndpoint(deps) : deps.kubernetes.connect(running, deps.kubernetesCredentials),
      },
      request,
      signal,
    );
  }

  /**
   * The Lease holder, unless its run is known to have ended. It is only informational: a run still acquires the
   * Lease before it changes anything.
   */
  async leaseHolder(signal: AbortSignal): Promise<string | undefined> {
    const leaseObject = await this.#observer.kubernetes
      .session()
      ?.lease(LEASE_PLACE, { signal })
      .catch(() => undefined);
    signal.throwIfAborted();
    if (leaseObject === undefined || leaseObject.holder === '') return undefined;

    const hasExpired = this.#deps.clock.now() - leaseObject.renewedAt > leaseObject.durationMs + LEASE_CLOCK_SKEW_MS;
    return wasKilledOn(this.#deps.owner.host, leaseObject.holder) || hasExpired ? undefined : leaseObject.holder;
  }

  async #activeRun({ nodes, kubernetes }: Observation, signal: AbortSignal): Promise<ActiveRun | undefined> {
    const holder = kubernetes.kind === 'read' ? await this.leaseHolder(signal) : undefined;
    if (holder === undefined) return undefined;
    const cordoned = nodes.flatMap(({ node, facts }) =>
      valueOf(facts.kubernetesNode)?.cordonedBy === holder ? node : [],
    );
    return { holder, nodes: cordoned.length > 0 ? cordoned : 'any' };
  }

  #readers(signal: AbortSignal, upkeep?: UpkeepRequest): Pick<AssessDeps, 'clock' | 'verify' | 'readUpkeep'> {
    return {
      clock: this.#deps.clock,
      // Only the sessions of the last round are read further, and only a single round is known to be the last.
      verify: (patienceMs, pending) =>
        this.#verify({ patienceMs, pending, onInput: patienceMs === 0 ? prefetchSpotChecks : undefined }, signal),
      readUpkeep: async (observation) => this.#deps.readUpkeep?.(observation, signal, upkeep),
    };
  }
}
