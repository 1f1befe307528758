import { expect, test } from 'vitest';
import { hasRefusedArgument, parseRefusal } from './refused-setting.ts';

test.each([
  ['Error: unknown flag: --event-tt', { 'event-tt': '2h' }, { 'event-ttl': '2h' }],
  [
    'Error: invalid argument "2" for "--event-ttl" flag: time: missing unit',
    { 'event-ttl': '2' },
    { 'event-ttl': '2h' },
  ],
  [
    String.raw`err="failed to parse kubelet flag: invalid argument \"x\" for \"-v, --v\" flag"`,
    { v: ['x'] },
    { v: 2, a: 'x' },
  ],
  ['flag provided but not defined: -quota', { quota: '1' }, {}],
  [
    'invalid value "1s" for flag -election-timeout: parse error',
    { 'election-timeout': '1s' },
    { 'election-timeout': '1' },
  ],
  ['unrecognized feature gate: Old', { 'feature-gates': 'A=true,Old=false' }, { 'feature-gates': 'Older=true' }],
  [
    'enable-admission-plugins plugin "B" is unknown',
    { 'enable-admission-plugins': 'A,B' },
    { 'enable-admission-plugins': 'A' },
  ],
])('`%s` matches the wrong arguments, but not the corrected arguments', (line, wrong, corrected) => {
  const refusal = parseRefusal(line) ?? {};

  expect([wrong, corrected].map((extraArgs) => hasRefusedArgument(extraArgs, refusal))).toEqual([true, false]);
});

test.each([
  '"leaderelection lost"',
  'failed to create listener: failed to listen on 0.0.0.0:6443: bind: address already in use',
  'error creating storage factory: context deadline exceeded',
  'write /proc/self/oom_score_adj: invalid argument',
  'failed to load kubelet config file, path: /etc/kubernetes/kubelet.yaml, error: no such file or directory',
])('the crash `%s` may be transient, and does not count as a refused setting', (line) => {
  expect(parseRefusal(line)).toBeUndefined();
});
