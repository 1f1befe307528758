/** What Ichor itself writes for kube-vip, put into a real cluster: it takes every field, and its controllers make the pods' DaemonSet known. */
import { describe, expect, test } from 'vitest';
import { recipesOf } from '../../../src/addons/recipes.ts';
import { readInventory } from '../../../src/kubernetes/addons/inventory.ts';
import { removeAddon } from '../../../src/kubernetes/addons/remove.ts';
import type { KubernetesSession } from '../../../src/kubernetes/port.ts';
import { loadSound, SOUND } from '../../support/cluster-file.ts';
import { installOn } from './install.ts';

export function describeKubeVip(session: KubernetesSession | undefined): void {
  describe.skipIf(session === undefined)('kube-vip in a real cluster', () => {
    test('is taken as it is written, and goes without a trace', async () => {
      if (session === undefined) throw new Error('there is no cluster');

      const cluster = await loadSound(`${SOUND}features: { kube-vip: { install: true, link: eth1 } }\n`);
      const recipe = recipesOf(cluster).find(({ name }) => name === 'kube-vip');
      if (recipe === undefined) throw new Error('the file has no kube-vip');

      const place = { apiVersion: 'apps/v1', plural: 'daemonsets', namespace: 'kube-system', name: 'kube-vip-ds' };

      expect(await installOn(session, recipe)).toMatchObject({ kind: 'applied', leftAlone: [] });
      const live = await session.objects.get(place);
      expect(live?.['spec']).toMatchObject({
        template: {
          spec: {
            hostNetwork: true,
            serviceAccountName: 'kube-vip',
            containers: [{ args: ['manager', '--prometheusHTTPServer='] }],
          },
        },
      });
      expect((await readInventory(session.objects, 'kube-vip'))?.objects).toHaveLength(4);

      const { signal } = new AbortController();
      expect(await removeAddon(session.objects, 'kube-vip', signal)).toEqual({ kind: 'removed', kept: [] });
      expect(await session.objects.get(place)).toBeUndefined();
    });
  });
}
