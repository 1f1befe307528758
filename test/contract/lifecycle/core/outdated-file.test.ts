/** Two people apply one cluster file from their own clones, in sequence. A clone needs a consent to undo what it lacks. */
import { cpSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import { afterAll, describe, expect, test } from 'vitest';
import { gitHistories } from '../../../../src/app/project/git-history.ts';
import { shortCommit } from '../../../../src/base/git-history.ts';
import { stderrColours } from '../../../../src/cli/output.ts';
import { renderEnding } from '../../../../src/cli/terminal/run-ending.ts';
import { getRecord, putRecord, RECORDS, removeRecord } from '../../../../src/kubernetes/records.ts';
import { consentToken } from '../../../../src/lifecycle/core/index.ts';
import { operations } from '../../../../src/lifecycle/subjects.ts';
import { CommandFolder, silentContext } from '../../../support/cli-in-process.ts';
import { FILE, line } from '../../../support/edited-cluster.ts';
import { operatorWorld, type OperatorWorld } from '../../../support/example-world.ts';
import { GitRepository } from '../../../support/git-repository.ts';

const { signal } = new AbortController();
const folder = new CommandFolder();
afterAll(() => folder.remove());

const CLUSTER = `${FILE.replace(line('w-1', 21), '')}patches: ["@tuning.yaml"]\n`;
const sysctls = (values: Record<string, string>) => ({
  'tuning.yaml': JSON.stringify({ machine: { sysctls: values } }),
});
const swappiness = (value: string, more = {}) => sysctls({ 'vm.swappiness': value, ...more });

let seconds = 1_700_000_000;
const tick = () => (seconds += 60);
const bob = new GitRepository(folder.path('bob'));
bob.clock = tick;
bob.commit({ 'cluster.yaml': CLUSTER, ...swappiness('5') });
const anna = new GitRepository(folder.path('anna'), bob.folder);
anna.clock = tick;
const pull = () => anna.git('pull', '--quiet');

function catchUp(): void {
  anna.git('fetch', '--quiet');
  anna.git('reset', '--quiet', '--hard', 'origin/main');
}

function squash(count: number): void {
  bob.git('reset', '--soft', `HEAD~${count}`);
  bob.commit();
}

/** Each gives the last commit, which has set this swappiness, another id. */
const REWRITES: readonly (readonly [string, string, (value: string) => unknown])[] = [
  ['a rebase', '41', () => bob.git('rebase', '--force-rebase', 'HEAD~1')],
  ['an amend of the message', '42', () => bob.git('commit', '--amend', '--message=Tune')],
  ['an amend of the value', '43', () => bob.commit(swappiness('99'), '--amend')],
  [
    'a squash with another edit of the line',
    '44',
    (value) => {
      bob.commit(swappiness(value, { 'net.core.somaxconn': '512' }));
      squash(2);
    },
  ],
];

describe('two clones of one cluster file', { timeout: 300_000 }, () => {
  let inside: OperatorWorld | undefined;
  const command = async (
    { folder: cwd }: { readonly folder: string },
    confirmed: readonly string[] = [],
  ): Promise<OperatorWorld> => {
    const read = (name: string): string => readFileSync(join(cwd, name), 'utf8');
    const world = await operatorWorld(
      { text: read('cluster.yaml'), files: { 'tuning.yaml': read('tuning.yaml') } },
      {
        ...(inside && { inside }),
        confirmed,
        computer: cwd === bob.folder ? 'bob' : 'anna',
        gitHistory: gitHistories({ cwd, env: { PATH: process.env['PATH'] } }),
      },
    );
    inside ??= world;

    return world;
  };
  const goingBack = (clone: GitRepository) => [
    `downgrade:commit/${shortCommit(clone.git('rev-list', '-1', 'HEAD', '--', '*.yaml').trim())}`,
  ];
  const apply = async (clone: GitRepository, confirmed?: readonly string[]) =>
    expect(await (await command(clone, confirmed)).apply()).toMatchObject({ exit: 0 });
  const consents = async (clone: GitRepository) =>
    ((await (await command(clone)).plan()).plan.consents ?? []).map(consentToken);
  let clones = 0;
  const shallowClone = (revision: string) => {
    bob.git('branch', '--force', 'job', revision);
    const clone = new GitRepository(
      folder.path(`job-${(clones += 1)}`),
      '--depth=1',
      '--branch=job',
      `file://${bob.folder}`,
    );
    clone.clock = tick;

    return clone;
  };
  const warnings = async (clone: { readonly folder: string }, operation = operations.apply()) => {
    const { plan } = await (await command(clone)).using((opened) => opened.preview(operation, signal));
    return plan.findings.filter(({ rule }) => rule === 'file-behind').map(({ message, hint }) => `${message}. ${hint}`);
  };

  test('a clone that is older than the bring-up is told that it may undo it', async () => {
    const commit = shortCommit(bob.commit(swappiness('10')));
    await apply(bob);

    expect(await warnings(anna)).toEqual([expect.stringMatching(`may undo what bob .* from commit ${commit}`)]);
    pull();
    expect(await warnings(anna)).toEqual([]);
  });

  test('a plan or a rebuild that would undo a missing commit names it, with the advice to pull', async () => {
    const commit = shortCommit(bob.commit(swappiness('20', { 'net.core.somaxconn': '4096' })));
    bob.commit({ 'README.md': 'Hello' });
    await apply(bob);
    const warning = expect.stringMatching(
      `^the file would undo what bob applied on 2026-01-15 .* from commit ${commit}, which this checkout lacks: machine.sysctls.* machine.sysctls.*git pull`,
    );

    expect(await warnings(anna)).toEqual([warning]);
    expect(await (await command(anna)).apply()).toMatchObject({
      exit: 4,
      outcomes: [],
      error: { tokens: goingBack(anna) },
    });

    anna.git('fetch', '--quiet');
    expect(await warnings(anna, operations.rebuildAll())).toEqual([warning]);
  });

  test('a revert gets no warning, even without later commits of other files', async () => {
    anna.git('merge', '--quiet', 'origin/main~1');
    anna.git('revert', '--no-edit', 'HEAD');

    expect((await (await command(anna)).plan()).plan.steps).not.toEqual([]);
    expect(await warnings(anna)).toEqual([]);
    anna.git('reset', '--quiet', '--hard', 'origin/main');
  });

  test('neither a shallow clone nor a folder without a repository gets a warning for a new value', async () => {
    const shallow = new GitRepository(folder.path('shallow'), '--depth=1', `file://${bob.folder}`);
    shallow.commit(swappiness('11', { 'net.core.somaxconn': '4096' }));
    expect(await warnings(shallow)).toEqual([]);

    const plain = folder.path('plain');
    cpSync(shallow.folder, plain, { recursive: true, filter: (path) => !path.endsWith('.git') });

    expect(await warnings({ folder: plain })).toEqual([]);
  });

  test('changes that were applied uncommitted count for other clones, until those have pulled them', async () => {
    bob.write(swappiness('30', { 'net.core.somaxconn': '4096' }));
    await apply(bob);
    expect(await warnings(anna)).toEqual([expect.stringContaining('from uncommitted changes')]);

    bob.git('checkout', '--', '.');
    expect(await warnings(bob)).toEqual([]);

    bob.commit(swappiness('30', { 'net.core.somaxconn': '4096' }));
    pull();
    anna.write(swappiness('20', { 'net.core.somaxconn': '4096' }));
    expect(await warnings(anna)).toEqual([]);
    anna.git('checkout', '--', '.');
  });

  test('a commit that was rewritten after its run does not trouble the next change of its setting', async () => {
    bob.commit(swappiness('40'));
    await apply(bob);
    bob.commit({ 'README.md': 'Squashed' }, '--amend');
    bob.commit(swappiness('50'));

    expect(await warnings(bob)).toEqual([]);
  });

  test.each(REWRITES)('after %s, only a clone that lacks the result is warned', async (_, value, rewrite) => {
    await apply(bob);
    catchUp();
    anna.commit(swappiness('50', { 'fs.file-max': '900000' }));
    bob.commit(swappiness(value));
    await apply(bob);
    rewrite(value);
    expect(await warnings(anna)).toEqual([expect.stringContaining('would undo what bob')]);

    bob.git('revert', '--no-edit', 'HEAD');
    catchUp();

    expect((await (await command(anna)).plan()).plan.steps).not.toEqual([]);
    expect([await warnings(anna), await warnings(bob)]).toEqual([[], []]);
  });

  test('a squash of two applied commits includes the first, although the second has overwritten a part of it', async () => {
    for (const value of ['45', '46']) {
      bob.commit(swappiness(value, { 'net.core.somaxconn': '1024' }));
      await apply(bob);
    }

    expect(await warnings(anna)).toEqual([expect.stringMatching(/swappiness.*somaxconn/)]);

    squash(2);
    bob.git('revert', '--no-edit', 'HEAD');
    catchUp();

    expect(await warnings(anna)).toEqual([]);
  });

  test('a later run on a setting ends the warning about a commit that was never pushed', async () => {
    await apply(bob);
    anna.commit(swappiness('47'));
    await apply(anna, goingBack(anna));
    expect(await warnings(bob)).toEqual([expect.stringContaining('would undo what anna')]);

    bob.commit(swappiness('48'));
    await apply(bob, goingBack(bob));
    bob.commit(swappiness('50'));

    expect(await warnings(bob)).toEqual([]);
    catchUp();
  });

  test('a stale run names what it undoes in its last line, whose advice brings it back', async () => {
    const colours = stderrColours(silentContext(anna.folder).context);
    const lastLine = async () => {
      const result = await (await command(anna, goingBack(anna))).apply();
      expect(result.exit).toBe(0);
      return renderEnding(result, { colours }).split('\n').at(-1);
    };
    await apply(bob);
    const commit = shortCommit(bob.commit(swappiness('49')));
    await apply(bob);
    anna.commit({ 'cluster.yaml': `# Our cluster\n${CLUSTER}` });

    expect(await lastLine()).toMatch(
      new RegExp(`^This run undid what bob applied from commit ${commit}: .*vm.swappiness.*git pull.*ichor apply`),
    );

    anna.git('pull', '--quiet', '--rebase');
    expect(await warnings(anna)).toEqual([]);
    expect(await lastLine()).not.toContain('This run');
    expect((await (await command(bob)).plan()).plan.steps).toEqual([]);
    catchUp();
  });

  test('a shallow clone is older by the record or by its time, and is only warned where neither tells', async () => {
    const unapplied = bob.commit(swappiness('70'));
    // The clock of this commit is ahead, so only the record shows that it came first.
    seconds += 3600;
    const ahead = bob.commit(swappiness('71'));
    await apply(shallowClone(ahead));
    seconds -= 3600;
    bob.clock = () => seconds + 60;
    const simultaneous = bob.commit(swappiness('72'));
    const newest = bob.commit(swappiness('73'));
    bob.clock = tick;
    seconds += 7200;
    const first = shallowClone(newest);
    await apply(first, goingBack(first));

    for (const older of [unapplied, ahead].map(shallowClone)) expect(await consents(older)).toEqual(goingBack(older));
    expect(await consents(shallowClone(simultaneous))).toEqual([]);
    expect(await warnings(shallowClone(simultaneous))).toHaveLength(1);

    const edited = shallowClone(newest);
    edited.write(swappiness('71'));
    expect([await consents(edited), await warnings(edited)]).toEqual([[], []]);

    bob.git('revert', '--no-edit', 'HEAD');
    await apply(shallowClone('HEAD'));
  });

  test('after a shallow clone has gone back on purpose, the newer commit needs no consent', async () => {
    const commits = ['80', '81'].map((value) => bob.commit(swappiness(value)));
    const job = shallowClone(commits[0] ?? '');
    await apply(job);
    await apply(shallowClone('HEAD'));
    await apply(job, goingBack(job));

    await apply(shallowClone('HEAD'));
  });

  test('an older Kubernetes version is recognised, although no step is planned for it', async () => {
    await apply(bob);
    pull();
    bob.commit({ 'cluster.yaml': CLUSTER.replace('v1.33.6', 'v1.34.3') });
    await apply(bob);

    expect(await warnings(anna)).toEqual([expect.stringContaining('lacks: the Kubernetes version')]);
  });

  test('a record of a newer Ichor is left alone, and a cluster without one plans nothing and gets none', async () => {
    const world = await command(bob);
    const newer = { ...RECORDS.commits, version: 2 };
    await world.withKubernetes(({ objects }) => putRecord(objects, newer, { data: { other: 'form' } }));
    bob.commit(swappiness('60'));
    await apply(bob);
    expect((await world.withKubernetes(({ objects }) => getRecord(objects, newer)))?.['data']).toEqual({
      other: 'form',
    });

    await world.withKubernetes(({ objects }) => removeRecord(objects, newer));

    expect(await (await command(bob)).apply()).toMatchObject({ exit: 0, outcomes: [] });
    expect(await world.withKubernetes(({ objects }) => getRecord(objects, newer))).toBeUndefined();
    expect(await warnings(anna)).toEqual([]);
  });
});
