import { expect, test } from 'vitest';
import { newDocument, readDocuments, writeDocuments } from './documents.ts';

test('what is not changed keeps its text, numbers that Talos reads as octal among it', () => {
  const config = 'machine:\n  files:\n    - path: /var/etc/key\n      permissions: 0600\n      content: on\n';

  const written = writeDocuments([...readDocuments(config), newDocument({ kind: 'SysctlConfig' })]);

  expect(written).toBe(`${config}---\nkind: SysctlConfig\n`);
});

test('a number that is changed is written anew', () => {
  const documents = readDocuments('a: 0600\nb: 0x1F\n');
  documents[0]?.document.set('a', 420);

  expect(writeDocuments(documents)).toBe('a: 420\nb: 0x1F\n');
});
