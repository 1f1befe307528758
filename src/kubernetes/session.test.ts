import { expect, test } from 'vitest';
import { createVirtualClock } from '../sim/virtual-clock.ts';
import type { KubernetesCredentials } from './port.ts';
import { createKubernetesConnector } from './session.ts';
import { createInProcessKubernetesConnector } from './in-process.ts';

const STALE = 'write tcp 10.0.4.12:10250: use of closed network connection';

test.each([
  [[STALE], 'healthy'],
  [[STALE, STALE], STALE],
  [['i/o timeout'], 'i/o timeout'],
])('a kubelet whose calls fail with %j is judged: %s', async (failures, expected) => {
  const send = async () => {
    const message = failures.shift();
    return message === undefined ? { status: 200, body: 'ok' } : { status: 503, body: JSON.stringify({ message }) };
  };
  const connector = createKubernetesConnector(createVirtualClock(), () => ({ send, close: () => undefined }));
  const session = connector.connect({ host: '10.0.4.11', port: 6443 }, {} as KubernetesCredentials);

  expect(await session.kubeletHealthy('cp-2').then(() => 'healthy', String)).toContain(expected);
});

test.each([
  [404, '404 page not found', 'reached'],
  [400, 'this proxy takes no upgrades', 'reached'],
  [500, 'error dialing backend: dial tcp 10.0.4.12:10250: connect: no route to host', 'no route to host'],
  [undefined, 'silence', 'new-connection failed'],
])('a new connection to a kubelet that ends with %s (%s) is judged: %s', async (status, body, expected) => {
  const clock = createVirtualClock();
  const connector = createInProcessKubernetesConnector(clock, {
    send: () =>
      new Promise((resolve) => {
        if (status !== undefined) resolve({ status, body });
      }),
  });
  const session = connector.connect({ host: '10.0.4.11', port: 6443 }, {} as KubernetesCredentials);

  const verdict = session.dialKubelet?.('cp-2').then(() => 'reached', String);
  await clock.advance(6_000);

  expect(await verdict).toContain(expected);
});
