/** The repository examples/home-ops on one node. On the real cluster, charts of ours bring the pod network, CoreDNS and three Flux controllers. */
import { join } from 'node:path';
import { expect } from 'vitest';
import { parse } from 'yaml';
import { GitRepository } from '../../support/git-repository.ts';
import { homeOps, type HomeOps } from '../../support/home-ops.ts';
import { buildReal } from '../../support/real.ts';
import { writeFiles } from '../cluster/parts.ts';
import { SITE, type ClusterFile } from '../cluster/site.ts';
import { NEXT_COREDNS, withStandInCharts } from '../controllers/chain-charts.ts';
import { at, configMap, configMapPath, isReady, listAt } from '../lab/facts.ts';
import type { Lab } from '../lab/lab.ts';
import type { Scenario } from '../lab/scenario.ts';
import {
  corednsChart,
  expectBumpAndRemoval,
  expectFailingRelease,
  expectHandOver,
  MORE_FILES,
  revisions,
  unwrapped,
} from './chain-in-git.ts';

const TOKEN = 'token-of-the-chain';
const CHECKOUT = 'ops';
const AGE_KEYS = 'home/.config/sops/age/keys.txt';
const REBUILD = 'rebuild --yes --confirm destroy:lab,erase:cp-1';
const ROOT = '/apis/kustomize.toolkit.fluxcd.io/v1/namespaces/flux-system/kustomizations/flux-system';
const MONITOR = '/apis/monitoring.coreos.com/v1/namespaces/kube-system/servicemonitors/cilium-agent';
const PAGE = '/api/v1/namespaces/default/services/greeter:8080/proxy/';

export const bootstrapChain: Scenario = {
  name: 'bootstrap-chain',
  title:
    'one apply takes a blank node through the chain to a workload; Flux takes over, fails, bumps and removes a release; an outdated clone stops a rebuild',
  on: { controlPlanes: 1, workers: 0, hasControllers: true, isBlank: true },
  minutes: 45,
  async run(lab) {
    const { files, identity } = await homeOps(TOKEN, `${SITE.git}/ops`);
    lab.writeFile(AGE_KEYS, identity);
    const git = lab.isReal ? await publish(lab, files) : undefined;
    if (git === undefined) for (const [path, text] of Object.entries(files)) lab.writeFile(join(CHECKOUT, path), text);
    useChain(lab, files);
    const withoutEcho = lab.file;
    if (git !== undefined) lab.edit((file) => addRelease(file, 'echo'));

    const applied = await lab.ichor('apply --yes');
    await expectChain(lab);
    expect.soft(applied.text).not.toContain('not in sync');
    expect.soft((await lab.start('plan').ended).text).toContain('Nothing to do');

    await lab.witness.put(configMapPath('old-cluster'), configMap('old-cluster'));

    const commit = git && (await changeInGit(lab, git));
    lab.write(withoutEcho);
    await expectRefusals(lab);
    expect(await lab.witness.get(configMapPath('old-cluster'))).toBeDefined();

    const rebuilt = await lab.ichor(REBUILD);
    await expectChain(lab);
    expect(await lab.witness.get(configMapPath('old-cluster'))).toBeUndefined();

    for (const secret of [TOKEN, identity]) expect(JSON.stringify([applied, rebuilt]).includes(secret)).toBe(false);
    if (commit === undefined) return;

    await expectHandOver(lab, commit);
    expect(await corednsChart(lab, 1), 'the chart that Ichor installed').toBe(NEXT_COREDNS);
  },
};

interface Clones {
  /** What Flux syncs. A commit here is a pull request that was merged on the server. */
  readonly server: GitRepository;
  readonly checkout: GitRepository;
}

/** Gives the lab's cluster file the example's chain. */
function useChain(lab: Lab, files: HomeOps['files']): void {
  const { bootstrap, gitops, network, scheduling } = parse(files['cluster.yaml'] ?? '');
  lab.edit((file) => {
    Object.assign(file.network, { cni: network.cni, kubeProxy: network.kubeProxy });
    file.patches.push({ cluster: { coreDNS: { disabled: true } } });
    file['scheduling'] = scheduling;
    file['gitops'] = { flux: { ...gitops.flux, checkout: CHECKOUT } };
    file['bootstrap'] = { ...bootstrap, secrets: bootstrap.secrets.map((path: string) => join(CHECKOUT, path)) };
  });
}

function addRelease(file: ClusterFile, name: string): void {
  const releases = listAt(file, 'bootstrap', 'releases').toSpliced(2, 0, name);
  Object.assign(file['bootstrap'] ?? {}, { releases });
}

async function publish(lab: Lab, files: HomeOps['files']): Promise<Clones> {
  const { folder } = lab.real;
  writeFiles(folder, { 'bin/helm': { link: await buildReal('helm') }, 'git/login': { text: `git:${TOKEN}` } });

  // The registry serves every file of its folder.
  const charts = { folder: join(folder, 'registry/charts'), url: `http://${SITE.registry.address}:5000/v2/charts` };
  const server = new GitRepository(join(folder, 'git/ops'));
  server.commit(await withStandInCharts({ ...files, ...MORE_FILES }, { ...lab.file, ...charts }));
  return { server, checkout: new GitRepository(join(folder, CHECKOUT), server.folder) };
}

/** Returns the last commit, which the checkout has pulled. */
async function changeInGit(lab: Lab, { server, checkout }: Clones): Promise<string> {
  await expectHandOver(lab, server.git('rev-parse', 'HEAD'));
  await expectFailingRelease(lab, server);
  const commit = await expectBumpAndRemoval(lab, server);

  checkout.git('fetch', '--quiet');
  await expectRefused(lab, new RegExp(`coredns.*${NEXT_COREDNS}.*git pull`));
  checkout.git('pull', '--quiet');
  expect.soft(unwrapped((await lab.start('doctor').ended).text)).toMatch(/cluster\.yaml\S* lists echo/);

  await expectRefused(lab, /Git has no HelmRelease or Application echo/);
  return commit;
}

/** A rebuild that has all its consents starts no step. */
async function expectRefused(lab: Lab, reason: RegExp): Promise<void> {
  const { code, text, events } = await lab.start(REBUILD).ended;
  expect(events.filter(({ kind }) => kind === 'step-started')).toEqual([]);
  expect.soft({ code, text: unwrapped(text) }).toEqual({ code: 4, text: expect.stringMatching(reason) });
}

/** A chain with a missing link stops a rebuild. */
async function expectRefusals(lab: Lab): Promise<void> {
  const whole = lab.file;
  const gaps = [
    { change: { crds: [] }, reason: /ServiceMonitor/i },
    { change: { releases: ['cilium', 'flux-operator', 'flux-instance'] }, reason: /DNS/ },
  ];

  for (const { change, reason } of gaps) {
    lab.edit((file) => Object.assign(file['bootstrap'] ?? {}, change), whole);
    await expectRefused(lab, reason);
  }

  lab.write(whole);
}

/** Flux has synced. The simulated Flux reads nothing from Git, so it has no workload and takes over no release. */
async function expectChain(lab: Lab): Promise<void> {
  const { witness } = lab;
  const secrets = listAt(await witness.get('/api/v1/secrets'), 'items').map((one) => at(one, 'metadata', 'name'));
  expect.soft(secrets).toEqual(expect.arrayContaining(['git-login', 'sops-age']));
  expect.soft(at(await witness.get(ROOT), 'status', 'observedGeneration'), 'Flux has synced').toBe(1);

  await lab.eventually(async () => expect(isReady(await witness.get(ROOT))).toBe(true));
  if (!lab.isReal) {
    expect.soft(await revisions(lab)).toEqual(['cilium.v1', 'coredns.v1', 'flux-instance.v1', 'flux-operator.v1']);
    return;
  }

  expect.soft(await witness.get(MONITOR)).toBeDefined();
  const writers = listAt(await witness.get(configMapPath('not-a-crd')), 'metadata', 'managedFields');
  expect.soft(writers.filter((writer) => at(writer, 'manager') !== 'helm-controller')).toEqual([]);
  await lab.eventually(async () => expect(await witness.get(PAGE)).toBe('hello'), 180_000);
}
