/** Faults that are pushed to Git. Ichor is asked only once Argo CD shows them all, and must name each object with its cause. */
import { expect } from 'vitest';
import type { GitRepository } from '../../support/git-repository.ts';
import { at } from '../lab/fields.ts';
import type { Lab } from '../lab/lab.ts';
import { ask, awaitApplications, diagnose, list, logApplications, push, restoreFiles } from './owner.ts';
import { FAULTS_NAMESPACE, faultyFiles } from './repository.ts';

const CAUSES = {
  'Application argocd/refused-lab': 'replicas',
  'Application argocd/no-crd-lab': 'ServiceMonitor',
  'Application argocd/no-image-lab': 'gallery',
  'ApplicationSet argocd/no-annotation': 'media_path',
  'ApplicationSet argocd/no-project': 'platform',
};

export async function failures(lab: Lab, git: GitRepository): Promise<void> {
  if ('refused-lab' in (await list(lab, 'applications'))) await removeFaults(lab, git);
  const broken = push(git, faultyFiles(-1));
  await awaitFaults(lab);
  await logApplications(lab);

  expect.soft(await ask(lab, 'status')).toContain('not in sync');
  const views = { status: await ask(lab, 'status --evidence'), doctor: await diagnose(lab) };
  for (const [command, text] of Object.entries(views))
    for (const [object, cause] of Object.entries(CAUSES)) expect.soft(text, command).toMatch(about(object, cause));

  // An endless retry stays on the broken commit.
  const fixed = push(git, faultyFiles(1));
  await awaitApplications(lab, (applications) =>
    expect(at(applications['refused-lab'], 'status')).toMatchObject({
      sync: { revisions: [fixed] },
      operationState: { phase: 'Running', operation: { sync: { revisions: [broken] } } },
    }),
  );
  await logApplications(lab);
  const outdated = about(
    'Application argocd/refused-lab',
    `${broken.slice(0, 7)}|(old|older|earlier) (commit|revision)`,
  );
  const causes = await diagnose(lab);
  expect.soft(causes, 'doctor, after the fix').toMatch(outdated);
  expect.soft(causes, 'the remedy').toContain('Terminating');

  await terminateRetry(lab, broken);

  await removeFaults(lab, git);
  expect.soft(await ask(lab, 'status')).not.toContain('not in sync');
}

/** Matches the cause after the object, and before the next object of Argo CD. */
function about(object: string, cause: string): RegExp {
  return new RegExp(`${object}((?!Application(Set)? argocd/).)*(${cause})`);
}

function awaitFaults(lab: Lab): Promise<void> {
  return awaitApplications(lab, async (applications) => {
    for (const name of ['refused-lab', 'no-crd-lab'])
      expect(at(applications[name], 'status', 'operationState', 'retryCount') ?? 0, name).toBeGreaterThanOrEqual(4);
    for (const name of ['no-image-lab', 'addons-lab'])
      expect(at(applications[name], 'status', 'health', 'status'), name).toBe('Degraded');
    const sets = await list(lab, 'applicationsets');

    for (const name of ['no-annotation', 'no-project'])
      expect(at(sets[name], 'status', 'conditions'), name).toContainEqual(
        expect.objectContaining({ type: 'ErrorOccurred', status: 'True' }),
      );
  });
}

/** The doctor's remedy must let the fix through. An attempt that is under way may overwrite it, so it is repeated. */
function terminateRetry(lab: Lab, broken: string): Promise<void> {
  const patch = JSON.stringify({ status: { operationState: { phase: 'Terminating' } } });
  return awaitApplications(lab, async ({ 'refused-lab': application }) => {
    if (at(application, 'operation', 'sync', 'revisions', 0) === broken)
      await lab.witness.kubectl('--namespace=argocd', 'patch', 'applications/refused-lab', '--type=merge', '-p', patch);
    expect(at(application, 'status', 'sync', 'status')).toBe('Synced');
  });
}

/** The workloads outlive their Applications. */
async function removeFaults(lab: Lab, git: GitRepository): Promise<void> {
  await restoreFiles(lab, git);
  await lab.witness.kubectl(
    `--namespace=${FAULTS_NAMESPACE}`,
    'delete',
    'deployments',
    '--all',
    '--cascade=foreground',
  );
}
