/** An application from Git loses its files in four ways, and gets them back each time. Real restic, SeaweedFS, local-path and Flux. */
import { renameSync } from 'node:fs';
import { join } from 'node:path';
import { expect } from 'vitest';
import { publishImages } from '../cluster/images.ts';
import { at } from '../lab/facts.ts';
import type { Lab } from '../lab/lab.ts';
import type { Scenario } from '../lab/scenario.ts';
import { runStages } from '../lab/stages.ts';
import { notesImage } from './images.ts';
import { NOTES_PAGES, notesFiles } from './notes.ts';
import { doneSteps, independent, installWithFlux, logState, statusOf } from './parts.ts';
import { runNightlyJob, startStore } from './site.ts';

const PASSWORD_FILE = 'volume-backup.sops.yaml';
const ERASE = '--yes --confirm erase:pvc/default/notes';
const RESTORE = `restore --volumes default/notes ${ERASE}`;
const DEPLOYMENT = '/apis/apps/v1/namespaces/default/deployments/notes';
const KUSTOMIZATION = '/apis/kustomize.toolkit.fluxcd.io/v1/namespaces/flux-system/kustomizations/flux-system';
const INVENTORY = 'get --namespace kube-system configmap ichor-inventory-volume-backup --output yaml';
const WIPE = 'reset w-1 EPHEMERAL --yes --confirm erase:w-1';

export const volumeBackup: Scenario = {
  name: 'volume-backup',
  title: 'the files of an application come back after a deleted file, a wiped node, a rebuilt one and a rebuild',
  on: { controlPlanes: 1, workers: 1, hasControllers: true },
  isRealOnly: true,
  makesFaults: true,
  minutes: 60,
  run(lab) {
    const parts = { deletedFile, rebuiltNode, rebuild, killedRestore, wipedNode, wrongPassword, failingStore };

    return runStages(lab, { install, ...independent(parts) }, {}, logState);
  },
};

async function install(lab: Lab): Promise<void> {
  publishImages(join(lab.folder, 'registry'), [notesImage()]);
  await installWithFlux(lab, notesFiles());

  expect(await lab.real.output('kubectl', ...INVENTORY.split(' '))).toContain('ichor.dev/proved');
  expect(lab.readFile(PASSWORD_FILE)).toMatch(/^password: ENC\[/m);
  await lab.eventually(async () => expect(await page(lab, 'add/first')).toContain('added first'), 240_000);
  await page(lab, 'add/second');
  expect(await runNightlyJob(lab.real, 'w-1')).toBe(true);
  expect((await lab.ichor('backup list')).text).toMatch(/^default\/notes +[0-9a-f]{8} /m);
  await expectProtected(lab);
}

async function deletedFile(lab: Lab): Promise<void> {
  const sums = await page(lab, 'sums');
  expect(sums).toMatch(/notes\/first 1234:5678 640 2\n.*\nok\n.*first\nsecond/s);
  await page(lab, 'remove/notes/first');

  expect((await lab.ichor('restore --volumes default --yes', 4)).text).toContain('erase:pvc/default/notes');
  await lab.ichor(RESTORE);

  await expectServed(lab, sums);
  expect((await lab.ichor('backup list')).text).toContain('replaced');
}

async function killedRestore(lab: Lab): Promise<void> {
  const sums = await page(lab, 'sums');
  await page(lab, 'remove/notes/second');
  const damaged = await page(lab, 'sums');

  const run = lab.start(RESTORE);
  expect(await run.says(/back up the current files/)).toBe(true);
  await run.stop('SIGKILL');

  expect(await lab.witness.get(DEPLOYMENT)).toMatchObject({ spec: { replicas: 0 } });
  expect(await lab.witness.get(KUSTOMIZATION)).toMatchObject({ spec: { suspend: true } });
  expect((await lab.start('status').ended).text.replaceAll(/\s+/g, ' ')).toContain('is stopped for a restore');

  await lab.ichor('apply --yes');
  await expectServed(lab, damaged);

  await lab.ichor(RESTORE);
  await expectServed(lab, sums);
}

async function wrongPassword(lab: Lab): Promise<void> {
  const sums = await page(lab, 'sums');
  const file = join(lab.folder, PASSWORD_FILE);
  renameSync(file, `${file}.right`);
  lab.writeFile(PASSWORD_FILE, 'password: not-the-password\n');
  await lab.ichor(`secrets encrypt ${PASSWORD_FILE}`);

  for (const [words, code] of [
    [RESTORE, 1],
    [WIPE, 3],
    ['apply --yes', 3],
  ] as const)
    expect((await lab.ichor(words, code)).text).toContain(`the password in ${PASSWORD_FILE} does not open the backups`);

  lab.removeFiles(PASSWORD_FILE);
  expect((await lab.ichor('apply --yes')).text).toContain("wrote it again from the cluster's Secret");
  await lab.ichor('backup list');
  await expectServed(lab, sums);
}

async function failingStore(lab: Lab): Promise<void> {
  const sums = await page(lab, 'sums');

  await lab.real.kill('store');
  expect((await lab.start(RESTORE).ended).text).toMatch(/s3:\/\/backups\/home\/volumes\/lab/);
  expect((await lab.ichor(WIPE, 3)).text).toContain('skip:volume-backup/w-1');

  await startStore(lab.real, 'full');
  expect((await lab.ichor(RESTORE, 3)).text).toMatch(/could not be backed up: .*the store fails/);
  await expectServed(lab, sums);
  expect((await lab.ichor(WIPE, 3)).text).toMatch(/could not be backed up: .*the store fails/);

  await startStore(lab.real);
  await expectServed(lab, sums);
}

/** The last note is in no nightly backup, so only the backup before the wipe can bring it back. */
async function wipedNode(lab: Lab): Promise<void> {
  await page(lab, 'add/before-wipe');
  const sums = await page(lab, 'sums');

  const { text } = await lab.ichor(WIPE);
  expect(text).toMatch(/default\/notes \(last backup (\d+|less than a) minutes? old\)/);

  // The kubelet makes the folder anew for root, so the application cannot start before the restore.
  await followPrintedCommand(lab, (await lab.start('status').ended).text, sums);
}

async function rebuiltNode(lab: Lab): Promise<void> {
  await page(lab, 'add/before-rebuilt-node');
  const sums = await page(lab, 'sums');

  const run = await lab.ichor('rebuild --node w-1 --yes --confirm erase:w-1');

  // The application was held back, so it has written nothing that had to be saved.
  expect.soft(doneSteps(run)).toEqual(expect.arrayContaining(['hold-workloads', 'swap-volumes']));
  expect.soft(doneSteps(run)).not.toContain('save-replaced-files');
  await expectServed(lab, sums);
  await expectProtected(lab);
}

async function rebuild(lab: Lab): Promise<void> {
  await page(lab, 'add/before-rebuild');
  const sums = await page(lab, 'sums');

  const run = await lab.ichor('rebuild --yes --confirm destroy:lab,erase:cp-1,erase:w-1');

  expect.soft(run.text).toContain('backed up default/notes');
  await expectServed(lab, sums);
  await expectProtected(lab);
}

async function expectProtected(lab: Lab): Promise<void> {
  const { backups, causes } = await statusOf(lab);

  expect.soft(backups).toMatchObject({ savedClaims: 1 });
  expect.soft(JSON.stringify(causes)).not.toMatch(/"rule":"(volume|backups)-/);
}

async function followPrintedCommand(lab: Lab, said: string, sums: string): Promise<void> {
  const [command = ''] = /restore --volumes all/.exec(said.replaceAll(/\s+/g, ' ')) ?? [];
  expect(command, said).not.toBe('');

  await lab.ichor(`${command} ${ERASE} --output text`);

  await expectServed(lab, sums);
  await expectProtected(lab);
}

async function expectServed(lab: Lab, sums: string): Promise<void> {
  await lab.eventually(async () => expect(await page(lab, 'sums')).toBe(sums));

  expect(at(await lab.witness.get(KUSTOMIZATION), 'spec', 'suspend')).toBeUndefined();
}

function page(lab: Lab, name: string): Promise<string> {
  return lab.real.output('timeout', '30', 'kubectl', 'get', '--raw', `${NOTES_PAGES}/${name}`);
}
