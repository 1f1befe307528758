/** What the command line asks and says before and after it undoes a commit that the checkout lacks. */
import { expect, test } from 'vitest';
import type { Prompts } from '../../../src/cli/onboarding/prompts.ts';
import { GitRepository } from '../../support/git-repository.ts';
import { INIT, machine, site } from '../../support/onboarding-site.ts';

test('an older checkout needs a consent that names the setting, and its run says last what it undid', async () => {
  const { ichor, edit, folder } = await site(machine(51));
  await ichor(`${INIT} 1`);
  const clone = new GitRepository(folder);

  for (const value of ['10', '20']) {
    edit((file) => (file.patches = [{ machine: { sysctls: { 'vm.swappiness': value } } }]));
    clone.git('add', 'cluster.yaml');
    clone.git('commit', '--message=Tune');
    await ichor('apply --yes');
  }

  clone.git('reset', '--hard', 'HEAD~1');
  const asked: string[] = [];
  const declining: Prompts = {
    async text(question) {
      asked.push(question);
      return 'no';
    },
    select: (question) => Promise.reject(new Error(`unexpected question: ${question}`)),
  };

  expect(await ichor('apply', 4, declining)).toMatch(/would undo .*vm\.swappiness/);
  expect(asked).toEqual(['Allow this and run the plan? [y/N]']);

  const consent = /--confirm downgrade:commit\/\w+/.exec(await ichor('apply --yes', 4))?.[0];
  expect(await ichor(`apply --yes ${consent}`)).toMatch(/\nThis run undid .*vm\.swappiness.*git pull.*$/);
}, 300_000);
