/** What the scenarios on volume backups share. */
import { join } from 'node:path';
import { expect } from 'vitest';
import { GitRepository } from '../../support/git-repository.ts';
import { SITE } from '../cluster/site.ts';
import { fluxManifest } from '../controllers/images.ts';
import { WORKLOAD_PATH } from '../controllers/workload.ts';
import type { Lab } from '../lab/lab.ts';
import type { Outcome } from '../lab/run.ts';
import { prepareVolumeBackup } from './site.ts';

type Part = (lab: Lab) => Promise<void>;

/** Installs local-path, volume-backup and Flux, which syncs these files. */
export async function installWithFlux(lab: Lab, files: Readonly<Record<string, string>>): Promise<void> {
  const keys = await prepareVolumeBackup(lab.real);
  opsRepository(lab).commit(files);
  lab.writeFile('git.token', lab.readFile('git/login').replace('git:', ''));
  lab.writeFile('flux.yaml', await fluxManifest());

  const credentials = { username: 'git', password: { file: 'git.token' } };
  const flux = { manifests: ['flux.yaml'], repo: `${SITE.git}/ops`, path: WORKLOAD_PATH, credentials };
  lab.edit((file) => Object.assign(file, keys, { gitops: { flux } }));
  await lab.ichor('apply --yes');
}

export function opsRepository(lab: Lab): GitRepository {
  return new GitRepository(join(lab.folder, 'git/ops'));
}

/** A part that fails logs what it saw, and the next one still runs. */
export function independent(parts: Readonly<Record<string, Part>>): Readonly<Record<string, Part>> {
  const goingOn =
    (name: string, part: Part): Part =>
    (lab) =>
      part(lab).catch(async (reason: unknown) => {
        await lab.killCommands();
        await logState(lab);
        expect.soft(reason instanceof Error ? reason.stack : reason, name).toBeUndefined();
      });

  return Object.fromEntries(Object.entries(parts).map(([name, part]) => [name, goingOn(name, part)]));
}

export async function logState(lab: Lab): Promise<void> {
  for (const words of [
    'get pods,pvc -A -o wide',
    'get events -A',
    '-n volume-backup logs -l app.kubernetes.io/component',
  ])
    lab.log(await lab.real.output('timeout', '30', 'kubectl', ...words.split(' ')).catch(String));
}

/** The kinds of the steps that a run has done. */
export function doneSteps({ events }: Outcome): readonly string[] {
  return events.flatMap((event) => (event.kind === 'step-done' ? String(event.step).replace(/\/.*/, '') : []));
}

/** Whatever its exit code is. */
export async function statusOf(lab: Lab): Promise<{ readonly backups: unknown; readonly causes: unknown }> {
  return JSON.parse(await lab.real.output('sh', '-c', 'ichor status --output json; true'));
}
