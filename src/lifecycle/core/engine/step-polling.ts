/** Decides which facts a step polls, and how often. */
import type { FactName } from '../../../observe/facts/observation.ts';
import type { ObserveRequest } from '../../../observe/observer/observer.ts';
import { API_SERVER_FACTS } from '../step/node-back.ts';
import { traitsOf, type StepDefinition } from '../step/step-kind.ts';
import type { Step } from '../step/step.ts';
import type { Engine } from './engine.ts';
import { ALL_FACTS } from '../../../observe/observer/node-facts.ts';
import { waitForChange } from './wait-for-change.ts';

/** A step polls the other control planes every second or two, so it reads only these health facts from them. */
const HEALTH_FACTS: readonly FactName[] = ['stage', 'services', 'etcd', 'kubernetesNode'];

export function observeRequestFor(engine: Engine, definition: StepDefinition, step: Step): ObserveRequest {
  const kind = traitsOf(step).restartsEtcd === true ? withQuorumFacts(definition) : definition;
  const ofOthers = [...kind.reads.filter((fact) => HEALTH_FACTS.includes(fact)), ...(kind.readsOfOthers ?? [])];

  return {
    nodes: namesInScope(engine, kind, step),
    facts: awaitsControlPlane(engine, kind, step) ? [...new Set([...kind.reads, ...API_SERVER_FACTS])] : kind.reads,
    kubernetes: kind.readsKubernetes === true,
    others: kind.scope === 'node-and-control-planes' ? { than: step.node ?? '', facts: ofOthers } : undefined,
    platform: kind.readsPlatform === true ? true : undefined,
    manifests: kind.readsManifests === true ? true : undefined,
  };
}

function withQuorumFacts(kind: StepDefinition): StepDefinition {
  return { ...kind, scope: 'node-and-control-planes', reads: [...kind.reads, 'etcd'] };
}

export function wholeRequest({ cluster }: Engine): ObserveRequest {
  return { nodes: cluster.nodes.map(({ name }) => name), facts: ALL_FACTS, kubernetes: true };
}

function awaitsControlPlane({ cluster }: Engine, { reads }: StepDefinition, step: Step): boolean {
  const { takesNodeDown, leavesCluster } = traitsOf(step);
  // A network trial restarts no API server, and tests its port itself.
  if (step.impact === 'network') return false;
  if (takesNodeDown !== true || leavesCluster === true || !reads.includes('kubernetesNode')) return false;
  return cluster.nodes.some(({ name, role }) => name === step.node && role === 'controlplane');
}

/** The longest poll interval. If watch streams cover everything, polling only catches lost events. */
const MAX_PAUSE_MS = 5_000;
/**
 * A slower poll interval for upgrades and wipes, which take minutes and query every control plane on each poll.
 */
const AWAY_PAUSE_MS = 1_500;
/** During a reboot, the pause is this many times the last poll's duration: a node that answers slowly needs its processor for the boot. */
const BOOT_BACKOFF = 8;
/**
 * The poll interval for steps that read etcd. Membership has no watch stream, although a promoted learner
 * causes a health event.
 */
const ETCD_PAUSE_MS = 2_000;
/**
 * The poll interval for steps that read Kubernetes. There is no watch stream for that state, although a node
 * emits an event when its own Node becomes Ready.
 */
const KUBERNETES_PAUSE_MS = 1_000;

export interface PollTiming {
  /** The time since a poll last found a change. */
  readonly quietMs: number;
  /** This says how long the last poll took. */
  readonly pollMs: number;
  /** True if all the step's nodes have open watch streams, whose first event ends the pause. */
  readonly isFollowed: boolean;
  /** True if the step is waiting for its turn to act, which no stream reports. */
  readonly mayAct: boolean;
  /** True if the step has rebooted its node, and the node answers. */
  readonly awaitsBoot?: boolean;
}

/**
 * Returns the poll interval: short after a change, then a tenth of the quiet time. It also grows with the poll's duration, so that polling
 * a hundred nodes does not overload them or this computer.
 */
export function pauseMs(kind: StepDefinition, { quietMs, pollMs, isFollowed, mayAct, awaitsBoot }: PollTiming): number {
  const pauses = [
    quietMs < 1_000 ? 250 : Math.max(500, quietMs / 10),
    awaitsBoot === true ? BOOT_BACKOFF * pollMs : pollMs,
    kind.scope === 'node-and-control-planes' ? AWAY_PAUSE_MS : 0,
    isFollowed && !mayAct ? followedPauseMs(kind) : 0,
  ];
  return Math.min(Math.round(Math.max(...pauses)), MAX_PAUSE_MS);
}

function followedPauseMs({ readsKubernetes, reads }: StepDefinition): number {
  if (readsKubernetes === true) return KUBERNETES_PAUSE_MS;
  return reads.includes('etcd') ? ETCD_PAUSE_MS : MAX_PAUSE_MS;
}

function namesInScope(engine: Engine, kind: StepDefinition, step: Step): readonly string[] {
  if (kind.scope === 'node') return step.node === undefined ? [] : [step.node];
  const isAlsoOwn = kind.scope === 'node-and-control-planes';
  return engine.cluster.nodes
    .filter((node) => kind.scope === 'all' || node.role === 'controlplane' || (isAlsoOwn && node.name === step.node))
    .map((node) => node.name);
}

export type LastPoll = Omit<Parameters<typeof pauseMs>[1], 'isFollowed'>;

/** Sleeps until a change event arrives or the next poll is due. */
export function waitForNextPoll(
  { engine, kind, step }: { readonly engine: Engine; readonly kind: StepDefinition; readonly step: Step },
  last: LastPoll,
  leftMs: number,
  signal: AbortSignal,
): Promise<void> {
  const feed = engine.observer.follow?.(namesInScope(engine, kind, step));
  const pause = Math.max(
    pauseMs(kind, { ...last, isFollowed: feed?.isComplete === true }),
    engine.minPauseMs?.(last.quietMs) ?? 0,
  );

  return waitForChange(engine.clock, { pauseMs: Math.min(pause, leftMs), feed }, signal);
}
