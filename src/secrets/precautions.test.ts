import { expect, test } from 'vitest';
import { createRedactor } from './redact.ts';

function shown(text: string, line: string, secrets: readonly string[] = []): string {
  const redactor = createRedactor(secrets);
  redactor.addPrecaution(text);
  return redactor.redact(line);
}

test.each(['manager', 'default', '--services', '--leaderElection', '6443', 'eth0', 'enp0s31f6', 'bond0.10'])(
  'the precaution %s stays in a log, unless it is also a secret',
  (word) => {
    expect(shown(word, `a ${word}: b`)).toBe(`a ${word}: b`);
    expect(shown(word, `a ${word}: b`, [word])).toBe('a <redacted>: b');
  },
);

test.each(['hunter2', '-Xk3v9Q', '48151623', 'correct-horse-battery', '--key=abc'])(
  'the precaution %s is hidden',
  (word) => {
    expect(shown(word, `a ${word} b`)).toBe('a <redacted> b');
  },
);

test('the lines of a text and its password are hidden, but not its ordinary words', () => {
  const text = 'MONITOR ups 1 mon Zq81canary secondary\nLISTEN eth0 v1alpha1\n';

  expect(shown(text, 'bad line LISTEN eth0 v1alpha1')).toBe('bad line <redacted>');
  expect(shown(text, 'eth0: v1alpha1 secondary refused Zq81canary')).toBe(
    'eth0: v1alpha1 secondary refused <redacted>',
  );
});
