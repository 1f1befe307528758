/** Explains a step's wait by the doctor's rules. It only decides when to ask them, and which of their causes concerns the step. */
import { IchorError } from '../../../base/errors.ts';
import { monotonic } from '../../../base/system.ts';
import type { Cause } from '../../../health/diagnose.ts';
import { affects, causesBesideGap, causeText, type FinalState, type RunCauses } from '../../../health/run-causes.ts';
import { hasRebooted } from '../../../observe/facts/boot-id.ts';
import { nodeIn, valueOf, type Observation } from '../../../observe/facts/observation.ts';
import { withReadCache } from '../../../observe/observer/cached-session.ts';
import { readNodeProblems } from '../../../observe/symptoms/node-problems.ts';
import type { NodeProblem } from '../../../observe/symptoms/problem.ts';
import { serviceWaits } from '../../../observe/symptoms/services.ts';
import { deadEndOf, deadEndOfTurn, nodesOfStep, withoutRepairable } from '../plan/dead-ends.ts';
import { openNode } from '../step/change-node.ts';
import { acceptsConfigChanges, isRepair } from '../step/repairs.ts';
import type { StepTools } from '../step/step-context.ts';
import { traitsOf } from '../step/step-kind.ts';
import type { Step } from '../step/step.ts';
import { DIAGNOSIS_PAUSE_MS, type Diagnoses } from './diagnoses.ts';
import { ReturningCrashes } from './returning-crash.ts';
import { RECOVERY_WAIT, type Wait } from './step-wait.ts';
import type { DisruptionLog } from './disrupted-nodes.ts';
import { consentToken } from '../consent/consent.ts';

export interface WaitCause {
  readonly rule: string;
  readonly message: string;
  readonly hint: string;
  /** A service of the node keeps crashing, so the text of the wait changes with every restart. */
  readonly isCrashLoop: boolean;
  /** The step can never succeed. */
  readonly isFinal: boolean;
}

export interface RoundState {
  readonly diagnoses: Diagnoses;
  readonly disruptions: DisruptionLog;
  /** The steps that have no outcome yet, in dependency order. */
  readonly open: Set<Step>;
  /** When a step last ended on each node, by the monotonic clock. An earlier diagnosis may show what that step has repaired. */
  readonly endedAt: Map<string | undefined, number>;
}

type Tools = Pick<StepTools, 'cluster' | 'clock' | 'reach' | 'confirmed'>;

/** A wait counts as stalled once it has taken this long, and longer than its step's estimate. */
export const STALLED_MS = 60_000;
/** After this long, the run no longer excuses the faults that are normal during one. */
export const EXCUSED_MS = 5 * 60_000;

export class WaitCauses {
  readonly #tools: Tools;
  readonly #step: Step;
  readonly #round: RoundState;
  /** The start of the wait, or the step's last call. */
  #since: number;
  #beforeCall: Observation | undefined;
  #askedAt: number;
  /**
   * The last seen problems of the step's nodes. A diagnosis reads the whole cluster, so until the wait is overdue only such a
   * problem starts one.
   */
  #problems: readonly NodeProblem[] = [];
  #hasMissedCrash = false;
  /** When those problems, or the nodes that answer, last changed. */
  #changed: { readonly at: number; readonly key: string };
  #bootWaits: string | undefined;
  #crashes: ReturningCrashes | undefined;

  constructor(tools: Tools, step: Step, round: RoundState) {
    this.#tools = tools;
    this.#step = step;
    this.#round = round;
    this.#since = monotonic(tools.clock);
    this.#askedAt = this.#since;
    this.#changed = { at: this.#since, key: '' };
  }

  /**
   * Says what the services of the step's node wait for while it boots. That is no problem in itself, so it is not a
   * cause. During an install they wait for the disk that is being written, which explains nothing.
   */
  bootNote(seen: Observation | undefined): string | undefined {
    const node = seen && nodeIn(seen, this.#step.node ?? '');
    const stage = node && valueOf(node.facts.stage);
    const isInstalling = stage?.unmet.some(({ name }) => name === 'install' || name === 'reboot') === true;
    if (stage?.stage !== 'booting' || isInstalling) this.#bootWaits = undefined;

    return this.#problems.length === 0 ? this.#bootWaits : undefined;
  }

  /** Remembers the crashes of a node that the step is about to take down. A ready node is not asked. */
  async noteCrashes(seen: Observation, signal: AbortSignal): Promise<void> {
    const node = nodeIn(seen, this.#step.node ?? '');
    if (this.#beforeCall !== undefined || traitsOf(this.#step).takesNodeDown !== true) return;
    if (node?.reached.kind !== 'secure' || valueOf(node.facts.stage)?.ready !== false) return;
    this.#crashes = new ReturningCrashes(await this.#problemsOn(node.node, signal));
  }

  /** Discards what is known, which the step's call has made stale. */
  noteCall(before: Observation): void {
    this.#beforeCall = before;
    this.#problems = [];
    this.#since = monotonic(this.#tools.clock);
    this.#askedAt = this.#since;
  }

  /** `isDue` means that the step's own call, which may be the repair, is still to come. */
  async current(
    wait: Wait,
    seen: Observation | undefined,
    isDue: boolean,
    signal: AbortSignal,
  ): Promise<WaitCause | undefined> {
    const now = monotonic(this.#tools.clock);
    const isBehindSteps = wait.isQueued !== undefined && wait.nodes === undefined;
    if (isBehindSteps) this.#since = now;
    if (seen === undefined || isBehindSteps) return undefined;

    // The crash that is being cured is reported for a while, and the doctor's advice would be to apply the file again.
    if (traitsOf(this.#step).takesChangeBack === true && now - this.#since < EXCUSED_MS) return undefined;

    const nodes = wait.nodes ?? this.#nodesOfStep(seen);
    const answering = wait.nodes ?? nodes.filter((name) => nodeIn(seen, name)?.reached.kind === 'secure');
    const hasActed = this.#hasActed(seen) && !isDue;
    await this.#followProblems(answering, signal);
    const hasProblem = this.#problems.length > 0;

    // The step itself has taken its node away, or the control plane down.
    const isExpected = isPlannedOutage(this.#step) || (answering.length === 0 && this.#beforeCall !== undefined);
    if (!hasProblem && (isExpected || now - this.#since < this.#stalledMs(answering))) return undefined;

    const changedAt = Math.max(this.#since, this.#changed.at);
    this.#round.diagnoses.request(changedAt);
    const deadEnd = this.#deadEnd(wait, nodes, hasActed);
    const cause = deadEnd?.cause ?? this.#causeOn(nodes, changedAt, { isEarly: now - this.#since < EXCUSED_MS, isDue });
    const crash = hasActed && deadEnd === undefined ? this.#crashThatIsBack(wait, now) : undefined;
    if (crash !== undefined) return { rule: cause?.rule ?? 'check-fails', ...crash, isCrashLoop: true, isFinal: true };

    return (
      cause && {
        rule: cause.rule,
        message: causeText(cause),
        hint: cause.remedy,
        isCrashLoop: hasCrash(this.#problems),
        isFinal: deadEnd !== undefined,
      }
    );
  }

  #crashThatIsBack(wait: Wait, now: number): Pick<WaitCause, 'message' | 'hint'> | undefined {
    // The step waits for other nodes, or its own is back and the cluster recovers.
    if (wait.nodes !== undefined || wait.hint === RECOVERY_WAIT.hint || isPlannedOutage(this.#step)) return undefined;

    const crash = this.#crashes?.lasting(this.#problems, traitsOf(this.#step).needsComponents ?? [], now);
    return (
      crash && {
        message: `${this.#step.node} crashed in the same way after its reboot: ${crash.message}`,
        hint: `\`ichor doctor\` also reads the kernel's log, and lists the other ways to renew ${crash.service}.`,
      }
    );
  }

  /**
   * Returns the nodes that the step waits for. A cluster-wide step leaves out an unreachable node that the user has given up, since advice
   * to start it could split etcd.
   */
  #nodesOfStep(seen: Observation): readonly string[] {
    const { cluster, confirmed } = this.#tools;
    const isGivenUp = (name: string): boolean =>
      nodeIn(seen, name)?.reached.kind !== 'secure' && confirmed.has(consentToken({ action: 'forget', subject: name }));
    return nodesOfStep(this.#step, cluster).filter((name) => name === this.#step.node || !isGivenUp(name));
  }

  /**
   * Returns how long the wait may take before it counts as stalled. A machine that an earlier step has started is unreachable while its
   * firmware runs.
   */
  #stalledMs(answering: readonly string[]): number {
    const { estimateMs, waitsFor } = this.#step;
    return Math.max(estimateMs, answering.length === 0 && waitsFor.length > 0 ? 2 * EXCUSED_MS : STALLED_MS);
  }

  #causeOn(
    nodes: readonly string[],
    since: number,
    { isEarly, isDue }: Readonly<Record<'isEarly' | 'isDue', boolean>>,
  ): Cause | undefined {
    const { diagnoses, disruptions, endedAt, open } = this.#round;
    const repairs = [...open].filter((step) => isRepair(step) && (isDue || step !== this.#step));

    // Its advice would be to start the run that is going on.
    const isBeingRepaired = (cause: Cause): boolean =>
      cause.commands?.some(({ argv }) => argv[0] === 'ichor' && argv[1] === 'apply') === true &&
      repairs.some(({ node = '' }) => affects(cause, [node]));
    const isOwnCordon = ({ rule }: Cause): boolean => rule === 'node-cordoned' && traitsOf(this.#step).drains === true;
    const causesOf = (diagnosis: RunCauses): readonly Cause[] => {
      if (!isEarly) return diagnosis.all.filter((cause) => !isOwnCordon(cause));
      const causes = this.#problems.length > 0 ? causesBesideGap(diagnosis) : diagnosis.unusual;
      return causes.filter((cause) => !isBeingRepaired(cause));
    };
    const disrupted = disruptions.inProgress().map(({ node }) => node);
    const isOfOtherStep = (cause: Cause, seenAt: number): boolean =>
      cause.nodes.length > 0 &&
      cause.nodes.every(
        (name) => name !== this.#step.node && (disrupted.includes(name) || (endedAt.get(name) ?? -Infinity) > seenAt),
      );

    return diagnoses
      .since(since)
      .slice(0, hasCrash(this.#problems) ? 2 : 1)
      .flatMap((diagnosis) => causesOf(diagnosis).filter((cause) => !isOfOtherStep(cause, diagnosis.startedAt)))
      .find((cause) => affects(cause, nodes));
  }

  #deadEnd(wait: Wait, nodes: readonly string[], hasActed: boolean): FinalState | undefined {
    const { diagnoses, open, endedAt } = this.#round;
    const since = Math.max(this.#since, ...nodes.map((name) => endedAt.get(name) ?? -Infinity));
    const states = withoutRepairable(diagnoses.seenTwice(since), this.#step, [...open]);
    if (wait.nodes === undefined) return hasActed ? deadEndOf(this.#step, this.#tools.cluster, states) : undefined;
    return deadEndOfTurn(nodes, states);
  }

  /** Returns false until a reboot that the step has requested has happened. Only what is seen after it counts. */
  #hasActed(seen: Observation): boolean {
    if (traitsOf(this.#step).takesNodeDown !== true) return true;

    const node = nodeIn(seen, this.#step.node ?? '');
    const before = this.#beforeCall;

    // Without a call of this step, the node may be going down for an earlier run.
    if (node && (before === undefined ? acceptsConfigChanges(node) : hasRebooted(node, before))) return true;

    this.#round.endedAt.set(this.#step.node, monotonic(this.#tools.clock));
    return false;
  }

  async #followProblems(nodes: readonly string[], signal: AbortSignal): Promise<void> {
    const now = monotonic(this.#tools.clock);
    if (nodes.length === 0) this.#problems = [];
    else if (now - this.#askedAt >= DIAGNOSIS_PAUSE_MS) {
      this.#askedAt = now;
      const found = (await Promise.all(nodes.map((name) => this.#problemsOn(name, signal)))).flat();
      // A crash loop's process runs for a while each time.
      this.#hasMissedCrash = found.length === 0 && hasCrash(this.#problems) && !this.#hasMissedCrash;
      if (!this.#hasMissedCrash) this.#problems = found;
    }

    const key = JSON.stringify([nodes, this.#problems.map(({ kind, service }) => [kind, service])]);
    if (key !== this.#changed.key) this.#changed = { at: now, key };
  }

  async #problemsOn(name: string, signal: AbortSignal): Promise<readonly NodeProblem[]> {
    try {
      const node = await openNode(name, { reach: this.#tools.reach, signal });
      if (node === undefined) return [];
      const session = withReadCache(node.session);
      const reported = await readNodeProblems(session, node.options);
      this.#bootWaits = serviceWaits(await session.serviceList(node.options)).join('; ') || undefined;
      return isPlannedOutage(this.#step) ? reported.filter((problem) => !followsFromOutage(problem)) : reported;
    } catch {
      signal.throwIfAborted();
      return [];
    }
  }
}

function hasCrash(problems: readonly NodeProblem[]): boolean {
  return problems.some(({ kind }) => kind === 'crash');
}

function isPlannedOutage(step: Step): boolean {
  const { sharesOutage, givesUpQuorum } = traitsOf(step);
  return sharesOutage === true || givesUpQuorum === true;
}

/** Recognises a problem that a planned outage causes. The last control planes to go down lose their etcd leader, and then their static pods crash. */
function followsFromOutage({ kind, service = '', refused }: NodeProblem): boolean {
  return kind === 'etcd-majority' || (kind === 'crash' && service.startsWith('kube-') && refused === undefined);
}

/** Returns the error for a step that can never succeed. */
export function deadEndError({ message, hint }: WaitCause): IchorError {
  return new IchorError('failed', message, { hint: `Waiting will not help. ${hint}` });
}
