import { availableParallelism } from 'node:os';
import { defineConfig } from 'vitest/config';
import { SAMPLE } from './test/support/sample.ts';
import { gateList, isGate } from './test/support/gate.ts';
import { LongestFirst } from './tools/test-order.ts';

const common = {
  // Ends a test that hangs. It says nothing of speed: a busy machine may take many times as long as a quiet one.
  testTimeout: 900_000,
  hookTimeout: 900_000,
  // Files of one worker share the modules that they load, which takes longer than most of them run: so they keep what they change to themselves.
  isolate: false,
  // Node.js loads the TypeScript itself: tests start sooner, and calls between modules are faster than through Vite.
  experimental: { viteModuleRunner: false, nodeLoader: false },
  setupFiles: ['test/support/seed.ts'],
  // Go programs that run for a moment spend much of it on collecting garbage.
  env: { GOGC: '400' },
};
const unitTimeouts = { testTimeout: 120_000, hookTimeout: 120_000 };
const inProcess = { ...common, pool: 'threads' as const };
/**
 * End-to-end tests and those with real programs start processes by the dozen, and often wait for them: three files at a time, however many processors
 * there are. Vitest wants a group of their own for projects with another number of workers.
 */
const withProcesses = { ...common, maxWorkers: 3, sequence: { groupOrder: 1 } };
const UNIT = ['src/**/*.test.ts', 'tools/**/*.test.ts'];
/** Plain `npm test`. It is one project, so that all its files share the loaded modules. */
const quick = {
  test: {
    name: 'quick',
    include: ['src/**/*.test.ts', 'tools/docs.test.ts', 'tools/reference/*.test.ts', ...Object.keys(SAMPLE)],
    ...inProcess,
    env: { ...common.env, ICHOR_SAMPLE: '1', ICHOR_RUNS: '1' },
    setupFiles: [...common.setupFiles, 'test/support/take-sample.ts'],
  },
};
/** Only `npm run test:talos` starts a real cluster. */
const realCluster = { test: { name: 'talos', include: ['test/talos/requested.test.ts'], ...withProcesses } };

export default defineConfig({
  test: {
    // By itself Vitest leaves a processor free: half of a machine with two.
    maxWorkers: availableParallelism(),
    sequence: { sequencer: LongestFirst },
    projects: [
      { test: { name: 'unit', include: UNIT, ...inProcess, ...unitTimeouts } },
      {
        test: {
          name: 'contract',
          include: ['test/contract/**/*.test.ts', 'test/conformance/**/*.test.ts'],
          ...inProcess,
          setupFiles: [...common.setupFiles, ...(isGate() ? ['test/support/take-gate-sample.ts'] : [])],
        },
      },
      {
        test: {
          name: 'e2e',
          include: isGate() ? gateList('e2e') : ['test/e2e/**/*.test.ts', 'test/talos/simulated.test.ts'],
          globalSetup: ['test/support/build-cli.ts'],
          ...withProcesses,
        },
      },
      {
        test: {
          name: 'real',
          include: isGate() ? gateList('real') : ['test/real/**/*.test.ts', 'test/talos/cluster/*.test.ts'],
          ...withProcesses,
        },
      },
      ...(process.argv.includes('--project=quick') ? [quick] : []),
      ...(process.env['ICHOR_SCENARIOS'] === undefined ? [] : [realCluster]),
    ],
  },
});
