import { expect, test } from 'vitest';
import { loadSound, SOUND } from '../../../test/support/cluster-file.ts';
import { seen } from '../../../test/support/step-table.ts';
import { saveKept } from './save-kept.ts';

const KEEP = 'keep: { secrets: [a/b] }\n';

async function said(
  node: string,
  { file = SOUND + KEEP, confirmed = [], fails = false }: { file?: string; confirmed?: string[]; fails?: boolean } = {},
): Promise<readonly string[]> {
  const lines: string[] = [];
  await saveKept(node, {
    cluster: await loadSound(file),
    observation: { ...seen(), nodes: [] },
    confirmed: new Set(confirmed),
    saveKept: async () => (fails ? Promise.reject(new Error('the API is silent')) : 'kept.sops.yaml'),
    report: (line) => lines.push(line),
    signal: new AbortController().signal,
  });
  return lines;
}

// @proves F2-14
test('they are saved before a control plane is wiped, and for no worker', async () => {
  expect(await said('cp-1')).toEqual(['the Secrets of `keep` are saved in kept.sops.yaml']);
  expect(await said('w-1')).toEqual([]);
  expect(await said('cp-1', { file: SOUND })).toEqual([]);
});

// @proves F2-14
test('the last control plane is not wiped without them, unless that is confirmed', async () => {
  await expect(said('cp-1', { fails: true })).rejects.toMatchObject({
    code: 'refused',
    message: expect.stringContaining('(the API is silent), and cp-1 is the last'),
  });
  expect(await said('cp-1', { fails: true, confirmed: ['erase:kept-secrets'] })).toEqual([
    'warning: the Secrets of `keep` were not saved: the API is silent',
  ]);
});
