/** What the command line shows and asks before a run: the whole plan, and then one question. */
import { expect, test } from 'vitest';
import type { Prompts } from '../../../src/cli/onboarding/prompts.ts';
import { INIT, machine, site } from '../../support/onboarding-site.ts';

const ALLOW = 'Allow this and run the plan? [y/N]';

test('a consent and the approval are one question, and a no leaves out only what needs the consent', async () => {
  const { ichor, edit } = await site(machine(51), machine(52));
  await ichor(`${INIT} 2`);
  expect(await ichor('apply --yes')).not.toContain('Nothing was changed');
  expect(await ichor('apply --yes')).toContain('Nothing was changed');

  const answering = async (words: string, exit: number, ...answers: readonly string[]) => {
    const asked: string[] = [];
    const prompts: Prompts = {
      text: async (question) => answers[asked.push(question) - 1] ?? 'no',
      select: (question) => Promise.reject(new Error(`unexpected question: ${question}`)),
    };
    const screen = await ichor(words, exit, prompts);

    return { asked, screen, titles: screen.match(/(?<=^Plan for \S+ ).*/gm) };
  };
  const tune = (value: string): void =>
    edit((file) => (file.patches = [{ machine: { sysctls: { 'vm.swappiness': value }, env: { A: 'b' } } }]));

  tune('10');
  expect(await answering('apply', 2, 'no', 'yes')).toMatchObject({
    asked: [ALLOW, 'Run this plan?'],
    titles: ['change 2 settings', 'change 1 setting'],
  });

  tune('20');
  const allowed = await answering('apply', 0, 'yes');
  expect(allowed).toMatchObject({ asked: [ALLOW], titles: ['change 2 settings'] });
  expect(allowed.screen).toMatch(
    /Each of cp-1, worker-1 reboots for machine\.env\.A\.\ncp-1 is the only control plane/,
  );

  expect((await answering('rebuild --node worker-1', 0, 'yes')).asked).toEqual([
    'Erase the listed data of worker-1 and run the plan? [y/N]',
  ]);
}, 300_000);
