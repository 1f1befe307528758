/** A chart that makes new certificates at each rendering, installed with the real Helm into a real cluster, and taken over by Helm. */
import { execFile } from 'node:child_process';
import { mkdtemp, rm, writeFile } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { promisify } from 'node:util';
import { describe, expect, test } from 'vitest';
import { HELM_SCRIPT, helmVariables, readChart } from '../../../src/addons/cluster-helm.ts';
import { hooksBeforeRemoval } from '../../../src/addons/helm-release.ts';
import { createHelm } from '../../../src/addons/helm.ts';
import type { ChartSource, Recipe } from '../../../src/addons/recipe.ts';
import type { AddonOutcome } from '../../../src/kubernetes/addons/apply.ts';
import { removeAddon, type RemovalOutcome } from '../../../src/kubernetes/addons/remove.ts';
import type { KubernetesSession, LiveObject } from '../../../src/kubernetes/port.ts';
import { poll } from '../../support/poll.ts';
import { publishCharts, type HelmProgram } from './helm-program.ts';
import { installOn } from './install.ts';

const CHART = 'test/fixtures/charts/network-agent';

function sourceOf(chart: string, values: Readonly<Record<string, unknown>> = {}): ChartSource {
  return { kind: 'chart', chart, release: 'net', namespace: 'kube-system', values };
}

function recipe(values?: Readonly<Record<string, unknown>>, chart = CHART): Recipe {
  const source = sourceOf(chart, values);
  return { name: 'cni', product: 'net', title: 'net', source, objects: [] };
}

export function describeCharts(session: KubernetesSession | undefined, helm: HelmProgram | undefined): void {
  describe.skipIf(session === undefined || helm === undefined)('a chart', () => {
    if (session === undefined || helm === undefined) return;
    const { env, run } = helm;
    const charts = createHelm({ env, folder: process.cwd() });
    const { signal } = new AbortController();

    const install = (wanted: Recipe): Promise<AddonOutcome> => installOn(session, wanted, { charts });
    const get = async (apiVersion: string, plural: string, name: string): Promise<LiveObject> =>
      (await session.objects.get({ apiVersion, plural, namespace: 'kube-system', name })) ?? never();
    const state = async (): Promise<Readonly<Record<string, unknown>>> => ({
      authority: (await get('v1', 'secrets', 'network-agent-ca'))['data'],
      certificate: (await get('v1', 'secrets', 'network-agent-tls'))['data'],
      agent: (await get('apps/v1', 'daemonsets', 'network-agent')).metadata['generation'],
    });

    test('has its own clean-up run before anything of it is removed, by a Job that Helm knows as well', async () => {
      expect(await install(recipe())).toMatchObject({ kind: 'applied' });
      const hooks = await run('get', 'hooks', 'net');
      const remove = (): Promise<RemovalOutcome> =>
        removeAddon(session.objects, 'cni', signal, { jobsIn: hooksBeforeRemoval });

      expect(hooks).toContain('network-agent-check');
      expect(hooks).toContain('network-agent-clean');
      const first = await remove();
      expect(first).toEqual({
        kind: 'waiting',
        waitingFor: 'Job kube-system/network-agent-clean to clear up (it has not ended yet)',
      });
      await get('apps/v1', 'daemonsets', 'network-agent');
      const last = await poll('the Job to end', () =>
        remove().then((outcome) => outcome.kind !== 'waiting' && outcome),
      );
      expect(last).toEqual({ kind: 'removed', kept: [] });
      await expect(get('apps/v1', 'daemonsets', 'network-agent')).rejects.toThrow('no such thing');
      await expect(get('batch/v1', 'jobs', 'network-agent-clean')).rejects.toThrow('no such thing');
      expect(JSON.parse(await run('list', '--output', 'json'))).toEqual([]);
    });

    test('keeps its certificates when it is applied again and when its values change, and Helm goes on with what runs', async () => {
      const done = { kind: 'applied', leftAlone: [], kept: [] };
      expect(await install(recipe())).toEqual(done);
      const first = await state();
      const config = await get('v1', 'configmaps', 'network-agent');

      expect(await install(recipe())).toEqual(done);
      expect(await state()).toEqual(first);
      expect(config['data']).toEqual({ routing: 'tunnel', podCidr: '', kubernetes: 'v1.34.3' });

      expect(await install(recipe({ routing: 'native' }))).toEqual(done);
      expect(await state()).toEqual({ ...first, agent: 2 });

      expect(JSON.parse(await run('list', '--output', 'json'))).toMatchObject([
        { name: 'net', status: 'deployed', chart: 'network-agent-1.2.3' },
      ]);
      const before = await get('apps/v1', 'daemonsets', 'network-agent');
      await run('upgrade', 'net', CHART, '--reuse-values');
      const after = await get('apps/v1', 'daemonsets', 'network-agent');
      expect(after.metadata.uid).toBe(before.metadata.uid);
      expect(after['spec']).toEqual(before['spec']);
    });

    test('is rendered by the script of the pod as by Helm here, and a chart that is not there is told with the reason', async () => {
      const folder = await mkdtemp(join(tmpdir(), 'ichor-values-'));
      const published = await publishCharts(helm, [CHART]);
      try {
        await writeFile(join(folder, 'values.yaml'), 'routing: native\n');
        const order = {
          ...sourceOf('network-agent'),
          repository: published.url,
          kubernetes: 'v1.34.3',
          apiVersions: ['example.org/v1'],
        };
        const podRun = async (chart: string): Promise<string> => {
          const variables = {
            ...helmVariables({ ...order, chart }),
            VALUES: join(folder, 'values.yaml'),
            HOME: folder,
          };
          return (await promisify(execFile)('sh', ['-c', HELM_SCRIPT], { env: { ...env, ...variables } })).stdout;
        };

        const rendered = readChart(await podRun('network-agent'), 'network-agent');
        const here = await charts.render({ ...order, values: { routing: 'native' } }, signal);
        expect([rendered.metadata, rendered.defaults]).toEqual([here.metadata, here.defaults]);
        const withoutCertificates = (text: string): string => text.replaceAll(/[A-Za-z0-9+/=]{40,}/g, '');
        expect(withoutCertificates(rendered.manifests[0])).toBe(withoutCertificates(here.manifests[0]));
        expect(rendered.manifests[0]).not.toBe(rendered.manifests[1]);
        await expect(podRun('nowhere')).rejects.toMatchObject({ stdout: expect.stringContaining('nowhere') });
      } finally {
        await published.close();
        await rm(folder, { recursive: true });
      }
    });

    test('that fails to render says why, and one without Helm says what to do', async () => {
      await expect(install(recipe({}, 'nowhere'))).rejects.toMatchObject({
        code: 'failed',
        message: expect.stringContaining('chart nowhere failed'),
      });
      const bare = createHelm({ env: { PATH: '/nonexistent' }, folder: process.cwd() });
      const order = { ...sourceOf(CHART), kubernetes: 'v1.34.3', apiVersions: [] };
      await expect(bare.render(order, signal)).rejects.toMatchObject({
        code: 'not-found',
        hint: expect.stringContaining('cni: {manifests: [FILE]}'),
      });
    });
  });
}

function never(): never {
  throw new Error('there is no such thing');
}
