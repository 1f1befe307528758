/** What Ichor 0.8.0 has stored still opens, and means the same. */
import { cpSync, readFileSync } from 'node:fs';
import { hostname } from 'node:os';
import { join } from 'node:path';
import { expect, onTestFinished, test } from 'vitest';
import { GitRepository } from '../../support/git-repository.ts';
import { Lab } from '../../talos/lab/lab.ts';
import { openSimulatedBackend } from '../../talos/lab/simulated-backend.ts';

const SAMPLES = 'test/fixtures/stored/0.8.0';
const WORKER = '/api/v1/nodes/w-1';

function sample(name: string): string {
  return readFileSync(join(SAMPLES, name), 'utf8');
}

/** Blank machines, and a folder with the samples. */
async function openLab(): Promise<Lab> {
  const backend = await openSimulatedBackend({ controlPlanes: 1, workers: 1, talos: '1.13.9', kubernetes: '1.34.3' });
  const lab = new Lab(backend, () => undefined);
  onTestFinished(() => lab.close());

  for (const name of ['cluster.yaml', 'secrets.yaml', 'plan.json', 'observation.json', 'report.json'])
    lab.writeFile(name, sample(name));
  await lab.witness.renew?.();

  return lab;
}

/** The cluster is up, and has these records in place of its own. */
async function runningWith(records: string): Promise<Lab> {
  const lab = await openLab();
  await lab.ichor('apply --yes');

  for (const [path, object] of Object.entries<object>(JSON.parse(sample(records)))) {
    if (path !== WORKER && (await lab.witness.get(path)) !== undefined) await lab.witness.remove(path);
    await lab.witness.put(path, object);
  }

  return lab;
}

async function planOf(lab: Lab, code: number) {
  await lab.ichor('plan --out new-plan.json', code);

  return JSON.parse(lab.readFile('new-plan.json'));
}

test('an interrupted run is finished', async () => {
  const lab = await runningWith('interrupted.json');
  cpSync(join(SAMPLES, 'state'), join(lab.folder, 'state'), { recursive: true });
  lab.writeFile('state/lab/lock', sample('state/lab/lock').replaceAll('laptop', hostname()));
  expect(await lab.witness.get(WORKER)).toMatchObject({ spec: { unschedulable: true } });

  await lab.ichor('apply --yes');

  const worker = await lab.witness.get(WORKER);
  expect(worker).not.toMatchObject({ spec: { unschedulable: true } });
  expect(JSON.stringify(worker)).not.toContain('ichor.dev/cordoned-by');
  await lab.ichor('plan');
});

test('`ichor-applied` tells that a setting came from the file', async () => {
  const lab = await runningWith('applied.json');
  await lab.ichor('plan');

  lab.writeFile('cluster.yaml', sample('cluster.yaml').replace('vm.swappiness: "20", ', ''));

  expect((await planOf(lab, 2)).steps).toContainEqual(expect.objectContaining({ node: 'w-1', impact: 'live' }));
});

test.each([
  ['"20"', '"10"'],
  ['"2000"', '"1000"'],
])('`ichor-commits` reveals a checkout that takes %s back to %s', async (applied, former) => {
  const lab = await runningWith('applied.json');
  lab.writeFile('cluster.yaml', sample('cluster.yaml').replace(applied, former));
  const checkout = new GitRepository(lab.folder);
  checkout.git('add', 'cluster.yaml');
  checkout.git('commit', '--message', 'An outdated file');

  const { findings } = await planOf(lab, 2);

  // A mere creation of the node by that run would give "may undo".
  expect(findings).toContainEqual(
    expect.objectContaining({ rule: 'file-behind', message: expect.stringContaining('would undo') }),
  );
});

test('a backup is verified, and restored onto blank machines', async () => {
  const lab = await openLab();
  cpSync(join(SAMPLES, 'backup.tar'), join(lab.folder, 'backup.tar'));

  await lab.ichor('backup verify backup.tar');
  await lab.ichor('restore backup.tar --yes');

  expect(await lab.witness.get(WORKER)).toBeDefined();
  await lab.ichor('plan');
});

test('an observation gives the same plan, a report the same verdict, and a plan is refused', async () => {
  const lab = await openLab();

  await lab.ichor('plan --offline --observation observation.json');
  await lab.ichor('doctor --from report.json');
  await lab.ichor('apply --plan plan.json', 4);

  lab.writeFile('cluster.yaml', sample('cluster.yaml').replace('"20"', '"30"'));
  await lab.ichor('plan --offline --observation observation.json', 2);
});
