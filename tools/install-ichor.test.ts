/** The README's install, on a package with Ichor's manifest and a stand-in for its build. */
import { execFileSync } from 'node:child_process';
import { cpSync, mkdirSync, mkdtempSync, readdirSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { dirname, join } from 'node:path';
import { expect, onTestFinished, test } from 'vitest';

const BUILT = ['cli/main.cjs', 'lib/index.js', 'binary/ichor-linux-amd64', '.binary-1/ichor-linux-amd64'];

function writeClone(clone: string): void {
  for (const path of ['bin', 'tools/install.js', 'tools/install-ichor.js'])
    cpSync(path, join(clone, path), { recursive: true });
  const { name, version, type, bin, files, scripts } = JSON.parse(readFileSync('package.json', 'utf8'));
  const manifest = { name, version, type, bin, files, scripts: { ...scripts, prepare: undefined } };
  writeFileSync(join(clone, 'package.json'), JSON.stringify(manifest));

  for (const path of BUILT.map((file) => join(clone, 'dist', file))) {
    mkdirSync(dirname(path), { recursive: true });
    writeFileSync(path, "console.log('it runs')");
  }
}

test.each([
  { ofNpm: 'npm prefix', used: 'npm prefix', isOnPath: true },
  // Not even root can create a folder in a file.
  { ofNpm: 'clone/package.json/prefix', used: '.local', isOnPath: false },
])('with the prefix $ofNpm, the package goes to $used without the single executable', ({ ofNpm, used, isOnPath }) => {
  const home = mkdtempSync(join(tmpdir(), 'ichor-install-'));
  onTestFinished(() => rmSync(home, { recursive: true }));
  const clone = join(home, 'clone');
  writeClone(clone);
  const env = {
    HOME: home,
    PATH: `${join(home, 'npm prefix/bin')}:${process.env['PATH']}`,
    npm_config_prefix: join(home, ofNpm),
    npm_config_offline: 'true',
    npm_config_update_notifier: 'false',
  };

  const output = execFileSync('npm', ['run', 'install:global'], { cwd: clone, env, encoding: 'utf8' });
  rmSync(clone, { recursive: true });

  expect(execFileSync(join(home, used, 'bin/ichor'), { encoding: 'utf8' })).toBe('it runs\n');
  expect(readdirSync(join(home, used, 'lib/node_modules/ichor/dist'))).toEqual(['cli', 'lib']);
  expect(output.includes('not on your PATH')).toBe(!isOnPath);
});
