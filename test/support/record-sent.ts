/** `npm run gen:sent`: records what this version sends for each example. Run it once for each release. What an earlier one sent alike is not recorded again. */
import { mkdirSync, readdirSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { readCheckout } from '../../src/addons/git/repository.ts';
import { activeText } from './example-world.ts';
import { recordingWorld, SENT_FOLDER } from './sent-by-release.ts';
import { exampleClusters } from './example-names.ts';

const { version }: { version: string } = JSON.parse(readFileSync('package.json', 'utf8'));
const earlier = readdirSync(SENT_FOLDER)
  .filter((release) => release !== version)
  .flatMap((release) =>
    readdirSync(`${SENT_FOLDER}/${release}`).map((file) => readFileSync(`${SENT_FOLDER}/${release}/${file}`, 'utf8')),
  );

rmSync(`${SENT_FOLDER}/${version}`, { recursive: true, force: true });
for (const name of exampleClusters()) {
  const files = await readCheckout(`examples/${name}`);
  const { world, charts } = await recordingWorld(files);
  const { exit, message } = await world.apply();
  if (exit !== 0) throw new Error(`examples/${name} does not come up: ${message}`);

  const parts = [...files].map(([path, text]) => `-- example/${path} --\n${text}`);
  for (const node of world.cluster.nodes)
    parts.push(`-- configs/${node.name} --\n${await activeText(world, node.name)}`);

  const recording = [...parts, `-- helm/calls --\n${charts()}`].join('');
  if (earlier.includes(recording)) continue;

  mkdirSync(`${SENT_FOLDER}/${version}`, { recursive: true });
  writeFileSync(`${SENT_FOLDER}/${version}/${name}.txtar`, recording);
}
