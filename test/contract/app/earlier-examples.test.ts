/** A cluster that an earlier release has built has an empty plan with its unchanged file. */
import { readdirSync, readFileSync } from 'node:fs';
import { expect, test } from 'vitest';
import { recordingWorld, SENT_FOLDER } from '../../support/sent-by-release.ts';
import { readCases } from '../../support/txtar.ts';

const RECORDINGS = readdirSync(SENT_FOLDER).flatMap((version) =>
  readdirSync(`${SENT_FOLDER}/${version}`).map((file) => `${version}/${file}`),
);

test.each(RECORDINGS)('%s: nothing is planned, and nothing stops a run', async (recording) => {
  const folders = readCases(readFileSync(`${SENT_FOLDER}/${recording}`, 'utf8'));
  const files = new Map(
    [...folders]
      .filter(([folder]) => folder.startsWith('example'))
      .flatMap(([folder, all]) => [...all].map(([name, text]) => [`${folder}/${name}`.replace('example/', ''), text])),
  );
  const earlier = await recordingWorld(files, { configs: folders.get('configs') ?? new Map() });
  const built = await earlier.world.apply();
  const { world, charts } = await recordingWorld(files, { inside: earlier.world });
  const before = world.changes();

  const { plan } = await world.plan();
  const again = await world.apply();

  expect(built.exit, built.message).toBe(0);
  // The charts were installed by this version, so they must be what the earlier one sent.
  expect(earlier.charts()).toBe(folders.get('helm')?.get('calls'));
  expect(plan).toMatchObject({ steps: [], differences: [] });
  expect(again.exit, again.message).toBe(0);
  expect([world.changes(), charts()]).toEqual([before, '[]\n']);
});
