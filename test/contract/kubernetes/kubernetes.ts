/** Rules for every implementation of the Kubernetes port. The server answers fixed objects, trimmed from a real 1.36 cluster. */
import { describe, expect, test } from 'vitest';
import type { KubernetesSession } from '../../../src/kubernetes/port.ts';
import type { KubernetesReply } from '../../../src/kubernetes/transport.ts';

/** By path, or by method and path: `POST /api/v1/…`. */
export type Replies = ReadonlyMap<
  string,
  KubernetesReply | ((body: string) => KubernetesReply | Promise<KubernetesReply>)
>;

export interface KubernetesUnderTest {
  /** A session to a server with these answers; it never answers other requests. */
  session(replies: Replies): Promise<KubernetesSession>;
}

const ok = (body: unknown): KubernetesReply => ({
  status: 200,
  body: typeof body === 'string' ? body : JSON.stringify(body),
});

const node = {
  metadata: { name: 'cp-1', labels: { 'node-role.kubernetes.io/control-plane': '' } },
  spec: { unschedulable: true, taints: [{ key: 'node-role.kubernetes.io/control-plane', effect: 'NoSchedule' }] },
  status: {
    addresses: [
      { type: 'InternalIP', address: '10.0.4.101' },
      { type: 'Hostname', address: 'cp-1' },
    ],
    nodeInfo: { kubeletVersion: 'v1.36.3', bootID: '6f0b8e0e' },
    conditions: [
      {
        type: 'Ready',
        status: 'False',
        reason: 'KubeletNotReady',
        message: 'container runtime network not ready: NetworkReady=false reason:NetworkPluginNotReady',
      },
    ],
  },
};

export function describeKubernetes(name: string, kubernetes: KubernetesUnderTest): void {
  describe(`Kubernetes port: ${name}`, () => {
    test('version and readiness', async () => {
      const session = await kubernetes.session(
        new Map([
          ['/version', ok({ major: '1', gitVersion: 'v1.36.3' })],
          ['/readyz', ok('ok')],
        ]),
      );

      expect(await session.version()).toBe('v1.36.3');
      await expect(session.ready()).resolves.toBeUndefined();
      session.close();
    });

    test('nodes with addresses, conditions and taints', async () => {
      const session = await kubernetes.session(
        new Map([['/api/v1/nodes', ok({ kind: 'NodeList', items: [node, { metadata: { name: 'bare' } }] })]]),
      );

      const [first, bare] = await session.nodes();

      expect(first).toMatchObject({
        name: 'cp-1',
        internalIps: ['10.0.4.101'],
        kubeletVersion: 'v1.36.3',
        bootId: '6f0b8e0e',
        unschedulable: true,
        taints: [{ effect: 'NoSchedule' }],
        conditions: [{ type: 'Ready', status: 'False', reason: 'KubeletNotReady' }],
      });
      expect(bare).toMatchObject({ name: 'bare', internalIps: [], conditions: [], unschedulable: false });
      session.close();
    });

    test('pods, deployments and daemon sets of a selector', async () => {
      const selector = `labelSelector=${encodeURIComponent('k8s-app in (a,b)')}`;
      const session = await kubernetes.session(
        new Map([
          [
            `/api/v1/namespaces/kube-system/pods?${selector}`,
            ok({
              items: [
                {
                  metadata: { name: 'p', labels: { 'k8s-app': 'a' } },
                  spec: { nodeName: 'cp-1' },
                  status: { phase: 'Running', hostIP: '10.0.4.101', conditions: [{ type: 'Ready', status: 'True' }] },
                },
              ],
            }),
          ],
          [
            `/apis/apps/v1/namespaces/kube-system/deployments?${selector}`,
            ok({ items: [{ metadata: { name: 'coredns' }, spec: { replicas: 2 }, status: {} }] }),
          ],
          [
            '/apis/apps/v1/namespaces/kube-system/daemonsets',
            ok({
              kind: 'DaemonSetList',
              items: [{ metadata: { name: 'kube-proxy' }, status: { desiredNumberScheduled: 3, numberReady: 2 } }],
            }),
          ],
        ]),
      );
      const query = { namespace: 'kube-system', labelSelector: 'k8s-app in (a,b)' };

      expect(await session.pods(query)).toMatchObject([
        { name: 'p', nodeName: 'cp-1', hostIp: '10.0.4.101', phase: 'Running', labels: { 'k8s-app': 'a' } },
      ]);
      expect(await session.deployments(query)).toEqual([{ name: 'coredns', labels: {}, desired: 2, ready: 0 }]);
      expect(await session.daemonSets({ namespace: 'kube-system' })).toMatchObject([
        { name: 'kube-proxy', desired: 3, ready: 2 },
      ]);
      session.close();
    });

    test('what nodes offer to pods, runtime classes and storage classes', async () => {
      const session = await kubernetes.session(
        new Map([
          ['/api/v1/nodes', ok({ items: [{ ...node, status: { allocatable: { cpu: '4', 'amd.com/gpu': '1' } } }] })],
          [
            '/apis/node.k8s.io/v1/runtimeclasses',
            ok({
              items: [{ metadata: { name: 'kata' }, handler: 'kata', overhead: { podFixed: { memory: '130Mi' } } }],
            }),
          ],
          [
            '/apis/storage.k8s.io/v1/storageclasses',
            ok({ items: [{ metadata: { name: 'local-path' }, provisioner: 'rancher.io/local-path' }] }),
          ],
        ]),
      );

      expect((await session.nodes())[0]?.allocatable).toEqual({ cpu: '4', 'amd.com/gpu': '1' });
      expect(await session.runtimeClasses()).toEqual([{ name: 'kata', handler: 'kata' }]);
      expect(await session.storageClasses()).toEqual([{ name: 'local-path', provisioner: 'rancher.io/local-path' }]);
      session.close();
    });

    test('a config map, or that there is none', async () => {
      const head = { apiVersion: 'v1', kind: 'ConfigMap', metadata: { name: 'local-path-config' } };
      const absent = { status: 404, body: '{"kind":"Status","message":"configmaps \\"other\\" not found"}' };
      const session = await kubernetes.session(
        new Map([
          [
            '/api/v1/namespaces/local-path-storage/configmaps/local-path-config',
            ok({ ...head, data: { 'config.json': '{}' } }),
          ],
          ['/api/v1/namespaces/local-path-storage/configmaps/other', absent],
        ]),
      );
      const namespace = 'local-path-storage';

      expect(await session.configMap({ namespace, name: 'local-path-config' })).toEqual({
        data: { 'config.json': '{}' },
      });
      expect(await session.configMap({ namespace, name: 'other' })).toBeUndefined();
      session.close();
    });

    test('events of nodes and of one reason, by recorders of the old kind and of the new', async () => {
      const fields = encodeURIComponent('involvedObject.kind=Node,reason=EvictionThresholdMet');
      const common = {
        metadata: { name: 'w-1.1' },
        involvedObject: { kind: 'Node', name: 'w-1' },
        reason: 'EvictionThresholdMet',
        message: 'm',
      };
      const old = { ...common, source: { host: 'w-1' }, count: 3, lastTimestamp: '2026-01-01T00:00:10Z' };
      const series = { count: 4, lastObservedTime: '2026-01-01T00:00:20.000000Z' };
      const session = await kubernetes.session(
        new Map([
          [
            `/api/v1/events?fieldSelector=${fields}`,
            ok({ items: [old, { ...common, lastTimestamp: null, reportingInstance: 'w-1', series }] }),
          ],
        ]),
      );

      const events = await session.events({ kind: 'Node', reason: 'EvictionThresholdMet' });

      expect(events).toEqual([
        {
          reason: 'EvictionThresholdMet',
          message: 'm',
          object: common.involvedObject,
          nodeName: 'w-1',
          count: 3,
          at: old.lastTimestamp,
        },
        {
          reason: 'EvictionThresholdMet',
          message: 'm',
          object: common.involvedObject,
          nodeName: 'w-1',
          count: 4,
          at: series.lastObservedTime,
        },
      ]);
      session.close();
    });

    test('Longhorn’s nodes with their disks; none where Longhorn is not', async () => {
      const path = '/apis/longhorn.io/v1beta2/nodes';
      const conditions = [{ type: 'Ready', status: 'False', reason: 'KubernetesNodePressure', message: 'm' }];
      const diskStatus = { 'default-disk-1': { diskPath: '/var/mnt/longhorn', conditions } };
      const session = await kubernetes.session(
        new Map([[path, ok({ items: [{ metadata: { name: 'w-1' }, status: { conditions, diskStatus } }] })]]),
      );
      const without = await kubernetes.session(
        new Map([
          [path, { status: 404, body: '404 page not found' }],
          ['/apis', ok({ groups: [] })],
        ]),
      );

      expect(await session.longhornNodes()).toEqual([
        { name: 'w-1', conditions, disks: [{ path: '/var/mnt/longhorn', conditions }] },
      ]);
      expect(await without.longhornNodes()).toEqual([]);

      session.close();
      without.close();
    });

    test('who wrote which label, annotation and the taints of a Node last', async () => {
      const entry = (manager: string, time: string, fieldsV1: unknown): unknown => ({ manager, time, fieldsV1 });
      const managedFields = [
        entry('kubectl-label', '2026-03-02T08:00:00Z', { 'f:metadata': { 'f:labels': { 'f:tier': {} } } }),
        entry('machined', '2026-03-01T08:00:00Z', {
          'f:metadata': { 'f:annotations': { '.': {}, 'f:a/b': {} }, 'f:labels': { 'f:tier': {}, 'f:zone': {} } },
          'f:spec': { 'f:taints': {} },
        }),
      ];
      const body = ok({ items: [{ ...node, metadata: { ...node.metadata, managedFields } }] });
      const session = await kubernetes.session(new Map([['/api/v1/nodes', body]]));

      const machined = { manager: 'machined', at: Date.UTC(2026, 2, 1, 8) };
      expect((await session.nodes())[0]?.writers).toEqual({
        'labels/tier': { manager: 'kubectl-label', at: Date.UTC(2026, 2, 2, 8) },
        'labels/zone': machined,
        'annotations/a/b': machined,
        taints: machined,
      });
      session.close();
    });

    test('when the cluster was born is when `kube-system` was made', async () => {
      const metadata = { name: 'kube-system', creationTimestamp: '2026-03-01T10:00:05Z' };
      const made = { apiVersion: 'v1', kind: 'Namespace', metadata };
      const session = await kubernetes.session(new Map([['/api/v1/namespaces/kube-system', ok(made)]]));

      expect(await session.bornAt()).toBe(Date.UTC(2026, 2, 1, 10, 0, 5));
      session.close();
    });

    test('a Lease is made, renewed for the version that was read, and removed', async () => {
      const leases = '/apis/coordination.k8s.io/v1/namespaces/kube-system/leases';
      const place = { namespace: 'kube-system', name: 'ichor' };
      const sent: unknown[] = [];
      const take = (version: string) => (body: string) => {
        const lease = JSON.parse(body);
        sent.push(lease);
        return { status: 201, body: JSON.stringify({ ...lease, metadata: { ...place, resourceVersion: version } }) };
      };
      const session = await kubernetes.session(
        new Map<string, KubernetesReply | ((body: string) => KubernetesReply)>([
          [`${leases}/ichor`, { status: 404, body: '{}' }],
          [`POST ${leases}`, take('7')],
          [`PUT ${leases}/ichor`, take('8')],
          [`DELETE ${leases}/ichor`, take('9')],
        ]),
      );
      const at = Date.UTC(2026, 0, 1);
      const terms = { holder: 'one', durationMs: 30_000, acquiredAt: at, renewedAt: at, transitions: 0 };

      const absent = await session.lease(place);
      const made = await session.writeLease({ place, before: absent, terms });
      const renewed = await session.writeLease({ place, before: made, terms: { ...terms, renewedAt: at + 1_500 } });
      await session.deleteLease(place, renewed ?? raise());

      const spec = {
        holderIdentity: 'one',
        leaseDurationSeconds: 30,
        acquireTime: '2026-01-01T00:00:00.000000Z',
        renewTime: '2026-01-01T00:00:00.000000Z',
        leaseTransitions: 0,
      };
      const head = { apiVersion: 'coordination.k8s.io/v1', kind: 'Lease' };
      expect([absent, made]).toEqual([undefined, { ...terms, resourceVersion: '7' }]);
      expect(sent).toEqual([
        { ...head, metadata: place, spec },
        {
          ...head,
          metadata: { ...place, resourceVersion: '7' },
          spec: { ...spec, renewTime: '2026-01-01T00:00:01.500000Z' },
        },
        { kind: 'DeleteOptions', apiVersion: 'v1', preconditions: { resourceVersion: '8' } },
      ]);
      session.close();
    });

    test.each([404, 409])('a Lease that was changed meanwhile (%i) is left to its new owner', async (status) => {
      const path = '/apis/coordination.k8s.io/v1/namespaces/kube-system/leases/ichor';
      const place = { namespace: 'kube-system', name: 'ichor' };
      const reply = { status, body: '{"message":"the object has been modified"}' };
      const session = await kubernetes.session(
        new Map([
          [`PUT ${path}`, reply],
          [`DELETE ${path}`, reply],
        ]),
      );
      const terms = { holder: 'one', durationMs: 30_000, acquiredAt: 0, renewedAt: 0, transitions: 0 };
      const before = { ...terms, resourceVersion: '7' };

      expect(await session.writeLease({ place, before, terms })).toBeUndefined();
      await expect(session.deleteLease(place, before)).resolves.toBeUndefined();
      session.close();
    });

    test.each([
      [401, 'permission-denied'],
      [403, 'permission-denied'],
      [404, 'not-found'],
      [409, 'world-moved'],
      [429, 'unreachable'],
      [500, 'unreachable'],
      [503, 'unreachable'],
    ])("status %d is %s, with the server's own words", async (status, code) => {
      const body = JSON.stringify({ kind: 'Status', message: 'etcdserver: no leader' });
      const session = await kubernetes.session(
        new Map([
          ['/api/v1/nodes', { status, body }],
          ['/apis', { status, body }],
        ]),
      );

      await expect(session.nodes()).rejects.toMatchObject({
        code,
        message: expect.stringContaining('etcdserver: no leader'),
      });
      session.close();
    });

    test('a server that is not ready says which check fails', async () => {
      const session = await kubernetes.session(
        new Map([
          ['/readyz', { status: 500, body: '[+]ping ok\n[-]etcd failed: reason withheld\nreadyz check failed' }],
        ]),
      );

      await expect(session.ready()).rejects.toMatchObject({
        code: 'unreachable',
        message: expect.stringContaining('[-]etcd failed'),
      });
      session.close();
    });

    test("a server that never answers ends at the deadline, and at the caller's stop", async () => {
      const session = await kubernetes.session(new Map());
      const stop = new AbortController();

      await expect(session.version({ timeoutMs: 30 })).rejects.toMatchObject({ code: 'deadline' });
      const stopped = session.version({ signal: stop.signal });
      stop.abort();
      await expect(stopped).rejects.toMatchObject({ code: 'interrupted' });
      session.close();
    });
  });
}

function raise(): never {
  throw new Error('there is no Lease');
}
