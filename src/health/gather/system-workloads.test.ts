import { expect, test } from 'vitest';
import { readSystemWorkloads } from './system-workloads.ts';

const none = () => Promise.resolve([]);

test.each([
  [{ 'enable-bpf-masquerade': 'true' }, true],
  [{ 'enable-bpf-masquerade': 'true', 'enable-host-legacy-routing': 'true' }, undefined],
  [{}, undefined],
])("with the settings %j, whether Cilium bypasses the host's network stack is %s", async (data, expected) => {
  const session = {
    nodes: none,
    deployments: none,
    daemonSets: () => Promise.resolve([{ name: 'cilium' }]),
    configMap: () => Promise.resolve({ data }),
    objects: { list: none },
  };

  const { ciliumBypassesHost } = await readSystemWorkloads({ session, now: 0, onUnread: () => undefined } as never);

  expect(ciliumBypassesHost).toBe(expected);
});
