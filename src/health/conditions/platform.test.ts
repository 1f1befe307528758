import { expect, test } from 'vitest';
import { loadSound, SOUND } from '../../../test/support/cluster-file.ts';
import { EMPTY_KUBERNETES } from '../../../test/support/empty-kubernetes.ts';
import type { LiveObject, ObjectAddress } from '../../kubernetes/port.ts';
import type { HealthCheck, Verdict } from '../check.ts';
import { certificates } from './certificates.ts';
import { ingress } from './ingress.ts';
import { storage } from './storage.ts';
import { gitOps } from './gitops.ts';
import { podNetwork } from './pod-network.ts';

function live(apiVersion: string, kind: string, name: string, status: object): LiveObject {
  const metadata = { name, namespace: 'x', uid: '1', resourceVersion: '1', managedFields: [{ manager: 'talos' }] };
  return { apiVersion, kind, metadata, status };
}

function pluralOf({ kind }: LiveObject): string {
  return `${kind.toLowerCase().replace(/y$/, 'ie').replace(/s$/, 'se')}s`;
}

async function judge(check: HealthCheck, found: readonly LiveObject[], file = SOUND): Promise<Verdict> {
  const list = async ({ apiVersion, plural }: Omit<ObjectAddress, 'name'>): Promise<readonly LiveObject[]> =>
    found.filter((object) => object.apiVersion === apiVersion && plural === pluralOf(object));
  const kubeletHealthy = () => Promise.reject(new Error('remote error: tls: internal error'));
  const session = { ...EMPTY_KUBERNETES, kubeletHealthy, objects: { ...EMPTY_KUBERNETES.objects, list } };
  const { signal } = new AbortController();
  const cluster = await loadSound(file);

  return check.check({ cluster, nodes: [], images: new Map(), kubernetes: { kind: 'open', session }, signal });
}

const agent = (numberReady: number): LiveObject =>
  live('apps/v1', 'DaemonSet', 'cilium', {
    observedGeneration: 1,
    desiredNumberScheduled: 3,
    updatedNumberScheduled: 3,
    numberAvailable: numberReady,
    numberReady,
  });
const application = (status: string, message: string): LiveObject =>
  live('argoproj.io/v1alpha1', 'Application', 'home', {
    sync: { status },
    health: { status: 'Healthy' },
    conditions: [{ type: 'ComparisonError', message }],
  });

const storageClass = (name: string): LiveObject => {
  const made = live('storage.k8s.io/v1', 'StorageClass', name, {});
  const annotations = { 'storageclass.kubernetes.io/is-default-class': 'true' };
  return { ...made, metadata: { ...made.metadata, annotations }, provisioner: 'rancher.io/local-path' };
};
const claim = (phase: string): LiveObject => ({
  ...live('v1', 'PersistentVolumeClaim', 'data', { phase }),
  spec: { storageClassName: 'fast' },
});
const LATE = { ...storageClass('fast'), volumeBindingMode: 'WaitForFirstConsumer' };
const usedClaim = (): LiveObject => {
  const made = claim('Pending');
  return { ...made, metadata: { ...made.metadata, annotations: { 'volume.kubernetes.io/selected-node': 'w-1' } } };
};
const service = (ip: string, pinned: string): LiveObject => ({
  ...live('v1', 'Service', 'web', { loadBalancer: { ingress: ip === '' ? [] : [{ ip }] } }),
  spec: { type: 'LoadBalancer', loadBalancerIP: pinned },
});
const request = (conditions: readonly object[]): LiveObject => ({
  ...live('certificates.k8s.io/v1', 'CertificateSigningRequest', 'csr-1', { conditions }),
  spec: { signerName: 'kubernetes.io/kubelet-serving', username: 'system:node:w-1' },
});

test.each([
  [storage, [], 'skipped', 'no StorageClass'],
  [storage, [storageClass('fast'), claim('Bound')], 'succeeded', 'fast; 1 bound PVC'],
  [storage, [storageClass('fast'), claim('Pending')], 'waiting', 'the PVC x/data is not bound'],
  [storage, [LATE, claim('Pending')], 'succeeded', 'fast; 0 bound PVCs'],
  [storage, [LATE, usedClaim()], 'waiting', 'the PVC x/data is not bound'],
  [storage, [storageClass('fast'), storageClass('slow')], 'waiting', 'fast and slow are both the default'],
  [ingress, [], 'skipped', 'no LoadBalancer'],
  [ingress, [service('10.0.4.9', '10.0.4.9')], 'succeeded', '1 of 1'],
  [ingress, [service('', '10.0.4.9')], 'waiting', 'Service x/web has no address'],
  [ingress, [service('10.0.4.8', '10.0.4.9')], 'waiting', 'has 10.0.4.8 but should have 10.0.4.9'],
  [certificates, [], 'skipped', 'no kubelet is waiting'],
  [certificates, [request([])], 'waiting', 'the serving certificate of w-1'],
  [certificates, [request([{ type: 'Approved' }])], 'skipped', 'no kubelet is waiting'],
  [podNetwork, [], 'skipped', 'no known network plugin'],
  [podNetwork, [agent(3)], 'succeeded', 'cilium is ready'],
  [podNetwork, [agent(2)], 'waiting', 'DaemonSet x/cilium: ready on 2 of 3 nodes'],
  [gitOps, [], 'skipped', 'neither'],
  [gitOps, [application('Synced', '')], 'succeeded', '1 of 1 in sync'],
  [
    gitOps,
    [application('Unknown', 'repository not found')],
    'waiting',
    'Application x/home: sync Unknown, health Healthy: repository not found',
  ],
])('$name derives its state from live objects', async (...[check, found, state, words]) => {
  expect(await judge(check, found)).toMatchObject({ state, message: expect.stringContaining(words) });
});

const WITH_CILIUM = SOUND.replace(
  '  vip:',
  '  kubeProxy: false\n  cni: { cilium: { values: { l2announcements: { enabled: true } } } }\n  vip:',
);
const allocated = (ip: string, status: string, reason: string): LiveObject => ({
  ...service(ip, ip),
  status: {
    loadBalancer: { ingress: ip === '' ? [] : [{ ip }] },
    conditions: [{ type: 'cilium.io/IPAMRequestSatisfied', status, reason }],
  },
});
const POOL = live('cilium.io/v2', 'CiliumLoadBalancerIPPool', 'lan', {});
const policy = (interfaces: readonly string[]): LiveObject => ({
  ...live('cilium.io/v2alpha1', 'CiliumL2AnnouncementPolicy', 'lan', {}),
  spec: { interfaces },
});

test.each([
  [[service('', '')], 'waiting', 'has no CiliumLoadBalancerIPPool'],
  [[service('', ''), POOL], 'waiting', 'has no address (`kubectl get'],
  [[allocated('', 'False', 'out_of_ips'), POOL], 'waiting', 'is used up'],
  [[allocated('10.0.4.9', 'True', 'satisfied')], 'waiting', 'has no CiliumL2AnnouncementPolicy'],
  [[allocated('10.0.4.9', 'True', 'satisfied'), policy(['eno1'])], 'waiting', 'CiliumL2AnnouncementPolicy has eno1'],
  [[allocated('10.0.4.9', 'True', 'satisfied'), policy([])], 'succeeded', '1 of 1'],
])("a dead LoadBalancer of Cilium's is reported with its cause (%#)", async (found, state, message) => {
  expect(await judge(ingress, found, WITH_CILIUM)).toMatchObject({ state, message: expect.stringContaining(message) });
});
