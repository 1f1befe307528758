import { expect, test } from 'vitest';
import { createVirtualClock } from '../sim/virtual-clock.ts';
import type { KubernetesCredentials } from './port.ts';
import { createKubernetesConnector } from './session.ts';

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
