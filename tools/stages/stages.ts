// The stages of `npm test` and CI, quickest first. Each prepares what it needs, so that it can run alone.
import { readdirSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import { root } from '../install.js';
import { execute, inBackground } from './commands.ts';
import { testAsNewcomer } from './newcomer.ts';
import type { Request, Stage, Task } from './sequence.ts';
import { REPORT_FILES } from './summary.ts';

/** Simulated runs make many short-lived objects, and a larger young generation collects them less often. */
export const VITEST = ['--max-semi-space-size=64', 'node_modules/vitest/vitest.mjs', 'run'];
const REPORTERS = ['--reporter=default', '--reporter=./tools/progress.ts', '--reporter=./tools/file-times.ts'];
const SETUP = ['node', 'tools/run.js', 'tools/test-setup.ts'] as const;
/** The niceness of what runs beside real Talos. Building and running that takes longest, so it goes first. */
const BESIDE_TALOS = 5;
/** A property that nobody awaits asserts nothing. The rule needs types, which would double the time of the other lint rules. */
const FLOATING_PROMISES = ['--quiet', '--type-aware', '--allow=all', '--deny=typescript/no-floating-promises'];

const GATE: { readonly talosPrograms: readonly string[] } = JSON.parse(
  readFileSync(join(root, 'tools/stages/gate.json'), 'utf8'),
);
const ORACLES = readdirSync(join(root, 'test/real/programs')).filter((name) => /^(oracle|talos-documents)-/.test(name));

/** If so, the real programs are set up, and a test fails when its program is missing. */
function isRealRequired({ isAll, isCi }: Request): boolean {
  return isAll || isCi || process.env['CI'] === 'true' || process.env['ICHOR_TEST_REAL'] === '1';
}

const installPrograms = onlyOnce((request) =>
  isRealRequired(request) ? execute([...SETUP, '--packages']) : undefined,
);
const buildTalos = building(() => GATE.talosPrograms, 0);
const buildOracles = building(({ isCi }) => (isCi ? [] : ORACLES));
const buildOthers = building(({ isCi }) => (isCi ? GATE.talosPrograms : ['--builds']));
const buildCli = onlyOnce(() => execute(['node', 'tools/build.ts', '--cli']));
/** Fifty schedules of each property, in the time in which other stages wait for processes and sockets. */
const runSchedules = onlyOnce(() =>
  inBackground(execute(['node', 'tools/fault-schedules.ts', '300', '--from', '0'], {}, 19)),
);

export const STAGES: readonly Stage[] = [
  { name: 'static', run: inOrder(() => execute(['node', 'tools/check.ts']), buildCli) },
  { name: 'quick', isSample: true, ...testing(['quick'], [installPrograms, buildCli]) },
  {
    name: 'package',
    onRequest:
      'the public types, unused files and exports (knip), forgotten awaits, and the package as npm packs it (publint, attw)',
    run: inOrder(
      () => execute(['node', 'tools/generated.ts', '--api']),
      () => execute([bin('knip')]),
      () => execute([bin('oxlint'), ...FLOATING_PROMISES, 'src', 'ui', 'test', 'tools', 'bench']),
      () => execute(['node', 'tools/prepare.js']),
      () => execute([bin('tsc'), '-p', 'test/fixtures/strict-user']),
      () => execute([bin('publint'), '--strict']),
      () => execute([bin('attw'), '--pack', '.', '--profile', 'esm-only']),
    ),
  },
  {
    name: 'unit',
    onRequest: 'the unit tests with all their cases, and the tests of the tools',
    ...testing(['unit'], [installPrograms]),
  },
  {
    name: 'talos',
    onRequest: 'scenarios on real Talos, which need root and cgroup v1',
    startEarly: buildTalos,
    projects: ['talos'],
    run: inOrder(installPrograms, buildTalos, ({ isCi }) =>
      execute(
        ['node', 'tools/test-talos.ts', 'ci', ...(isCi ? [] : ['network-kept', 'kubernetes-upgrade'])],
        REPORT_FILES,
      ),
    ),
  },
  // The real cluster leaves half of the processor time unused.
  {
    name: 'newcomer',
    isOutsideGate: true,
    runsBeside: 'talos',
    onRequest: 'plain `npm test` in a copy, without root, network or real programs',
    run: inOrder(installPrograms, () => testAsNewcomer(VITEST, BESIDE_TALOS)),
  },
  {
    name: 'contract',
    runsBeside: 'talos',
    onRequest: "all of test/contract, with every row of the tables; the comparisons with Talos' libraries",
    startEarly: buildOracles,
    ...testing(['contract'], [installPrograms, buildCli, buildOracles], BESIDE_TALOS),
  },
  // These two projects share a stage because one keeps the processors busy while the other waits.
  {
    name: 'e2e',
    onRequest: 'all of test/e2e, the guides, all simulated scenarios, and the tests with real programs',
    startEarly: buildOthers,
    ...testing(['e2e', 'real'], [installPrograms, buildCli, buildOthers]),
  },
  // Last, so that the schedules use the time in which all other stages wait.
  {
    name: 'faults',
    isOutsideGate: true,
    onRequest: '300 fault schedules',
    startEarly: runSchedules,
    run: runSchedules,
  },
];

/** What the gate leaves out of the stages that it runs, beyond the suites that are skipped by name. */
export function gateNotes({ isCi }: Request): readonly string[] {
  if (!isCi) return [];
  return [
    'The gate runs only a sample of most contract files, and only some files of the stage e2e. tools/stages/gate.json lists both. `npm test -- --all` runs the rest.',
  ];
}

function bin(name: string): string {
  return join(root, 'node_modules/.bin', name);
}

function testing(
  projects: readonly string[],
  preparations: readonly Task[],
  niceness?: number,
): Pick<Stage, 'projects' | 'run'> {
  const run: Task = (request) => {
    const env = {
      ...REPORT_FILES,
      ICHOR_E2E_CLI: join(root, 'dist/cli/main.cjs'),
      ...(isRealRequired(request) && { ICHOR_TEST_REAL: '1' }),
      ...(request.isCi && { ICHOR_GATE: '1' }),
    };
    const files = [
      ...projects.map((name) => `--project=${name}`),
      ...(request.shard ? [`--shard=${request.shard}`] : []),
    ];

    return execute(['node', ...VITEST, ...files, ...REPORTERS], env, niceness);
  };
  return { projects, run: inOrder(...preparations, run) };
}

/** The last build that was asked for. Builds run one after another in the background, and the last one removes Go's cache. */
let lastBuild: Promise<void> | undefined;

function building(namesFor: (request: Request) => readonly string[], niceness = 10): Task {
  return onlyOnce((request) => {
    const names = isRealRequired(request) ? namesFor(request) : [];
    if (names.length === 0) return undefined;

    const build: Promise<void> = Promise.allSettled([lastBuild]).then(() =>
      execute([...SETUP, ...names], build === lastBuild ? {} : { ICHOR_KEEP_GOCACHE: '1' }, niceness),
    );
    lastBuild = build;

    return inBackground(build);
  });
}

function inOrder(...tasks: readonly Task[]): Task {
  return async (request) => {
    for (const task of tasks) await task(request);
  };
}

function onlyOnce(task: Task): Task {
  let result: ReturnType<Task>;
  return (request) => (result ??= task(request));
}
