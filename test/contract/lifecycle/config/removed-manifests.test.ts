/** Parts that Talos has put into the cluster are switched off or on. */
import { expect, test } from 'vitest';
import { operatorWorld } from '../../../support/example-world.ts';
import { edited, FILE, patched, rulesOf } from '../../../support/edited-cluster.ts';

test('CoreDNS that is switched off is said to stay', async () => {
  const run = await edited(patched('{ cluster: { coreDNS: { disabled: true } } }'), { confirmed: ['sync:manifests'] });

  expect(await rulesOf(run)).toContain('manifest-stays');
});

test('a new inline manifest needs no confirmation; taken out of the file it is a difference, and its objects are said to stay', async () => {
  const contents = '{ apiVersion: v1, kind: ConfigMap, metadata: { name: x, namespace: default } }';
  const text = patched(`{ cluster: { inlineManifests: [{ name: x, contents: "${contents}" }] } }`);
  const first = await edited(text);
  expect(await first.apply()).toMatchObject({ exit: 0 });

  const place = { apiVersion: 'v1', plural: 'configmaps', namespace: 'default', name: 'x' };
  expect(await first.withKubernetes(({ objects }) => objects.get(place))).toBeDefined();
  const confirmed = await operatorWorld({ text: FILE }, { inside: first, confirmed: ['sync:manifests'] });

  const result = await (await operatorWorld({ text: FILE }, { inside: first })).apply();

  expect(result).toMatchObject({ exit: 2, hint: expect.stringContaining('--confirm sync:manifests') });
  expect(result.plan?.differences[0]?.differences).toMatchObject([{ change: 'removed', from: 'x' }]);
  expect(await rulesOf(confirmed)).toContain('manifest-stays');
  expect(await confirmed.apply()).toMatchObject({ exit: 0, plan: { differences: [] } });
});

test.each(['v1.12.11', 'v1.14.1'])('%s: Cilium gives the services back only when kube-proxy runs', async (talos) => {
  const file = (more: string): string =>
    FILE.replace('network: {', `network: { cni: cilium, ${more}`).replace('v1.12.11', talos);
  const first = await operatorWorld({ text: file('kubeProxy: false,') });
  expect(await first.apply()).toMatchObject({ exit: 0 });

  const held = await (await operatorWorld({ text: file('') }, { inside: first })).apply();
  const done = await (
    await operatorWorld({ text: file('') }, { inside: first, confirmed: ['sync:manifests'] })
  ).apply();
  const off = await operatorWorld(
    { text: file('kubeProxy: false,') },
    { inside: first, confirmed: ['sync:manifests'] },
  );
  const ids = done.outcomes.map(({ step }) => step.id);

  expect(held.outcomes).toEqual([]);
  expect(done.exit, done.message).toBe(0);
  expect(ids.filter((id) => /^(sync|install)/.test(id))).toEqual(['sync-manifests', 'install-addon/cni']);
  expect(await rulesOf(off)).toContain('manifest-stays');
});
