import { expect, test } from 'vitest';
import { kubeletErrors } from './kubelet-log.ts';

const INFO = '{"ts":1.5,"caller":"kubelet.go:9","msg":"Adding static pod path","v":0}';
const ERROR = '{"ts":2.5,"caller":"run.go:72","msg":"command failed","err":"bad sysctl \\"x\\""}';

test.each([
  ['an error among other lines', [INFO, ERROR, INFO], ['command failed: bad sysctl "x"']],
  ['a line that is not JSON', [INFO, 'panic: nil map'], ['panic: nil map']],
  ['no error', [INFO], [INFO]],
])('the evidence from a log with %s', (_, lines, expected) => {
  expect(kubeletErrors(lines)).toEqual(expected);
});
