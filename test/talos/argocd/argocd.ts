/** Real Argo CD with a private repository of ApplicationSets, from blank nodes to a rebuild. */
import { existsSync } from 'node:fs';
import { join } from 'node:path';
import { expect } from 'vitest';
import { GitRepository } from '../../support/git-repository.ts';
import { at } from '../lab/fields.ts';
import type { Lab } from '../lab/lab.ts';
import type { Scenario } from '../lab/scenario.ts';
import { runStages } from '../lab/stages.ts';
import { revisions } from '../scenarios/chain-in-git.ts';
import { drain } from './drain.ts';
import { failures } from './failures.ts';
import { ask, awaitApplications, awaitSynced, diagnose, list, logState, operate, push } from './owner.ts';
import { CHART_VERSIONS, COMPONENTS, publishArgoCd } from './programs.ts';
import { firstFiles, RELEASE, selfManagedFiles, SETTINGS } from './repository.ts';
import { askDoctor, followAdvice } from '../lab/advice.ts';

const REBUILD = 'rebuild --yes --confirm destroy:lab,erase:cp-1,erase:w-1';
const PAGE = '/api/v1/namespaces/default/services/greeter:8080/proxy/';
const TRACKING = 'argocd.argoproj.io/tracking-id';
/** Of the workloads that the chart makes for Git's release. */
const PREFIX = `${RELEASE}-argocd`;
const SECOND = /second Argo CD/i;

export const argoCd: Scenario = {
  name: 'argocd',
  title:
    'Argo CD syncs ApplicationSets and takes over itself; Ichor names its failures, renews its token, drains a node and rebuilds',
  // Pods reach the Git server only through real flannel, which masquerades.
  on: { controlPlanes: 1, workers: 1, hasControllers: true, isBlank: true },
  isRealOnly: true,
  makesFaults: true,
  // The next scenario expects neither Argo CD nor its budget.
  rearranges: true,
  // The first run also builds Argo CD.
  minutes: 50,
  async run(lab) {
    await publishArgoCd(lab.folder);
    if (!existsSync(join(lab.folder, 'git.token'))) useValidToken(lab);
    const stages = { install, secondArgoCd, takeOver, failures, newToken, drain, refusedRebuild, rebuild };
    await runStages(lab, stages, new GitRepository(join(lab.folder, 'git/addons')), logState);
    lab.edit((file) => (file['gitops'] = { argocd: { ...SETTINGS, release: RELEASE, version: CHART_VERSIONS.inGit } }));
  },
};

async function install(lab: Lab, git: GitRepository): Promise<void> {
  push(git, firstFiles());
  lab.edit((file) => Object.assign(file, { scheduling: true, gitops: { argocd: SETTINGS } }));

  await operate(lab, 'apply --yes', 7);

  await expectWorkloads(lab, 'argocd');
  await awaitSynced(lab, git, ['greeter']);
  await expectServed(lab);
}

/** Git installs the chart under its own name, which the file does not give yet. */
async function secondArgoCd(lab: Lab, git: GitRepository): Promise<void> {
  push(git, selfManagedFiles());
  await awaitApplications(lab, () => expectWorkloads(lab, 'argocd', PREFIX));
  await awaitSynced(lab, git);

  for (const command of ['status', 'doctor']) expect.soft(await ask(lab, command), command).toMatch(SECOND);
}

async function takeOver(lab: Lab, git: GitRepository): Promise<void> {
  const cause = (await askDoctor(lab)).find(({ rule }) => rule === 'second-argocd');
  // An earlier run of this stage may have followed the advice.
  if (cause !== undefined) await followAdvice(lab, cause, {});
  lab.edit((file) => (file['gitops'] = { argocd: { ...SETTINGS, release: RELEASE } }));

  await expectSelfManaged(lab, git);
}

async function newToken(lab: Lab, git: GitRepository): Promise<void> {
  lab.writeFile('git/login', `${lab.readFile('git/login')}-renewed`);
  await awaitApplications(lab, (applications) => {
    for (const name of ['cluster', 'addons-lab', 'greeter-lab'])
      expect(JSON.stringify(at(applications[name], 'status', 'conditions') ?? []), name).toContain(
        'authentication required',
      );
  });
  expect.soft(await ask(lab, 'status')).toContain('authentication required');

  const causes = (await diagnose(lab)).split('\n').filter((cause) => cause.includes('authentication required'));
  expect.soft(causes, 'one cause for all Applications').toEqual([expect.stringContaining('git.token')]);

  useValidToken(lab);
  const { text } = await operate(lab, 'apply --yes', 3);

  expect.soft(text).not.toMatch(/lab is up.*not in sync/);
  const conditions = Object.values(await list(lab, 'applications')).map((one) => at(one, 'status', 'conditions'));
  expect.soft(JSON.stringify(conditions), 'right after the run').not.toContain('authentication required');

  push(git, selfManagedFiles());
  await awaitSynced(lab, git);
}

async function refusedRebuild(lab: Lab): Promise<void> {
  lab.writeFile('git.token', 'mistyped-token');

  const run = lab.start(REBUILD);
  await run.says(/step-started/);
  const { code, text } = await run.stop();

  useValidToken(lab);
  expect(text).not.toContain('step-started');
  expect.soft({ code, text }).toEqual({ code: 4, text: expect.stringContaining('could not sync from Git') });
  await expectServed(lab);
}

async function rebuild(lab: Lab, git: GitRepository): Promise<void> {
  const namespace = (): Promise<unknown> => lab.witness.get('/api/v1/namespaces/argocd');
  // An interrupted rebuild may have left no API server.
  if (!existsSync(join(lab.folder, 'old-uid')))
    lab.writeFile('old-uid', String(at(await namespace(), 'metadata', 'uid')));

  await operate(lab, REBUILD, 9);

  expect(at(await namespace(), 'metadata', 'uid')).not.toBe(lab.readFile('old-uid'));
  lab.removeFiles('old-uid');
  await expectSelfManaged(lab, git);
  expect.soft(await revisions(lab)).toEqual([`${RELEASE}.v1`]);
  await expectServed(lab);
}

function useValidToken(lab: Lab): void {
  lab.writeFile('git.token', lab.readFile('git/login').replace('git:', ''));
}

/** One Argo CD runs, at Git's version, and Ichor leaves it to Git. */
async function expectSelfManaged(lab: Lab, git: GitRepository): Promise<void> {
  await awaitApplications(lab, async () => {
    for (const workload of await expectWorkloads(lab, PREFIX))
      expect(at(workload, 'metadata')).toMatchObject({
        labels: { 'helm.sh/chart': `argo-cd-${CHART_VERSIONS.inGit}` },
        annotations: { [TRACKING]: expect.stringMatching(/^argocd-lab:/) },
      });
  });
  await awaitSynced(lab, git);

  const status = await ask(lab, 'status --verbose');
  expect.soft(status).toMatch(new RegExp(`gitops ${CHART_VERSIONS.inGit}.{0,40}argocd-lab`));

  for (const text of [status, await diagnose(lab)]) {
    expect.soft(text).not.toMatch(SECOND);
    expect.soft(text).not.toContain('not in sync');
  }

  expect.soft(await ask(lab, 'plan')).toMatch(/No step is planned.*not in effect: version /);
}

/** Exactly the workloads with these prefixes exist, and they are ready. Returns them. */
async function expectWorkloads(lab: Lab, ...prefixes: readonly string[]): Promise<readonly unknown[]> {
  const found = await list(lab, 'deployments,statefulsets');
  const names = prefixes.flatMap((prefix) => [...COMPONENTS, 'redis'].map((name) => `${prefix}-${name}`));
  expect(Object.keys(found).toSorted()).toEqual(names.toSorted());
  for (const name of names) expect(at(found[name], 'status', 'readyReplicas'), name).toBe(1);
  return Object.values(found);
}

function expectServed(lab: Lab): Promise<void> {
  return lab.eventually(async () => expect(await lab.witness.get(PAGE)).toBe('hello'), 30_000);
}
