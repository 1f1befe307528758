/** What a step looks at, and how often. */
import type { FactName } from '../../../observe/facts/observation.ts';
import type { ObserveRequest } from '../../../observe/observer/observer.ts';
import type { StepDefinition } from '../step/step-kind.ts';
import type { Step } from '../step/step.ts';
import type { Engine } from './engine.ts';

/** A step on one node asks the other control planes every second or two, and only needs to know that they are well. */
const HEALTH: readonly FactName[] = ['stage', 'services', 'etcd', 'kubernetesNode'];

export function requestOf(engine: Engine, kind: StepDefinition, step: Step): ObserveRequest {
  const ofOthers = [...kind.reads.filter((fact) => HEALTH.includes(fact)), ...(kind.readsOfOthers ?? [])];
  return {
    nodes: namesInScope(engine, kind, step),
    facts: kind.reads,
    kubernetes: kind.readsKubernetes === true,
    ...(kind.scope === 'node-and-control-planes' ? { others: { than: step.node ?? '', facts: ofOthers } } : {}),
    ...(kind.readsPlatform === true ? { platform: true } : {}),
    ...(kind.readsManifests === true ? { manifests: true } : {}),
  };
}

/** Where streams report all that is waited for, a look only finds the changes that they may have lost. */
const LONGEST_PAUSE_MS = 5_000;
/** A node that goes for a new image or a wiped disk is away for minutes, and all control planes are asked at each look. */
const AWAY_PAUSE_MS = 1_500;
/** No stream tells of etcd's members, but a promoted learner turns healthy, which is told. */
const ETCD_PAUSE_MS = 2_000;
/** No stream tells of Kubernetes' view, but a node tells when it sees its own Node Ready. */
const KUBERNETES_PAUSE_MS = 1_000;

export interface Pace {
  /** Since a look last saw a change. */
  readonly quietMs: number;
  /** How long the last look took. */
  readonly lookMs: number;
  /** Streams of all its nodes are open, and end the pause at their first sign. */
  readonly isFollowed: boolean;
  /** No stream tells when an action's turn comes. */
  readonly mayAct: boolean;
}

/**
 * Quick after a change, since one seldom comes alone, then a tenth of the time for which nothing has happened. Never more time looking than not:
 * a hundred waiting nodes must not keep themselves and this machine busy with being asked.
 */
export function pauseMs(kind: StepDefinition, { quietMs, lookMs, isFollowed, mayAct }: Pace): number {
  const pauses = [
    quietMs < 1_000 ? 250 : Math.max(500, quietMs / 10),
    lookMs,
    kind.scope === 'node-and-control-planes' ? AWAY_PAUSE_MS : 0,
    isFollowed && !mayAct ? followedPauseMs(kind) : 0,
  ];
  return Math.min(Math.round(Math.max(...pauses)), LONGEST_PAUSE_MS);
}

function followedPauseMs({ readsKubernetes, reads }: StepDefinition): number {
  if (readsKubernetes === true) return KUBERNETES_PAUSE_MS;
  return reads.includes('etcd') ? ETCD_PAUSE_MS : LONGEST_PAUSE_MS;
}

export function namesInScope(engine: Engine, kind: StepDefinition, step: Step): readonly string[] {
  if (kind.scope === 'node') return step.node === undefined ? [] : [step.node];
  const isAlsoOwn = kind.scope === 'node-and-control-planes';
  return engine.cluster.nodes
    .filter((node) => kind.scope === 'all' || node.role === 'controlplane' || (isAlsoOwn && node.name === step.node))
    .map((node) => node.name);
}
