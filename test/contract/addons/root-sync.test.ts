/** When a run waits for the root of Flux or Argo CD. Each tool has one cluster, which its tests use in sequence. */
import { beforeAll, describe, expect, test } from 'vitest';
import { chainWorld, type ChainOptions } from '../../support/chain-repository.ts';
import type { OperatorWorld } from '../../support/example-world.ts';
import { updateAs } from '../../support/foreign-addons.ts';
import { parseCredential } from '../../../src/base/credential.ts';
import { remedyText } from '../../../src/health/remedy.ts';
import { syncFaults } from '../../../src/health/rules/kubernetes/gitops-not-in-sync.ts';

const WAIT = 'install-addon/gitops';
const FLUX = {
  tool: 'flux',
  named: 'GitRepository flux-system/flux-system',
  root: {
    apiVersion: 'source.toolkit.fluxcd.io/v1',
    plural: 'gitrepositories',
    namespace: 'flux-system',
    name: 'flux-system',
  },
};
const ARGO = {
  tool: 'argocd',
  named: 'Application argocd/cluster',
  root: { apiVersion: 'argoproj.io/v1alpha1', plural: 'applications', namespace: 'argocd', name: 'cluster' },
};

const planned = async (world: OperatorWorld) => (await world.plan()).plan.steps.map(({ id }) => id);

describe.each([FLUX, ARGO])('$tool', { timeout: 300_000 }, ({ tool, named, root }) => {
  let inside: OperatorWorld;
  const file = { token: 'first', path: 'home', label: 'a', variable: 'TOKEN', kubernetes: 'v1.36.2' };
  const open = (options: ChainOptions = { inside }) =>
    chainWorld(
      `labels: { tier: ${file.label} }
gitops: { ${tool}: { repo: "https://git.example/ops", path: ${file.path}, credentials: { username: git, password: { env: ${file.variable} } } } }`,
      {
        cni: 'flannel',
        kubernetes: file.kubernetes,
        hasTalosDns: true,
        addonSources: { secret: async () => file.token },
        ...options,
      },
    );
  const simulate = (what: string, value: string | null) =>
    updateAs(inside, 'test', root, { metadata: { annotations: { [`simulated/${what}`]: value } } });

  /** Presses Ctrl-C once the run waits for the root. */
  const interruptedApply = async () => {
    const stop = new AbortController();
    const world = await open({
      inside,
      onEvent: (event) => void (event.kind === 'step-waiting' && event.what.includes(named) && stop.abort()),
    });
    return world.apply(stop.signal);
  };

  let isGranted = false;
  const grant = (): void => {
    simulate('revoked', null);
    isGranted = true;
  };
  const faults = async () => syncFaults((await inside.status()).conditions);

  // The server accepts the login only after 13 minutes. By itself, Flux would try again after 26, and Argo CD after 15.
  beforeAll(async () => {
    let isInstalled = false;
    inside = await open({
      onEvent(event) {
        if (isInstalled || event.step !== WAIT || event.kind !== 'step-progress' || event.message !== 'accepted')
          return;
        isInstalled = true;
        simulate('revoked', 'true');
        inside.clock.setTimer(13 * 60_000, grant);
      },
    });
    await inside.apply();
  }, 300_000);

  test('the first run names a refused token once, and goes on soon after the server accepts it', () => {
    const own = inside.events.filter(({ step }) => step === WAIT);
    const warnings = own.filter((event) => event.kind === 'step-progress' && event.message.includes('keeps trying'));

    expect(isGranted).toBe(true);
    expect(warnings).toMatchObject([{ message: expect.stringContaining('{ env: TOKEN }') }]);
    const [tookMs = Infinity] = own.flatMap((event) => (event.kind === 'step-done' ? event.tookMs : []));
    expect(tookMs).toBeLessThan(15 * 60_000);
  });

  test('objects that fail on one token are one fault, which outlasts its cause until `apply` asks again', async () => {
    const other = { ...root, name: 'other' };
    const spec = (await inside.withKubernetes(({ objects }) => objects.get(root)))?.['spec'];
    const revoke = (value: string | null): void => {
      simulate('revoked', value);
      updateAs(inside, 'test', other, { metadata: { annotations: { 'simulated/revoked': value } }, spec });
    };
    revoke('true');
    await inside.clock.advance(13 * 60_000);
    revoke(null);

    expect((await faults()).map(({ line, remedy }) => `${line} ${remedyText(remedy)}`)).toEqual([
      expect.stringMatching(`${named}.*1 other object.*gitops.${tool}.credentials`),
    ]);
    expect(await inside.apply()).toMatchObject({ exit: 0 });
    expect(await faults()).toEqual([]);

    await inside.withKubernetes(async ({ objects }) =>
      objects.remove(other, (await objects.get(other))?.metadata.uid ?? ''),
    );
  });

  test('a revoked login is no step, holds up no other change, and is named in the last line', async () => {
    simulate('revoked', 'true');
    expect(await planned(inside)).toEqual([]);

    // Another variable with the same token updates the add-on, but not its login.
    Object.assign(file, { label: 'b', variable: 'SAME_TOKEN' });

    expect(await interruptedApply()).toMatchObject({ exit: 0, message: expect.stringContaining(named) });
  });

  test('a Kubernetes upgrade finishes although the root is out of sync', async () => {
    simulate('revoked', 'true');
    file.kubernetes = 'v1.36.3';
    expect(await planned(await open())).toContain('pull-kubernetes/cp-1');

    expect(await interruptedApply()).toMatchObject({ exit: 0, message: expect.stringContaining(named) });

    expect(await planned(await open())).toEqual([]);
  });

  test.each([{ token: 'second' }, { path: 'other' }])('after %o, every run waits until one sync', async (change) => {
    Object.assign(file, change);
    expect(await interruptedApply()).toMatchObject({ exit: 130 });
    const resumed = await open();
    expect(await planned(resumed)).toEqual([WAIT, 'probe-pods/after']);

    simulate('revoked', null);
    expect(await resumed.apply()).toMatchObject({ exit: 0 });
    simulate('revoked', 'true');

    expect(await planned(resumed)).toEqual([]);
  });

  test('a token that the cluster has with a line break is replaced only if the server refuses it', async () => {
    simulate('revoked', null);
    file.token = 'pasted\n';
    await (await open()).apply();

    file.token = 'pasted';
    expect(await planned(await open())).toEqual([]);

    simulate('revoked', 'true');
    expect(await planned(await open())).toContain(WAIT);
    file.token = 'pasted\n';
  });

  test('a token that cannot work is named in the plan, and is not sent', async () => {
    const secret = async () => parseCredential('password', 'two\nlines', 'the token');
    const world = await open({ inside, addonSources: { secret } });

    const { plan } = await world.plan();

    expect(plan.steps).toEqual([]);
    expect(plan.findings).toContainEqual(expect.objectContaining({ rule: 'gitops-credential', severity: 'warning' }));
  });

  if (tool === 'argocd')
    test('a file that has left Git is named, and does not hold up a new token', async () => {
      simulate('revoked', null);
      simulate('left-git', 'old');
      expect(await planned(await open())).toEqual([]);

      file.token = 'third';

      expect(await interruptedApply()).toMatchObject({
        exit: 0,
        message: expect.stringMatching(`${named}.*has left Git`),
      });
    });
});
