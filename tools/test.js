// `npm test`: installs what is missing, builds, and runs every suite that can run here. What could not run is named at the end, one
// line a suite, with the command that would enable it. With CI=true or ICHOR_TEST_REAL=1 the real programs are set up too, and one
// that is missing then is a failure. `npm test -- FILE …` runs these test files and nothing else.
import { mkdtempSync, readFileSync, rmSync, existsSync } from 'node:fs';
import { setPriority, tmpdir } from 'node:os';
import { join } from 'node:path';
import { spawn, spawnSync } from 'node:child_process';
import { once } from 'node:events';
import { ensurePackages, root, run, runTogether } from './install.js';

const SETUP = ['tools/run.js', 'tools/test-setup.ts'];

ensurePackages();
const filters = process.argv.slice(2);
if (filters.length > 0) {
  const { status } = spawnSync('npx', ['--no-install', 'vitest', 'run', ...filters], { cwd: root, stdio: 'inherit' });
  process.exit(status ?? 130);
}
const isRealRequired = process.env.CI === 'true' || process.env.ICHOR_TEST_REAL === '1';
const builds = isRealRequired ? startBuilds() : 0;
if (isRealRequired) run('node', [...SETUP, '--packages']);
await runTogether([
  ['node', 'tools/check.js', '--static'],
  ['node', 'tools/build.js', '--cli'],
]);

const notes = mkdtempSync(join(tmpdir(), 'ichor-test-'));
const skips = join(notes, 'skipped');
const took = join(notes, 'took');
const times = join(notes, 'times');
const failures = join(notes, 'failures');
const reporters = ['--reporter=default', '--reporter=./tools/file-times.js'];
// The quick ones first. Those that start processes and listen on sockets are not to compete with the others for the processors.
let status = 0;
for (const projects of [['unit'], ['contract'], ['e2e', 'real']]) {
  // Only the unit tests need no built program.
  if (!projects.includes('unit') && (await builds) !== 0) process.exit(1);
  const result = spawnSync(
    'npx',
    [
      '--no-install',
      'vitest',
      'run',
      ...projects.map((name) => `--project=${name}`),
      '--passWithNoTests',
      ...reporters,
    ],
    {
      cwd: root,
      stdio: 'inherit',
      env: {
        ...process.env,
        ICHOR_E2E_CLI: join(root, 'dist/cli/main.cjs'),
        ICHOR_SKIPS: skips,
        ICHOR_TOOK_PART: took,
        ICHOR_FILE_TIMES: times,
        ICHOR_FAILURES: failures,
        ...(isRealRequired ? { ICHOR_TEST_REAL: '1' } : {}),
      },
    },
  );
  status = status || (result.status ?? 130);
}

const lines = (file) =>
  existsSync(file) ? [...new Set(readFileSync(file, 'utf8').split('\n').filter(Boolean))].sort() : [];
const slowest = lines(times)
  .map((line) => line.split('\t'))
  .sort(([left], [right]) => Number(right) - Number(left))
  .slice(0, 10);
process.stdout.write('The ten slowest test files, in seconds:\n');
for (const [seconds, file] of slowest) process.stdout.write(`${seconds.padStart(7)}  ${file}\n`);
const programs = lines(took);
process.stdout.write(`Real programs that took part: ${programs.length === 0 ? 'none' : programs.join(', ')}\n`);
for (const line of lines(skips)) process.stdout.write(`SKIPPED ${line}\n`);
for (const line of lines(failures)) process.stdout.write(`FAILED ${line}\n`);
rmSync(notes, { recursive: true, force: true });
process.exit(status);

/** Beside the checks and unit tests, which go first so that they fail early. Resolves with the exit code. */
async function startBuilds() {
  const child = spawn('node', [...SETUP, '--builds'], { cwd: root, stdio: ['ignore', 'inherit', 'inherit'] });
  setPriority(child.pid, 10);
  process.once('exit', () => child.kill());
  const [code] = await once(child, 'close');
  return code;
}
