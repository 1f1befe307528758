import { mkdirSync, mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { dirname, join } from 'node:path';
import { expect, onTestFinished, test } from 'vitest';
import { arePackagesInstalled } from './install.js';

const LOCK = {
  packages: {
    '': {},
    'node_modules/a': { version: '1.0.0' },
    'node_modules/mac': { version: '1.0.0', optional: true },
  },
};

test.each([
  ['npm has installed them', { '.package-lock.json': {}, 'a/package.json': { version: '1.0.0' } }, true],
  ['one has another version', { '.package-lock.json': {}, 'a/package.json': { version: '0.9.0' } }, false],
  ['one is missing', { '.package-lock.json': {} }, false],
  ['the install was interrupted', { 'a/package.json': { version: '1.0.0' } }, false],
])('the packages are judged by what is there when %s', (_case, files, areInstalled) => {
  const folder = mkdtempSync(join(tmpdir(), 'ichor-install-'));
  onTestFinished(() => rmSync(folder, { recursive: true }));

  for (const [name, content] of Object.entries({ ...files, '../package-lock.json': LOCK })) {
    mkdirSync(dirname(join(folder, 'node_modules', name)), { recursive: true });
    writeFileSync(join(folder, 'node_modules', name), JSON.stringify(content));
  }

  expect(arePackagesInstalled(folder)).toBe(areInstalled);
});
