import { expect, test } from 'vitest';
import { EMPTY_KUBERNETES } from '../../../test/support/empty-kubernetes.ts';
import { configReaders, hasOlderPods } from './stale-pods.ts';

const at = (hour: number) => `2026-01-01T0${hour}:00:00Z`;
const object = (kind: string, metadata: object, rest: object = {}) => ({
  apiVersion: kind === 'StatefulSet' ? 'apps/v1' : 'v1',
  kind,
  metadata: { name: 'a', uid: '1', resourceVersion: '1', creationTimestamp: at(1), ...metadata },
  ...rest,
});

test.each([
  ['Ichor changed its config later', 'ichor', 'f:data', 1, true],
  ['a person changed its config later', 'kubectl-edit', 'f:data', 1, false],
  ['its containers have since restarted', 'helm', 'f:data', 3, false],
  ['the program changed its own config', 'argocd-server', 'f:data', 1, false],
  ['only a label changed', 'kubectl-label', 'f:metadata', 1, false],
])('timestamps decide whether a pod is stale when %s', async (...row) => {
  const [, manager, field, started, expected] = row;
  const config = object('ConfigMap', { managedFields: [{ manager, time: at(2), fieldsV1: { [field]: {} } }] });
  const template = { spec: { containers: [{ envFrom: [{ configMapRef: { name: 'a' } }] }] } };
  const workload = object('StatefulSet', {}, { spec: { template }, status: { readyReplicas: 1 } });
  const status = { phase: 'Running', containerStatuses: [{ state: { running: { startedAt: at(started) } } }] };
  const server = {
    ...EMPTY_KUBERNETES.objects,
    list: async () => [object('Pod', { ownerReferences: [{ name: 'a' }] }, { status })],
  };
  const [reader] = configReaders([config, workload]);

  expect(reader && (await hasOlderPods(server, reader, {}))).toBe(expected);
});
