/** What plain `npm test` runs of test/, beside the unit tests. Everything here must pass without root, network or real programs. */

/** How many tests of each file run. They are spread evenly over the file. */
export const SAMPLE: Readonly<Record<string, number>> = {
  'test/e2e/main-paths.test.ts': 1,
  'test/contract/lifecycle/core/mistaken-control-plane.test.ts': 4,
  'test/contract/lifecycle/core/mistaken-worker.test.ts': 5,
  'test/contract/lifecycle/core/approval.test.ts': 1,
  'test/contract/lifecycle/core/foreign-lease.test.ts': 2,
  'test/contract/lifecycle/core/last-copy.test.ts': 2,
  'test/contract/lifecycle/core/outdated-bundle.test.ts': 2,
  'test/contract/spec/every-key.test.ts': 20,
  'test/contract/lifecycle/apply/every-key-runs.test.ts': 1,
  'test/contract/spec/error-rules.test.ts': 10,
  'test/contract/lifecycle/core/consequences.test.ts': 2,
  'test/contract/health/cures.test.ts': 2,
  'test/contract/lifecycle/core/operation-properties.test.ts': 1,
};
