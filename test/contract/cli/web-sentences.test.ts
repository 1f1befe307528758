import { expect, test } from 'vitest';
import { consequencesOf, outcomeSentences } from '../../../src/server/ui/plan-sentences.ts';
import { edited, patched } from '../../support/edited-cluster.ts';

test('the web view words the plan of an edit in sentences', async () => {
  const world = await edited(
    patched('{ machine: { env: { A: b } }, cluster: { apiServer: { extraArgs: { v: "2" } } } }'),
  );
  const input = { ...(await world.plan()), cluster: world.cluster };
  const lines = [
    ...outcomeSentences(input).map(({ change, text }) => `${change}: ${text}`),
    ...consequencesOf(input).map(({ tone, text }) => `${tone}: ${text}`),
  ];

  await expect(`${lines.join('\n')}\n`).toMatchFileSnapshot('../../golden/screens/web-sentences.txt');
});
