import { expect, test } from 'vitest';
import { all, evidenceWith, facts, failing, inside, node, NOW, problem } from '../../test/support/doctor-evidence.ts';
import { diagnose } from './diagnose.ts';
import { failingControllers } from './gather/failing-controllers.ts';
import { withTimestamps } from './gather/log-lines.ts';

/** The seconds of Talos' back-off. */
const ATTEMPTS = [0, 1, 2, 3, 5, 8, 12, 18];
const line = (second: number, text: string, name: string, more = ''): string =>
  `${new Date(NOW + (second - 30) * 1_000).toISOString()} ${text} {"component": "controller-runtime", "controller": "${name}"${more}}`;
const failures = (name: string, error: string, seconds = ATTEMPTS, attempt = 0): readonly string[] =>
  seconds.flatMap((second) => [
    line(second - attempt, 'DEBUG controller starting', name),
    line(second, '\u001B[31mERROR\u001B[0m controller failed', name, `, "error": ${JSON.stringify(error)}`),
    line(second, 'DEBUG restarting controller in 1s', name),
  ]);
const causesOf = (lines: readonly string[], change = all()) =>
  diagnose(evidenceWith(node({ controllers: failingControllers(withTimestamps(lines)) }), change));

const SYSFS = failures(
  'runtime.KernelParamSpecController',
  '1 error occurred:\n\t* write /sys/a: invalid argument\n\n',
);
const SLOW = failures('k8s.NodeApplyController', 'context deadline exceeded', [-200, -150, -100, -50, 0], 20);

test.each([
  ['warning', 'talos-controller-fails', 'keeps failing: write /sys/a: invalid argument.', SYSFS],
  ['warning', 'talos-controller-fails', 'future.NewController', failures('future.NewController', 'no')],
  [
    'warning',
    'talos-controller-fails',
    'deadline',
    [...SLOW, line(20, 'controller starting', 'k8s.NodeApplyController')],
  ],
  [
    'error',
    'talos-controller-fails',
    'busy',
    failures('files.EtcFileController', 'rename failed: device or resource busy'),
  ],
  [
    'error',
    'module-not-loaded',
    '"nvme_tpc"',
    failures('runtime.KernelModuleSpecController', 'error loading module "nvme_tpc": no'),
  ],
])('a controller that keeps failing is the %s %s, with %j', (severity, rule, words, lines) => {
  expect(causesOf(lines)).toMatchObject([{ severity, rule, nodes: ['w-1'], summary: expect.stringContaining(words) }]);
});

test.each([
  [
    'has started again without failing',
    [...SYSFS, line(25, 'controller starting', 'runtime.KernelParamSpecController')],
    all(),
  ],
  [
    'has run for much longer than its attempts took',
    [...SLOW, line(1, 'controller starting', 'k8s.NodeApplyController')],
    node({ now: NOW + 60_000 }),
  ],
  ['has failed for a moment', SYSFS.slice(0, 12), all()],
  ['fails once in a while', failures('a.Controller', 'no', [-900, -700, -500, -300, 0], 190), all()],
  ['has not seen the latest config', SYSFS, inside('config', { changedAt: NOW - 5_000 })],
  ['fails while its node boots', SYSFS, facts({ stage: { stage: 'booting', ready: false, unmet: [] } })],
  ...[
    'error refreshing pod status: error fetching pod status: an error on the server ("Authorization error (user=apiserver-kubelet-client, verb=get, resource=nodes, subresource=proxy)")',
    'error getting node: nodes "w-1" not found',
    'Get "https://127.0.0.1:7445/api?timeout=32s": EOF',
    'error adding route: netlink receive: network is unreachable',
  ].map((error) => [`meets ${error}`, failures('k8s.AnyController', error), all()] as const),
] as const)('a controller that %s is no fault', (_, lines, change) => {
  expect(causesOf(lines, change)).toEqual([]);
});

test("a controller's failure is a consequence of its node's fault", () => {
  const change = all(failing('k8s.AnyController', 'i/o timeout', 600_000), problem('time', 'time is not in sync'));

  expect(diagnose(evidenceWith(change))).toMatchObject([{ consequences: [{ rule: 'talos-controller-fails' }] }]);
});
