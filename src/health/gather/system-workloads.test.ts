import { expect, test } from 'vitest';
import { readSystemWorkloads } from './system-workloads.ts';
import { sourceOf, sessionListing } from '../../../test/support/kubernetes-source.ts';

test.each([
  [{ 'enable-bpf-masquerade': 'true' }, true],
  [{ 'enable-bpf-masquerade': 'true', 'enable-host-legacy-routing': 'true' }, false],
  [{}, false],
])("with the settings %j, whether Cilium bypasses the host's network stack is %s", async (data, expected) => {
  const daemonsets = [{ kind: 'DaemonSet', metadata: { namespace: 'kube-system', name: 'cilium' } }];
  const session = { ...sessionListing({ daemonsets }), configMap: async () => ({ data }) };

  const { ciliumBypassesHost } = await readSystemWorkloads(sourceOf(session));

  expect(ciliumBypassesHost).toBe(expected);
});
