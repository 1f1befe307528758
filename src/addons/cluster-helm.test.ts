import { expect, test } from 'vitest';
import { EMPTY_KUBERNETES } from '../../test/support/empty-kubernetes.ts';
import { createManualClock } from '../../test/support/manual-clock.ts';
import type { LiveObject, ObjectServer } from '../kubernetes/port.ts';
import { createClusterHelm } from './cluster-helm.ts';

test.each([
  ['the command is ended', /aborted/],
  ['the pod never starts', /could not render the chart cilium: Ichor waited 15 ?m.* for /],
])('the values of a chart do not stay in the cluster when %s', async (ending, error) => {
  const present = new Map<string, LiveObject>();
  const objects: ObjectServer = {
    ...EMPTY_KUBERNETES.objects,
    kinds: async () => [
      { kind: 'Secret', plural: 'secrets', isNamespaced: true },
      { kind: 'Pod', plural: 'pods', isNamespaced: true },
    ],
    get: async ({ plural }) => present.get(plural),
    list: async ({ plural }, options) => {
      options?.signal?.throwIfAborted();
      return [present.get(plural)].filter((object) => object !== undefined);
    },
    async apply({ plural }, object) {
      const live = { ...object, metadata: { ...object.metadata, uid: plural, resourceVersion: '1' } };
      present.set(plural, live);
      return { kind: 'applied', object: live };
    },
    remove: async ({ plural }) => void present.delete(plural),
  };
  const clock = createManualClock();
  const person = new AbortController();
  const helm = createClusterHelm({ session: { ...EMPTY_KUBERNETES, objects }, clock, image: 'helm' });
  const order = {
    kind: 'chart' as const,
    chart: 'cilium',
    release: 'cilium',
    namespace: 'kube-system',
    kubernetes: 'v1.36.3',
    apiVersions: [],
    values: { password: 'x' },
  };

  const rendered = helm.render(order, person.signal).catch(String);
  await clock.advance(5_000);
  const during = [...present.keys()];
  if (ending === 'the command is ended') person.abort();
  else await clock.advance(15 * 60_000);

  expect(await rendered).toMatch(error);
  expect(during).toEqual(['secrets', 'pods']);
  expect([...present.keys()]).toEqual([]);
  expect(clock.pending()).toBe(0);
});
