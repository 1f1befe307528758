/** The doctor's readings of objects, and the expiry of its probe, with the real API server and controllers. */
import { describe, expect, onTestFinished, test } from 'vitest';
import { wallClock } from '../../../src/base/system.ts';
import { diagnose } from '../../../src/health/diagnose.ts';
import { readObjects } from '../../../src/health/gather/objects.ts';
import { readSystemWorkloads } from '../../../src/health/gather/system-workloads.ts';
import { clientPod, openPolicy, ownerJob, serverPod, serverService } from '../../../src/health/pod-probe/manifests.ts';
import { ProbeObjects } from '../../../src/health/pod-probe/objects.ts';
import { RULES } from '../../../src/health/rules/all.ts';
import type { KubernetesSession, Manifest } from '../../../src/kubernetes/port.ts';
import { DEAD_API_SERVICE, DEAD_WEBHOOK } from '../../support/broken-objects.ts';
import { evidenceWith, kube } from '../../support/doctor-evidence.ts';
import { poll } from '../../support/poll.ts';
import { registerNode } from './node.ts';
import { sourceOf } from '../../support/kubernetes-source.ts';

const { signal } = new AbortController();
const PATIENCE = { interval: 500, timeout: 90_000 };
const system = (apiVersion: string, kind: string, name: string, spec: object): Manifest => ({
  apiVersion,
  kind,
  metadata: { name, namespace: 'kube-system' },
  spec,
});
const labels = { 'k8s-app': 'kube-dns' };
const containers = [{ name: 'dns', image: 'coredns', ports: [{ containerPort: 53, protocol: 'UDP' }] }];
const COREDNS = system('apps/v1', 'Deployment', 'coredns', {
  selector: { matchLabels: labels },
  template: { metadata: { labels }, spec: { containers } },
});
const dnsService = (selector: object, targetPort: number): Manifest =>
  system('v1', 'Service', 'kube-dns', { selector, ports: [{ port: 53, protocol: 'UDP', targetPort }] });

const FAULTS: readonly (readonly [string, readonly Manifest[], RegExp])[] = [
  ['permission-missing', [COREDNS], /^\S+:default may not list services[^\n]*$/],
  ['dns-service-broken', [dnsService({ app: 'typo' }, 53)], /app=typo matches no pod/],
  [
    'dns-policy-blocks',
    [COREDNS, system('networking.k8s.io/v1', 'NetworkPolicy', 'deny', { podSelector: {} })],
    /deny/,
  ],
  ['dns-service-broken', [COREDNS, dnsService(labels, 54)], /^its target port is 54/],
  ['pods-refused', [COREDNS, system('v1', 'ResourceQuota', 'none', { hard: { pods: 0 } })], /coredns.*quota: none/],
  ['webhook-down', [DEAD_WEBHOOK], /gone does not exist[^]*failed calling webhook/],
  ['api-service-down', [DEAD_API_SERVICE], /service\/gone in "kube-system" is not present/],
];

export function describeDoctor(session: KubernetesSession): void {
  const { objects } = session;

  describe('the doctor on kube-apiserver', () => {
    test('Kubernetes deletes all objects of a killed probe at its deadline', async () => {
      await registerNode(objects, 'probed');
      const probe = { name: 'ichor-probe-1', image: 'busybox' };
      const own = new ProbeObjects(objects, probe.name, signal);
      const pods = [serverPod(probe, 'probed', 0), clientPod(probe, 'probed', 0, { peers: [], serviceIp: '::1' })];
      for (const manifest of [ownerJob(probe), openPolicy(probe), serverService(probe), ...pods])
        await own.create(manifest);
      const place = { namespace: 'kube-system', name: probe.name };
      expect(await own.pods()).toHaveLength(2);

      await objects.merge({ ...place, apiVersion: 'batch/v1', plural: 'jobs' }, { spec: { activeDeadlineSeconds: 2 } });

      await expect.poll(() => own.pods(), PATIENCE).toEqual([]);
      await expect
        .poll(() => objects.get({ ...place, apiVersion: 'v1', plural: 'services' }), PATIENCE)
        .toBeUndefined();
    });

    test.each(FAULTS)('%s is quiet before its fault, and then names it', async (rule, manifests, evidence) => {
      await expect.poll(() => evidenceOf(session, rule), PATIENCE).toBe('');

      for (const manifest of manifests) {
        const plural = `${manifest.kind.toLowerCase().replace(/y$/, 'ie')}s`;
        const place = { apiVersion: manifest.apiVersion, plural, ...manifest.metadata };
        await objects.apply(place, manifest, { manager: 'test', force: true });
        const { metadata } = await poll(manifest.kind, () => objects.get(place));
        onTestFinished(() => objects.remove(place, metadata.uid));
      }

      await expect.poll(() => evidenceOf(session, rule), PATIENCE).toMatch(evidence);
    });
  });
}

async function evidenceOf(session: KubernetesSession, rule: string): Promise<string> {
  // There are no kubelets.
  const source = sourceOf(
    { ...session, kubeletHealthy: async () => {}, dialKubelet: async () => {} },
    { now: wallClock.now() },
  );
  const evidence = evidenceWith(kube(await readSystemWorkloads(source)), kube(await readObjects(source)));

  return diagnose(
    evidence,
    RULES.filter(({ id }) => id === rule),
  )
    .flatMap((cause) => cause.evidence)
    .join('\n');
}
