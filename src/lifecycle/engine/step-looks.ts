/** What a step looks at, and how often. */
import type { FactName } from '../facts/observation.ts';
import type { ObserveRequest } from '../observer/observer.ts';
import type { StepKind } from '../steps/step-kind.ts';
import type { Step } from '../steps/step.ts';
import type { Engine } from './engine.ts';

/** A step on one node asks the other control planes every second or two, and only needs to know that they are well. */
const HEALTH: readonly FactName[] = ['stage', 'services', 'etcd', 'kubernetesNode'];

export function requestOf(engine: Engine, kind: StepKind, step: Step): ObserveRequest {
  const ofOthers = [...kind.reads.filter((fact) => HEALTH.includes(fact)), ...(kind.readsOfOthers ?? [])];
  return {
    nodes: namesInScope(engine, kind, step),
    facts: kind.reads,
    kubernetes: kind.readsKubernetes,
    ...(kind.scope === 'node-and-control-planes' ? { others: { than: step.node ?? '', facts: ofOthers } } : {}),
    ...(kind.readsPlatform === true ? { platform: true } : {}),
    ...(kind.readsManifests === true ? { manifests: true } : {}),
  };
}

const LONGEST_PAUSE_MS = 2_000;
/** Where changes are reported by a stream, a look only finds those that the stream may have lost. */
export const TOLD_PAUSE_MS = 5_000;
/** A node that goes for a new image or a wiped disk is away for minutes, and all control planes are asked at each look. */
export const AWAY_PAUSE_MS = 1_500;

/**
 * Quick after a change, since one seldom comes alone, slower the longer nothing happens, and never more time looking than not: a
 * hundred waiting nodes must not keep themselves and this machine busy with being asked.
 */
export function pauseMs(quietMs: number, leastMs: number): number {
  const wanted = quietMs < 3_000 ? 250 : quietMs < 10_000 ? 500 : quietMs < 120_000 ? 1_000 : LONGEST_PAUSE_MS;
  return Math.min(Math.max(wanted, leastMs), LONGEST_PAUSE_MS);
}

export function namesInScope(engine: Engine, kind: StepKind, step: Step): readonly string[] {
  if (kind.scope === 'node') return step.node === undefined ? [] : [step.node];
  const isAlsoOwn = kind.scope === 'node-and-control-planes';
  return engine.cluster.nodes
    .filter((node) => kind.scope === 'all' || node.role === 'controlplane' || (isAlsoOwn && node.name === step.node))
    .map((node) => node.name);
}
