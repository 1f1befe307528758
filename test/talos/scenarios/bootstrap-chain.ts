/** The repository examples/home-ops on one node. On the real cluster, charts of ours bring the pod network, CoreDNS and two Flux controllers. */
import { join } from 'node:path';
import { expect } from 'vitest';
import { parse } from 'yaml';
import { GitRepository } from '../../support/git-repository.ts';
import { homeOps, type HomeOps } from '../../support/home-ops.ts';
import { buildReal } from '../../support/real.ts';
import { writeFiles } from '../cluster/parts.ts';
import { SITE } from '../cluster/site.ts';
import { withStandInCharts } from '../controllers/chain-charts.ts';
import { at, configMap, configMapPath, isReady, listAt } from '../lab/facts.ts';
import type { Lab } from '../lab/lab.ts';
import type { Scenario } from '../lab/scenario.ts';

const TOKEN = 'token-of-the-chain';
const CHECKOUT = 'git/ops';
const AGE_KEYS = 'home/.config/sops/age/keys.txt';
const REBUILD = 'rebuild --yes --confirm destroy:lab,erase:cp-1';
const ROOT = '/apis/kustomize.toolkit.fluxcd.io/v1/namespaces/flux-system/kustomizations/flux-system';
const MONITOR = '/apis/monitoring.coreos.com/v1/namespaces/kube-system/servicemonitors/cilium-agent';
const PAGE = '/api/v1/namespaces/default/services/greeter:8080/proxy/';

export const bootstrapChain: Scenario = {
  name: 'bootstrap-chain',
  title: 'one apply takes a blank node through Secrets, CRDs, CNI, DNS and Flux to a workload, and so does a rebuild',
  on: { controlPlanes: 1, workers: 0, hasControllers: true, isBlank: true },
  minutes: 40,
  async run(lab) {
    const { files, identity } = await homeOps(TOKEN, `${SITE.git}/ops`);
    lab.writeFile(AGE_KEYS, identity);
    await useRepository(lab, files);

    const applied = await lab.ichor('apply --yes');
    await expectChain(lab);
    expect.soft((await lab.start('plan').ended).text).toContain('Nothing to do');

    await lab.witness.put(configMapPath('old-cluster'), configMap('old-cluster'));
    await expectRefusals(lab);
    expect(await lab.witness.get(configMapPath('old-cluster'))).toBeDefined();

    const rebuilt = await lab.ichor(REBUILD);
    await expectChain(lab);
    expect(await lab.witness.get(configMapPath('old-cluster'))).toBeUndefined();
    for (const secret of [TOKEN, identity]) expect(JSON.stringify([applied, rebuilt]).includes(secret)).toBe(false);
  },
};

/** Gives the lab's cluster file the example's chain. */
async function useRepository(lab: Lab, files: HomeOps['files']): Promise<void> {
  if (lab.isReal) await publish(lab, files);
  else for (const [path, text] of Object.entries(files)) lab.writeFile(join(CHECKOUT, path), text);
  const { bootstrap, gitops, network, scheduling } = parse(files['cluster.yaml'] ?? '');
  lab.edit((file) => {
    Object.assign(file.network, { cni: network.cni, kubeProxy: network.kubeProxy });
    file.patches.push({ cluster: { coreDNS: { disabled: true } } });
    file['scheduling'] = scheduling;
    file['gitops'] = { flux: { ...gitops.flux, checkout: CHECKOUT } };
    file['bootstrap'] = { ...bootstrap, secrets: bootstrap.secrets.map((path: string) => join(CHECKOUT, path)) };
  });
}

async function publish(lab: Lab, files: HomeOps['files']): Promise<void> {
  const { folder } = lab.real;
  writeFiles(folder, { 'bin/helm': { link: await buildReal('helm') }, 'git/login': { text: `git:${TOKEN}` } });
  // No helm-controller runs, so Flux does not sync the HelmReleases.
  const { 'kubernetes/flux/cluster/system.yaml': _, ...synced } = files;
  // The registry serves every file of its folder.
  const charts = { folder: join(folder, 'registry/charts'), url: `http://${SITE.registry.address}:5000/v2/charts` };
  new GitRepository(join(folder, CHECKOUT)).commit(await withStandInCharts(synced, { ...lab.file, ...charts }));
}

/** A chain with a missing link stops a rebuild that has all its consents. */
async function expectRefusals(lab: Lab): Promise<void> {
  const whole = lab.file;
  const gaps = [
    { change: { crds: [] }, reason: /ServiceMonitor/i },
    { change: { releases: ['cilium', 'flux-operator', 'flux-instance'] }, reason: /DNS/ },
  ];
  for (const { change, reason } of gaps) {
    lab.edit((file) => Object.assign(file['bootstrap'] ?? {}, change), whole);
    const { code, text, events } = await lab.start(REBUILD).ended;
    expect(events.filter(({ kind }) => kind === 'step-started')).toEqual([]);
    expect.soft({ code, text }).toEqual({ code: 4, text: expect.stringMatching(reason) });
  }
  lab.write(whole);
}

/** Each release was installed once, and Flux has synced. The simulated Flux reads nothing from Git, so it has no workload. */
async function expectChain(lab: Lab): Promise<void> {
  const { witness } = lab;
  const secrets = listAt(await witness.get('/api/v1/secrets'), 'items').map((one) => at(one, 'metadata', 'name'));
  const revisions = secrets.flatMap((name) => /^sh\.helm\.release\.v1\.(.*)/.exec(String(name))?.[1] ?? []);
  expect.soft(revisions.toSorted()).toEqual(['cilium.v1', 'coredns.v1', 'flux-instance.v1', 'flux-operator.v1']);
  expect.soft(secrets).toEqual(expect.arrayContaining(['git-login', 'sops-age']));
  expect.soft(at(await witness.get(ROOT), 'status', 'observedGeneration'), 'Flux has synced').toBe(1);
  await lab.eventually(async () => expect(isReady(await witness.get(ROOT))).toBe(true));
  if (!lab.isReal) return;
  expect.soft(await witness.get(MONITOR)).toBeDefined();
  expect.soft(await witness.get(configMapPath('not-a-crd'))).toBeUndefined();
  await lab.eventually(async () => expect(await witness.get(PAGE)).toBe('hello'), 180_000);
}
