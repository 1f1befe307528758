/** What the owner of the cluster pushes, asks Argo CD, and asks Ichor. */
import { expect } from 'vitest';
import type { GitRepository } from '../../support/git-repository.ts';
import { at, listAt } from '../lab/fields.ts';
import type { Lab } from '../lab/lab.ts';
import type { Outcome } from '../lab/run.ts';
import { unwrapped } from '../scenarios/chain-in-git.ts';
import { COMPONENTS } from './programs.ts';
import { selfManagedFiles, type Files } from './repository.ts';

/** By name. */
export type Objects = Readonly<Record<string, unknown>>;

/** Replaces the repository's files, and returns the commit. */
export function push(git: GitRepository, files: Files): string {
  git.git('rm', '-rq', '--ignore-unmatch', '.');
  return git.commit(files);
}

/** `query` has the arguments of `kubectl get`. The namespace is Argo CD's, unless they name another. */
export async function list({ witness }: Lab, ...query: readonly string[]): Promise<Objects> {
  const found = JSON.parse(String(await witness.kubectl('--namespace=argocd', 'get', ...query, '--output=json')));
  return Object.fromEntries(listAt(found, 'items').map((one) => [String(at(one, 'metadata', 'name')), one]));
}

/** Repeats the check of the Applications until it passes. Now and then it asks for a refresh, as a webhook would. */
export async function awaitApplications(lab: Lab, check: (applications: Objects) => unknown): Promise<void> {
  const refresh = ['annotate', 'applications', '--all', '--overwrite', 'argocd.argoproj.io/refresh=normal'];
  let attempts = 0;
  await lab.eventually(async () => {
    attempts += 1;
    if (attempts % 8 === 1) await lab.witness.kubectl('--namespace=argocd', ...refresh);
    await check(await list(lab, 'applications'));
  }, 100_000);
}

/** Waits until exactly these add-ons and their parents are synced, healthy and idle, at the last commit. */
export function awaitSynced(
  lab: Lab,
  git: GitRepository,
  addOns: readonly string[] = ['argocd', 'greeter'],
): Promise<void> {
  const commit = git.git('rev-parse', 'HEAD');
  const names = ['cluster', 'addons-lab', ...addOns.map((name) => `${name}-lab`)];

  return awaitApplications(lab, (applications) => {
    const states = Object.entries(applications).map(([name, one]) => {
      const [sync, health] = ['sync', 'health'].map((field) => String(at(one, 'status', field, 'status')));
      return `${name} ${sync} ${health}${at(one, 'operation') === undefined ? '' : ', syncing'}`;
    });
    expect(states.toSorted(), states.join('; ')).toEqual(names.map((name) => `${name} Synced Healthy`).toSorted());
    expect(at(applications['cluster'], 'status', 'sync', 'revision')).toBe(commit);
    for (const name of ['addons-lab', 'greeter-lab'])
      expect(at(applications[name], 'status', 'sync', 'revisions'), name).toEqual([commit]);
  });
}

/** Pushes the files without a fault, and waits for them. */
export function restoreFiles(lab: Lab, git: GitRepository): Promise<void> {
  push(git, selfManagedFiles());
  return awaitSynced(lab, git);
}

/** The run must succeed in time, and print no token. Ichor itself would wait much longer. */
export async function operate(lab: Lab, words: string, minutes: number): Promise<Outcome> {
  const run = lab.start(words);
  const outcome =
    (await Promise.race([run.ended, lab.wait(minutes * 60_000).then(() => undefined)])) ?? (await run.stop());
  expect(outcome.code, `exit code of ichor ${words} within ${minutes} minutes:\n${outcome.text.slice(-4_000)}\n`).toBe(
    0,
  );
  expect.soft(JSON.stringify(outcome).includes(lab.readFile('git.token')), 'the token is printed').toBe(false);

  return outcome;
}

/** The output as one line, whatever the exit code. */
export async function ask(lab: Lab, words: string): Promise<string> {
  return unwrapped((await lab.start(words).ended).text);
}

/** The doctor's causes, each as a line of JSON. */
export async function diagnose(lab: Lab): Promise<string> {
  await ask(lab, 'doctor --report argocd.json');
  const causes = listAt(JSON.parse(lab.readFile('argocd.json')), 'causes');
  return causes.map((cause) => JSON.stringify(cause)).join('\n');
}

/** Adds Argo CD's own view to the transcript, which shows who is right when Ichor disagrees. */
export async function logApplications(lab: Lab): Promise<void> {
  for (const [name, one] of Object.entries(await list(lab, 'applications,applicationsets')))
    lab.log(`${String(at(one, 'kind'))} ${name}: ${JSON.stringify(at(one, 'status'))}`);
}

/** Adds to the transcript what explains most failures. Never rejects. */
export async function logState(lab: Lab): Promise<void> {
  const questions = [
    'get pods,poddisruptionbudgets -A -o wide',
    'get events -A --field-selector=type=Warning',
    ...[...COMPONENTS, 'redis'].map(
      (name) => `-n argocd logs -l app.kubernetes.io/component=${name} --prefix --tail=40`,
    ),
  ];
  const answers = questions.map((words) =>
    lab.real.output('timeout', '15', 'kubectl', ...words.split(' ')).catch(String),
  );
  for (const answer of await Promise.all(answers)) lab.log(answer);
  await logApplications(lab).catch((reason) => lab.log(String(reason)));
}
