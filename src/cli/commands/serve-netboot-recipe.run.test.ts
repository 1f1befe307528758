import { writeFileSync } from 'node:fs';
import { afterAll, expect, test } from 'vitest';
import { CommandFolder } from '../../../test/support/cli-in-process.ts';
import { homeCluster } from '../../../test/support/home-cluster.ts';

const folder = new CommandFolder();
afterAll(() => folder.remove());

async function containerRecipe(flags: string): Promise<string> {
  writeFileSync(folder.path('cluster.yaml'), homeCluster({ controlPlanes: 1 }));
  writeFileSync(folder.path('keys.txt'), '');
  const args = `serve netboot --recipe container ${flags}`.trim().split(' ');
  const { code, stdout, stderr } = await folder.run(args, { SOPS_AGE_KEY_FILE: folder.path('keys.txt') });
  expect(code, stderr).toBe(0);
  return stdout;
}

test.each([
  ['', true],
  ['--standalone', false],
  ['--standalone --arm cp-1', true],
])('the container gets the age key only if its server needs it: "%s"', async (flags, hasKey) => {
  const recipe = await containerRecipe(flags);

  expect(recipe).toContain(`serve netboot ${flags}`.trim());
  expect(recipe.includes('keys.txt')).toBe(hasKey);
});

test('the container gets iPXE and the matchbox folder', async () => {
  writeFileSync(folder.path('snponly.efi'), '');

  const recipe = await containerRecipe('--ipxe . --matchbox /srv/matchbox');

  expect(recipe).toContain(`${folder.path('snponly.efi')}:ro`);
  expect(recipe).toContain('/srv/matchbox:/srv/matchbox:ro');
});
