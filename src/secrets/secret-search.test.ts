import { expect, test } from 'vitest';
import { SecretSearch } from './secret-search.ts';

test('a secret is found wherever its file is cut into parts, but not across two files', () => {
  const secret = { file: 'a', key: 'token', credentials: ['Canary12345678'] };
  const search = new SecretSearch([secret]);
  const bytes = Buffer.from('Canary12345678');

  for (let cut = 1; cut < bytes.length; cut += 1) {
    const found = (isCutAtEnd: boolean) => [
      ...search.read(bytes.subarray(0, cut), isCutAtEnd),
      ...search.read(bytes.subarray(cut), true),
    ];

    expect([found(false), found(true)]).toEqual([[secret], []]);
  }
});
