import { readFileSync, writeFileSync } from 'node:fs';
import { afterAll, expect, test } from 'vitest';
import { CommandFolder } from '../../../test/support/cli-in-process.ts';
import { SOUND } from '../../../test/support/cluster-file.ts';
import { generateBundle, renderBundle } from '../../secrets/bundle.ts';
import { systemRandom } from '../../base/system.ts';

const folder = new CommandFolder();
afterAll(() => folder.remove());

async function writeSecrets(): Promise<void> {
  const bundle = await generateBundle({
    talos: 'v1.13.9',
    now: new Date(),
    random: systemRandom,
    serviceAccountKey: 'ecdsa-p256',
  });
  writeFileSync(folder.path('secrets.yaml'), renderBundle(bundle));
}

test('a kubeconfig that has a different cluster with the same name is left unchanged', async () => {
  writeFileSync(folder.path('cluster.yaml'), `${SOUND}secrets: secrets.yaml\n`);
  await writeSecrets();
  expect(await folder.run(['kubeconfig', '--to', './config'])).toMatchObject({ code: 0 });
  const before = readFileSync(folder.path('config'), 'utf8');
  await writeSecrets();

  const refused = await folder.run(['kubeconfig', '--to', './config', '--control-planes']);

  expect(refused.code).not.toBe(0);
  expect(readFileSync(folder.path('config'), 'utf8')).toBe(before);
});
