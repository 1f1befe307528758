/** The file that an import makes is the one that its owner goes on with: comments, classes and patches as a person would have them. */
import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect, it } from 'vitest';
import { importProject, PROJECTS } from '../support/talhelper-import.ts';

it('takes comments along to what they are about, and says once what machines have in common', async () => {
  const { imported } = await importProject('worth-keeping');

  expect(imported.text).toBe(readFileSync(join(PROJECTS, 'worth-keeping', 'cluster.yaml'), 'utf8'));
});
