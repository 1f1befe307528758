/**
 * Finds out whether a step has broken its node. One rule covers all components: what the step has affected, and was sound before, has failed
 * once it has crashed the same way three times, or has stayed down throughout the grace period, while all that it needs was up.
 */
import { IchorError } from '../../../base/errors.ts';
import { monotonic } from '../../../base/system.ts';
import { hasRebooted } from '../../../observe/facts/boot-id.ts';
import { isBootStuck } from '../../../observe/facts/node-state.ts';
import { laggingComponents, missingStaticPods } from '../../../observe/facts/not-in-effect.ts';
import { nodeIn, valueOf, type NodeObservation, type Observation } from '../../../observe/facts/observation.ts';
import { withReadCache } from '../../../observe/observer/cached-session.ts';
import { openProblemSource, readEarlierIds, readNewCrashes, type Crash } from '../../../observe/symptoms/crashes.ts';
import { kubeletErrors } from '../../../observe/symptoms/kubelet-log.ts';
import { hintFor, readLog, type NodeProblem, type ProblemSource } from '../../../observe/symptoms/problem.ts';
import { readPullProblems, readServiceProblems, serviceWaits } from '../../../observe/symptoms/services.ts';
import { readPodProblems } from '../../../observe/symptoms/static-pods.ts';
import { rebootsNode } from '../plan/disruption-order.ts';
import { openNode } from '../step/change-node.ts';
import {
  BOOT,
  COMPONENT_FACTS,
  CORE_COMPONENTS,
  componentsAffectedBy,
  lacksEtcdPeers,
  markOfNeeds,
  NODE,
  stateOfComponent,
} from '../step/components.ts';
import type { Step, Texts } from '../step/step.ts';
import { BrokenError, GRACE_MS, revertsOnFailure } from '../step/revert-method.ts';
import type { Engine, StepOutcome } from './engine.ts';
import { traitsOf } from '../step/step-kind.ts';
import { causeText } from '../../../health/run-causes.ts';
import { isRepair } from '../step/repairs.ts';

/** A break is something that worked before a step and fails after it. */
export interface Break {
  /** Absent if the step's action has seen the break. */
  readonly component?: string;
  /** Omits the node's name. */
  readonly message: string;
  readonly hint: string;
}

/** Talos restarts a service after five seconds. */
export const READING_PAUSE_MS = 5_000;
const FATAL_CRASHES = 3;
/** After a boot, a service may crash for this long while it waits for something that Ichor cannot observe. */
const BOOT_CRASH_SPAN_MS = 45_000;
/** An extension's service may crash for this long, since Ichor does not know what it depends on. */
const EXTENSION_CRASH_SPAN_MS = 60_000;
/** A crash loop is over once the component has not crashed for this long. The kubelet's first pauses between two starts are shorter. */
const QUIET_MS = 60_000;
/** Talos' controllers act on a config within seconds. */
const REFUSED_MS = 60_000;
/** The grace period of a boot, and of an API server that is visibly starting. */
const DOWN_MS = 5 * 60_000;
/** This matches a component that is still pulling its image, which may take any time on a slow connection. */
const PULLING = /Preparing|ContainerCreating/;
const EVIDENCE_LINES = 8;

interface CountedCrash extends Crash {
  readonly seenAt: number;
}

interface Followed {
  /** The result of `markOfNeeds` at the last reading. */
  needs: string | undefined;
  crashes: readonly CountedCrash[];
  /** Set while the component is down although all its dependencies are up. */
  down?: { readonly since: number; readonly why: string };
  /** Set while it is down because the kubelet does not have its static pod at all. */
  missingSince?: number;
  problem?: NodeProblem;
}

type Deps = Pick<Engine, 'clock' | 'observer' | 'tools' | 'cluster'>;

export class BreakWatch {
  readonly #deps: Deps;
  readonly #step: Step;
  readonly #node: string;
  /** These restarted components were healthy before the step's call, so they are watched. */
  #followed = new Map<string, Followed>();
  #healthyBefore: Texts = [];
  #knownIds = new Set<string>();
  #before: Observation | undefined;
  #hasCalled = false;
  #readAt = -Infinity;
  /** Absent while the node does not answer, or has not rebooted yet. */
  #latest: NodeObservation | undefined;
  #bootWaits: Texts = [];
  /** The time since which the boot has waited only for an extension. */
  #stuckSince: number | undefined;
  #certain: Break | undefined;

  constructor(deps: Deps, step: Step) {
    this.#deps = deps;
    this.#step = step;
    this.#node = step.node ?? '';
  }

  /** Returns the components that the step can have broken. */
  get followed(): Texts {
    return [...this.#followed.keys()];
  }

  /** Also has those that the step does not restart, since a broken component takes others down with it. */
  get healthyBefore(): Texts {
    return this.#healthyBefore;
  }

  /** Returns true while a component may yet turn out to be broken. One that has ended once and is up again has only been replaced. */
  get isUndecided(): boolean {
    const isSuspect = (followed: Followed): boolean =>
      this.#hasCrashedLately(followed) && (followed.down !== undefined || followed.crashes.length > 1);

    return this.#latest !== undefined && [...this.#followed.values()].some(isSuspect);
  }

  /** True while the API server runs for the first time with its new config, and is not ready yet. */
  get isStarting(): boolean {
    const followed = this.#followed.get('kube-apiserver');
    const facts = this.#latest?.facts;
    if (followed?.down === undefined || followed.crashes.length > 0 || facts === undefined) return false;

    return valueOf(facts.starts)?.['kube-apiserver'] !== undefined && valueOf(facts.apiServer)?.isReady !== true;
  }

  /** Names a component that was sound before the step, and that this observation shows down. The step itself judges a node that reboots. */
  whyNotBack(seen: Observation): string | undefined {
    const node = nodeIn(seen, this.#node);
    if (node === undefined || !this.#hasCalled || rebootsNode(this.#step) || isRepair(this.#step)) return undefined;

    return this.followed.flatMap((name) => {
      const state = stateOfComponent(node, name);
      return state.kind === 'down' ? `${name} on ${this.#node} (${state.why})` : [];
    })[0];
  }

  /** Call it right before the step's call. False if the node could not be read, so that nothing would count as sound. */
  async noteBefore(seen: Observation, signal: AbortSignal): Promise<boolean> {
    const components = componentsAffectedBy(this.#step);
    if (this.#hasCalled || components.length === 0) return true;

    this.#before = seen;
    this.#followed = new Map();
    let isRead = false;

    await this.#tryTo(signal, async () => {
      const node = await this.#withComponentFacts(seen, signal);
      const source = node && (await this.#openSource(signal));
      if (node === undefined || source === undefined) return;

      const isHealthy = (name: string): boolean => stateOfComponent(node, name).kind === 'healthy';
      const healthy = components.filter(isHealthy);
      this.#healthyBefore = [...new Set([...CORE_COMPONENTS, ...components])].filter(isHealthy);
      this.#knownIds = new Set(await readEarlierIds(source, healthy));
      this.#followed = new Map(healthy.map((name) => [name, { needs: markOfNeeds(node, name), crashes: [] }]));
      isRead = true;
    });

    return isRead;
  }

  noteCall(): void {
    this.#hasCalled = true;
  }

  /** Reads the node if a reading is due. Resolves with a break that no further wait can end. */
  async follow(seen: Observation | undefined, signal: AbortSignal): Promise<Break | undefined> {
    if (monotonic(this.#deps.clock) - this.#readAt < READING_PAUSE_MS) return undefined;

    await this.#read(seen, signal);
    this.#certain = this.#findBreak((name, followed) => this.#certainBreak(name, followed));

    return this.#certain;
  }

  /** Undefined unless the step has failed, and its node answers and shows a break. It never rejects. */
  async explainOutcome(
    outcome: StepOutcome,
    seen: Observation | undefined,
    signal: AbortSignal,
  ): Promise<Break | undefined> {
    if (outcome.kind !== 'failed' || !['failed', 'deadline'].includes(outcome.error.code)) return undefined;
    if (this.#certain !== undefined) return this.#certain;

    const { error, step } = outcome;
    if (error instanceof BrokenError && step.node !== undefined)
      return { message: error.message, hint: error.hint ?? '' };

    await this.#read(seen, signal).catch(() => undefined);

    return this.#findBreak(
      (name, followed) => this.#certainBreak(name, followed) ?? this.#lastingBreak(name, followed),
    );
  }

  /** Returns the last lines that the component has logged. */
  async readEvidence({ component }: Break, signal: AbortSignal): Promise<Texts> {
    if (component === undefined) return [];

    const followed = this.#followed.get(component);
    let log = followed?.crashes.at(-1)?.log;

    // A pod that does not exist has no log.
    if (log === undefined && ![BOOT, NODE].includes(component) && followed?.missingSince === undefined)
      await this.#tryTo(signal, async () => {
        const source = await this.#openSource(signal);
        log = source && (await readLog(source, { id: component, tailLines: EVIDENCE_LINES }));
      });

    const tail = (log ?? []).filter((line) => line.trim() !== '').slice(-EVIDENCE_LINES);
    const lines = component === 'kubelet' ? kubeletErrors(tail) : tail;

    // Each restart repeats the lines of the one before, with other times.
    const shapes = lines.map((line) => line.replaceAll(/\d+/g, '#'));

    return lines.filter((_, index) => shapes.lastIndexOf(shapes[index] ?? '') === index);
  }

  #findBreak(judge: (name: string, followed: Followed) => Break | undefined): Break | undefined {
    if (this.#latest === undefined) return undefined;

    return [...this.#followed].map(([name, followed]) => judge(name, followed)).find((found) => found !== undefined);
  }

  #certainBreak(component: string, followed: Followed): Break | undefined {
    const { problem, down } = followed;
    if (isCrashLoop(problem) && this.#hasCrashedAlike(component, followed)) return this.#breakOf(component, problem);
    if (down === undefined || this.#latest === undefined) return undefined;

    const downMs = monotonic(this.#deps.clock) - down.since;
    const isRefused = laggingComponents(this.#latest).some(({ part, isRefused }) => part === component && isRefused);
    if (isRefused && downMs >= REFUSED_MS)
      return {
        component,
        message: `${component} did not receive its new config: ${down.why}`,
        hint: hintFor(this.#node, { hint: '`ichor logs NODE controller-runtime` shows why.' }),
      };

    if (traitsOf(this.#step).upgrades === undefined && component !== BOOT) {
      const isSlow =
        rebootsNode(this.#step) || component.startsWith('ext-') || (component === 'kube-apiserver' && this.isStarting);
      const isPulling = rebootsNode(this.#step) && PULLING.test(down.why);
      if (!isPulling && !isPaused(this.#latest, component) && downMs >= (isSlow ? DOWN_MS : GRACE_MS))
        return this.#downBreak(component, followed, down.why);
    }

    // An upgrade may pull its images for any length of time, but a pod that pulls is not missing.
    if (monotonic(this.#deps.clock) - (followed.missingSince ?? Infinity) >= DOWN_MS)
      return this.#downBreak(component, followed, down.why);

    // Without a way back, waiting is the cure: Talos boots the former image after 70 minutes.
    const stuckMs = monotonic(this.#deps.clock) - (this.#stuckSince ?? Infinity);
    const endsBoot = component === BOOT && revertsOnFailure(this.#deps.cluster) && stuckMs >= DOWN_MS;
    return endsBoot ? this.#lastingBreak(component, followed) : undefined;
  }

  #lastingBreak(component: string, followed: Followed): Break | undefined {
    const { problem, down, crashes } = followed;
    if (isCrashLoop(problem) && crashes.length > 0) return this.#breakOf(component, problem);
    if (down === undefined) return undefined;
    if (problem?.kind === 'service-failed') return this.#breakOf(component, problem);
    if (monotonic(this.#deps.clock) - down.since < DOWN_MS) return undefined;
    if (problem === undefined && traitsOf(this.#step).upgrades !== undefined && PULLING.test(down.why))
      return undefined;

    return this.#downBreak(component, followed, (component === BOOT && this.#bootWaits.join('; ')) || down.why);
  }

  #downBreak(component: string, { problem, missingSince }: Followed, why: string): Break {
    if (problem !== undefined && problem.kind !== 'crash' && component !== BOOT)
      return this.#breakOf(component, problem);

    return {
      component,
      message: `${component} does not ${component === BOOT ? 'finish' : 'come up'}: ${why}`,
      hint:
        missingSince === undefined
          ? 'Run `ichor doctor` to find the cause.'
          : hintFor(this.#node, { hint: '`ichor logs NODE kubelet` shows why the kubelet does not run it.' }),
    };
  }

  #breakOf(component: string, problem: NodeProblem): Break {
    return { component, message: problem.message, hint: hintFor(this.#node, problem) };
  }

  #hasCrashedAlike(component: string, followed: Followed): boolean {
    const last = followed.crashes.at(-1);
    const alike = followed.crashes.filter(({ way }) => way === last?.way);
    const spanMs = (last?.seenAt ?? 0) - (alike[0]?.seenAt ?? 0);
    const bootSpanMs = rebootsNode(this.#step) ? BOOT_CRASH_SPAN_MS : 0;

    return (
      alike.length >= FATAL_CRASHES &&
      spanMs >= (component.startsWith('ext-') ? EXTENSION_CRASH_SPAN_MS : bootSpanMs) &&
      this.#hasCrashedLately(followed)
    );
  }

  #hasCrashedLately({ crashes }: Followed): boolean {
    return monotonic(this.#deps.clock) - (crashes.at(-1)?.seenAt ?? -Infinity) < QUIET_MS;
  }

  async #read(seen: Observation | undefined, signal: AbortSignal): Promise<void> {
    if (!this.#hasCalled || this.#followed.size === 0) return;

    const wasStarting = this.isStarting;
    this.#readAt = monotonic(this.#deps.clock);
    this.#latest = undefined;

    await this.#tryTo(signal, async () => {
      const node = await this.#withComponentFacts(seen, signal);
      if (node === undefined || (rebootsNode(this.#step) && !hasRebooted(node, this.#before))) return;

      await this.#update(node, seen?.nodes ?? [], signal);
      this.#latest = node;

      // The time of a start does not count towards the grace period that follows it.
      const server = this.#followed.get('kube-apiserver');
      if (wasStarting && !this.isStarting && server?.down) server.down = { ...server.down, since: this.#readAt };
    });

    // Nothing is known of the time in which the node was away.
    if (this.#latest === undefined)
      for (const followed of this.#followed.values())
        Object.assign(followed, { needs: undefined, down: undefined, missingSince: undefined });
  }

  async #update(node: NodeObservation, all: readonly NodeObservation[], signal: AbortSignal): Promise<void> {
    const source = await this.#openSource(signal);
    if (source === undefined) throw new IchorError('unreachable', `${this.#node} does not answer`);

    const crashes = await readNewCrashes(source, this.followed, this.#knownIds);
    const isQuiet = [...this.#followed].every(
      ([name, followed]) => stateOfComponent(node, name).kind !== 'down' && followed.crashes.length === 0,
    );
    const problems = isQuiet && crashes.length === 0 ? [] : await readProblems(source);
    const missing = missingStaticPods(laggingComponents(node));
    const now = monotonic(this.#deps.clock);

    for (const [name, followed] of this.#followed) {
      const needs = markOfNeeds(node, name);
      const state = stateOfComponent(node, name);
      const own =
        needs !== undefined && needs === followed.needs ? crashes.filter(({ isHandover }) => !isHandover) : [];
      const isExcused = needs === undefined || (name !== 'cri' && lacksEtcdPeers(all, this.#node));

      followed.needs = needs;
      followed.crashes = [
        ...followed.crashes,
        ...own.filter(({ component }) => component === name).map((crash) => ({ ...crash, seenAt: now })),
      ];
      followed.down =
        state.kind === 'down' && !isExcused ? { since: followed.down?.since ?? now, why: state.why } : undefined;
      followed.missingSince = followed.down && missing.includes(name) ? (followed.missingSince ?? now) : undefined;
      followed.problem = needs === undefined ? undefined : problems.find(({ service }) => service === name);
    }

    for (const { id } of crashes) this.#knownIds.add(id);
    this.#bootWaits = serviceWaits(source.services);
    this.#stuckSince = isBootStuck(node) ? (this.#stuckSince ?? now) : undefined;
  }

  /** Returns the step's own observation of its node, completed by the facts that the step does not read. */
  async #withComponentFacts(seen: Observation | undefined, signal: AbortSignal): Promise<NodeObservation | undefined> {
    const own = seen && nodeIn(seen, this.#node);
    if (own !== undefined && own.reached.kind !== 'secure') return undefined;
    if (own !== undefined && hasComponentFacts(own)) return own;

    const request = { nodes: [this.#node], facts: COMPONENT_FACTS, kubernetes: false };
    const fresh = nodeIn(await this.#deps.observer.observe(request, signal), this.#node);
    if (fresh === undefined || !hasComponentFacts(fresh)) return undefined;

    const { kubernetesNode } = (own ?? fresh).facts;
    return { ...fresh, facts: { ...fresh.facts, kubernetesNode } };
  }

  async #openSource(signal: AbortSignal): Promise<ProblemSource | undefined> {
    const node = await openNode(this.#node, { reach: this.#deps.tools.reach, signal });

    return node && openProblemSource(withReadCache(node.session), node.options);
  }

  /** Runs a read and ignores its failure. A reading that fails proves nothing, and fails no step. */
  async #tryTo(signal: AbortSignal, read: () => Promise<void>): Promise<void> {
    await read().catch(() => signal.throwIfAborted());
  }
}

async function readProblems(source: ProblemSource): Promise<readonly NodeProblem[]> {
  const found = await Promise.all([readServiceProblems, readPodProblems, readPullProblems].map((read) => read(source)));

  return found.flat();
}

/** A controller that has crashed along with its API server waits for the kubelet. Only its own crashes say whether it is broken. */
function isPaused(node: NodeObservation, component: string): boolean {
  return laggingComponents(node).some((lagging) => lagging.part === component && lagging.isPaused === true);
}

function hasComponentFacts({ facts }: NodeObservation): boolean {
  return [facts.stage, facts.bootId, facts.services, facts.notInEffect, facts.starts].every(
    (fact) => valueOf<unknown>(fact) !== undefined,
  );
}

/**
 * Decides whether the crashes are a crash loop. A controller that loses its API server ends on purpose, which a busy cluster may cause
 * again and again.
 */
function isCrashLoop(problem: NodeProblem | undefined): problem is NodeProblem {
  return problem?.kind === 'crash' && problem.isHandover !== true;
}

/** Builds the error for a break. It prefers the doctor's diagnosis of the same crash loop, which may name the setting and its line in the file. */
export async function breakError(
  { readCauses }: Pick<Engine, 'readCauses'>,
  { node = '' }: Step,
  broke: Break,
  signal: AbortSignal,
): Promise<IchorError> {
  const causes = await readCauses?.(signal).catch(() => undefined);
  const cause = causes?.final.find((state) => state.node === node && state.component === broke.component)?.cause;
  const message = cause === undefined ? `${node}: ${broke.message}` : causeText(cause);

  return new IchorError('failed', message, { hint: cause?.remedy ?? broke.hint });
}
