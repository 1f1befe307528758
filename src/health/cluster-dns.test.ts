import { expect, test } from 'vitest';
import { evidenceWith, kube } from '../../test/support/doctor-evidence.ts';
import { smallCluster } from '../../test/support/small-cluster.ts';
import type { KubernetesSession } from '../kubernetes/port.ts';
import { coreDns } from './conditions/coredns.ts';
import { diagnose } from './diagnose.ts';
import { readSystemWorkloads } from './gather/system-workloads.ts';
import { sourceOf, sessionListing } from '../../test/support/kubernetes-source.ts';

const dns = { addresses: ['10.96.0.53'], serviceRanges: ['10.96.0.0/12'], isOfTalos: false };
const { signal } = new AbortController();

const server = (namespace: string, name: string, readyReplicas: number) => ({
  kind: 'Deployment',
  metadata: { namespace, name },
  spec: { replicas: 1, template: { metadata: { labels: { app: name } } } },
  status: { readyReplicas },
});

/** A resolver of another name, beside a CoreDNS that pods do not ask. */
function sessionWith(clusterIP: string, ready: number, readyCoreDns: number): KubernetesSession {
  const lists: Record<string, readonly object[]> = {
    deployments: [server('net', 'unbound', ready), server('kube-system', 'coredns', readyCoreDns)],
    services: [{ metadata: { namespace: 'net', name: 'resolver' }, spec: { clusterIP, selector: { app: 'unbound' } } }],
  };
  return {
    ...sessionListing(lists),
    deployments: async () => [{ name: 'coredns', labels: {}, desired: 1, ready: readyCoreDns }],
  };
}

test.each([
  ['works', sessionWith('10.96.0.53', 1, 0), 'skipped', []],
  ['has no ready pod', sessionWith('10.96.0.53', 0, 1), 'skipped', ['net/unbound has no ready pod']],
  [
    'has another address',
    sessionWith('10.96.0.54', 1, 1),
    'waiting',
    [expect.stringContaining('Service at 10.96.0.53')],
  ],
])("the cluster's DNS is the Service at `clusterDNS`: one that %s", async (...[, session, state, evidence]) => {
  const kubernetes = { kind: 'open', session } as const;
  const verdict = await coreDns.check({
    cluster: smallCluster({ controlPlanes: 1 }),
    nodes: [],
    images: new Map(),
    kubernetes,
    dns,
    signal,
  });
  const read = await readSystemWorkloads(sourceOf(session), dns);

  expect(verdict.state).toBe(state);
  expect(diagnose(evidenceWith(kube(read))).flatMap((cause) => cause.evidence)).toEqual(evidence);
});
