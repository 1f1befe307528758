/** The bootstrap chain on simulated machines: its order, its hand-over to Git, and its check before a wipe. */
import { beforeAll, describe, expect, test, onTestFinished } from 'vitest';
import { IchorError } from '../../../src/base/errors.ts';
import { deleteInventory, installedAddons } from '../../../src/kubernetes/addons/inventory.ts';
import { readHelmHistory } from '../../../src/kubernetes/helm-releases.ts';
import type { ObjectAddress } from '../../../src/kubernetes/port.ts';
import { operations } from '../../../src/lifecycle/subjects.ts';
import { CHAIN, chainWorld, DNS_VALUES, helmRelease, type ChainOptions } from '../../support/chain-repository.ts';
import type { OperatorWorld } from '../../support/example-world.ts';
import { systemDisksToken } from '../../../src/lifecycle/core/consent/consent.ts';
import { ENFORCE_LABEL } from '../../../src/addons/pod-security.ts';
import { simulatedAddons, addonSources as realSources } from '../../../src/app/runs/addon-sources.ts';
import { CommandFolder, silentContext } from '../../support/cli-in-process.ts';
import { writeFileSync } from 'node:fs';
import { generateIdentity } from '../../../src/secrets/age.ts';

const { signal } = new AbortController();
const WIPE = systemDisksToken('home');
const CERT_MANAGER = { apiVersion: 'apps/v1', plural: 'deployments', namespace: 'cert-manager', name: 'cert-manager' };
const SECRET = { apiVersion: 'v1', plural: 'secrets', namespace: 'flux-system', name: 'settings' };
const ROOT = {
  apiVersion: 'kustomize.toolkit.fluxcd.io/v1',
  plural: 'kustomizations',
  namespace: 'flux-system',
  name: 'flux-system',
};
const APPLICATION = { apiVersion: 'argoproj.io/v1alpha1', plural: 'applications', namespace: 'argo', name: 'cluster' };

const literal = (name: string, more = ''): string =>
  `{ name: ${name}, chart: "oci://charts.example/${name}", ${more} }`;
const get = (world: OperatorWorld, address: ObjectAddress) =>
  world.withKubernetes(({ objects }) => objects.get(address));
const remove = async (world: OperatorWorld, address: ObjectAddress) => {
  const { uid = '' } = (await get(world, address))?.metadata ?? {};
  await world.withKubernetes(({ objects }) => objects.remove(address, uid));
};
const coreDns = async (world: OperatorWorld) =>
  (
    await world.withKubernetes(({ objects }) =>
      readHelmHistory(objects, { name: 'coredns', namespace: 'kube-system' }, { signal }),
    )
  ).at(-1);
const planned = async (world: OperatorWorld) => (await world.plan()).plan.steps.map(({ id }) => id);
const rebuild = (world: OperatorWorld) => world.using((opened) => opened.run(operations.rebuildAll(), {}, signal));
const failing = (code: IchorError['code'], message: string) => () => Promise.reject(new IchorError(code, message));

const AGE = await generateIdentity();
const encryptedFor = (recipient: string): ChainOptions => ({
  ageKey: AGE.identity,
  git: { 'apps/db.sops.yaml': `kind: Secret\nsops:\n  age:\n    - recipient: ${recipient}\n` },
});

const dnsAt = (clusterIP: string): ChainOptions => ({
  git: helmRelease('kube-system', 'coredns', { service: { clusterIP } }),
});

async function converged(keys: string, options?: ChainOptions): Promise<OperatorWorld> {
  const world = await chainWorld(keys, options);
  const result = await world.apply();
  expect(result.exit, result.message).toBe(0);
  expect(await planned(world)).toEqual([]);
  return world;
}

test('a Secret of the chain takes its values from references', async () => {
  const item = '{ name: vault, namespace: secret-store, data: { token: { exec: [op, read, token] } } }';
  const addonSources = { secret: async ({ kind }: { kind: string }) => `from ${kind}` };

  const world = await converged(CHAIN.replace('[settings.yaml]', `[${item}, settings.yaml]`), { addonSources });

  const secret = await get(world, { ...SECRET, namespace: 'secret-store', name: 'vault' });
  expect(secret).toMatchObject({ data: { token: btoa('from exec') } });
});

describe('a chain from Git', { timeout: 300_000 }, () => {
  let inside: OperatorWorld;
  beforeAll(async () => void (inside = await converged(CHAIN)), 300_000);

  test('is installed in order, with the version and values from Git, and keeps its own sync', async () => {
    const done = inside.events.flatMap((event) =>
      event.kind === 'step-done' && event.step?.includes('-addon/') ? event.step : [],
    );

    expect(done.join(' ').replaceAll('install-addon/', '')).toBe(
      'namespaces secrets-settings crds-prometheus crds-cert-manager cni try-addon/cni release-coredns release-cert-manager release-flux-operator release-flux-instance gitops',
    );
    expect(await coreDns(inside)).toMatchObject({
      version: '1.20.5',
      values: { zone: 'home.example', script: '${HOME}', label: '{{ .Release.Name }}' },
    });
    expect(await get(inside, ROOT)).toMatchObject({ spec: { path: 'own' } });
    expect(
      await get(inside, { ...SECRET, namespace: 'kube-system', name: 'ichor-applied-secrets-settings' }),
    ).toBeUndefined();
    expect(JSON.stringify(inside.events)).not.toContain('home.example');
  });

  test('belongs to Git after the first sync: nothing comes back, and an edit waits for a rebuild', async () => {
    await remove(inside, CERT_MANAGER);
    await remove(inside, SECRET);
    const addonSources = { readRepository: failing('unreachable', 'Git is down') };
    const { plan } = await (await chainWorld(CHAIN.replace('disks', 'tapes'), { inside, addonSources })).plan();

    expect(plan.steps).toEqual([]);
    expect(plan.findings).toMatchObject([
      { rule: 'bootstrap-left-to-git', message: expect.stringMatching(/: the list of namespaces$/) },
    ]);
  });

  test.each([
    ['a dropped item', CHAIN.replace('prometheus, ', ''), []],
    [
      'an unreadable helmfile',
      CHAIN.replace(/releases: .*/, 'releases: [{ helmfile: helmfile.yaml }]'),
      ['bootstrap-unreadable'],
    ],
  ])('neither installs nor offers to remove anything for %s', async (_, keys, rules) => {
    const { plan } = await (await chainWorld(keys, { inside })).plan();

    expect([plan.steps, plan.consents ?? [], plan.findings.map(({ rule }) => rule)]).toEqual([[], [], rules]);
  });

  test('installs a new item once', async () => {
    const world = await converged(CHAIN.replace('flux-instance]', `flux-instance, ${literal('cache')}]`), { inside });
    const cache = { ...CERT_MANAGER, namespace: 'default', name: 'cache' };
    expect(await get(world, cache)).toBeDefined();

    await remove(world, cache);

    expect(await planned(world)).toEqual([]);
  });

  test('changes nothing in a synced cluster that somebody else has bootstrapped', async () => {
    await inside.withKubernetes(async ({ objects }) => {
      for (const name of await installedAddons(objects)) await deleteInventory(objects, name);
    });

    expect(await planned(inside)).toEqual([]);
  });

  test('a rebuild warns of a link that the CNI names and the node lacks', async () => {
    const world = await chainWorld(CHAIN, { inside, git: helmRelease('kube-system', 'cilium', { devices: 'bond0+' }) });
    const { plan } = await world.using((opened) => opened.preview(operations.rebuildAll(), signal));

    expect(plan.findings.find(({ rule }) => rule === 'bootstrap-fails')?.message).toContain('`devices` lists bond0+');
  });

  const noHelm = { template: failing('not-found', 'no helm') };
  const certain: readonly (readonly [string, string, ChainOptions])[] = [
    ['needs the CRD of ServiceMonitor', CHAIN.replace('prometheus, ', ''), {}],
    ["needs the cluster's DNS", CHAIN.replace('coredns, ', ''), {}],
    ['has 10.96.0.53', CHAIN, dnsAt('10.96.0.53')],
    ['outside the Service range', CHAIN, dnsAt('10.43.0.10')],
    ['no HelmRelease or Application coredsn', CHAIN.replace('coredns', 'coredsn'), {}],
    ['no HelmRelease or Application cilum', CHAIN.replace('cilium', 'cilum'), {}],
    ['decrypts none of the Secrets in Git', CHAIN, encryptedFor('age1other')],
    ['comes before the CNI', CHAIN.replace('cilium, coredns', 'coredns, cilium'), {}],
    ['belongs to the CoreDNS of Talos', CHAIN, { hasTalosDns: true }],
    [
      'needs the Secret flux-system/key',
      CHAIN,
      {
        git: helmRelease('flux-system', 'flux-instance', {
          instance: { sync: { url: 'https://a', pullSecret: 'key' } },
        }),
      },
    ],
    ['cannot reach the Kubernetes API', CHAIN, { cni: 'none, kubeProxy: false' }],
    ['no file moved.yaml', CHAIN.replace('settings', 'moved'), {}],
    ['the variable ZONE', CHAIN.replace('settings.yaml', ''), {}],
    ['no key opens it', CHAIN, { addonSources: { readFile: failing('secret-unavailable', 'no key opens it') } }],
  ];

  test.each(certain)('stops a first apply: %s', async (why, keys, options) => {
    const world = await chainWorld(keys, options);

    expect(await world.apply()).toMatchObject({ exit: 4, message: expect.stringContaining(why) });
    expect(world.changes()).toEqual([]);
  });

  test.each<(typeof certain)[number]>([
    ...certain,
    ['could not be rendered', CHAIN, { addonSources: noHelm }],
    ['could not be rendered', CHAIN, { addonSources: { readRepository: failing('unreachable', 'Git is down') } }],
  ])('stops a rebuild before the wipe: %s', async (why, keys, options) => {
    const world = await chainWorld(keys, { ...options, inside, confirmed: [WIPE] });
    const before = world.changes();

    expect(await rebuild(world)).toMatchObject({ exit: 4, message: expect.stringContaining(why) });
    expect(world.changes()).toEqual(before);
  });

  test.each<ChainOptions>([
    { confirmed: [WIPE], ...encryptedFor(AGE.recipient) },
    { confirmed: [WIPE, 'skip:bootstrap-check'], addonSources: noHelm },
  ])('comes back whole in a rebuild with $confirmed', async (options) => {
    const world = await chainWorld(CHAIN, { ...options, inside });
    const births = world.births();
    const result = await rebuild(world);

    expect(result.exit, result.message).toBe(0);
    expect(world.births()).toBe(births + 1);
    expect(await get(world, CERT_MANAGER)).toBeDefined();
    expect(await get(world, SECRET)).toBeDefined();
  });
});

test('a plan reads the repository once, for the CNI and for the chain', async () => {
  let reads = 0;
  const git = { ...helmRelease('kube-system', 'cilium'), ...helmRelease('kube-system', 'coredns', DNS_VALUES) };
  const readRepository = async () => {
    reads += 1;
    return new Map(Object.entries(git));
  };
  const keys = 'gitops: { flux: { repo: "https://git.example/ops" } }\nbootstrap: { releases: [cilium, coredns] }';
  const { plan, observation } = await (
    await chainWorld(keys, { cni: 'cilium', addonSources: { readRepository } })
  ).plan();

  expect(observation.cniInGit).toMatchObject({ value: { version: '1.20.5' } });
  expect(plan.findings.map(({ rule }) => rule)).not.toContain('bootstrap-fails');
  expect(reads).toBe(1);
}, 300_000);

test('until the first sync, a correction in Git reaches the cluster', async () => {
  const git = {
    ...helmRelease('flux-system', 'flux-instance', { instance: { sync: { url: 'https://git.invalid/ops' } } }),
    ...helmRelease('kube-system', 'coredns', DNS_VALUES, '1.20.4'),
  };
  const stop = new AbortController();
  const onEvent = (event: object): void => void (JSON.stringify(event).includes('lookup git.invalid') && stop.abort());
  const inside = await chainWorld(CHAIN, { git, onEvent });
  await inside.apply(stop.signal);
  expect(stop.signal.aborted).toBe(true);

  expect(await coreDns(await converged(CHAIN, { inside }))).toMatchObject({ version: '1.20.5', revision: 2 });
}, 300_000);

test("with only a checkout, the run waits for the chain's own sync", async () => {
  const world = await converged(CHAIN.replace('repo: "https://git.example/ops"', 'checkout: .'));

  expect(await get(world, ROOT)).toHaveProperty('status.lastAppliedRevision');
}, 300_000);

test('a CNI that both `network.cni` and the chain name is installed once, also with only a checkout', async () => {
  const world = await converged(CHAIN.replace('repo: "https://git.example/ops"', 'checkout: .'), { cni: 'cilium' });

  const release = { name: 'cilium', namespace: 'kube-system' };
  const history = await world.withKubernetes(({ objects }) => readHelmHistory(objects, release, { signal }));
  expect(history).toMatchObject([{ version: '1.20.5', revision: 1 }]);
}, 300_000);

test.each([
  ["Ichor's own Flux", 'flux', '', ROOT],
  ['Flux from a chart', 'flux', literal('flux2'), ROOT],
  ['Argo CD from a chart', 'argocd', literal('argo-cd', 'namespace: argo'), APPLICATION],
])(
  '%s gets its first sync from the file, after the CNI of `network.cni`',
  async (_, tool, release, root) => {
    const keys = `gitops: { ${tool}: { repo: "https://git.example/ops" } }
bootstrap: { crds: [prometheus], releases: [${literal('coredns', `values: ${JSON.stringify(DNS_VALUES)}`)}, ${release}] }`;

    expect(await get(await converged(keys, { cni: 'cilium' }), root)).toBeDefined();
  },
  300_000,
);

test('without a GitOps tool, the file updates, repairs and removes the items', async () => {
  const keys = (version: string, last = literal('cert-manager', 'namespace: cert-manager')): string =>
    `bootstrap: { crds: [${literal('cert-manager')}], releases: [${literal('podnet', 'provides: cni, namespace: net')}, ${literal('coredns', `namespace: kube-system, version: ${version}`)}, ${last}] }`;
  const inside = await converged(keys('1.0.0'));
  const net = await get(inside, { apiVersion: 'v1', plural: 'namespaces', name: 'net' });
  expect(net?.metadata.labels).toMatchObject({ [ENFORCE_LABEL]: 'privileged' });

  await remove(inside, CERT_MANAGER);

  expect(await coreDns(await converged(keys('1.1.0'), { inside }))).toMatchObject({ version: '1.1.0' });
  expect(await get(inside, CERT_MANAGER)).toBeDefined();

  await converged(keys('1.1.0', ''), { inside, confirmed: ['remove:addon/release-cert-manager'] });

  expect(await get(inside, CERT_MANAGER)).toBeUndefined();
}, 300_000);

test.each([
  ['kube-system', '', false],
  ['mirror', '', true],
  ['mirror', `{ name: mirror, labels: { ${ENFORCE_LABEL}: privileged } }`, false],
])('a node agent in %s with the namespaces [%s] is a certain failure: %s', async (namespace, namespaces, fails) => {
  const agent =
    '{ apiVersion: apps/v1, kind: DaemonSet, metadata: { name: a }, spec: { template: { spec: { hostPID: true } } } }';
  const keys = `bootstrap: { namespaces: [${namespaces}], releases: [${literal('agent', `namespace: ${namespace}`)}] }`;
  const world = await chainWorld(keys, { cni: 'flannel', addonSources: { template: async () => agent } });
  const { plan } = await world.plan();

  expect(plan.findings.some(({ rule, certain }) => rule === 'bootstrap-fails' && certain !== undefined)).toBe(fails);
});

test('an item replaces its namesake in a helmfile, at that place', async () => {
  const keys = CHAIN.replace(
    /releases: .*/,
    'releases: [{ helmfile: helmfile.yaml }, { name: cilium, values: { a: 1 } }]',
  );
  const { cluster } = await chainWorld(keys, { helmfile: 'releases: [{ name: cilium }, { name: coredns }]' });

  expect(cluster.bootstrap?.releases).toMatchObject([{ name: 'cilium', values: { a: 1 } }, { name: 'coredns' }]);
});

test('a Secret that moves from `gitops` into the chain stays', async () => {
  const options = { cni: 'flannel', hasTalosDns: true };
  const inside = await converged('gitops: { flux: { ageKey: { env: AGE } } }', options);
  const secret = '{ apiVersion: v1, kind: Secret, metadata: { name: sops-age }, stringData: { key: moved } }';
  const readFile = async (place: string) =>
    place === 'settings.yaml' ? secret : simulatedAddons.readFile(place, signal);

  await converged('gitops: { flux: {} }\nbootstrap: { secrets: [settings.yaml] }', {
    ...options,
    inside,
    addonSources: { readFile },
  });

  expect(await get(inside, { ...SECRET, name: 'sops-age' })).toHaveProperty('data.key', btoa('moved'));
}, 300_000);

test("the redactor learns the values of the chain's Secrets", async () => {
  const folder = new CommandFolder();
  onTestFinished(() => folder.remove());
  const secret =
    '{ apiVersion: v1, kind: Secret, metadata: { name: a }, stringData: { username: git, TOKEN: q7x2-k9v4 } }';
  writeFileSync(folder.path('settings.yaml'), secret);
  const { context } = silentContext(folder.path());

  await realSources(context, (await chainWorld(CHAIN)).cluster).readFile('settings.yaml', signal);

  expect(context.redactor.redact('git refuses q7x2-k9v4')).toBe('git refuses <redacted>');
});

test('the hints about kube-proxy and CoreDNS give the line for the cluster file', async () => {
  const git = helmRelease('kube-system', 'cilium', {
    securityContext: { privileged: true },
    kubeProxyReplacement: true,
  });
  const world = await chainWorld(CHAIN, { git, cni: 'cilium', hasTalosDns: true });

  const hints = (await world.plan()).plan.findings.map(({ hint }) => hint).join('\n');

  expect(hints).toContain('write `kubeProxy: false` under `network`');
  expect(hints).toContain('`{ cluster: { coreDNS: { disabled: true } } }`');
});
