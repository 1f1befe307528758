import { expect, test } from 'vitest';
import { fileWithBackups } from '../../../../test/support/backed-up-volumes.ts';
import { loadSound } from '../../../../test/support/cluster-file.ts';
import { addonImages } from './bundle.run.ts';

test('a bundle has the image of the CronJobs that back up volumes', async () => {
  const images = addonImages(await loadSound(fileWithBackups()));

  expect(images).toContainEqual(expect.stringContaining('restic/restic:'));
});
