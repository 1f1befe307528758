import { spawnSync } from 'node:child_process';
import { expect, test } from 'vitest';
import { real } from '../support/real.ts';

const actionlint = real('actionlint');

test.skipIf(actionlint === undefined)('actionlint accepts the release workflow', () => {
  const result = spawnSync(actionlint ?? '', ['.github/workflows/release.yml'], { encoding: 'utf8' });

  expect(result).toMatchObject({ status: 0, stdout: '' });
});
