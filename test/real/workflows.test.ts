import { spawnSync } from 'node:child_process';
import { readdirSync } from 'node:fs';
import { expect, test } from 'vitest';
import { stringify } from 'yaml';
import { real } from '../support/real.ts';
import { pullRequestWorkflow } from '../../src/app/outdated/renovate.ts';

const FOLDER = '.github/workflows';
const actionlint = real('actionlint');

test.skipIf(actionlint === undefined).each(readdirSync(FOLDER))('actionlint accepts %s', (name) => {
  const result = spawnSync(actionlint ?? '', [`${FOLDER}/${name}`], { encoding: 'utf8' });

  expect(result).toMatchObject({ status: 0, stdout: '' });
});

test.skipIf(actionlint === undefined)('actionlint accepts the exported pull request check', () => {
  const input = stringify(pullRequestWorkflow(['cluster.yaml', 'my sites/prod.yaml']));

  expect(spawnSync(actionlint ?? '', ['-'], { input, encoding: 'utf8' })).toMatchObject({ status: 0, stdout: '' });
});
