/** Flux' real source-controller and kustomize-controller sync a workload from the lab's Git server. */
import { join } from 'node:path';
import { expect } from 'vitest';
import { generateIdentity } from '../../../src/secrets/age.ts';
import { GitRepository } from '../../support/git-repository.ts';
import { SITE } from '../cluster/site.ts';
import { fluxManifest } from '../controllers/images.ts';
import { WORKLOAD_PATH, workloadFiles } from '../controllers/workload.ts';
import { at, isReady } from '../lab/facts.ts';
import type { Lab } from '../lab/lab.ts';
import type { Scenario } from '../lab/scenario.ts';
import { expectSaid, get } from './watching.ts';

const CLUSTER = { controlPlanes: 1, workers: 1, hasControllers: true };
const SECRET = '/api/v1/namespaces/default/secrets/greeter';
const PAGE = '/api/v1/namespaces/default/services/greeter:8080/proxy/';
const SOURCE = '/apis/source.toolkit.fluxcd.io/v1/namespaces/flux-system/gitrepositories/flux-system';

export const fluxBringUp: Scenario = {
  name: 'flux',
  title: 'one apply takes blank nodes to a workload from Git, with a Secret that Flux has decrypted',
  on: { ...CLUSTER, isBlank: true },
  isRealOnly: true,
  async run(lab) {
    await installFlux(lab);

    await expectServed(lab, 'hello');
    expect.soft((await lab.ichor('status --verbose')).text).toMatch(/^gitops +2\.8\.8 +Ichor/m);
  },
};

export const fluxCredentials: Scenario = {
  name: 'flux-credentials',
  title: 'an expired Git token raises an alert, and a new token and a new age key reach Flux',
  on: CLUSTER,
  isRealOnly: true,
  makesFaults: true,
  async run(lab) {
    if (lab.file['gitops'] === undefined) await installFlux(lab);
    const token = `${lab.readFile('git.token')}-renewed`;
    const watch = lab.start('watch --interval 5 --alert-after 20');

    lab.writeFile('git/login', `git:${token}`);
    await expectSaid(lab, watch, /alert-firing.*GitOps.*authentication required/);
    expect.soft(await get(lab, 'metrics')).toMatch(/^ichor_check_passing.*check="gitops".* 0$/m);

    const unlabelled = lab.file;
    lab.edit((file) => (file['labels'] = { 'example.org/login': 'revoked' }));
    expect((await lab.ichor('apply --yes')).text).toMatch(/lab is up;.*GitRepository flux-system\/flux-system/);

    lab.write(unlabelled);
    expect((await lab.start('rebuild --dry-run').ended).text).toContain('could not sync from Git');

    lab.writeFile('git.token', token);
    await lab.ichor('plan', 2);
    await apply(lab);
    expect(isReady(await lab.witness.get(SOURCE))).toBe(true);

    await expectSaid(lab, watch, /alert-resolved.*GitOps/);
    expect((await watch.stop()).text).not.toContain(token);

    // Flux' last sync was good, which says nothing about this token.
    lab.writeFile('git.token', 'mistyped-token');
    await lab.ichorUntil('apply --yes', /authentication required/);
    lab.writeFile('git.token', token);
    await apply(lab);

    await commitWithNewKey(lab, 'hello again');
    await lab.eventually(async () =>
      expect((await lab.start('status').ended).text).toMatch(/decryption failed.* Group 0: FAILED/),
    );
    await apply(lab);
    expect(await storedGreeting(lab)).toBe('hello again');
  },
};

export const fluxRebuild: Scenario = {
  name: 'flux-rebuild',
  title: 'a rebuild brings the workload back from Git',
  on: CLUSTER,
  isRealOnly: true,
  async run(lab) {
    if (lab.file['gitops'] === undefined) await installFlux(lab);
    const uid = async (): Promise<unknown> => at(await lab.witness.get(SECRET), 'metadata', 'uid');
    const greeting = await storedGreeting(lab);
    const oldUid = await uid();
    const rebuild = 'rebuild --yes --confirm destroy:lab,erase:cp-1,erase:w-1';
    const text = lab.readFile('cluster.yaml');
    const token = lab.readFile('git.token');

    // Only the nodes resolve the server's name.
    lab.writeFile('cluster.yaml', text.replace(SITE.git, SITE.git.replace(SITE.registry.name, SITE.registry.address)));
    lab.writeFile('git.token', 'mistyped-token');
    expect((await lab.ichor(rebuild, 4)).text).toMatch(/could not sync from Git.*Authentication failed/);
    expect(await uid()).toBe(oldUid);

    lab.writeFile('cluster.yaml', text);
    lab.writeFile('git.token', token);

    await lab.ichor(rebuild);

    await expectServed(lab, greeting);
    expect(await uid()).not.toBe(oldUid);
  },
};

async function installFlux(lab: Lab): Promise<void> {
  await declareFlux(lab);
  await apply(lab);
}

/** Commits the workload, and adds Flux to the cluster file. */
export async function declareFlux(lab: Lab): Promise<void> {
  await commitWithNewKey(lab, 'hello');
  lab.writeFile('git.token', lab.readFile('git/login').replace('git:', ''));
  lab.writeFile('flux.yaml', await fluxManifest());
  const flux = {
    manifests: ['flux.yaml'],
    repo: `${SITE.git}/ops`,
    path: WORKLOAD_PATH,
    credentials: { username: 'git', password: { file: 'git.token' } },
    ageKey: { file: 'flux.agekey' },
  };
  lab.edit((file) => (file['gitops'] = { flux }));
}

async function commitWithNewKey(lab: Lab, greeting: string): Promise<void> {
  const { identity, recipient } = await generateIdentity();
  lab.writeFile('flux.agekey', identity);
  new GitRepository(join(lab.real.folder, 'git/ops')).commit(await workloadFiles(greeting, recipient));
}

/** The run must succeed, and print no credential. */
async function apply(lab: Lab): Promise<void> {
  const said = JSON.stringify(await lab.ichor('apply --yes'));
  for (const file of ['git.token', 'flux.agekey']) expect(said.includes(lab.readFile(file)), file).toBe(false);
}

async function storedGreeting({ witness }: Lab): Promise<string> {
  return Buffer.from(String(at(await witness.get(SECRET), 'data', 'index.html')), 'base64').toString();
}

/** The API server on cp-1 calls the pod on w-1, through flannel. A sync is healthy once it is applied, so the pod may still be starting. */
export async function expectServed(lab: Lab, greeting: string): Promise<void> {
  expect(await storedGreeting(lab)).toBe(greeting);
  await lab.eventually(async () => expect(await lab.witness.get(PAGE)).toBe(greeting), 60_000);
}
