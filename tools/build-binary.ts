// `npm run build:binary`: dist/binary/ichor-SYSTEM-ARCH, a copy of the running Node.js with the command line inside
// (https://nodejs.org/api/single-executable-applications.html), and the licences that must go with it.
import {
  copyFileSync,
  existsSync,
  mkdirSync,
  readdirSync,
  readFileSync,
  renameSync,
  rmSync,
  statSync,
  writeFileSync,
} from 'node:fs';
import { dirname, join } from 'node:path';
import { ensurePackages, root, run } from './install.js';

/** Node.js has this text where the embedded program is switched on. */
const FUSE = 'NODE_SEA_FUSE_fce680ab2cc467b6e072b8b5df1996b2';
const isMac = process.platform === 'darwin';
const nodeLicence = join(dirname(process.execPath), '..', 'LICENSE');

if (!isMac && process.platform !== 'linux') fail('The single executable is built on Linux and macOS only.');
if (process.config.variables.node_shared_openssl || !readFileSync(process.execPath).includes(FUSE))
  fail(
    `${process.execPath} needs shared libraries that other computers lack. Use a Node.js from nodejs.org, or install the npm package: npm run install:global`,
  );

ensurePackages();
const name = `ichor-${process.platform}-${process.arch === 'x64' ? 'amd64' : process.arch}`;
const work = join(root, 'dist', `.binary-${process.pid}`);
const out = join(root, 'dist', 'binary');
process.once('exit', () => rmSync(work, { recursive: true, force: true }));
// The code cache fits only the Node.js that has made it.
run(process.execPath, ['tools/build.ts', '--cli', '--out', `.binary-${process.pid}`]);
buildExecutable(join(work, name));
run(join(work, name), ['--version']);
mkdirSync(out, { recursive: true });
renameSync(join(work, name), join(out, name));
writeLicences();
process.stdout.write(`Wrote dist/binary/${name}.\n`);

function buildExecutable(output: string): void {
  copyFileSync(join(root, 'package.json'), join(work, 'package.json'));
  const files = readdirSync(work, { recursive: true, encoding: 'utf8' }).filter((file) =>
    statSync(join(work, file)).isFile(),
  );
  const config = {
    main: join(work, 'main.cjs'),
    output,
    assets: Object.fromEntries(files.map((file) => [file, join(work, file)])),
    disableExperimentalSEAWarning: true,
  };
  writeFileSync(join(work, 'sea.json'), JSON.stringify(config));
  run(process.execPath, ['--build-sea', join(work, 'sea.json')]);

  // Apple silicon runs no unsigned program. An ad hoc signature needs no account.
  if (isMac) run('codesign', ['--sign', '-', output]);
}

function writeLicences(): void {
  if (!existsSync(nodeLicence))
    process.stderr.write('Add the licence of Node.js to LICENSES.txt before you publish the file.\n');
  const files = [join(root, 'LICENSE'), join(work, 'THIRD-PARTY-LICENSES.txt'), nodeLicence].filter(existsSync);
  writeFileSync(join(out, 'LICENSES.txt'), files.map((file) => readFileSync(file, 'utf8')).join('\n\n'));
}

function fail(message: string): never {
  process.stderr.write(`${message}\n`);
  process.exit(1);
}
