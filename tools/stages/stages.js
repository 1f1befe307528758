// The stages of `npm test` and CI, quickest first. Each prepares what it needs, so that it can run alone.
import { join } from 'node:path';
import { root } from '../install.js';
import { execute, executeInBackground } from './commands.js';
import { testAsNewcomer } from './newcomer.js';
import { REPORT_FILES } from './summary.js';

/** Simulated runs make many short-lived objects, and a larger young generation collects them less often. */
export const VITEST = ['--max-semi-space-size=64', 'node_modules/vitest/vitest.mjs', 'run'];
const REPORTERS = ['--reporter=default', '--reporter=./tools/progress.js', '--reporter=./tools/file-times.js'];
const SETUP = ['node', 'tools/run.js', 'tools/test-setup.ts'];

/** The tests that depend on Node's own modules (files, keys, sockets), beyond those that the stage `newcomer` runs on the same Node.js. */
const OLD_NODE_SUITES = [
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
  ['e2e', 'code-cache', 'e2e/netboot'],
];

/** tools/ci.js passes on the PATH that it had before it added Node.js 24. */
const OLD_NODE_PATH = process.env.ICHOR_OLD_NODE_PATH ?? process.env.PATH;

/** If so, the real programs are set up, and a test fails when its program is missing. */
const isRealRequired = process.env.CI === 'true' || process.env.ICHOR_TEST_REAL === '1';

const installPrograms = onlyOnce(() => isRealRequired && execute([...SETUP, '--packages']));
const buildPrograms = onlyOnce(() => isRealRequired && executeInBackground([...SETUP, '--builds'], 10));
const buildCli = onlyOnce(() => execute(['node', 'tools/build.js', '--cli']));
/** Fifty schedules of each property, in the time in which other stages wait for processes and sockets. */
const runSchedules = onlyOnce(() =>
  executeInBackground(['node', 'tools/fault-schedules.js', '300', '--from', '0'], 19),
);

/**
 * Plain `npm test` runs the stages without `onRequest`, and prints that text of the others. `--all` leaves out a stage that `isSample`, since the others
 * include it. `startEarly` begins background work before the first stage.
 */
export const STAGES = [
  { name: 'static', run: inOrder(() => execute(['node', 'tools/check.js', '--static']), buildCli) },
  { name: 'quick', isSample: true, run: inOrder(installPrograms, buildCli, projects(['quick'])) },
  {
    name: 'unit',
    onRequest: 'the unit tests alone; with more random cases in CI',
    run: inOrder(installPrograms, projects(['unit'])),
  },
  {
    name: 'newcomer',
    onRequest: 'plain `npm test` in a copy, without root, network or real programs',
    run: inOrder(installPrograms, () => testAsNewcomer(OLD_NODE_PATH, VITEST)),
  },
  {
    name: 'contract',
    onRequest: "all of test/contract, with every row of the tables; the comparisons with Talos' libraries",
    startEarly: buildPrograms,
    run: inOrder(installPrograms, buildCli, buildPrograms, projects(['contract'], 5)),
  },
  // The real cluster leaves half of the processor time unused, and tests on a virtual clock do not mind being slowed.
  {
    name: 'talos',
    runsBeside: 'contract',
    onRequest: 'scenarios on real Talos, which need root and cgroup v1',
    run: inOrder(installPrograms, buildPrograms, () => execute(['node', 'tools/test-talos.js', 'ci'], REPORT_FILES)),
  },
  // These two projects share a stage because one keeps the processors busy while the other waits.
  {
    name: 'e2e',
    onRequest: 'all of test/e2e, the guides, all simulated scenarios, and the tests with real programs',
    startEarly: buildPrograms,
    run: inOrder(installPrograms, buildCli, buildPrograms, projects(['e2e', 'real'])),
  },
  {
    name: 'old-node',
    onRequest: 'the tests of files, keys and sockets on an older Node.js',
    run: inOrder(installPrograms, buildPrograms, testOnOldNode),
  },
  // Last, so that the schedules use the time in which all other stages wait.
  { name: 'faults', onRequest: '300 fault schedules', startEarly: runSchedules, run: runSchedules },
];

function projects(names, niceness = undefined) {
  const env = {
    ...REPORT_FILES,
    ICHOR_E2E_CLI: join(root, 'dist/cli/main.cjs'),
    ...(isRealRequired && { ICHOR_TEST_REAL: '1' }),
  };
  return () => execute(['node', ...VITEST, ...names.map((name) => `--project=${name}`), ...REPORTERS], env, niceness);
}

async function testOnOldNode() {
  const env = { ...REPORT_FILES, PATH: OLD_NODE_PATH };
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
