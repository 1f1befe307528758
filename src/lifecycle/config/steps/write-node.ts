/**
 * Writes Node settings that Talos does not apply: worker taints, which a registered kubelet may not change, and labels and annotations that
 * were overwritten by hand. Keys that were never in the file are kept.
 */
import { IchorError } from '../../../base/errors.ts';
import { isRecord } from '../../../base/record.ts';
import { keysIn, OWN_TAINTS, type NodeDrift } from '../../../observe/facts/node-keys.ts';
import { nodeIn, valueOf, type NodeObservation, type Observation } from '../../../observe/facts/observation.ts';
import type { NodeSpec } from '../../../spec/model.ts';
import { specOf } from '../../core/step/change-node.ts';
import type { ActionOutcome, StepContext } from '../../core/step/step-context.ts';
import { isRegistrationOnlyTaint } from '../config-differences.ts';
import { factDigests, type Draft } from '../../core/step/draft.ts';
import { ESTIMATES_MS } from '../../core/step/estimates.ts';
import { defineStep, done, due, pending, type Judgement } from '../../core/step/step-kind.ts';
import type { NodeStep, Texts } from '../../core/step/step.ts';

type WriteStep = NodeStep<{ changes: Texts; keys: Texts; taints: boolean }>;

export const writeNode = defineStep<WriteStep>({
  kind: 'write-node',
  scope: 'node',
  reads: ['kubernetesNode', 'nodeDrift'],
  readsKubernetes: true,
  deadlineMs: 5 * 60_000,
  settles: (step, difference) => step.args.taints === true && isRegistrationOnlyTaint('worker', difference),
  traits: ({ impact }) => ({ isRoutine: true, isIndependent: impact === 'live' }),
  outcome: ({ args }) => ({ does: [], settings: args.changes, finished: 'Node updated' }),
  describe: (step) => `change the Node ${step.node}: ${step.args.changes.join(', ')}`,
  judge,
  action: { run },
});

export function planNodeWrites(draft: Draft): void {
  const { cluster, observation } = draft.input;
  for (const { name } of cluster.nodes) {
    const observed = nodeIn(observation, name);
    const drifts = observed === undefined || draft.barred.has(name) ? [] : driftsToWrite(observed);
    if (observed === undefined || drifts.length === 0) continue;

    writeNode.add(draft, {
      node: name,
      args: {
        changes: drifts.map(changeText),
        keys: drifts.map(keyText),
        taints: drifts.some(({ what }) => what === 'taint'),
      },
      because: 'its Node differs from the file, and Talos does not correct that',
      impact: 'live',
      facts: factDigests(draft, observed, ['nodeDrift']),
      waitingFor: `the Node ${name} to match the file`,
      estimateMs: ESTIMATES_MS.apply,
    });
  }
}

/** The Node differences that Ichor must write. Taints set at kubelet registration are removed only if all such removals came from the file. */
function driftsToWrite({ facts }: NodeObservation): readonly NodeDrift[] {
  const differences = valueOf(facts.config)?.differences ?? [];
  const mayGo = differences.every(
    (difference) =>
      difference.change !== 'removed' || !isRegistrationOnlyTaint('worker', difference) || difference.mayGo === true,
  );

  return (valueOf(facts.nodeDrift) ?? []).filter(
    ({ kind, wanted, what, isOwn }) =>
      kind === 'not-brought' && (what !== 'taint' || wanted !== undefined || isOwn === true || mayGo),
  );
}

function changeText({ what, key, wanted }: NodeDrift): string {
  if (what === 'annotation') return `annotation ${key}`;
  if (wanted === undefined) return `without ${what} ${key}`;
  const evicts = what === 'taint' && wanted.endsWith('NoExecute') ? ', which evicts pods that do not tolerate it' : '';
  return `${what} ${key}=${wanted}${evicts}`;
}

function keyText({ what, key }: NodeDrift): string {
  return `${what} ${key}`;
}

function judge(step: WriteStep, observation: Observation): Judgement {
  const node = nodeIn(observation, step.node);
  if (node === undefined || node.facts.nodeDrift.kind === 'unread') return pending(`the Node ${step.node} to be read`);
  const left = pendingDrifts(step, node);
  if (left.length > 0) return due(`Kubernetes to accept ${left.map(keyText).join(', ')}`);
  return done(`the Node is changed: ${step.args.changes.join(', ')}`);
}

function pendingDrifts(step: WriteStep, node: NodeObservation): readonly NodeDrift[] {
  const keys = new Set(step.args.keys);
  return (valueOf(node.facts.nodeDrift) ?? []).filter(
    (drift) => drift.kind === 'not-brought' && keys.has(keyText(drift)),
  );
}

async function run(step: WriteStep, context: StepContext): Promise<ActionOutcome> {
  const { kubernetes, observation, signal } = context;
  const objects = kubernetes?.()?.objects;
  const seen = nodeIn(observation, step.node);
  const name = seen && valueOf(seen.facts.kubernetesNode)?.name;
  if (objects === undefined || seen === undefined || name === undefined)
    return { kind: 'retry', why: 'the Kubernetes API' };

  const place = { apiVersion: 'v1', plural: 'nodes', name };
  const present = await objects.get(place, { signal });
  if (present === undefined) return { kind: 'retry', why: `the Node ${name} to be registered` };

  const spec = specOf(context, seen.node);
  const drifts = pendingDrifts(step, seen);
  const keysOf = (what: NodeDrift['what']): readonly string[] =>
    drifts.filter((drift) => drift.what === what).map(({ key }) => key);
  const taints = keysOf('taint');
  const part = {
    metadata: {
      // The taint list is replaced as a whole, so guard against concurrent writes.
      resourceVersion: present.metadata.resourceVersion,
      labels: Object.fromEntries(keysOf('label').map((key) => [key, spec.labels[key]])),
      annotations: {
        ...Object.fromEntries(keysOf('annotation').map((key) => [key, spec.annotations[key]])),
        ...(taints.length > 0 && { [OWN_TAINTS]: ownTaints(present.metadata.annotations?.[OWN_TAINTS], spec, taints) }),
      },
    },
    ...(taints.length === 0 ? {} : { spec: { taints: withTaints(present['spec'], spec, taints) } }),
  };

  try {
    await objects.merge(place, part, { signal });
  } catch (reason) {
    if (reason instanceof IchorError && reason.code === 'world-moved')
      return { kind: 'retry', why: `concurrent writes to the Node ${name} to end` };
    throw reason;
  }

  return { kind: 'accepted' };
}

function withTaints(present: unknown, { taints }: NodeSpec, keys: readonly string[]): readonly unknown[] {
  const list = isRecord(present) && Array.isArray(present['taints']) ? present['taints'] : [];
  const kept = list.filter((taint) => !isRecord(taint) || !keys.includes(String(taint['key'])));
  const wanted = keys.flatMap((key) => (taints[key] === undefined ? [] : [{ key, ...taints[key] }]));
  return [...kept, ...wanted];
}

/** The annotation that records which taints came from the file, since a running worker's config never gets them. Null removes the annotation. */
function ownTaints(annotation: string | undefined, { taints }: NodeSpec, written: readonly string[]): string | null {
  const before = keysIn(annotation);
  const own = Object.keys(taints).filter((key) => before.has(key) || written.includes(key));
  return own.length === 0 ? null : JSON.stringify(own);
}
