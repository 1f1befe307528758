import { expect, test } from 'vitest';
import { EMPTY_KUBERNETES } from '../../../../test/support/empty-kubernetes.ts';
import type { Manifest } from '../../../kubernetes/port.ts';
import type { StepContext } from '../step/step-context.ts';
import type { ClusterStep } from '../step/step.ts';
import type { ProbeArguments } from './probe-arguments.ts';
import { probePods } from './probe-pods.ts';

const NOT_CHECKED = { isUnproven: true, kind: 'accepted', evidence: expect.stringContaining('not checked') };

/** A run on one Ready node, with only the tools that the probe uses. */
function runWith(session: object | undefined) {
  const kubernetesNode = { kind: 'read', value: { name: 'a', ready: true } };
  const context = {
    cluster: { nodes: [] },
    clock: { now: () => 0, setTimer: (_: number, callback: () => void) => (queueMicrotask(callback), () => {}) },
    signal: new AbortController().signal,
    observation: { nodes: [{ node: 'a', reached: { kind: 'secure' }, facts: { kubernetesNode } }] },
    kubernetes: () => session,
    probes: {},
    report() {},
  } as unknown as StepContext;

  return (args: ProbeArguments) => probePods.action?.run({ args } as ClusterStep<ProbeArguments>, context);
}

test.each(['repair', 'after'] as const)('without the API, the probe `%s` lets a repair go on at once', async (when) => {
  expect(await runWith(undefined)({ when, followsRepair: true })).toEqual(NOT_CHECKED);
});

test('an image that cannot be pulled before the change neither fails nor delays a later probe', async () => {
  const status = { containerStatuses: [{ state: { waiting: { reason: 'ErrImagePull', message: 'no such host' } } }] };
  const apply = async (_: unknown, object: Manifest) => ({ kind: 'applied', object: { ...object, status } });
  const run = runWith({ objects: { ...EMPTY_KUBERNETES.objects, apply, list: async () => [] } });

  for (const when of ['before', 'canary', 'after'] as const)
    expect(await run({ when })).toEqual({
      kind: 'accepted',
      evidence: expect.stringContaining('not checked on a: no such host'),
      isUnproven: true,
    });
});
