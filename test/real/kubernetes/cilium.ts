/** A chart in the shape of Cilium's in a real cluster: with the values that Ichor sets for Talos, and as a GitOps repository holds it. */
import { execFileSync } from 'node:child_process';
import { mkdirSync, mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join, resolve } from 'node:path';
import { afterAll, beforeAll, describe, expect, test } from 'vitest';
import type { GitFiles } from '../../../src/addons/git/held-chart.ts';
import { fetchRepository } from '../../../src/addons/git/repository.ts';
import type { Recipe } from '../../../src/addons/recipe.ts';
import { recipeFromGit, recipesOf } from '../../../src/addons/recipes.ts';
import { objectText } from '../../../src/kubernetes/addons/manifests.ts';
import { networkAgents } from '../../../src/kubernetes/addons/observe.ts';
import type { KubernetesSession, LiveObject } from '../../../src/kubernetes/port.ts';
import { createCniReader } from '../../../src/observe/observer/cni-in-git.ts';
import type { RepositoryWants } from '../../../src/spec/gitops.ts';
import type { Cluster } from '../../../src/spec/model.ts';
import { loadSound, spoiled } from '../../support/cluster-file.ts';
import { poll } from '../../support/poll.ts';
import { publishCharts, type ChartRepository, type HelmProgram } from './helm-program.ts';
import { installOn, liveAddon, observed, removeFrom } from './install.ts';
import { registerNode } from './node.ts';

export interface CiliumParts {
  readonly session: KubernetesSession;
  readonly helm: HelmProgram;
}

const { signal } = new AbortController();
const VERSION = '1.20.5';
const DONE = { kind: 'applied', leftAlone: [], kept: [] };

export function describeCilium(parts: CiliumParts | undefined): void {
  describe.skipIf(parts === undefined)("a chart in the shape of Cilium's", () => {
    if (parts === undefined) return;

    const { session, helm } = parts;
    const chart = resolve('test/fixtures/charts/cilium');
    const sources = { helm: helm.helm };
    const folder = mkdtempSync(join(tmpdir(), 'ichor-ops-'));
    let published: ChartRepository;
    beforeAll(async () => {
      published = await publishCharts(helm, [chart]);
      for (const name of ['w-1', 'w-2']) await registerNode(session.objects, name);
    });
    afterAll(async () => {
      await published.close();
      rmSync(folder, { recursive: true });
    });

    test('is taken with the values for Talos, runs on every node, and stays as it is when it is applied again', async () => {
      const cluster = await loadSound(spoiled(['  vip:', '  kubeProxy: false\n  cni: cilium\n  vip:']));
      const wanted = fromRepository(recipeOf(cluster), published.url);

      expect(await installOn(session, wanted, sources)).toEqual(DONE);
      const first = await versionsOf(session);
      expect(await installOn(session, wanted, sources)).toEqual(DONE);
      expect(await versionsOf(session)).toEqual(first);

      await untilReady(session);

      const agent = await agentOf(session);
      const text = JSON.stringify(agent['spec']);
      expect(text).not.toContain('SYS_MODULE');
      expect(text).not.toContain('"name":"mount-cgroup"');
      expect(text).toContain('{"name":"KUBERNETES_SERVICE_HOST","value":"localhost"}');
      expect(text).toContain('{"name":"KUBERNETES_SERVICE_PORT","value":"7445"}');
    });

    test('is installed as Git holds it, and Helm, as Flux runs it, takes it over without a restart of the agents', async () => {
      await removeFrom(session, 'cni', sources);
      const wants = `cni: { cilium: { version: "1.0.0", values: { cluster: { name: file } } } }`;
      const text = spoiled(['  vip:', `  kubeProxy: false\n  ${wants}\n  vip:`]);
      const cluster = await loadSound(`${text}gitops: { flux: { repo: "https://git.example/ops" } }\n`);
      const own = recipeOf(cluster);
      const values = { ...(own.source.kind === 'chart' ? own.source.values : {}), cluster: { name: 'git', id: 7 } };
      commit(folder, published.url, values);

      const readRepository = ({ revision = 'HEAD' }: RepositoryWants): Promise<GitFiles> =>
        fetchRepository({ repo: `file://${folder}`, revision, env: process.env }, signal);
      const found = await createCniReader(cluster, { readRepository })(signal);
      if (found?.kind !== 'held') throw new Error(`Git holds no chart: ${JSON.stringify(found)}`);

      expect(found.summary).toEqual({
        place: 'HelmRelease cilium (apps/cilium.yaml)',
        version: VERSION,
        differences: [`version: ${VERSION} in Git, 1.0.0 in the cluster file`, 'the value `cluster.name`'],
        missing: [],
      });
      expect(await installOn(session, recipeFromGit(own, found.chart), sources)).toEqual(DONE);

      const settings = await session.objects.get({
        apiVersion: 'v1',
        plural: 'configmaps',
        namespace: 'kube-system',
        name: 'cilium-config',
      });
      expect(settings?.['data']).toMatchObject({ 'cluster-name': 'git', 'cluster-id': '7' });

      const before = await versionsOf(session);
      writeFileSync(join(folder, 'values.json'), JSON.stringify(values));
      await helm.run('upgrade', 'cilium', chart, '--values', join(folder, 'values.json'));
      const workloadsIn = (versions: object): readonly unknown[] =>
        Object.entries(versions).filter(([name]) => /^(?:DaemonSet|Deployment) /.test(name));
      expect(workloadsIn(before)).toHaveLength(3);
      expect(workloadsIn(await versionsOf(session))).toEqual(workloadsIn(before));
    });
  });
}

/** A repository as Flux follows it. */
function commit(folder: string, charts: string, values: object): void {
  const release = {
    apiVersion: 'helm.toolkit.fluxcd.io/v2',
    kind: 'HelmRelease',
    metadata: { name: 'cilium', namespace: 'kube-system' },
    spec: {
      chart: { spec: { chart: 'cilium', version: VERSION, sourceRef: { kind: 'HelmRepository', name: 'cilium' } } },
      values,
    },
  };
  const repository = {
    apiVersion: 'source.toolkit.fluxcd.io/v1',
    kind: 'HelmRepository',
    metadata: { name: 'cilium', namespace: 'kube-system' },
    spec: { url: charts },
  };
  mkdirSync(join(folder, 'apps'));
  writeFileSync(join(folder, 'apps/cilium.yaml'), `${JSON.stringify(repository)}\n---\n${JSON.stringify(release)}\n`);
  const git = (...args: readonly string[]): Buffer => execFileSync('git', ['-C', folder, ...args]);
  git('init', '--quiet', '--initial-branch', 'main');
  git('add', '.');
  git('-c', 'user.name=t', '-c', 'user.email=t@example.org', 'commit', '--quiet', '--message', 'Add Cilium');
}

function recipeOf(cluster: Cluster): Recipe {
  const [recipe] = recipesOf(cluster);
  if (recipe === undefined) throw new Error('the file names no CNI');
  return recipe;
}

/** The chart's address is the only thing that differs from what a user has. */
function fromRepository(recipe: Recipe, repository: string): Recipe {
  const { latest: _, sourceFor: __, source, ...rest } = recipe;
  if (source.kind !== 'chart') throw new Error('it has no chart');
  return { ...rest, source: { ...source, repository } };
}

async function agentOf({ objects }: KubernetesSession): Promise<LiveObject> {
  const live = await objects.get({
    apiVersion: 'apps/v1',
    plural: 'daemonsets',
    namespace: 'kube-system',
    name: 'cilium',
  });
  if (live === undefined) throw new Error('there is no agent');

  return live;
}

/** Another one after every change of an object. The status changes by itself. */
async function versionsOf({ objects }: KubernetesSession): Promise<Readonly<Record<string, unknown>>> {
  const { released } = await liveAddon(objects, 'cni');
  return Object.fromEntries(
    released.map(({ reference, live }) => [
      objectText(reference),
      live?.metadata['generation'] ?? live?.metadata.resourceVersion,
    ]),
  );
}

async function untilReady({ objects }: KubernetesSession): Promise<void> {
  await poll(
    'the CNI to be ready',
    async () => {
      const seen = await observed(objects, 'cni');
      const [agent] = await networkAgents(objects);
      return seen?.unready.length === 0 && agent?.isReady === true;
    },
    { intervalMs: 100 },
  );
}
