/**
 * Table tests of a kind of step: one row is an observation and what the kind says of it. What a row does not give is unread, as on a node
 * that did not tell it.
 */
import { expect, test } from 'vitest';
import { withKind, type Judgement, type StepDefinition } from '../../src/lifecycle/core/step/step-kind.ts';
import type { Step, StepArguments } from '../../src/lifecycle/core/step/step.ts';
import {
  read,
  unread,
  type EtcdMember,
  type KubernetesNodeObservation,
  type KubernetesObservation,
  type MachineStage,
  type NodeFacts,
  type NodeObservation,
  type Observation,
  type ObservedVolume,
  type Reached,
} from '../../src/observe/facts/observation.ts';
import { factsUnread } from '../../src/observe/observer/node-facts.ts';

/** The words are a part of the text that the user reads. */
export type JudgeRow = readonly [
  name: string,
  observation: Observation,
  kind: Judgement['kind'],
  words: string,
  call?: { readonly before?: Observation; readonly accepted?: number },
];

/** `go`, or a part of what it waits for. */
export type AdmitRow = readonly [name: string, observation: Observation, words: string, accepted?: number];

export function testJudge<S extends Step>(
  kind: StepDefinition<S>,
  args: StepArguments,
  rows: readonly JudgeRow[],
): void {
  for (const [name, observation, expected, words, { before, accepted } = {}] of rows)
    test(`${kind.kind} judges: ${name}`, () => {
      const judgement = kind.judge(stepOf(kind, args), observation, before, accepted);
      expect(judgement.kind).toBe(expected);
      expect(textOf(judgement)).toContain(words);
    });
}

export function testAdmit<S extends Step>(
  kind: StepDefinition<S>,
  args: StepArguments,
  rows: readonly AdmitRow[],
): void {
  for (const [name, observation, words, accepted] of rows)
    test(`${kind.kind} may act: ${name}`, () => {
      const admission = kind.action?.admit?.(stepOf(kind, args), observation, accepted);
      if (words === 'go') expect(admission).toEqual({ kind: 'go' });
      else expect(admission).toMatchObject({ kind: 'wait', waitingFor: expect.stringContaining(words) });
    });
}

const LISTS =
  'changes places restarts keeps procedure volumes disks partitions lostVolumes needs leftovers gone nodes keys images kubelet confirmed';
const EMPTY_LISTS = Object.fromEntries(LISTS.split(' ').map((name) => [name, []]));

/** On cp-1, with the arguments that the rows need. */
export function stepOf<S extends Step>(definition: StepDefinition<S>, args: StepArguments): S {
  const { kind } = definition;
  const step = {
    v: 1,
    id: `${kind}/cp-1`,
    kind,
    node: 'cp-1',
    args: { ...EMPTY_LISTS, encrypted: false, ...args },
    reason: { fact: 'test' },
    impact: 'none',
    preconditions: [],
    facts: [],
    waitsFor: [],
    waitingFor: 'test',
    estimateMs: 0,
  };

  return withKind(step as unknown as S, definition);
}

function textOf(judgement: Judgement): string {
  switch (judgement.kind) {
    case 'done':
      return judgement.evidence;
    case 'pending':
      return judgement.waitingFor;
    case 'replan':
      return judgement.why;
    case 'failed':
      return judgement.message;
  }
}

export function seen(...nodes: readonly NodeObservation[]): Observation {
  return { v: 1, at: 0, nodes, kubernetes: unread('the API is silent') };
}

/** The same with an API server that answers and knows these Nodes. */
export function withApi(observation: Observation, ...nodes: readonly KubernetesNodeObservation[]): Observation {
  const kubernetes: KubernetesObservation = { version: 'v1.36.3', server: '10.0.4.101', nodes };
  return { ...observation, kubernetes: read(kubernetes, 'test') };
}

export type Facts = Partial<NodeFacts>;

export function secure(node: string, ...facts: readonly Facts[]): NodeObservation {
  return nodeSeen(node, { kind: 'secure', address: '10.0.4.101' }, facts);
}

/** Each boot into maintenance has another fingerprint. */
export function maintenance(node: string, fingerprint = 'boot-1', ...facts: readonly Facts[]): NodeObservation {
  return nodeSeen(node, { kind: 'maintenance', address: '10.0.4.101', fingerprint }, facts);
}

export function away(node: string): NodeObservation {
  return nodeSeen(node, { kind: 'unreachable', tried: ['10.0.4.101'], code: 'unreachable', why: 'no answer' }, []);
}

/** A machine of another cluster answers at its address. */
export function foreign(node: string): NodeObservation {
  return nodeSeen(node, { kind: 'foreign', address: '10.0.4.101', why: 'another CA' }, []);
}

/** Another machine than the spec means answers at its address. */
export function mistaken(node: string): NodeObservation {
  return nodeSeen(node, { kind: 'mistaken', address: '10.0.4.101', why: 'another MAC' }, []);
}

function nodeSeen(node: string, reached: Reached, facts: readonly Facts[]): NodeObservation {
  return { node, reached, facts: Object.assign({}, factsUnread('not told'), ...facts) };
}

export function stage(name: string, more: Partial<MachineStage> = {}): Facts {
  return { stage: read({ stage: name, ready: name === 'running', unmet: [], ...more }, 'test') };
}

export const RUNNING = stage('running');
export const RUNNING_NOT_READY = stage('running', { ready: false });

export function boot(id: string): Facts {
  return { bootId: read(id, 'test') };
}

const SELF: EtcdMember = { id: '00000000000000a1', hostname: 'cp-1', learner: false, peerUrls: [] };

function member(self: EtcdMember, healthy: boolean): Facts {
  return { etcd: read({ kind: 'member', service: 'Running', healthy, self, members: [self] }, 'test') };
}

export const VOTER = member(SELF, true);
export const SICK_VOTER = member(SELF, false);
/** Healthy: only that it carries no quorum is against it. */
export const LEARNER = member({ ...SELF, learner: true }, true);
export const SILENT_ETCD: Facts = { etcd: read({ kind: 'silent', service: 'Running', why: 'no leader' }, 'test') };
export const NO_ETCD: Facts = { etcd: read({ kind: 'none', service: 'Preparing' }, 'test') };
export const ETCD_FAILED: Facts = { etcd: read({ kind: 'none', service: 'Failed', problem: 'no image' }, 'test') };
export const ETCD_LEFT: Facts = { etcd: read({ kind: 'none', service: 'Finished', hasLeft: true }, 'test') };

/** Ready volumes without a mount, u-data where no id is given. */
export function volumes(...given: readonly Partial<ObservedVolume>[]): Facts {
  const sound = { id: 'u-data', phase: 'ready', type: 'partition', filesystem: 'xfs', isEncrypted: false };
  return {
    volumes: read(
      given.map((more) => ({ ...sound, ...more })),
      'test',
    ),
  };
}

export function kubernetesNode(more: Partial<KubernetesNodeObservation> = {}): KubernetesNodeObservation {
  return {
    name: 'cp-1',
    internalIps: [],
    kubelet: 'v1.36.3',
    ready: true,
    waitsForCni: false,
    schedulable: true,
    ...more,
  };
}

export function registered(more: Partial<KubernetesNodeObservation> = {}): Facts {
  return { kubernetesNode: read(kubernetesNode(more), 'test') };
}

export const READY = registered();
export const NOT_READY = registered({ ready: false, why: 'kubelet stopped' });
export const WAITS_FOR_CNI = registered({ ready: false, waitsForCni: true, why: 'no CNI' });
export const UNREGISTERED: Facts = { kubernetesNode: read(null, 'test') };

/** Its kubelet joined a cluster that was there before the one that answers now. */
export const HOLDS_ON: Facts = {
  ...UNREGISTERED,
  kubelet: read({ startedAt: 1_000, joinedAt: 1_000, clusterBornAt: 100_000 }, 'test'),
};
