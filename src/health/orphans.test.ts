import { expect, test } from 'vitest';
import { evidenceWith, kube, NOW } from '../../test/support/doctor-evidence.ts';
import { EMPTY_KUBERNETES } from '../../test/support/empty-kubernetes.ts';
import type { LiveObject } from '../kubernetes/port.ts';
import { diagnose } from './diagnose.ts';
import { readDeletions } from './gather/controllers.ts';
import { readTroubledPods, readWarnings } from './gather/kubernetes.ts';
import { readAwaitedCertificates } from './orphans.ts';
import { sourceOf } from '../../test/support/kubernetes-source.ts';

const ago = (seconds: number): string => new Date(NOW - seconds * 1_000).toISOString();

function live(kind: string, name: string, body: object = {}, metadata: object = {}): LiveObject {
  return {
    apiVersion: 'v1',
    kind,
    metadata: { name, namespace: 'apps', uid: 'first', resourceVersion: '1', ...metadata },
    ...body,
  };
}

async function alarmsFor(all: readonly LiveObject[], kubeletError?: string): Promise<readonly string[]> {
  const list = async ({ plural }: { plural: string }) => all.filter(({ kind }) => plural === `${kind.toLowerCase()}s`);
  const objects = { ...EMPTY_KUBERNETES.objects, list };
  const kubeletHealthy = () => (kubeletError ? Promise.reject(new Error(kubeletError)) : Promise.resolve());
  const session = { ...EMPTY_KUBERNETES, objects, kubeletHealthy };
  const source = sourceOf(session);
  const read = {
    unreadyWorkloads: [{ name: 'apps/agent' }],
    pods: await readTroubledPods(source),
    events: await readWarnings(source),
    deletions: await readDeletions(source),
    pendingCertificates: await readAwaitedCertificates(session, source.signal),
  };

  return diagnose(evidenceWith(kube(read))).map(({ rule }) => rule);
}

const spec = { nodeName: 'w-1' };
const killed = { phase: 'Pending', containerStatuses: [{ state: { terminated: { reason: 'OOMKilled' } } }] };

test.each([
  ['cni-fails', live('Pod', 'cilium-abcde', { spec, status: { phase: 'Pending' } })],
  ['deletion-stuck', live('Pod', 'web', { spec }, { deletionTimestamp: ago(40) })],
  ['out-of-memory', live('Pod', 'web', { spec, status: killed })],
])('a pod raises %s only while its Node exists', async (rule, pod) => {
  expect(await alarmsFor([pod, live('Node', 'w-1')])).toEqual([rule]);
  expect(await alarmsFor([pod, live('Node', 'cp-1')])).toEqual([]);
});

test.each([
  ['DaemonSet', { currentNumberScheduled: 1 }],
  ['ReplicaSet', { replicas: 1 }],
  ['StatefulSet', { replicas: 1 }],
  ['Job', { active: 1 }],
])('a rejected pod raises an alarm only while the same %s lacks it', async (kind, status) => {
  const event = live('Event', 'agent.1', {
    type: 'Warning',
    reason: 'FailedCreate',
    message: 'pods "agent-1" is forbidden: violates PodSecurity "baseline:latest"',
    lastTimestamp: ago(10),
    involvedObject: { kind, namespace: 'apps', name: 'agent', uid: 'first' },
  });

  expect(await alarmsFor([event, live(kind, 'agent')])).toEqual(['pod-security']);
  expect(await alarmsFor([event])).toEqual([]);
  expect(await alarmsFor([event, live(kind, 'agent', { status })])).toEqual([]);
  for (const metadata of [{ uid: 'second' }, { namespace: 'other' }, { deletionTimestamp: ago(1) }])
    expect(await alarmsFor([event, live(kind, 'agent', {}, metadata)])).toEqual([]);
});

test.each([
  ['remote error: tls: internal error', ['serving-certificate-pending']],
  ['nodes "w-1" not found', []],
  [undefined, []],
])('an unapproved request, with the kubelet error %s, raises %j', async (error, alarms) => {
  const request = live('CertificateSigningRequest', 'csr-1', {
    spec: { signerName: 'kubernetes.io/kubelet-serving', username: 'system:node:w-1' },
  });

  expect(await alarmsFor([request], error)).toEqual(alarms);
});
