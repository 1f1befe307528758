import { expect, test } from 'vitest';
import { balancerProblems, inspectBalancer } from './inspect-balancer.ts';

const PLANES = ['cp-1', 'cp-2', 'cp-3'].map((name, index) => ({ name, address: `10.0.4.10${index + 1}` }));

/** Inspects a fake round-robin balancer. The addresses in `down` never answer. */
async function problemsWith(backends: readonly string[], down: readonly string[] = []): Promise<readonly string[]> {
  let turn = 0;
  const seen = await inspectBalancer(
    {
      endpoint: { host: 'api.lan', port: 6443 },
      controlPlanes: PLANES,
      inspect: async (host) => {
        const server = host === 'api.lan' ? (backends[turn++ % backends.length] ?? '') : host;
        const isOurs = server !== 'elsewhere';
        return down.includes(server) ? undefined : { fingerprint: server, isOurs, names: ['kubernetes', server] };
      },
    },
    new AbortController().signal,
  );

  return seen === undefined ? ['nothing to say'] : balancerProblems(seen);
}

const ONE = '10.0.4.101';
const TWO = '10.0.4.102';
const THREE = '10.0.4.103';

test.each([
  ['all control planes', [ONE, TWO, THREE], [], []],
  ['a control plane is missing', [ONE, TWO], [], ['it never reaches cp-3, which does answer']],
  ['an unreachable control plane is missing', [ONE, TWO], [THREE], []],
  [
    'a backend is not a control plane',
    [ONE, TWO, THREE, '10.0.4.111'],
    [],
    ['it also forwards to a server named 10.0.4.111, which is not a control plane in the file'],
  ],
  [
    'a backend is down',
    [ONE, TWO, THREE],
    [THREE],
    ['8 of 24 connections through it reach no API server: a backend is down, or is not an API server'],
  ],
  [
    'every connection reaches the same backend',
    [TWO],
    [],
    [expect.stringMatching(/^all 24 connections through it reach cp-2, and none reach cp-1 or cp-3/)],
  ],
  ['the balancer terminates TLS', ['elsewhere'], [], ['nothing to say']],
])('behind the load balancer: %s', async (_, backends, down, expected) => {
  expect(await problemsWith(backends, down)).toEqual(expected);
});
