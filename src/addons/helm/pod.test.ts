import { expect, test } from 'vitest';
import { EMPTY_KUBERNETES } from '../../../test/support/empty-kubernetes.ts';
import { createManualClock } from '../../../test/support/manual-clock.ts';
import type { LiveObject, ObjectServer } from '../../kubernetes/port.ts';
import { createPodHelm } from './pod.ts';

const PROXY = 'http://me:canary@proxy.example';

test.each([
  ['the command is ended', /aborted/],
  ['the pod never starts', /helm upgrade of the chart cilium failed: Ichor waited 15 ?m.* for /],
])("the Helm pod's values and permissions are removed from the cluster when %s", async (ending, error) => {
  const present = new Map<string, LiveObject>();
  const objects: ObjectServer = {
    ...EMPTY_KUBERNETES.objects,
    kinds: async () =>
      ['Job', 'ServiceAccount', 'Secret', 'ClusterRoleBinding', 'Pod'].map((kind) => ({
        kind,
        plural: `${kind.toLowerCase()}s`,
        isNamespaced: true,
      })),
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
  const helm = createPodHelm({
    clock,
    image: 'helm',
    egressTo: () => ({ proxyVariables: { https_proxy: PROXY }, certificates: ['CA'] }),
  });
  const order = {
    kind: 'chart' as const,
    chart: 'cilium',
    release: 'cilium',
    namespace: 'kube-system',
    values: { password: 'x' },
  };

  const rendered = helm({ args: ['upgrade'], source: order }, { ...EMPTY_KUBERNETES, objects }, person.signal).catch(
    String,
  );
  await clock.advance(5_000);
  const during = [...present.keys()];
  expect(present.get('secrets')).toMatchObject({ data: { https_proxy: btoa(PROXY), 'site-ca.pem': btoa('CA') } });
  expect(JSON.stringify(present.get('pods'))).toMatch(/SSL_CERT_DIR.*"key":"https_proxy"/);
  expect(JSON.stringify(present.get('pods'))).not.toContain('canary');

  if (ending === 'the command is ended') person.abort();
  else await clock.advance(15 * 60_000);

  expect(await rendered).toMatch(error);
  expect(during).toEqual(['jobs', 'serviceaccounts', 'secrets', 'clusterrolebindings', 'pods']);
  expect([...present.keys()]).toEqual([]);
  expect(clock.pending()).toBe(0);
});
