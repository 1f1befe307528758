import { execFileSync, spawn } from 'node:child_process';
import { mkdtempSync, rmSync, truncateSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterAll, expect, test } from 'vitest';
import { decodeText, readTextFile, readTextFileIfThere } from './text-file.ts';

const folder = mkdtempSync(join(tmpdir(), 'ichor-text-'));
const path = join(folder, 'file');
afterAll(() => rmSync(folder, { recursive: true }));

const swapped = (text: string): Buffer => Buffer.from(text, 'utf16le').swap16();

test.each<readonly [string, string | Buffer, string]>([
  ['a byte order mark is not part of the text', '\uFEFFname: a\r\n', 'name: a\r\n'],
  ['other scripts are text', 'name: Größe 日本\n', 'name: Größe 日本\n'],
  ['UTF-16 of PowerShell and Notepad', Buffer.from('\uFEFFname: ä\r\n', 'utf16le'), 'name: ä\r\n'],
  ['UTF-16 with its high bytes first', swapped('\uFEFFname: ä\n'), 'name: ä\n'],
  ['line ends of an old Mac', 'name: a\rtalos: b\r', 'name: a\ntalos: b\n'],
  ['an empty file', '', ''],
])('%s', (_what, content, text) => {
  writeFileSync(path, content);

  expect(readTextFile(path, 'file')).toBe(text);
});

test.each<readonly [string, Buffer]>([
  ['file is a binary file', Buffer.from('name: a\0b\n')],
  ['file is not UTF-8 text: line 2 has a character from a legacy code page', Buffer.from([0x6e, 0x0a, 0xe9, 0x0a])],
  ['file is damaged UTF-16 text', Buffer.from([0xff, 0xfe, 0x6e, 0x00, 0x6e])],
  ['UTF-32', Buffer.from([0x6e, 0, 0, 0, 0x6e, 0, 0, 0])],
  ['UTF-32', Buffer.from([0xff, 0xfe, 0, 0, 0x6e, 0, 0, 0])],
  ['UTF-16 without a byte order mark', Buffer.from('name: a\n', 'utf16le')],
  ['UTF-16 without a byte order mark', swapped('name: ä\n')],
])('decoding fails with "%s"', (message, content) => {
  expect(() => decodeText(content, 'file')).toThrow(message);
});

test('a folder or an oversized file is refused before it is read', () => {
  writeFileSync(path, '');
  truncateSync(path, 55_000_000);

  expect(() => readTextFile(folder, 'here')).toThrow('here is a directory');
  expect(() => readTextFile(path, 'file')).toThrow('file is 55 MB large');
});

test.skipIf(process.platform !== 'linux')(
  'an endless device or a pipe without a writer is refused instead of hanging',
  () => {
    const pipe = join(folder, 'pipe');
    execFileSync('mkfifo', [pipe]);

    expect(() => readTextFile('/dev/zero', 'zero')).toThrow('zero is a device that produces endless data');
    expect(() => readTextFile(pipe, 'pipe')).toThrow('pipe is a pipe that nobody writes to');
    expect(readTextFile('/dev/null')).toBe('');
  },
);

test.skipIf(process.platform !== 'linux')('a pipe is read to its end', () => {
  const pipe = join(folder, 'slow');
  execFileSync('mkfifo', [pipe]);
  const writer = spawn('sh', ['-c', '{ echo a; echo b; } > "$0"', pipe], { stdio: 'ignore' });

  expect(readTextFile(pipe)).toBe('a\nb\n');
  writer.unref();
});

test('a missing file is not an error if the file is optional', () => {
  expect(readTextFileIfThere(join(folder, 'nowhere'))).toBeUndefined();
  expect(readTextFileIfThere(join(path, 'below-a-file'))).toBeUndefined();
  expect(() => readTextFile(join(folder, 'nowhere'))).toThrow('ENOENT');
});
