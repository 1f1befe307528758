import { spawnSync } from 'node:child_process';
import { readdirSync, readFileSync } from 'node:fs';
import { expect, test } from 'vitest';
import { parse } from 'yaml';
import { real } from '../support/real.ts';

const FOLDER = '.github/workflows';
const actionlint = real('actionlint');

test.skipIf(actionlint === undefined).each(readdirSync(FOLDER))('actionlint accepts %s', (name) => {
  const result = spawnSync(actionlint ?? '', [`${FOLDER}/${name}`], { encoding: 'utf8' });

  expect(result).toMatchObject({ status: 0, stdout: '' });
});

test('every job of a release waits for the tests, and the draft waits for no Intel Mac', () => {
  const { jobs } = parse(readFileSync(`${FOLDER}/release.yml`, 'utf8'));
  const withEarlierJobs = (name: string): string[] => [
    name,
    ...[jobs[name].needs ?? []].flat().flatMap(withEarlierJobs),
  ];

  for (const name of Object.keys(jobs)) expect(withEarlierJobs(name)).toContain('test');
  for (const name of withEarlierJobs('release')) expect(JSON.stringify(jobs[name])).not.toContain('intel');
});
