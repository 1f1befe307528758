import { expect, test } from 'vitest';
import { newDocument, readDocuments, writeDocuments } from './documents.ts';

test('unchanged values keep their text, including octal numbers', () => {
  const config = 'machine:\n  files:\n    - path: /var/etc/key\n      permissions: 0600\n      content: on\n';

  const written = writeDocuments([...readDocuments(config), newDocument({ kind: 'SysctlConfig' })]);

  expect(written).toBe(`${config}---\nkind: SysctlConfig\n`);
});

test('a changed number does not keep its old notation', () => {
  const documents = readDocuments('a: 0600\nb: 0x1F\n');
  documents[0]?.document.set('a', 420);

  expect(writeDocuments(documents)).toBe('a: 420\nb: 0x1F\n');
});
