import { describe, expect, test } from 'vitest';
import { loadSound, spoiled } from '../../test/support/cluster-file.ts';
import { backendsOf, BALANCERS, renderBalancer } from './balancer.ts';

const OUTSIDE = 'endpoint: { url: "https://10.0.4.9:7443", outside: "haproxy on nuc" }';

describe('a load balancer outside of the cluster', () => {
  test.each(BALANCERS)('%s listens on the endpoint port and forwards to the API server port', async (balancer) => {
    const config = renderBalancer(await loadSound(spoiled(['endpoint: https://10.0.4.100:6443', OUTSIDE])), balancer);

    expect(config).toMatch(/(bind|listen) .*7443/);
    expect(config.match(/10\.0\.4\.10[123]:6443/g)).toHaveLength(3);
    expect(config).not.toContain('10.0.4.111');
  });

  test.each(BALANCERS)(
    'a newline in the cluster file name cannot inject a line into the %s config',
    async (balancer) => {
      const cluster = await loadSound(spoiled(['endpoint: https://10.0.4.100:6443', OUTSIDE]));

      expect(renderBalancer({ ...cluster, file: 'a\nuser root' }, balancer)).not.toMatch(/^user root/m);
    },
  );

  test('a control plane without an address is an error that names the node', async () => {
    const cluster = await loadSound(
      spoiled(['role: controlplane, address: 10.0.4.102', 'role: controlplane, address: dhcp']),
    );

    expect(() => backendsOf(cluster)).toThrow('cp-2 has no address');
  });
});
