/** A manifest in the shape of Argo CD's in a real cluster, with all that Ichor adds to it. */
import { readFileSync } from 'node:fs';
import { resolve } from 'node:path';
import { describe, expect, test } from 'vitest';
import { recipesOf } from '../../../src/addons/recipes.ts';
import { listWorkloads, runningProducts } from '../../../src/kubernetes/addons/observe.ts';
import type { KubernetesSession } from '../../../src/kubernetes/port.ts';
import { loadSound, SOUND } from '../../support/cluster-file.ts';
import { poll } from '../../support/poll.ts';
import { installOn, observed } from './install.ts';
import { registerNode } from './node.ts';

const manifest = resolve('test/fixtures/manifests/argocd.yaml');

export function describeArgoCd(session: KubernetesSession | undefined): void {
  describe.skipIf(session === undefined)("a manifest in the shape of Argo CD's", () => {
    test('is taken with all that Ichor adds, runs, and waits for its first sync', async () => {
      if (session === undefined) return;

      await registerNode(session.objects, 'w-1');
      const repository =
        'repo: https://git.example/ops, credentials: { password: { env: TOKEN } }, labels: { tier: home }';
      const text = `${SOUND}gitops: { argocd: { manifests: ["${manifest}"], ${repository} } }\n`;
      const [recipe] = recipesOf(await loadSound({ 'cluster.yaml': text, [manifest]: '' }));
      if (recipe === undefined) throw new Error('the file has no GitOps tool');

      const readFile = async (path: string): Promise<string> => readFileSync(path, 'utf8');

      const outcome = await installOn(session, recipe, { readFile, secret: async () => 'secret' });
      expect(outcome).toEqual({ kind: 'applied', leftAlone: [], kept: [] });
      const left = await poll(
        'the pods of Argo CD',
        async () => {
          const { unready = [] } = (await observed(session.objects, 'gitops')) ?? {};
          return unready.length === 1 && unready;
        },
        { intervalMs: 500 },
      );
      expect(left).toEqual(['Application argocd/cluster: sync Unknown, health Unknown: no sync has finished yet']);
      expect(runningProducts(await listWorkloads(session.objects)).gitOpsTools).toMatchObject([
        {
          product: 'argocd',
          object: 'StatefulSet argocd/argocd-application-controller',
          isIchors: true,
          isReady: true,
        },
      ]);
    });
  });
}
