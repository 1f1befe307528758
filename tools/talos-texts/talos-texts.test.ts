import { spawnSync } from 'node:child_process';
import { mkdtempDisposableSync, readFileSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { expect, test } from 'vitest';
import { splitPattern } from '../../src/health/rule.ts';
import { RULES } from '../../src/health/rules/all.ts';
import { expectationsFor } from './find-gone.ts';
import { DOCTOR_TEXT_RANGES, TEXTS } from './relied-on.ts';

const textsFor = (talos: string) => expectationsFor(talos).map(({ text }) => text);

test.each(Object.entries(TEXTS))('src/%s still mentions the words that are listed for it', (file, texts) => {
  const source = readFileSync(`src/${file}`, 'utf8');
  const listed = texts.flatMap(({ text }) => splitPattern(text).flatMap((piece) => piece.match(/\w+/g) ?? []));

  expect(listed.filter((word) => !source.includes(word))).toEqual([]);
});

test('each range belongs to a text of the doctor', () => {
  expect(RULES.flatMap(({ texts }) => texts?.talos ?? [])).toEqual(
    expect.arrayContaining(Object.keys(DOCTOR_TEXT_RANGES)),
  );
});

test.each([
  ['1.14.5', 'starting upgrade', 'upgrade via LifecycleService started'],
  ['1.14.6', 'upgrade via LifecycleService started', 'starting upgrade'],
  ['1.14.9', 'Bootstrap requested', 'EtcdMembershipStatuses.etcd.talos.dev'],
  ['1.15.0-rc.0', 'EtcdMembershipStatuses.etcd.talos.dev', 'Bootstrap requested'],
  ['1.99.0', 'EtcdMembershipStatuses.etcd.talos.dev', 'Bootstrap requested'],
])('Talos %s must have "%s", and need not have "%s"', (talos, needed, other) => {
  expect(textsFor(talos)).toContain(needed);
  expect(textsFor(talos)).not.toContain(other);
});

test.each([
  { name: 'every text', status: 0, line: /installer of Talos 1.14.9: has (\d+) of \1 texts/ },
  {
    name: 'a text that is gone',
    gone: 'Bootstrap requested',
    status: 1,
    line: /gone: "Bootstrap requested", needed by src/,
  },
  { name: 'a missing program', hasInstaller: false, status: 1, line: /installer of Talos 1.14.9: not found/ },
])('the command reports $name', ({ gone, hasInstaller = true, status, line }) => {
  using directory = mkdtempDisposableSync(join(tmpdir(), 'ichor-texts-'));
  const program = textsFor('1.14.9').filter((text) => text !== gone);
  for (const name of hasInstaller ? ['machined', 'installer'] : ['machined'])
    writeFileSync(join(directory.path, name), program.join('\0'));

  const result = spawnSync(process.execPath, ['tools/talos-texts/main.ts', 'v1.14.9', directory.path], {
    encoding: 'utf8',
  });

  expect(result).toMatchObject({ status, stdout: expect.stringMatching(line) });
});
