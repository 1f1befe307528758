/** What plain `npm test` runs of test/, beside the unit tests. Everything here must pass without root, network or real programs. */

/** How many tests of each file run. They are spread evenly over the file. */
export const SAMPLE: Readonly<Record<string, number>> = {
  'test/e2e/main-paths.test.ts': 1,
  'test/contract/mistaken-control-plane.test.ts': 4,
  'test/contract/mistaken-worker.test.ts': 5,
  'test/contract/approval.test.ts': 1,
  'test/contract/foreign-lease.test.ts': 2,
  'test/contract/last-copy.test.ts': 2,
  'test/contract/outdated-bundle.test.ts': 2,
  'test/contract/every-key.test.ts': 20,
  'test/contract/every-key-runs.test.ts': 1,
  'test/contract/error-rules.test.ts': 10,
  'test/contract/consequences.test.ts': 2,
  'test/contract/cures.test.ts': 2,
  'test/contract/operation-properties.test.ts': 1,
};
