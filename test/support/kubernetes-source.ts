/** Lets the readers of health evidence read fixed objects, or a real API server. */
import { expect } from 'vitest';
import type { KubernetesSource } from '../../src/health/gather/kubernetes.ts';
import { createLists } from '../../src/health/gather/lists.ts';
import { UnreadLog } from '../../src/health/gather/unread-log.ts';
import type { KubernetesSession, LiveObject } from '../../src/kubernetes/port.ts';
import { NOW } from './doctor-evidence.ts';
import { EMPTY_KUBERNETES } from './empty-kubernetes.ts';

/** A session that lists these objects, by their plural. It fills in the fields that every object has. */
export function sessionListing(lists: Readonly<Record<string, readonly object[]>>): KubernetesSession {
  const list: KubernetesSession['objects']['list'] = async ({ apiVersion, plural }) =>
    (lists[plural] ?? []).map(
      (object) => ({ apiVersion, kind: 'Object', metadata: { name: 'one' }, ...object }) as LiveObject,
    );

  return { ...EMPTY_KUBERNETES, objects: { ...EMPTY_KUBERNETES.objects, list } };
}

/** A failed read fails the test. */
export function sourceOf(session: KubernetesSession, more: Partial<KubernetesSource> = {}): KubernetesSource {
  const { signal } = new AbortController();
  const log = new UnreadLog(signal);
  log.note = (line) => expect.fail(line);

  return { session, signal, now: NOW, log, ...createLists(session.objects, {}), podLog: async () => [], ...more };
}
