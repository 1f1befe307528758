// The stages of `npm test` and CI, quickest first. Each prepares what it needs, so that it can run alone.
import { join } from 'node:path';
import { root } from '../install.js';
import { execute, executeInBackground } from './commands.js';
import { REPORT_FILES } from './summary.js';

export const VITEST = ['node_modules/vitest/vitest.mjs', 'run'];
const REPORTERS = ['--reporter=default', '--reporter=./tools/file-times.js'];
const SETUP = ['node', 'tools/run.js', 'tools/test-setup.ts'];

/** The tests that depend on Node's own modules: files, keys, sockets and the built program. Pure code behaves alike on every Node.js. */
const OLD_NODE_SUITES = [
  [
    'unit',
    '--exclude=src/{catalog,health,lifecycle,render,spec,talos}/**',
    '--exclude=src/sim/{api,cluster,machine}/**',
    '--exclude={src/cli/commands,tools}/**',
  ],
  [
    'contract',
    'talos-api-sim',
    'sim-sockets',
    'node-connection',
    'contract/kubernetes.test',
    'contract/proxmox.test',
    'store',
    'image-factory',
  ],
  ['e2e', 'bring-up', 'code-cache', 'e2e/netboot'],
];

/** If so, the real programs are set up, and a test fails when its program is missing. */
const isRealRequired = process.env.CI === 'true' || process.env.ICHOR_TEST_REAL === '1';

const installPrograms = onlyOnce(() => isRealRequired && execute([...SETUP, '--packages']));
const buildPrograms = onlyOnce(() => isRealRequired && executeInBackground([...SETUP, '--builds'], 10));
const buildCli = onlyOnce(() => execute(['node', 'tools/build.js', '--cli']));
/** Fifty schedules of each property, in the time in which other stages wait for processes and sockets. */
const runSchedules = onlyOnce(() =>
  executeInBackground(['node', 'tools/fault-schedules.js', '300', '--from', '0'], 19),
);

/** `startEarly` begins background work before the first stage. A stage that `isOnRequest` needs its name or `--all`. */
export const STAGES = [
  { name: 'static', run: inOrder(() => execute(['node', 'tools/check.js', '--static']), buildCli) },
  { name: 'unit', run: inOrder(installPrograms, projects('unit')) },
  {
    name: 'contract',
    startEarly: buildPrograms,
    run: inOrder(installPrograms, buildCli, buildPrograms, projects('contract')),
  },
  // These two projects share a stage because one keeps the processors busy while the other waits.
  {
    name: 'e2e',
    startEarly: buildPrograms,
    run: inOrder(installPrograms, buildCli, buildPrograms, projects('e2e', 'real')),
  },
  { name: 'old-node', isOnRequest: true, run: inOrder(installPrograms, buildPrograms, testOnOldNode) },
  { name: 'faults', isOnRequest: true, startEarly: runSchedules, run: runSchedules },
  {
    name: 'talos',
    isOnRequest: true,
    run: inOrder(installPrograms, () => execute(['node', 'tools/test-talos.js', 'ci'])),
  },
];

function projects(...names) {
  const env = {
    ...REPORT_FILES,
    ICHOR_E2E_CLI: join(root, 'dist/cli/main.cjs'),
    ...(isRealRequired && { ICHOR_TEST_REAL: '1' }),
  };
  return () => execute(['node', ...VITEST, ...names.map((name) => `--project=${name}`), ...REPORTERS], env);
}

/** tools/ci.js passes on the PATH that it had before it added Node.js 24. */
async function testOnOldNode() {
  const env = { ...REPORT_FILES, PATH: process.env.ICHOR_OLD_NODE_PATH ?? process.env.PATH };
  await execute(['node', '--version'], env);
  for (const [project, ...files] of OLD_NODE_SUITES)
    await execute(['node', ...VITEST, `--project=${project}`, ...REPORTERS, ...files], env);
}

function inOrder(...tasks) {
  return async () => {
    for (const task of tasks) await task();
  };
}

function onlyOnce(task) {
  let result;
  return () => (result ??= task());
}
