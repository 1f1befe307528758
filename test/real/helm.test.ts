/** Charts with the oldest supported Helm and with Helm 4, on kube-apiserver and its controllers. */
import { execFile } from 'node:child_process';
import { readFileSync } from 'node:fs';
import { promisify } from 'node:util';
import { gunzipSync } from 'node:zlib';
import { afterAll, describe, expect, test } from 'vitest';
import { previewChart } from '../../src/addons/helm/commands.ts';
import { POD_SCRIPT } from '../../src/addons/helm/pod.ts';
import type { Helm } from '../../src/addons/helm/port.ts';
import { wallClock } from '../../src/base/system.ts';
import { map } from '../../src/kubernetes/objects.ts';
import { chartTools, testReleaseLife } from '../contract/addons/helm-release.ts';
import { poll } from '../support/poll.ts';
import { startRealKubernetes } from '../support/real-kubernetes.ts';
import { helmFor, publishCharts } from './kubernetes/helm-program.ts';
import { registerNode } from './kubernetes/node.ts';
import { expectChainLife } from './kubernetes/chain.ts';

const CHART = 'test/fixtures/charts/cilium';
const namespace = 'kube-system';
const kubernetes = await startRealKubernetes();
const session = kubernetes?.session();
const programs = ['helm-3', 'helm'].map((name) => [name, helmFor(kubernetes, name)] as const);
const packer = programs[1]?.[1];
const published = packer && (await publishCharts(packer, [CHART], ['1.19.0']));
if (session !== undefined) await registerNode(session.objects, 'w-1');

afterAll(async () => {
  session?.close();
  await published?.close();
  await kubernetes?.close();
});

describe.skipIf(published === undefined).each(programs)('%s', (_, program) => {
  if (session === undefined || program === undefined || published === undefined) return;

  const { objects } = session;
  const bench = { session, clock: wallClock, helm: program.helm, repository: published.url, pauseMs: 100 };
  const whole = { ...bench, run: <T>(task: Promise<T>) => task };
  const { operator, plan, apply, history, revision, template, mtu, imitate, remove } = chartTools(whole);
  const data = async (plural: string, name: string) =>
    map((await objects.get({ apiVersion: 'v1', plural, namespace, name })) ?? {}, 'data');
  const crds = { apiVersion: 'apiextensions.k8s.io/v1', plural: 'customresourcedefinitions' };
  const crdVersions = async () => (await objects.list(crds)).map(({ metadata }) => metadata.labels?.['chart-version']);
  const clear = async () => {
    await remove();
    for (const { metadata } of await objects.list(crds))
      await objects.remove({ ...crds, name: metadata.name }, metadata.uid);
    await poll('the CRDs to go', async () => (await objects.list(crds)).length === 0);
  };
  afterAll(clear);

  testReleaseLife(whole);

  test('an immutable field is found in the plan', async () => {
    expect(await plan({ proxyLabel: 'other' })).toEqual([
      'addon-immutable: the change would modify spec.selector of DaemonSet kube-system/cilium-envoy, which is immutable',
    ]);
  });

  test('a removal runs the clean-up hook, and keeps the CRDs', async () => {
    const last = await revision();
    await remove();

    expect(await data('configmaps', 'cilium-pre-delete')).toEqual({ revision: String(last) });
    expect(await crdVersions()).toHaveLength(2);
  });

  test('the first upgrade of a release of Ichor 0.2 keeps its CA and its pods, runs hooks, and upgrades all CRDs', async () => {
    await clear();
    const values = { securityContext: { capabilities: { ciliumAgent: ['NET_ADMIN'] } } };
    await imitate(values);
    const before = [await data('secrets', 'cilium-ca'), await template()];
    await apply({ ...values, relay: true }, { version: '1.20.5' });

    expect([await data('secrets', 'cilium-ca'), await template()]).toEqual(before);
    expect(await data('configmaps', 'cilium-pre-upgrade')).toEqual({ revision: '2' });
    expect(await crdVersions()).toEqual(['1.20.5', '1.20.5']);
  });

  test('a failed upgrade says how to go back, and going back leaves nothing of it', async () => {
    await expect(apply({ mtu: 1100, failingHook: 'post-upgrade' })).rejects.toMatchObject({
      message: expect.stringContaining('post-upgrade hooks failed'),
      hint: expect.stringMatching(/set `version` to 1\.20\.5 .*`helm rollback cilium 2 -n kube-system`/),
    });
    expect(await mtu()).toBe('1100');

    await apply({}, { version: '1.20.5' });
    expect([await mtu(), await plan({}, { version: '1.20.5' })]).toEqual([undefined, []]);
  });

  test('Helm ends with an interrupted run, shows no secret meanwhile, and the next run finishes the release', async () => {
    const person = new AbortController();
    const stopped = (await operator({ hangs: true, token: 'planted-secret' }))
      .apply({ signal: person.signal })
      .catch(String);
    await poll('the upgrade to begin', async () => (await history()).at(-1)?.status === 'pending-upgrade');
    const running = async () =>
      (await promisify(execFile)('ps', ['-eo', 'pid,args', '-ww'])).stdout
        .split('\n')
        .filter((line) => /^\s*\d+ helm upgrade/.test(line) && line.includes(published.url));
    const [line = ''] = await running();
    const kubeconfig =
      /KUBECONFIG=([^\0]+)/.exec(readFileSync(`/proc/${parseInt(line, 10)}/environ`, 'utf8'))?.[1] ?? '';

    expect(line + readFileSync(kubeconfig, 'utf8')).not.toMatch(/planted-secret|PRIVATE KEY|client-key/);
    person.abort();
    expect(await stopped).toMatch(/aborted/);
    expect(await running()).toEqual([]);

    await apply({});
    expect(await plan({})).toEqual([]);
  });

  test("the pod's script renders the same objects, without the content of Secrets", async () => {
    const inPod: Helm = async ({ args }) => {
      const env = { ...program.env, VALUES: '/dev/null' };
      const { stdout } = await promisify(execFile)('sh', ['-c', POD_SCRIPT, 'helm', ...args], { env });
      return gunzipSync(Buffer.from(stdout, 'base64')).toString();
    };
    const order = {
      kind: 'chart',
      chart: 'cilium',
      release: 'cilium',
      namespace,
      values: {},
      version: '1.20.5',
      repository: published.url,
    } as const;
    const { signal } = new AbortController();
    const here = await previewChart(program.helm, order, session, signal);
    const bare = here.objects.map((object) => (object.kind === 'Secret' ? { ...object, data: undefined } : object));

    expect(here.crds).toHaveLength(1);
    expect(await previewChart(inPod, order, session, signal)).toEqual({ ...here, objects: bare });
  });
});

test.skipIf(programs.some(([, program]) => program === undefined))(
  'Helm 4 continues a release of Helm 3, and Helm 3 can take it back',
  async () => {
    const [three, four] = programs.map(([, program]) => {
      if (session === undefined || program === undefined || published === undefined) return undefined;
      const bench = { session, clock: wallClock, helm: program.helm, repository: published.url, pauseMs: 100 };
      return chartTools({ ...bench, run: <T>(task: Promise<T>) => task });
    });
    if (three === undefined || four === undefined) return expect.unreachable();

    await three.apply({ mtu: 1400 });
    expect(await four.plan({ mtu: 1400 })).toEqual([]);

    await four.apply({});
    expect([await four.revision(), await four.mtu()]).toEqual([2, undefined]);

    await three.apply({ mtu: 1300 });
    expect([await four.revision(), await four.plan({ mtu: 1300 })]).toEqual([3, []]);
    await four.remove();
  },
  180_000,
);

test.skipIf(packer === undefined)(
  'a bootstrap chain is installed, corrected, and left to Git',
  async () => {
    if (session !== undefined && packer !== undefined) await expectChainLife(session, packer.helm);
  },
  180_000,
);
