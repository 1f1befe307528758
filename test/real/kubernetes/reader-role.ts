/** The ClusterRole of the access guide, judged by the real API server's RBAC. */
import { expect, test } from 'vitest';
import { isNotPermitted } from '../../../src/base/not-permitted.ts';
import { wallClock } from '../../../src/base/system.ts';
import { readObjects } from '../../../src/health/gather/objects.ts';
import { readSystemWorkloads } from '../../../src/health/gather/system-workloads.ts';
import { UnreadLog } from '../../../src/health/gather/unread-log.ts';
import { createSocketKubernetesConnector } from '../../../src/kubernetes/sockets.ts';
import { sourceOf } from '../../support/kubernetes-source.ts';
import { poll } from '../../support/poll.ts';
import { grantReaderRole, READER_GROUP } from '../../support/reader-access.ts';
import type { RealKubernetes } from '../../support/real-kubernetes.ts';

export function describeReaderRole(kubernetes: RealKubernetes): void {
  test("the guide's role lets the doctor read objects, and reaches no Secret and no kubelet", async () => {
    using admin = kubernetes.session();
    await grantReaderRole(admin.objects);
    const headers = { 'impersonate-user': 'kim', 'impersonate-group': READER_GROUP };
    const connector = createSocketKubernetesConnector({
      clock: wallClock,
      dialer: { dial: (host, port) => ({ host, port }) },
    });
    using reader = connector.connect(admin.target, { ...kubernetes.credentials, headers, isLimited: true });
    await poll('the binding to take effect', () => reader.nodes().then(Boolean, () => false));

    const log = new UnreadLog(new AbortController().signal);
    const source = sourceOf(reader, { log });
    await Promise.all([readObjects(source), readSystemWorkloads(source, undefined)]);

    const { unread, unreadFacts = {} } = log.evidence;
    expect(unread).toEqual([]);
    expect(Object.values(unreadFacts).filter((why) => !isNotPermitted(why))).toEqual([]);
    expect(['refusals', 'endedRefusals', 'denials', 'kubeletErrors']).toEqual(
      expect.arrayContaining(Object.keys(unreadFacts)),
    );
    await expect(reader.objects.list({ apiVersion: 'v1', plural: 'secrets' })).rejects.toThrow('not permitted');
    await expect(reader.kubeletHealthy('any')).rejects.toThrow('not permitted');
  });
}
