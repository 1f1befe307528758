/** Blank control planes get an empty cluster. If the workers still run, the question before that names the backup. */
import { expect, test } from 'vitest';
import type { Prompts } from '../../../src/cli/onboarding/prompts.ts';
import { simulatedLab } from '../../support/simulated-lab.ts';
import { runOnSimulation } from '../../talos/lab/simulated-command.ts';

test.each([
  [['cp-1'], /^This creates an empty cluster beside running workers\. `ichor restore \S+` .* Run this plan\?$/],
  [['cp-1', 'w-1'], /^Run this plan\?$/],
])('with %j blank, the plan names the backup, and the question is %s', async (blank, question) => {
  const { lab, simulation, folder } = await simulatedLab({ workers: 1 });
  await lab.ichor('backup --plaintext');

  for (const node of blank) {
    await lab.machines.erase(node, ['STATE', 'EPHEMERAL']);
    await lab.machines.start(node);
  }

  await lab.wait(60_000);

  const lines: string[] = [];
  const asked: string[] = [];
  const prompts: Prompts = {
    async text(text) {
      asked.push(text);
      return 'no';
    },
    select: (text) => Promise.reject(new Error(`unexpected question: ${text}`)),
  };
  const { ended } = runOnSimulation(['apply'], {
    simulation,
    folder,
    prompts,
    onLine: (line) => void lines.push(line),
  });

  expect(await ended).toBe(4);
  expect(lines.join(' ')).toContain('has a backup from');
  expect([...lines, ...asked].join(' ').match(/ichor\s+restore \S+\.tar/g)).toHaveLength(1);
  expect(asked).toEqual([expect.stringMatching(question)]);
});
