import { expect, test } from 'vitest';
import { stateOf } from './state.ts';

const condition = (type: string, status: string, reason = '', message = '') => ({ type, status, reason, message });
const READY = {
  observedGeneration: 2,
  desiredNumberScheduled: 3,
  updatedNumberScheduled: 3,
  numberReady: 3,
  numberAvailable: 3,
};
const REPLICAS = { observedGeneration: 2, replicas: 2, updatedReplicas: 2, availableReplicas: 2, readyReplicas: 2 };

/** The status of a Flux object that failed at generation `failedAt`. */
const failing = (observedGeneration: number, failedAt: number) => ({
  observedGeneration,
  conditions: [
    condition('Reconciling', 'True', 'ProgressingWithRetry', 'building artifact'),
    { ...condition('Ready', 'False', 'GitOperationFailed', 'authentication required'), observedGeneration: failedAt },
  ],
});

test.each([
  ['DaemonSet', {}, READY, 'current', ''],
  ['DaemonSet', {}, {}, 'progressing', 'no pods yet'],
  ['DaemonSet', {}, { ...READY, numberReady: 1 }, 'progressing', 'ready on 1 of 3 nodes'],
  ['DaemonSet', {}, { ...READY, observedGeneration: 1 }, 'progressing', 'has not seen the latest change'],
  ['Deployment', { replicas: 2 }, REPLICAS, 'current', ''],
  ['Deployment', { replicas: 3 }, REPLICAS, 'progressing', '2 of 3 replicas are ready'],
  ['Deployment', { replicas: 1 }, REPLICAS, 'progressing', '1 old replicas are terminating'],
  [
    'Deployment',
    { replicas: 2 },
    { conditions: [condition('Progressing', 'False', 'ProgressDeadlineExceeded', 'timed out')] },
    'failed',
    'timed out',
  ],
  ['CustomResourceDefinition', {}, { conditions: [condition('Established', 'True')] }, 'current', ''],
  ['CustomResourceDefinition', {}, {}, 'progressing', 'not served yet'],
  ['Job', {}, { conditions: [condition('Failed', 'True', 'BackoffLimitExceeded')] }, 'failed', 'BackoffLimitExceeded'],
  [
    'Kustomization',
    {},
    { conditions: [condition('Ready', 'False', 'BuildFailed', 'no such file')] },
    'progressing',
    'no such file',
  ],
  ['Kustomization', {}, { conditions: [condition('Stalled', 'True', '', 'spec is wrong')] }, 'failed', 'spec is wrong'],
  ['DaemonSet', {}, { observedGeneration: 2, desiredNumberScheduled: 0 }, 'current', ''],
  ['GitRepository', {}, failing(-1, 2), 'progressing', 'authentication required'],
  ['GitRepository', {}, failing(2, 2), 'progressing', 'authentication required'],
  ['GitRepository', {}, failing(1, 1), 'progressing', 'has not seen the latest change'],
  ['ConfigMap', {}, {}, 'current', ''],
])('%s %j with status %j is %s', (...[kind, spec, status, state, why]) => {
  const metadata = { name: 'a', uid: '1', resourceVersion: '1', generation: 2 };
  const found = stateOf({
    apiVersion: /Set$|^Deployment$/.test(kind) ? 'apps/v1' : 'v1',
    kind,
    metadata,
    spec,
    status,
  });
  expect(found.kind).toBe(state);
  expect('why' in found ? found.why : '').toContain(why);
});

test.each([
  ['cannot decrypt.\n\nGroup 0: FAILED\n  age1x: FAILED\n', 'cannot decrypt. Group 0: FAILED age1x: FAILED'],
  ['authentication required: ', 'authentication required'],
])("a controller's message %j becomes one line", (message, why) => {
  const metadata = { name: 'a', uid: '1', resourceVersion: '1' };
  const flux = { kind: 'Kustomization', status: { conditions: [condition('Ready', 'False', '', message)] } };
  const argo = {
    apiVersion: 'argoproj.io/v1alpha1',
    kind: 'Application',
    status: { operationState: { phase: 'Failed', message } },
  };

  for (const object of [flux, argo]) expect(stateOf({ apiVersion: 'v1', metadata, ...object })).toMatchObject({ why });
});

test.each([
  ['cilium-operator', { availableReplicas: 1 }, 'current'],
  [
    'cilium-operator',
    { availableReplicas: 1, conditions: [condition('Progressing', 'False', 'ProgressDeadlineExceeded')] },
    'current',
  ],
  ['cilium-operator', { availableReplicas: 0 }, 'progressing'],
  ['cilium-operator', { availableReplicas: 1, updatedReplicas: 1 }, 'progressing'],
  ['hubble-relay', { availableReplicas: 1 }, 'progressing'],
])('the Deployment %s with two replicas and the status %j is %s', (name, status, kind) => {
  const metadata = { name, uid: '1', resourceVersion: '1', generation: 2 };
  const live = { apiVersion: 'apps/v1', kind: 'Deployment', metadata, spec: { replicas: 2 } };

  expect(stateOf({ ...live, status: { ...REPLICAS, ...status } }).kind).toBe(kind);
});

test.each([
  ['Widget', 'running', 'current'],
  ['Widget', { conditions: { Ready: true } }, 'current'],
  ['Rollout', { observedGeneration: '7f9c', conditions: [condition('Ready', 'False')] }, 'progressing'],
  ['Widget', { conditions: [{ type: 'Ready', status: false, message: 1 }] }, 'progressing'],
  ['Application', { health: 'good', conditions: [condition('Ready', 'True')] }, 'current'],
  ['Deployment', { replicas: 'many', conditions: [condition('Ready', 'True')] }, 'current'],
])('a foreign %s with the status %j is %s', (kind, status, state) => {
  const metadata = { name: 'a', uid: '1', resourceVersion: '1', generation: 2 };

  expect(stateOf({ apiVersion: 'example.com/v1', kind, metadata, spec: { suspend: 'no' }, status }).kind).toBe(state);
});
