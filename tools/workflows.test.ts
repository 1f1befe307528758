/** What the GitHub workflows promise. test/real/workflows.test.ts checks their syntax with actionlint. */
import { readdirSync, readFileSync } from 'node:fs';
import { expect, test } from 'vitest';
import { parse } from 'yaml';
import { newestPublished, JOBS } from '../test/talos/qemu/jobs.ts';

interface Job {
  readonly needs?: string | readonly string[];
  readonly uses?: string;
  readonly with?: Readonly<Record<string, string>>;
  readonly permissions?: Readonly<Record<string, string>>;
  readonly strategy?: { readonly matrix: Readonly<Record<string, unknown>> };
  readonly steps?: readonly { readonly uses?: string; readonly run?: string }[];
}

interface Workflow {
  readonly on: unknown;
  readonly permissions: unknown;
  readonly jobs: Readonly<Record<string, Job>>;
}

const FOLDER = new URL('../.github/workflows/', import.meta.url);
const FILES = readdirSync(FOLDER);
const textOf = (file: string): string => readFileSync(new URL(file, FOLDER), 'utf8');
const read = (file: string): Workflow => parse(textOf(file));
const scriptOf = (job: Job | undefined): string => (job?.steps ?? []).flatMap(({ run }) => run ?? []).join('\n');

function withEarlierJobs(jobs: Workflow['jobs'], name: string): readonly string[] {
  return [name, ...[jobs[name]?.needs ?? []].flat().flatMap((earlier) => withEarlierJobs(jobs, earlier))];
}

test('the matrix has every shard, with the real programs, and the stages that are not sharded', () => {
  const { shard, stage } = read('test.yml').jobs;
  const count = Number(
    /npm test -- unit contract e2e --shard \$\{\{ matrix\.shard \}\}\/(\d+)$/.exec(scriptOf(shard))?.[1],
  );

  expect(count).toBeGreaterThan(1);
  expect(shard?.strategy?.matrix).toEqual({ shard: Array.from({ length: count }, (_, index) => index + 1) });
  expect(scriptOf(shard)).toMatch(/conda\.json.*test:setup -- --builds/);
  expect(stage?.strategy?.matrix).toEqual({ stage: ['static', 'package', 'faults'] });
});

test('every job of a release waits for the tests, and the draft waits for no Intel Mac', () => {
  const { jobs } = read('release.yml');

  expect(jobs['test']?.uses).toBe('./.github/workflows/test.yml');
  for (const name of Object.keys(jobs)) expect(withEarlierJobs(jobs, name)).toContain('test');
  for (const name of withEarlierJobs(jobs, 'release')) expect(JSON.stringify(jobs[name])).not.toContain('intel');
});

test.each(FILES)('%s skips no job or step, and ignores no failure', (file) => {
  expect(textOf(file)).not.toMatch(/^[ -]*(?:if:(?! failure\(\)$)|continue-on-error:)/m);
});

test('only the steps that keep evidence depend on a failure', () => {
  const conditional = FILES.flatMap((file) => Object.values(read(file).jobs))
    .flatMap((job) => [job, ...(job.steps ?? [])])
    .filter((part) => 'if' in part);

  expect(conditional).toMatchObject([
    { run: expect.stringContaining('main.ts evidence') },
    { with: { path: 'tmp/evidence/' } },
  ]);
});

test('a pull request follows the README on released Talos, and a release waits for both upgrades', () => {
  const jobsOnTalos = (file: string, names: readonly string[]) =>
    names.flatMap((name) => {
      const job = read(file).jobs[name];

      return job?.uses === './.github/workflows/qemu.yml' ? (job.strategy?.matrix['job'] ?? job.with?.['job']) : [];
    });
  const release = read('release.yml').jobs;

  expect(read('readme.yml').on).toHaveProperty('pull_request');
  expect(jobsOnTalos('readme.yml', ['readme'])).toEqual(['readme']);
  expect(read('nightly.yml').on).toHaveProperty('schedule');
  expect(jobsOnTalos('nightly.yml', ['talos'])).toEqual([...Object.keys(JOBS), 'newest-talos']);
  expect(jobsOnTalos('release.yml', Object.keys(release))).toEqual(Object.keys(JOBS));
  expect(jobsOnTalos('release.yml', withEarlierJobs(release, 'release'))).toEqual(['patch-upgrade', 'minor-upgrade']);
});

test.each([
  [['v1.14.10', 'v1.15.0', 'v1.16.0-alpha.0', 'v1.16.0-beta.1', ''], 'v1.15.0'],
  [['v1.15.4', 'v1.16.0-rc.1', 'v1.16.0-rc.0'], 'v1.16.0-rc.1'],
  [['v1.16.0', 'v1.16.0-rc.1'], 'v1.16.0'],
])('among %j, the nightly workflow tries %s', (tags, newest) => {
  expect(newestPublished(tags)).toBe(newest);
});

test.each(FILES.filter((file) => file !== 'publish.yml'))('%s pushes nothing, and creates only drafts', (file) => {
  expect(read(file).permissions).toEqual({ contents: 'read' });
  expect(textOf(file)).not.toMatch(/packages: write|write-all|secrets\.|(?:docker|git) push|npm publish/);
  expect(textOf(file)).not.toMatch(/gh release (?:edit|create(?!.* --draft ))/);
});

test('the image is pushed only for a published release that the release workflow has built', () => {
  const { on, jobs } = read('publish.yml');

  expect(on).toEqual({ release: { types: ['published'] } });
  expect(scriptOf(jobs['verify'])).toMatch(/gh attestation verify[^]*--source-digest[^]*release\.yml/);
  for (const name of Object.keys(jobs)) expect(withEarlierJobs(jobs, name)).toContain('verify');
});

test("the manual's site is published only from main, and its packages are not Ichor's", () => {
  const publishing = FILES.filter((file) => textOf(file).includes('pages: write'));

  expect(publishing).toEqual(['pages.yml']);
  expect(read('pages.yml').on).toEqual({ push: { branches: ['main'] }, workflow_dispatch: null });
  expect(readFileSync(new URL('../package-lock.json', import.meta.url), 'utf8')).not.toContain(
    'node_modules/vitepress',
  );
});

test('each job that releases files or tags the image attests them', () => {
  const releasing = FILES.flatMap((file) => Object.values(read(file).jobs)).filter((job) =>
    /gh release (?:create|upload)|imagetools create/.test(scriptOf(job)),
  );

  expect(releasing).toHaveLength(3);
  for (const { permissions, steps } of releasing) {
    expect(permissions).toMatchObject({ 'id-token': 'write', attestations: 'write' });
    expect(JSON.stringify(steps)).toContain('actions/attest-build-provenance@');
  }
});

test.each(FILES)('%s pins each action by commit, and names its version', (file) => {
  expect(textOf(file)).not.toMatch(/uses: (?!\.\/|\S+@[\da-f]{40} # v\d)/);
});
