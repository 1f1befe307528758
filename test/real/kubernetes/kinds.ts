/** Objects that Ichor writes for Calico and Flux, taken by definitions of their kinds: a field that those do not have is refused. */
import { execFileSync } from 'node:child_process';
import { readFileSync } from 'node:fs';
import { describe, expect, test } from 'vitest';
import { recipesOf } from '../../../src/addons/recipes.ts';
import { listWorkloads, runningProducts } from '../../../src/kubernetes/addons/observe.ts';
import { removeAddon } from '../../../src/kubernetes/addons/remove.ts';
import type { KubernetesSession } from '../../../src/kubernetes/port.ts';
import { loadSound, spoiled } from '../../support/cluster-file.ts';
import { installOn } from './install.ts';

/** `flux` is Flux' own command line. */
export function describeKinds(session: KubernetesSession | undefined, flux: string | undefined): void {
  describe.skipIf(session === undefined)('definitions', () => {
    if (session === undefined) return;

    const { signal } = new AbortController();
    const install = async (text: string, manifest: string): Promise<unknown> => {
      const [recipe] = recipesOf(await loadSound({ 'cluster.yaml': text, 'install.yaml': '' }));
      if (recipe === undefined) throw new Error('the file names nothing to install');
      const sources = { readFile: async () => manifest, secret: async () => 'secret' };
      return installOn(session, { ...recipe, name: 'kinds' }, sources);
    };

    test("in the shape of Calico's take what Ichor writes", async () => {
      const text = spoiled(['  vip:', '  cni: { calico: { manifests: [install.yaml] } }\n  vip:']);

      const manifest = readFileSync('test/fixtures/manifests/calico.yaml', 'utf8');
      const place = { apiVersion: 'operator.tigera.io/v1', plural: 'installations', name: 'default' };
      const ipPools = [{ cidr: '10.244.0.0/16', encapsulation: 'VXLAN', blockSize: 26 }];
      const filled = {
        apiVersion: place.apiVersion,
        kind: 'Installation',
        metadata: { name: 'default' },
        spec: { calicoNetwork: { ipPools } },
      };

      const outcome = await install(text, manifest);
      await session.objects.apply(place, filled, { manager: 'operator', force: true });

      expect(outcome).toMatchObject({ kind: 'applied', leftAlone: [] });
      expect(await install(text, manifest)).toMatchObject({ kind: 'applied', leftAlone: [] });
      expect(await removeAddon(session.objects, 'kinds', signal)).toMatchObject({ kind: 'removed' });
    });

    test.skipIf(flux === undefined)("in Flux' own manifest take what Ichor writes", async () => {
      const repository =
        'repo: https://git.example/ops, credentials: { username: me, password: { env: TOKEN } }, ageKey: { env: AGE }';
      const text = spoiled(['nodes:', `gitops: { flux: { manifests: [install.yaml], ${repository} } }\nnodes:`]);
      const manifest = execFileSync(flux ?? '', ['install', '--export'], { encoding: 'utf8', maxBuffer: 2 ** 24 });

      expect(await install(text, manifest)).toMatchObject({ kind: 'applied', leftAlone: [] });
      expect(runningProducts(await listWorkloads(session.objects)).gitOpsTools).toContainEqual(
        expect.objectContaining({ product: 'flux', object: 'Deployment flux-system/kustomize-controller' }),
      );
      expect(await removeAddon(session.objects, 'kinds', signal)).toMatchObject({ kind: 'removed' });
    });
  });
}
